using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Client.Connection;

/// <summary>Sends a command about key spaces to the sequencer until it has a result. The deadline starts again whenever
/// the sequencer reports that the command is running, because the sequencer bounds that time itself.</summary>
internal sealed class PoolRequests(ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline)
{
    internal async Task<PoolResult> SendAsync(PoolCommand command, CancellationToken cancellation)
    {
        var attempts = new Attempts(map, requests, clock, Timing.WriteRetry);
        var body = PoolWire.Encode(command);
        var (reason, wasSent) = ("the default space has no sequencer (leader)", false);
        long? lastTry = null;
        for (var end = End(); clock() < end; await attempts.PauseAsync(cancellation).ConfigureAwait(false))
        {
            requests.ThrowIfClosed();
            if (map.Replaced is { } why) throw new NotDoneException($"The request failed: {why}");
            if (map.Table is not { Sequencer: { IsThere: true } node }) continue;
            wasSent = true;
            var result = await AskAsync(attempts, node, body, end, cancellation).ConfigureAwait(false);
            switch (result)
            {
                case { AccessError: not AccessError.None }:
                    throw map.Refusal(result.AccessError, "The request failed", result.Text);
                case { Status: PoolStatus.Done }:
                    return result;
                case { Status: PoolStatus.Refused }:
                    throw new SpaceException(result.Error, $"The request was not applied: {result.Text}.");
                case { Status: PoolStatus.Pending }:
                    end = End();
                    break;
                default:
                    reason = result?.Text?.TrimEnd('.') ?? $"the sequencer {node.Node} did not respond";
                    // A command that runs and fails in turn must not start the deadline again for ever.
                    if (result is not null) end = Math.Min(end, lastTry ??= End());
                    break;
            }
        }

        throw wasSent && !command.IsQuery
            ? new OutcomeUnknownException(map.Explain($"The change timed out and may still take effect: {reason}."))
            : new NotDoneException(map.Explain($"The request timed out: {reason}."));
    }

    private long End() => clock() + (long)deadline.TotalMilliseconds;

    private static async Task<PoolResult?> AskAsync(
        Attempts attempts, NodeRoute node, byte[] body, long end, CancellationToken cancellation)
    {
        try
        {
            var reply = await attempts.AskAsync<PoolReply>(node, id => new PoolRequest(id, body), end, cancellation)
                .ConfigureAwait(false);
            return reply is null ? null : PoolResult.Of(reply);
        }
        catch (NotDoneException e) when (e.IsUnsupported)
        {
            // A node that is embedded without the server has no pool.
            var text = $"node {node.Node} does not support key spaces; upgrade all nodes first";
            return new PoolResult(PoolStatus.Refused, text) { Error = SpaceError.NeedsUpgrade };
        }
    }
}

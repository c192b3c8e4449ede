using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>The outcome of probing some addresses.</summary>
/// <param name="Nodes">The nodes that answered and authenticated, each once.</param>
/// <param name="Failures">Why the other addresses yielded no node.</param>
internal sealed record Probed(IReadOnlyList<NodeIdentity> Nodes, IReadOnlyList<string> Failures);

/// <summary>Finds out which nodes are at some addresses. Thread-safe.</summary>
/// <param name="context">The node's settings and credentials.</param>
internal sealed class Contacts(ListenerContext context)
{
    private readonly PeerConnector _connector = new(context, TimeSpan.FromSeconds(2), static _ => { });

    /// <summary>Probes all addresses at the same time.</summary>
    public async Task<Probed> ProbeAsync(IEnumerable<ContactPoint> addresses)
    {
        var outcomes = await Task.WhenAll(addresses.Distinct().Select(ProbeAsync)).ConfigureAwait(false);
        return new Probed(
            [.. outcomes.Select(o => o.Node).OfType<NodeIdentity>().DistinctBy(node => node.Member)],
            [.. outcomes.Select(o => o.Failure).OfType<string>()]);
    }

    private async Task<(NodeIdentity? Node, string? Failure)> ProbeAsync(ContactPoint address)
    {
        try
        {
            return (await _connector.ProbeAsync(address).ConfigureAwait(false), null);
        }
        catch (Exception e) when (PeerConnector.IsFailure(e))
        {
            var failure = e switch
            {
                OperationCanceledException => $"cannot reach {address}: the connection attempt timed out",
                InvalidDataException => $"{address} is not the node port of a RecoverKV node",
                _ => PeerConnector.IsRejection(e) ? e.Message : $"cannot reach {address}: {e.Message.TrimEnd('.')}",
            };
            return (null, LogSanitizer.Clean(failure, 400));
        }
    }
}

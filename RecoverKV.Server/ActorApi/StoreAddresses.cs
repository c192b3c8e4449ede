using RecoverKV.Client;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.ActorApi;

/// <summary>The addresses of the store actors of all nodes, which each node reports in its status. They are asked for
/// in the background, and only while clients want them. For one actor.</summary>
internal sealed class StoreAddresses(NodeStore node)
{
    private const long MaxAgeMilliseconds = 5000;

    private Task<Dictionary<string, string>> _asking = Task.FromResult<Dictionary<string, string>>([]);
    private Dictionary<string, string> _byEndpoint = [];
    private long _askedAt = -MaxAgeMilliseconds;

    public IReadOnlyList<string> Current()
    {
        if (_asking.IsCompletedSuccessfully) _byEndpoint = _asking.Result;
        if (_asking.IsCompleted && Environment.TickCount64 - _askedAt >= MaxAgeMilliseconds)
            (_askedAt, _asking) = (Environment.TickCount64, AskAsync(_byEndpoint));
        return [.. _byEndpoint.Values];
    }

    // A node that is down keeps its last address.
    private async Task<Dictionary<string, string>> AskAsync(Dictionary<string, string> known)
    {
        try
        {
            var client = await node.Anonymous.GetAsync(CancellationToken.None);
            var paths = await Task.WhenAll((node.View?.AllNodes ?? []).Select(async other =>
                (other.Endpoint, Path: await client.NodeStatusAsync(other) is { Figures: { } figures }
                    ? figures.ActorPath
                    : known.GetValueOrDefault(other.Endpoint))));
            return paths.Where(each => each.Path is not null).ToDictionary(each => each.Endpoint, each => each.Path!);
        }
        catch (Exception e) when (e is RecoverKvException or ObjectDisposedException or OperationCanceledException)
        {
            return known;
        }
    }
}

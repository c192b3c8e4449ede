using System.Text.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>A watch of etcd's API, on a stream of its own.</summary>
internal sealed class EtcdEvents : IEvents
{
    // Far more than it takes to tell of a change that was made: who waits that long has lost it.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly CancellationTokenSource _timeout = new();
    private readonly IAsyncEnumerator<JsonObject> _responses;
    private Refusal? _refusal;
    private long _revision;

    // The responses without events: the first one, and the one that cancels the watch.
    private string _wire = "";

    private EtcdEvents(IEtcdTransport transport, JsonObject request, string? token) =>
        _responses = transport.WatchAsync(request, token, _timeout.Token).GetAsyncEnumerator();

    /// <summary>Waits until the watch is there.</summary>
    public static async Task<EtcdEvents> BeginAsync(IEtcdTransport transport, JsonObject request, string? token)
    {
        var watch = new EtcdEvents(transport, request, token);
        var created = await watch.NextAsync() ?? throw new DifferenceException("a watch was not confirmed");
        if (created.TryGetProperty("cancel_reason", out var reason))
            watch._refusal = EtcdAnswers.RefusalOf(reason.GetString()!.Split("desc = ")[^1]);
        return watch;
    }

    public async Task<Told> TakeAsync(long revision)
    {
        var changes = new List<WatchChange>();
        while (_refusal is null && _revision < revision && await NextAsync() is { } response)
        {
            if (EtcdAnswers.Is(response, "canceled"))
                return new Told(changes, EtcdAnswers.Number(response, "compact_revision"), Wire: _wire);
            changes.AddRange(Changes(response));
        }

        return new Told(changes, 0, _refusal, _wire);
    }

    public async ValueTask DisposeAsync()
    {
        await _timeout.CancelAsync();
        await _responses.DisposeAsync();
        _timeout.Dispose();
    }

    // Two servers may group the revisions differently, so these responses are checked by rule and not compared.
    private List<WatchChange> Changes(JsonElement response)
    {
        List<WatchChange> changes = [.. EtcdAnswers.Items(response, "events").Select(EtcdAnswers.Change)];
        if (changes.Count == 0) return changes;
        var (first, last) = (changes[0].Item.ModRevision, changes[^1].Item.ModRevision);
        if (first <= _revision) throw new DifferenceException($"revision {_revision} was complete before {response}");
        if (EtcdAnswers.Number(response.GetProperty("header"), "revision") < last)
            throw new DifferenceException($"the header is older than the events in {response}");
        if (response.EnumerateObject().Any(field => field.Name is not ("header" or "events")))
            throw new DifferenceException($"expected only a header and events in {response}");
        _revision = last;
        return changes;
    }

    // Null after the timeout. What is missing then shows in the comparison.
    private async Task<JsonElement?> NextAsync()
    {
        _timeout.CancelAfter(Timeout);
        try
        {
            if (!await _responses.MoveNextAsync()) throw new IOException("the server has ended a watch stream");
        }
        catch (OperationCanceledException)
        {
            return null;
        }

        _timeout.CancelAfter(System.Threading.Timeout.InfiniteTimeSpan);
        if (!_responses.Current.ContainsKey("events")) _wire += WireText.Of(_responses.Current);
        return JsonSerializer.SerializeToElement(_responses.Current);
    }
}

using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Loading;

/// <summary>What <c>load --dry-run</c> asks a cluster: whether the records are permitted, whether they fit, and whether
/// the load could be taken back. Thread-safe.</summary>
internal sealed class LoadPlan(RecoverKvClient client, ClusterView view)
{
    private readonly Lock _lock = new();

    // A repeated key counts once. The few keys whose hashes collide do not matter to an estimate.
    private readonly HashSet<int> _seen = [];
    private KeyEdit _edit;
    private long? _free;
    private bool _mayWriteAll;

    public ClusterView View => view;

    public static async Task<LoadPlan> StartAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        var plan = new LoadPlan(client, await client.ReadViewAsync(ReadConsistency.Stale, cancellation));
        try
        {
            (plan._free, plan._mayWriteAll) = (await WriteCheck.RequireAsync(client, KeyRange.All, cancellation), true);
        }
        catch (PermissionDeniedException)
        {
            // Each key is checked on its own.
        }

        return plan;
    }

    /// <summary>Fails as the put of the record would.</summary>
    public async Task AddAsync(Record record)
    {
        var key = new Key(record.Key);
        var free = _mayWriteAll ? _free : await WriteCheck.RequireAsync(client, KeyRange.Only(key), default);
        KeyValue? now = null;
        try
        {
            now = (await client.RangeAsync(KeyRange.Only(key))).Items.SingleOrDefault();
        }
        catch (PermissionDeniedException)
        {
            lock (_lock) _edit = _edit with { IsUnreadable = true };
        }

        lock (_lock)
        {
            if (!_seen.Add(key.GetHashCode())) return;
            var size = _edit.Size.Add(key, now?.Value.Length, record.Value.Length, now is { Lease: not 0 });
            _edit = _edit.Including(key) with { Size = size };
            if (WriteCheck.Shortage(size.Growth, free) is { } shortage) throw new StoreFullException(shortage);
        }
    }

    /// <summary>Says whether the load could be taken back.</summary>
    public async Task PrintUndoAsync(Terminal terminal, CancellationToken cancellation)
    {
        if (_edit.Key is null) return;
        var verdict = await UndoVerdict.OfAsync(client, _edit, cancellation);
        if (verdict.Obstacle is null) terminal.Error.WriteLine($"`revert` could take this back {verdict.Terms}");
        else Warnings.Print(terminal, [$"this could not be taken back: {verdict.Obstacle}"]);
    }
}

using System.Runtime.CompilerServices;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>Compares a source with its prefix at one revision.</summary>
internal sealed class SourcePlan(RecoverKvClient client, ClusterView view, SourceLayers source, bool prunes)
    : IDisposable
{
    public ClusterView View => view;

    public Key Prefix => source.Prefix;

    public KeyRange Range => KeyRange.Prefix(Prefix);

    /// <summary>The revision at which the keys are read.</summary>
    public long Revision { get; private set; }

    /// <summary>The keys that only the cluster has, and that stay because nothing is pruned.</summary>
    public long Extra { get; private set; }

    public long Created { get; private set; }

    public long Changed { get; private set; }

    public long Deleted { get; private set; }

    /// <summary>The keys that the source changes or replaces, and that stay because of their leases.</summary>
    public long Leased { get; private set; }

    public long Writes => Created + Changed + Deleted;

    public bool Prunes => prunes;

    /// <summary>Whether a key that the source lacks is to be deleted.</summary>
    public bool Removes(Key key) => prunes || source.Replaces(key);

    public void Dispose() => source.Dispose();

    /// <summary>Every key of the source or the prefix, in ascending order. Enumerate it once.</summary>
    public async IAsyncEnumerable<SourceKey> CompareAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        Revision = await client.History.PresentAsync(Range, cancellation);
        var pairs = source.Records().Select(wanted => new SourceKey(wanted.Key, wanted)).ToAsyncEnumerable().PairAsync(
            each => each.Key, client.RecordsAsync(Range, Revision, cancellation), stored => stored.Key,
            key => new SourceKey(key));
        await foreach (var (each, stored) in pairs) yield return Decide(each with { Stored = stored });
    }

    private SourceKey Decide(SourceKey each)
    {
        var (key, wanted, stored, action) = each;
        if (each.IsAsWanted || ReservedPrefix.Begins(key)) return each;
        if (stored is { Lease: not 0 })
        {
            // Locks and registrations often share a prefix with the settings.
            if (wanted?.Value.Span.SequenceEqual(stored.Value.Span) ?? !source.Replaces(key)) return each;
            (action, Leased) = (SourceAction.SkipLeased, Leased + 1);
        }
        else if (stored is null) (action, Created) = (SourceAction.Create, Created + 1);
        else if (wanted is not null) (action, Changed) = (SourceAction.Change, Changed + 1);
        else if (Removes(key)) (action, Deleted) = (SourceAction.Delete, Deleted + 1);
        else
        {
            source.RequireClear(key);
            Extra++;
        }

        return each with { Action = action };
    }
}

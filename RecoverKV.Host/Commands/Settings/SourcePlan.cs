using System.Runtime.CompilerServices;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>Compares a source with its prefix at one revision. The differences are the steps of a revert whose old
/// values are the source's.</summary>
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

    public bool Prunes => prunes;

    /// <summary>Whether a key that the source lacks is to be deleted.</summary>
    public bool Removes(Key key) => prunes || source.Replaces(key);

    public void Dispose() => source.Dispose();

    /// <summary>Every key of the source or the prefix, in ascending order, with its step if it differs. Enumerate it
    /// once.</summary>
    public async IAsyncEnumerable<(RevertCase Case, RevertStep? Step)> CompareAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        Revision = await client.History.PresentAsync(Range, cancellation);
        var pairs = source.Records().Select(wanted => new RevertCase(wanted.Key, wanted, null, false))
            .ToAsyncEnumerable()
            .PairAsync(
                each => each.Key, client.RecordsAsync(Range, Revision, cancellation), now => now.Key,
                key => new RevertCase(key, null, null, false));
        await foreach (var (wanted, now) in pairs)
        {
            var each = wanted with { Now = now };
            yield return (each, StepOf(each));
        }
    }

    private RevertStep? StepOf(RevertCase each)
    {
        // Locks and registrations often share a prefix with the settings.
        if (each.Now is { Lease: not 0 } leased
            && (each.Old?.Value.Span.SequenceEqual(leased.Value.Span) ?? !source.Replaces(each.Key)))
            return null;
        if (each.Plan() is not { } step) return null;
        if (step.Action == RevertAction.Delete && !Removes(each.Key))
        {
            source.RequireClear(each.Key);
            Extra++;
            return null;
        }

        if (step.Action == RevertAction.SkipLeased) Leased++;
        else if (step.Action == RevertAction.Delete) Deleted++;
        else if (each.Now is null) Created++;
        else Changed++;
        return step;
    }
}

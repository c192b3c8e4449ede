using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>What <c>apply</c> does with a key.</summary>
internal enum SourceAction
{
    Keep,
    Create,
    Change,
    Delete,
    SkipLeased,
}

/// <summary>A key of a <see cref="SourcePlan"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="Wanted">What the source has, if anything.</param>
/// <param name="Stored">What the cluster has, if anything.</param>
/// <param name="Action">What <c>apply</c> does.</param>
internal readonly record struct SourceKey(
    Key Key, KeyValue? Wanted = null, KeyValue? Stored = null, SourceAction Action = SourceAction.Keep)
{
    public bool IsAsWanted => RevertCase.AreAlike(Wanted, Stored);

    /// <summary>The action as <c>diff</c> prints it.</summary>
    public string Verb => Action switch
    {
        SourceAction.Create => "create",
        SourceAction.Change => "change",
        SourceAction.Delete => "delete",
        _ => "leased",
    };

    /// <summary>The action for a <see cref="RevertRun"/>, which commits conditional writes in batches.</summary>
    public RevertStep Step => Action == SourceAction.SkipLeased
        ? new(Key, RevertAction.SkipLeased)
        : new(Key, Wanted is null ? RevertAction.Delete : RevertAction.Restore, Wanted?.Value ?? default)
        {
            Uid = Stored?.Uid ?? 0,
        };
}

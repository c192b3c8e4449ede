using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: the comparison of one key with a condition of a transaction.</summary>
internal static class Conditions
{
    /// <summary>Whether a condition holds for a key. An absent key has zeros for its numbers, and no value.</summary>
    public static bool Holds(Condition condition, KeyNumbers numbers, ReadOnlyMemory<byte>? value)
    {
        if (condition.Target == ConditionTarget.Value && value is null) return false;
        var order = condition.Target switch
        {
            ConditionTarget.Version => numbers.Version.CompareTo(condition.Number),
            ConditionTarget.CreateRevision => numbers.CreateRevision.CompareTo(condition.Number),
            ConditionTarget.ModRevision => numbers.ModRevision.CompareTo(condition.Number),
            ConditionTarget.Lease => numbers.Lease.CompareTo(condition.Number),
            _ => value!.Value.Span.SequenceCompareTo(condition.Value.Span),
        };
        return condition.Comparison switch
        {
            Comparison.Equal => order == 0,
            Comparison.Greater => order > 0,
            Comparison.Less => order < 0,
            _ => order != 0,
        };
    }
}

using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>The result of a transaction. It is immutable.</summary>
/// <param name="Succeeded">Whether all conditions held.</param>
/// <param name="Revision">The revision that the transaction created, or the current revision if it changed
/// nothing.</param>
/// <param name="Uid">The position of the transaction in the order of all writes.</param>
/// <param name="Outcomes">One outcome for each operation that ran, in order.</param>
/// <param name="IsOmitted">True if the transaction was committed but its outcomes are no longer available: it was
/// retried after its first response was lost, and the key history has been compacted past it.</param>
public sealed record TransactionResult(
    bool Succeeded, long Revision, long Uid, IReadOnlyList<OperationOutcome> Outcomes, bool IsOmitted = false)
{
    /// <summary>
    /// Returns the first key that an operation read or, if previous versions were requested, the first version that it
    /// replaced or deleted.
    /// </summary>
    /// <param name="operation">The zero-based index of the operation in the branch that ran.</param>
    /// <returns>The key and its value, or null if there was none.</returns>
    /// <exception cref="InvalidOperationException">The outcomes are no longer available (<see cref="IsOmitted"/>), or
    /// this one did not fit into the response (<see cref="OperationOutcome.More"/>). Read the key
    /// separately.</exception>
    public KeyValue? First(int operation) => IsOmitted
        ? throw new InvalidOperationException("The outcomes of the transaction are no longer available; see IsOmitted.")
        : Outcomes[operation] switch
        {
            { Items: [var first, ..] } => first,
            { More: true } => throw new InvalidOperationException(
                "The outcome of the operation did not fit into the response; see OperationOutcome.More."),
            _ => null,
        };
}

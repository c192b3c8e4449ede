using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Actors.State.Sessions;

/// <summary>
/// R9: the formats of a stored response. Eviction counts its <see cref="SessionTable.Size"/> on every replica, so
/// whatever a replica drops is replaced by shared padding of the same size. Thread-safe.
/// </summary>
internal static class StoredAnswer
{
    // The heap of a WriteAnswer, a Version and a TransactionOutcome.
    private const int AnswerBytes = 88, VersionBytes = 48, OutcomeBytes = 32;

    private static readonly byte[] Zeros = new byte[SessionLimits.Standard.PreviousBytes];

    // By size, and filled on demand. Threads that race store equal values.
    private static readonly Version?[]?[] Paddings = new Version?[Zeros.Length + 1][];

    /// <summary>Whether it has previous versions that can be dropped. Absent keys cannot, because clients conclude from
    /// an omitted version that the key existed.</summary>
    public static bool HasPrevious(WriteAnswer answer) =>
        !answer.PreviousOmitted && Array.Exists(answer.Previous, static version => version is not null);

    /// <summary>Copies the previous values, because a slice would keep its whole buffer alive. A transaction's reads
    /// are left out, because they can be repeated on the key history until that is compacted.</summary>
    public static WriteAnswer Detached(WriteAnswer answer)
    {
        if (answer.Transaction is { } transaction)
            return answer with { Transaction = transaction with { Outcomes = [], IsOmitted = true } };
        return answer.Previous.Length == 0 ? answer : answer with
        {
            Previous = [.. answer.Previous.Select(v => v is null ? null : v with { Value = v.Value.ToArray() })],
        };
    }

    /// <summary>The response with padding in place of its previous versions.</summary>
    public static WriteAnswer WithoutPrevious(WriteAnswer answer) =>
        answer with { Previous = Padding(SessionTable.SizeOfPrevious(answer)), PreviousOmitted = true };

    /// <summary>A response of which only the number and the size are known. Earlier releases load it from a checkpoint
    /// like any other, count the same size, and refuse a retry with it.</summary>
    public static WriteAnswer Forgotten(long session, long number, long size) =>
        new(session, number, WriteStatus.Expired, 0, Padding(size - SessionTable.AnswerBytes), PreviousOmitted: true);

    /// <summary>The response as a checkpoint has it. Earlier releases would take padding for previous versions, unless
    /// the response is a refusal. The format has no revisions of previous versions.</summary>
    public static WriteAnswer ForCheckpoint(WriteAnswer answer) => answer switch
    {
        { Previous.Length: > 0, PreviousOmitted: true, Status: not WriteStatus.Expired } =>
            Forgotten(answer.Session, answer.Number, SessionTable.Size(answer)),
        _ when HasPrevious(answer) =>
            answer with { Previous = [.. answer.Previous.Select(v => v is null ? null : v with { ModRevision = 0 })] },
        _ => answer,
    };

    /// <summary>The heap that it takes, with its previous versions.</summary>
    public static long HeldBytes(WriteAnswer answer) => AnswerBytes + HeldByPrevious(answer)
        + (answer.Transaction is null ? 0 : OutcomeBytes) + (answer.Text is { } text ? ArrayBytes(2 * text.Length) : 0);

    /// <summary>The heap that <see cref="WithoutPrevious"/> can free.</summary>
    public static long DroppableBytes(WriteAnswer answer) => HasPrevious(answer) ? HeldByPrevious(answer) : 0;

    /// <summary>The heap of an array whose elements take this many bytes. Empty arrays are shared.</summary>
    public static long ArrayBytes(int content) => content == 0 ? 0 : (24L + content + 7) / 8 * 8;

    private static long HeldByPrevious(WriteAnswer answer)
    {
        if (answer.PreviousOmitted) return 0;
        var bytes = ArrayBytes(8 * answer.Previous.Length);
        foreach (var version in answer.Previous)
        {
            if (version is not null) bytes += VersionBytes + ArrayBytes(version.Value.Length);
        }

        return bytes;
    }

    private static Version?[] Padding(long size)
    {
        if (size == 0) return [];
        var length = (int)(size - SessionTable.VersionBytes);
        return size < Paddings.Length
            ? Paddings[size] ??= [new Version(Zeros.AsMemory(0, length), 1)]
            : [new Version(new byte[length], 1)];
    }
}

namespace RecoverKV.Actors.Protocol;

/// <summary>R10: the point from which a replica with a checkpoint recovers. Entries up to <paramref name="Settled"/>
/// are committed, durable and applied, so they are only indexed. Later entries are replayed from the journal.</summary>
/// <remarks>
/// A fact is a journal event. For example, Settled is 20, ReplayFrom is 9 and Fact is 10. The index has two pieces of
/// 100 bytes each: uids 1-10 in facts 3-5 and uids 11-20 in facts 6-8. FirstFact is 3. Cut(100) drops the first piece
/// and sets Compacted to 10. FirstFact becomes 6, so facts 3-5 are no longer needed. Cut(101) would keep both pieces.
/// </remarks>
/// <param name="Applied">The last uid applied to the state.</param>
/// <param name="Fact">The last fact at the checkpoint. The promise and the view are as of this fact.</param>
/// <param name="ReplayFrom">The first fact to replay; not above <paramref name="Fact"/> + 1.</param>
/// <param name="Settled">Entries up to this uid need no replay.</param>
/// <param name="Index">R6: the facts that hold the settled entries above <paramref name="Compacted"/>.</param>
/// <param name="Promised">R1: the promise.</param>
/// <param name="View">R2: the accepted view.</param>
/// <param name="Committed">R4: the last uid known to be committed.</param>
/// <param name="RightTo">R7: entries up to this uid are valid, even if the epoch history no longer covers them.</param>
/// <param name="Compacted">Entries up to this uid remain only in the state. The index starts after it.</param>
/// <param name="ToldByView">R4: the committed uid as learned in the accepted view. <paramref name="Committed"/> may be
/// higher, if it came from a candidate or from a peer's checkpoint.</param>
internal sealed record LogBase(
    Uid Applied, long Fact, long ReplayFrom, Uid Settled, FactPiece[] Index, Promised Promised, View View,
    Uid Committed, Uid RightTo, Uid Compacted, Uid ToldByView)
{
    /// <summary>The base of a replica without a checkpoint.</summary>
    public static readonly LogBase None = new(
        Uid.Zero, 0, 1, Uid.Zero, [], new Promised(Epoch.Zero, NodeId.None),
        View.None, Uid.Zero, Uid.Zero, Uid.Zero, Uid.Zero);

    /// <summary>The first fact to keep: for replay, for a peer, or as the last fact at the checkpoint (R11).</summary>
    public long FirstFact
    {
        get
        {
            var first = Math.Min(ReplayFrom, Math.Max(Fact, 1));
            foreach (var piece in Index) first = Math.Min(first, piece.First);
            return first;
        }
    }

    /// <summary>
    /// R10: drops the oldest pieces, as long as at least <paramref name="bytes"/> of entries remain for peers.
    /// </summary>
    internal LogBase Cut(long bytes)
    {
        var from = Index.Length;
        while (from > 0 && bytes > 0) bytes -= Index[--from].Bytes;
        return Skip(from);
    }

    /// <summary>R10: drops the pieces that have no entry above a uid.</summary>
    internal LogBase CutTo(Uid uid) => Skip(Index.TakeWhile(piece => piece.Range.Last <= uid).Count());

    private LogBase Skip(int pieces) =>
        pieces == 0 ? this : this with { Index = Index[pieces..], Compacted = Index[pieces - 1].Range.Last };
}

/// <summary>R6: maps a range of uids to the journal facts that hold their entries. If a uid was appended several times,
/// the copy in the latest fact is the valid one.</summary>
/// <param name="Range">The uids.</param>
/// <param name="First">The first fact.</param>
/// <param name="Last">The last fact.</param>
/// <param name="Facts">The number of facts from First to Last that hold entries of this piece.</param>
/// <param name="Bytes">The size of its entries.</param>
internal readonly record struct FactPiece(UidRange Range, long First, long Last, int Facts, long Bytes)
{
    /// <summary>Merges this piece with the next, however many facts lie between them.</summary>
    internal FactPiece With(FactPiece next) =>
        new(new UidRange(Range.First, next.Range.Last), First, next.Last, Facts + next.Facts, Bytes + next.Bytes);

    /// <summary>The number of facts from First to Last that hold no entry of this piece.</summary>
    internal long Others => Last - First + 1 - Facts;
}

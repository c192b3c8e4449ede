using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>A key as it stands in a checkpoint, or stood at some point. The bytes never change.</summary>
internal readonly record struct KeyRecord(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, RecordFields Fields)
{
    /// <summary>As clients are told of it.</summary>
    public KeyValue ToKeyValue(bool withValue = true) => new(
        new Client.Key(Key), withValue ? Value : default, Fields.Created, Fields.Modified, Fields.Version, Fields.Lease,
        Fields.Uid);
}

/// <summary>A session as it stands in a checkpoint.</summary>
/// <param name="Id">The uid that opened it.</param>
/// <param name="LowWater">Requests with lower numbers are not answered any more.</param>
/// <param name="Used">The uid of its last use: sessions are evicted in the order of these.</param>
/// <param name="Answers">The kept answers, ascending by their numbers.</param>
/// <param name="Owner">R16: the <see cref="Rights.Owner"/> that opened it; 0 if no user did.</param>
internal sealed record SessionRecord(long Id, long LowWater, long Used, WriteAnswer[] Answers, long Owner = 0)
{
    /// <summary>With the answers of another part of it, which may have come before.</summary>
    public SessionRecord With(SessionRecord part)
    {
        var last = Answers.Length == 0 ? long.MinValue : Answers[^1].Number;
        return this with { Answers = [.. Answers, .. part.Answers.Where(a => a.Number > last)] };
    }
}

/// <summary>R13: a lease as it stands in a checkpoint. Its keys say that they are.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Granted">The uid of its grant.</param>
/// <param name="TimeToLive">For how long it lives without being kept alive, in milliseconds.</param>
/// <param name="CountedFrom">The reading of the <see cref="LeaseClock"/> from which its age is counted; 0 if its age
/// is unknown, because the sequencer may renew it without a log entry.</param>
internal readonly record struct LeaseRecord(long Id, long Granted, long TimeToLive, long CountedFrom = 0);

/// <summary>A part of what a checkpoint changes: first what is gone, then what is there.</summary>
internal sealed class StatePart
{
    /// <summary>Keys that were deleted; one of them may be there again.</summary>
    public List<byte[]> Deleted { get; init; } = [];

    /// <summary>Keys that were put.</summary>
    public List<KeyRecord> Keys { get; } = [];

    /// <summary>Leases that have ended; one of them may be there again.</summary>
    public List<long> EndedLeases { get; init; } = [];

    /// <summary>Leases that were granted.</summary>
    public List<LeaseRecord> Leases { get; init; } = [];

    /// <summary>Changes below this number are of no use any more.</summary>
    public long HistoryFrom { get; set; }

    /// <summary>Changes that came, in their order.</summary>
    public List<HistoryRow> History { get; init; } = [];

    /// <summary>Sessions that were evicted.</summary>
    public List<long> Ended { get; init; } = [];

    /// <summary>Sessions that were opened or used.</summary>
    public List<SessionRecord> Sessions { get; } = [];

    /// <summary>R16: the ids of users and roles that were deleted.</summary>
    public List<long> EndedAccess { get; init; } = [];

    /// <summary>R16: the records of users and roles that were added or changed.</summary>
    public List<AccessRecord> Access { get; init; } = [];

    /// <summary>What its records add to the digest of a state.</summary>
    public ulong ComputeDigest() => Keys.Select(key => KeySpace.DigestOf(key))
        .Concat(Leases.Select(LeaseTable.DigestOf)).Concat(Access.Select(record => record.Digest))
        .Aggregate(0UL, (sum, digest) => sum + digest);

    /// <summary>Roughly what it takes.</summary>
    public long Bytes => Keys.Sum(k => (long)k.Key.Length + k.Value.Length)
        + History.Sum(r => (long)r.Bytes.Length) + 32L * Leases.Count
        + Sessions.Sum(s => s.Answers.Sum(SessionTable.Size)) + Access.Sum(r => (long)r.Bytes.Length);
}

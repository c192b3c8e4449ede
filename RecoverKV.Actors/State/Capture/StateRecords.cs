using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.State.Sessions;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>One version of a key, in memory or in a checkpoint. The bytes never change.</summary>
internal readonly record struct KeyRecord(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, RecordFields Fields)
{
    /// <summary>The same record with bytes of its own, or with no value.</summary>
    public KeyRecord Copy(bool withValue) => new(Key.ToArray(), withValue ? Value.ToArray() : default, Fields);

    /// <summary>Converts the record to the type that clients receive.</summary>
    public KeyValue ToKeyValue(bool withValue = true) => new(
        new Client.Key(Key), withValue ? Value : default, Fields.Created, Fields.Modified, Fields.Version, Fields.Lease,
        Fields.Uid);
}

/// <summary>A session as stored in a checkpoint.</summary>
/// <param name="Id">The uid that opened it.</param>
/// <param name="LowWater">Requests with lower numbers are not answered any more.</param>
/// <param name="Used">The uid of its last use, which determines the eviction order.</param>
/// <param name="Held">The stored responses in ascending order of request number, without the forgotten ones.</param>
/// <param name="Owner">R16: the <see cref="Rights.Owner"/> that opened it; 0 if no user did.</param>
/// <param name="Forgotten">R9: the responses that the replica had no memory for; null if there are none.</param>
internal sealed record SessionRecord(
    long Id, long LowWater, long Used, WriteAnswer[] Held, long Owner = 0, ForgottenAnswers? Forgotten = null)
{
    /// <summary>All responses as a checkpoint has them, in ascending order of request number. Each call creates them
    /// anew, because the forgotten responses of a whole capture may not fit into memory.</summary>
    public WriteAnswer[] Answers
    {
        get
        {
            var held = Array.ConvertAll(Held, StoredAnswer.ForCheckpoint);
            var forgotten = Forgotten?.All().Select(a => StoredAnswer.Forgotten(Id, a.Number, a.Size));
            return forgotten is null ? held : [.. forgotten.Concat(held).OrderBy(a => a.Number)];
        }
        init => (Held, Forgotten) = (value, null);
    }

    /// <summary>The number of all responses.</summary>
    public int Count => Held.Length + (Forgotten?.All().Count() ?? 0);

    /// <summary>The <see cref="SessionTable.Size"/> of all responses.</summary>
    public long Bytes => Held.Sum(SessionTable.Size) + (Forgotten?.All().Sum(a => a.Size) ?? 0);

    /// <summary>Appends the responses from another part of the same session, skipping duplicates.</summary>
    public SessionRecord With(SessionRecord part)
    {
        var answers = Answers;
        var last = answers.Length == 0 ? long.MinValue : answers[^1].Number;
        return this with { Answers = [.. answers, .. part.Answers.Where(a => a.Number > last)] };
    }
}

/// <summary>R13: a lease as stored in a checkpoint. It does not list its keys; each key names its lease.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Granted">The uid of its grant.</param>
/// <param name="TimeToLive">Its lifetime without a keep-alive, in milliseconds.</param>
/// <param name="CountedFrom">The reading of the <see cref="LeaseClock"/> from which its age is counted; 0 if its age
/// is unknown, because the sequencer may renew it without a log entry.</param>
internal readonly record struct LeaseRecord(long Id, long Granted, long TimeToLive, long CountedFrom = 0);

/// <summary>Some records of a state.</summary>
internal sealed class StatePart
{
    /// <summary>Single keys.</summary>
    public List<KeyRecord> Keys { get; init; } = [];

    /// <summary>Keys as a checkpoint stores them. These may take the place of <see cref="Keys"/>.</summary>
    public List<KeyRow> Rows { get; init; } = [];

    /// <summary>The number of keys in either format.</summary>
    public int KeyCount => Keys.Count + Rows.Sum(row => row.Count);

    /// <summary>The keys in either format.</summary>
    public IEnumerable<KeyRecord> AllKeys => Keys.Concat(Rows.SelectMany(row => row.ToRecords()));

    public List<LeaseRecord> Leases { get; init; } = [];

    /// <summary>Changes of the key history, in order.</summary>
    public List<HistoryRow> History { get; init; } = [];

    public List<SessionRecord> Sessions { get; } = [];

    /// <summary>R16: the records of users and roles.</summary>
    public List<AccessRecord> Access { get; init; } = [];

    /// <summary>What its records add to the digest of a state.</summary>
    public ulong ComputeDigest() => AllKeys.Select(key => KeySpace.DigestOf(key))
        .Concat(Leases.Select(LeaseTable.DigestOf)).Concat(Access.Select(record => record.Digest))
        .Aggregate(0UL, (sum, digest) => sum + digest);

    /// <summary>The approximate size of the records.</summary>
    public long Bytes => Keys.Sum(k => (long)k.Key.Length + k.Value.Length) + Rows.Sum(r => (long)r.Records.Length)
        + History.Sum(r => (long)r.Bytes.Length) + 32L * Leases.Count
        + Sessions.Sum(s => s.Bytes) + Access.Sum(r => (long)r.Bytes.Length);
}

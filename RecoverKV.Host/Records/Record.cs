namespace RecoverKV.Host.Records;

/// <summary>A key and its value, in memory of their own.</summary>
internal readonly record struct Record(byte[] Key, byte[] Value);

/// <summary>What a piece of the input turned out to be.</summary>
internal enum InputKind
{
    /// <summary>A record, or a bad line.</summary>
    Record,

    /// <summary>An empty line, or a row of empty cells.</summary>
    Blank,

    /// <summary>A comment, or the JSON around the records.</summary>
    Syntax,

    /// <summary>A key that belonged to a lease or session in the store that exported it.</summary>
    Leased,
}

/// <summary>A record of an input, or why there is none at this place.</summary>
/// <param name="Line">The number of its first line, from 1.</param>
/// <param name="Record">The record, if <paramref name="Error"/> is null.</param>
/// <param name="Error">What is wrong with the line.</param>
/// <param name="Kind">Parsers also return pieces that hold no record. <see cref="RecordReader"/> does not.</param>
internal readonly record struct InputRecord(long Line, Record Record, string? Error, InputKind Kind = InputKind.Record)
{
    /// <summary>Whether the input gives the record a lease, session or TTL, which a load does not keep.</summary>
    public bool ShowsLease { get; init; }

    public static InputRecord Bad(string error) => new(0, default, error);

    public static InputRecord Skipped(InputKind kind) => new(0, default, null, kind);

    /// <summary>A record, or a bad line if the key is empty.</summary>
    public static InputRecord Of(byte[] key, byte[] value) =>
        key.Length == 0 ? Bad("the key is empty") : new(0, new Record(key, value), null);
}

using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>What a key's record has beside its key and its value. Revisions count the requests that changed a
/// key.</summary>
/// <param name="Uid">The write that put it last.</param>
/// <param name="Created">The revision in which the key came to be.</param>
/// <param name="Modified">The revision in which it was put last.</param>
/// <param name="Version">How often it was put since it came to be: 1, 2, …</param>
/// <param name="Lease">The lease that it ends with; 0: none.</param>
internal readonly record struct RecordFields(long Uid, long Created, long Modified, long Version, long Lease = 0)
{
    /// <summary>What clients are told of them.</summary>
    public KeyNumbers Numbers => new(Created, Modified, Version, Lease);

    /// <summary>How many numbers they are.</summary>
    public const int Count = 5;

    /// <summary>The most bytes that <see cref="Write"/> writes.</summary>
    public const int MaxBytes = Count * Varint.MaxBytes;

    /// <summary>Writes them in few bytes, and says how many.</summary>
    public int Write(Span<byte> to)
    {
        var length = Varint.Write(to, Modified);
        length += Varint.Write(to[length..], Modified - Created);
        length += Varint.Write(to[length..], Version);
        // Both count writes.
        length += Varint.Write(to[length..], Uid - Modified);
        return length + Varint.Write(to[length..], Lease);
    }

    /// <summary>Reads what was written.</summary>
    public static RecordFields Read(ReadOnlySpan<byte> from) => Next(ref from);

    /// <summary>Reads what was written, and goes behind it.</summary>
    public static RecordFields Next(ref ReadOnlySpan<byte> from)
    {
        // A copy, which stays in registers.
        var rest = from;
        var modified = Varint.Next(ref rest);
        var created = modified - Varint.Next(ref rest);
        var version = Varint.Next(ref rest);
        var uid = modified + Varint.Next(ref rest);
        var lease = Varint.Next(ref rest);
        from = rest;
        return new RecordFields(uid, created, modified, version, lease);
    }
}

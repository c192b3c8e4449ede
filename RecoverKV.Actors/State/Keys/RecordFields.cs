using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>The metadata of a key. Revisions count the requests that changed a key.</summary>
/// <param name="Uid">The uid of the last put.</param>
/// <param name="Created">The revision that created the key.</param>
/// <param name="Modified">The revision of the last put.</param>
/// <param name="Version">The number of puts since the key was created, starting at 1.</param>
/// <param name="Lease">The lease that the key is attached to; 0 for none.</param>
internal readonly record struct RecordFields(long Uid, long Created, long Modified, long Version, long Lease = 0)
{
    /// <summary>The fields that clients receive.</summary>
    public KeyNumbers Numbers => new(Created, Modified, Version, Lease);

    /// <summary>The number of encoded fields.</summary>
    public const int Count = 5;

    /// <summary>The most bytes that <see cref="Write"/> writes.</summary>
    public const int MaxBytes = Count * Varint.MaxBytes;

    /// <summary>Encodes the fields as varints and returns the number of bytes written.</summary>
    public int Write(Span<byte> to)
    {
        var length = Varint.Write(to, Modified);
        length += Varint.Write(to[length..], Modified - Created);
        length += Varint.Write(to[length..], Version);
        // Both count writes, so their difference is usually short.
        length += Varint.Write(to[length..], Uid - Modified);
        return length + Varint.Write(to[length..], Lease);
    }

    public static RecordFields Read(ReadOnlySpan<byte> from) => Next(ref from);

    /// <summary>Decodes the fields and advances the span past them.</summary>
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

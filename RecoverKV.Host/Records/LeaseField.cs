using System.Text;

namespace RecoverKV.Host.Records;

/// <summary>Recognizes a JSON property or a column which shows that a key is meant to expire.</summary>
internal static class LeaseField
{
    public static bool IsName(ReadOnlySpan<byte> name) => Ascii.EqualsIgnoreCase(name, "lease"u8)
        || Ascii.EqualsIgnoreCase(name, "session"u8) || Ascii.EqualsIgnoreCase(name, "ttl"u8);

    public static bool IsSet(ReadOnlySpan<byte> value) =>
        value is not ([] or [(byte)'0']) && !value.SequenceEqual("null"u8) && !value.SequenceEqual("false"u8);
}

using System.Globalization;
using System.Text;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>Keys and ranges as refusals and audit events name them: short, and in printable ASCII. Replicas
/// store refusals, so this is a format, unlike the text of <see cref="Printable"/>.</summary>
internal static class KeyText
{
    private const int MaxBytes = 64;

    public static string Of(Key key) => $"the key {Quote(key.Bytes.Span)}";

    public static string Of(KeyRange range) =>
        range.Single is { } key ? Of(key)
        : range is { From.IsEmpty: true, To: null } ? "all keys"
        : range.IsPrefix ? $"the prefix {Quote(range.From.Span)}"
        : range.To is { } to ? $"the keys from {Quote(range.From.Span)} to {Quote(to.Span)}"
        : $"the keys from {Quote(range.From.Span)} on";

    private static string Quote(ReadOnlySpan<byte> key)
    {
        var text = new StringBuilder("'");
        foreach (var next in key[..Math.Min(key.Length, MaxBytes)])
        {
            if (next is >= (byte)' ' and <= (byte)'~' and not (byte)'\'' and not (byte)'\\') text.Append((char)next);
            else text.Append(CultureInfo.InvariantCulture, $"\\x{next:x2}");
        }

        return text.Append(key.Length > MaxBytes ? "'..." : "'").ToString();
    }
}

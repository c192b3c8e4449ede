using System.Buffers.Text;
using System.Text.Unicode;

namespace RecoverKV.Host.Records.Detection;

/// <summary>Recognizes keys and values that another store has exported in base64.</summary>
internal static class Base64Text
{
    private const int MinRecordsWithoutPadding = 3;

    /// <summary>Whether a property or column of this name, in any letter case, comes from etcd.</summary>
    public static bool IsEtcdField(string name) => name.ToUpperInvariant() is "CREATE_REVISION" or "MOD_REVISION";

    /// <summary>Whether a property or column of this name, in any letter case, comes from Consul's HTTP API.</summary>
    public static bool IsConsulField(string name) =>
        name.ToUpperInvariant() is "CREATEINDEX" or "MODIFYINDEX" or "LOCKINDEX";

    /// <summary>Whether it is base64 without white space, or empty.</summary>
    public static bool IsValid(byte[] text) => Base64.IsValid(text) && !text.AsSpan().ContainsAny(" \t\r\n"u8);

    /// <summary>Whether more than half of the texts that are not empty are something else than base64.</summary>
    public static bool AreMostlyPlain(IEnumerable<byte[]> texts) =>
        texts.Where(text => text.Length > 0).Sum(text => IsValid(text) ? -1 : 1) > 0;

    /// <summary>Whether decoding gave some UTF-8 text, or only empty results.</summary>
    public static bool HasText(IEnumerable<byte[]> decoded) =>
        decoded.Where(bytes => bytes.Length > 0).DefaultIfEmpty([]).Any(bytes => Utf8.IsValid(bytes));

    /// <summary>Whether records look like etcd's without its other properties: printable keys in base64.</summary>
    public static bool LookEncoded(IEnumerable<InputRecord> records)
    {
        var (count, isPadded) = (0, false);
        foreach (var (key, value) in records.Where(r => r.Error is null).Select(r => r.Record))
        {
            if (!IsValid(key)) return false;
            var decoded = new byte[key.Length];
            Base64.DecodeFromUtf8(key, decoded, out _, out var length);
            if (decoded.AsSpan(0, length).ContainsAnyExceptInRange((byte)' ', (byte)'~')) return false;
            isPadded |= key is [.., (byte)'='] || value is [.., (byte)'='];
            count++;
        }

        return isPadded || count >= MinRecordsWithoutPadding;
    }
}

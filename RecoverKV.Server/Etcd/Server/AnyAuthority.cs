using System.Text;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// Decodes every <c>:authority</c> header as a valid host name, with dots in place of other punctuation. Some of etcd's
/// Go clients put a whole URL or a list of endpoints there, which etcd ignores and Kestrel refuses. A header's encoding
/// is the only hook that Kestrel calls before that check.
/// </summary>
internal sealed class AnyAuthority : Encoding
{
    private static readonly AnyAuthority Instance = new();

    /// <summary>The encoding of a request header; null for the default.</summary>
    public static Encoding? For(string header) => header == ":authority" ? Instance : null;

    public override int GetMaxCharCount(int byteCount) => byteCount;

    public override int GetCharCount(byte[] bytes, int index, int count) => count;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
    {
        for (var i = 0; i < byteCount; i++)
        {
            var c = (char)bytes[byteIndex + i];
            chars[charIndex + i] = char.IsAsciiLetterOrDigit(c) || c is '-' or '_' ? c : '.';
        }

        return byteCount;
    }

    public override int GetMaxByteCount(int charCount) => throw new NotSupportedException();

    public override int GetByteCount(char[] chars, int index, int count) => throw new NotSupportedException();

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        throw new NotSupportedException();
}

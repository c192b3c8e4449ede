using System.Buffers;

namespace RecoverKV.Host.Records;

/// <summary>
/// <c>key TAB value LF</c>, taken literally: no escapes, so that a backslash, a quote or a byte that is no UTF-8 is
/// just that byte. The first tab of a line ends the key; further ones, and a CR before the LF, belong to the value.
/// A key with a tab or an LF, or a value with an LF, has no place in it.
/// </summary>
internal sealed class TsvFormat : RecordFormat
{
    public const string NoTab = "no tab between key and value";

    /// <inheritdoc/>
    public override string Name => "tsv";

    /// <inheritdoc/>
    public override IReadOnlyList<string> Extensions => [".tsv", ".tab", ".txt"];

    /// <inheritdoc/>
    public override string? Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> output)
    {
        if (key.IndexOfAny((byte)'\t', (byte)'\n') >= 0) return "tsv cannot hold a key with a tab or a newline";
        if (value.Contains((byte)'\n')) return "tsv cannot hold a value with a newline";
        output.Write(key);
        output.Write("\t"u8);
        output.Write(value);
        output.Write("\n"u8);
        return null;
    }

    /// <inheritdoc/>
    protected override InputRecord Parse(ReadOnlySpan<byte> content) =>
        content.IndexOf((byte)'\t') is >= 0 and var tab
            ? InputRecord.Of(content[..tab].ToArray(), content[(tab + 1)..].ToArray())
            : InputRecord.Bad(NoTab);
}

using System.Buffers;

namespace RecoverKV.Host.Records;

/// <summary>
/// A format that <c>dump</c> and <c>scan</c> write. As a parser it reads literally what it writes, which is what
/// <c>load --literal</c> uses. Stateless.
/// </summary>
internal abstract class RecordFormat : RecordParser
{
    /// <summary>All formats.</summary>
    public static readonly IReadOnlyList<RecordFormat> All = [new TsvFormat(), new CsvFormat(), new NdjsonFormat()];

    /// <summary>The name that <c>--format</c> takes.</summary>
    public abstract string Name { get; }

    /// <summary>File name extensions that stand for it.</summary>
    public abstract IReadOnlyList<string> Extensions { get; }

    /// <inheritdoc/>
    public sealed override int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item)
    {
        item = default;
        var length = Frame(data, last);
        if (length > 0) item = Parse(data[..(data[length - 1] == '\n' ? length - 1 : length)]);
        return length;
    }

    /// <summary>Writes one record with its line end. Null, or why this format cannot hold it; then nothing is
    /// written.</summary>
    public abstract string? Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> output);

    /// <summary>The same with the key's lease, which <c>load</c> must see so as not to make the key
    /// permanent.</summary>
    public virtual string? Write(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, IBufferWriter<byte> output) =>
        lease == 0 ? Write(key, value, output) : $"{Name} cannot show its lease, so `load` would make it permanent";

    /// <summary>The format of a file: as named, else as its extension says, else TSV.</summary>
    public static RecordFormat Choose(string? name, string? file)
    {
        if (name is not null) return All.First(f => f.Name == name);
        var extension = Path.GetExtension(file ?? "").ToLowerInvariant();
        return All.FirstOrDefault(f => f.Extensions.Contains(extension)) ?? All[0];
    }

    /// <summary>The length of the first record with its line ending, or -1 if it is incomplete.</summary>
    protected virtual int Frame(ReadOnlySpan<byte> data, bool last) => LineLength(data, LineEnd, last);

    /// <summary>Parses one record without its final LF.</summary>
    protected abstract InputRecord Parse(ReadOnlySpan<byte> content);
}

using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records;

/// <summary>
/// One JSON object a line: <c>{"key":"...","value":"..."}</c>; what is no UTF-8 stands in base64 under
/// <c>keyBase64</c> or <c>valueBase64</c>. Other properties are ignored. Holds every key and value.
/// </summary>
internal sealed class NdjsonFormat : RecordFormat
{
    /// <summary>How JSON is written for people and programs alike.</summary>
    public static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <inheritdoc/>
    public override string Name => "ndjson";

    /// <inheritdoc/>
    public override IReadOnlyList<string> Extensions => [".ndjson", ".jsonl", ".json"];

    /// <inheritdoc/>
    public override bool AllowsByteOrderMark => true;

    /// <inheritdoc/>
    public override string? Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IBufferWriter<byte> output) =>
        Write(key, value, 0, output);

    /// <inheritdoc/>
    public override string? Write(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, IBufferWriter<byte> output)
    {
        using (var writer = new Utf8JsonWriter(output, Writing))
        {
            writer.WriteStartObject();
            WriteProperty(writer, "key", key);
            WriteProperty(writer, "value", value);
            if (lease != 0) writer.WriteNumber("lease", lease);
            writer.WriteEndObject();
        }

        output.Write("\n"u8);
        return null;
    }

    /// <summary>Writes bytes as a string; what is no UTF-8 in base64, under a name that says so.</summary>
    public static void WriteProperty(Utf8JsonWriter writer, string name, ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes)) writer.WriteString(name, bytes);
        else writer.WriteBase64String($"{name}Base64", bytes);
    }

    /// <inheritdoc/>
    protected override InputRecord Parse(ReadOnlySpan<byte> content) => content.Trim(" \t\r"u8).IsEmpty
        ? InputRecord.Bad("the line is empty")
        : JsonEntry.ParseLine(content, JsonDialect.Literal);
}

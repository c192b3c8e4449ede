using System.Text.Json;

namespace RecoverKV.Host.Records.Parsers;

/// <summary>Where the records are in a JSON document.</summary>
internal enum JsonShape
{
    /// <summary>In an array, or in objects that follow each other.</summary>
    List,

    /// <summary>Each property of an object is a record.</summary>
    Map,

    /// <summary>In the array <c>kvs</c> of an object, or of each object of an array.</summary>
    EtcdResponse,
}

/// <summary>Parses a JSON document one record at a time, so that its size does not matter.</summary>
internal sealed class JsonDocumentParser(JsonShape shape, JsonDialect dialect, long firstLine) : RecordParser
{
    private JsonReaderState _state = new(JsonEntry.Tolerant with { AllowMultipleValues = true });

    /// <inheritdoc/>
    public override bool CanSkipLines => false;

    /// <inheritdoc/>
    public override int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item)
    {
        item = default;
        var reader = new Utf8JsonReader(data, last, _state);
        try
        {
            if (!reader.Read()) return -1;
            var line = data[..(int)reader.TokenStartIndex].Count((byte)'\n');
            if (!TryParse(ref reader, out item)) return -1;
            item = item with { Line = line };
        }
        catch (JsonException e)
        {
            throw new UsageException($"line {firstLine + e.LineNumber}: {JsonEntry.Describe(e)}");
        }

        _state = reader.CurrentState;
        return (int)reader.BytesConsumed;
    }

    private bool TryParse(ref Utf8JsonReader reader, out InputRecord item)
    {
        item = InputRecord.Skipped(InputKind.Syntax);
        var container = shape == JsonShape.List ? JsonTokenType.StartArray : JsonTokenType.StartObject;
        if (reader.TokenType is JsonTokenType.EndArray or JsonTokenType.EndObject) return true;
        if (reader.CurrentDepth == 0 && reader.TokenType == container) return true;
        if (shape == JsonShape.EtcdResponse
            && (reader.CurrentDepth, reader.TokenType)
            is (0, JsonTokenType.StartArray) or (1, JsonTokenType.StartObject)) return true;
        if (shape == JsonShape.EtcdResponse && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isList = reader.ValueSpan.SequenceEqual("kvs"u8);
            return reader.Read() && (isList && reader.TokenType == JsonTokenType.StartArray || reader.TrySkip());
        }

        var entry = reader;
        if (!reader.TrySkip()) return false;
        item = JsonEntry.Parse(ref entry, dialect);
        return true;
    }
}

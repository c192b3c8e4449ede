using System.Buffers;
using System.Text;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Host.Records.Parsers;

/// <summary>How the key and the value are written in a JSON object.</summary>
internal enum JsonDialect
{
    /// <summary>As <c>dump</c> writes them: exact property names, and strings only.</summary>
    Literal,

    /// <summary>Property names in any letter case. A value that is not a string is stored as its JSON text.</summary>
    Plain,

    /// <summary>As <see cref="Plain"/>, but chosen by detection, which saw only the first record. A later record in the
    /// shape of etcd or Consul is bad.</summary>
    Detected,

    /// <summary>Keys and values in base64. An empty value is omitted, or null after jq.</summary>
    Etcd,

    /// <summary>Values in base64. An empty value may be null.</summary>
    Consul,
}

/// <summary>Turns one JSON value into a record. The reader must hold the whole value.</summary>
internal static class JsonEntry
{
    /// <summary>Accepts the comments and trailing commas of files that people edit.</summary>
    public static readonly JsonReaderOptions Tolerant = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    /// <summary>Parses a line that holds one object.</summary>
    public static InputRecord ParseLine(ReadOnlySpan<byte> line, JsonDialect dialect)
    {
        try
        {
            var reader = new Utf8JsonReader(line, dialect == JsonDialect.Literal ? default : Tolerant);
            reader.Read();
            if (reader.TokenType != JsonTokenType.StartObject) return InputRecord.Bad("expected a JSON object");
            var item = Parse(ref reader, dialect);
            // The reader throws if anything follows the object.
            if (item.Error is null) reader.Read();
            return item;
        }
        catch (JsonException e)
        {
            return InputRecord.Bad(Describe(e));
        }
    }

    /// <summary>Parses the object, the <c>[key, value]</c> pair or the property at which the reader stands. After an
    /// error, the reader may be anywhere inside it.</summary>
    public static InputRecord Parse(ref Utf8JsonReader reader, JsonDialect dialect)
    {
        try
        {
            return reader.TokenType switch
            {
                JsonTokenType.StartObject => ParseObject(ref reader, dialect),
                JsonTokenType.StartArray => ParsePair(ref reader),
                JsonTokenType.PropertyName => ParseProperty(ref reader),
                _ => InputRecord.Bad("expected a JSON object with \"key\" and \"value\""),
            };
        }
        catch (InvalidOperationException)
        {
            return InputRecord.Bad("a string is not valid Unicode");
        }
        catch (FormatException)
        {
            return InputRecord.Bad("the key or the value is not valid base64");
        }
    }

    /// <summary>A syntax error without its position, which the message of the exception ends with.</summary>
    public static string Describe(JsonException error) =>
        "invalid JSON: " + Printable.Excerpt(error.Message.Split(" LineNumber:")[0], 160);

    private static InputRecord ParseObject(ref Utf8JsonReader reader, JsonDialect dialect)
    {
        Field key = new("key"), value = new("value");
        var (leased, showsLease, foreign) = (false, false, false);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string? error = null;
            if (Matches(ref reader, "key"u8, dialect, out var exact))
                error = key.Read(ref reader, dialect, exact, base64: dialect == JsonDialect.Etcd);
            else if (Matches(ref reader, "value"u8, dialect, out exact))
                error = value.Read(ref reader, dialect, exact, dialect is JsonDialect.Etcd or JsonDialect.Consul);
            else if (Matches(ref reader, "keyBase64"u8, dialect, out exact))
                error = key.Read(ref reader, dialect, exact, base64: true);
            else if (Matches(ref reader, "valueBase64"u8, dialect, out exact))
                error = value.Read(ref reader, dialect, exact, base64: true);
            else
            {
                foreign |= dialect == JsonDialect.Detected && IsForeign(reader);
                var isLease = LeaseField.IsName(reader.ValueSpan);
                leased |= SkipProperty(ref reader, dialect);
                showsLease |= isLease && LeaseField.IsSet(reader.ValueSpan);
            }

            if (error is not null) return InputRecord.Bad(error);
        }

        if (key.Bytes is null) return InputRecord.Bad("missing \"key\" property");
        if (foreign && value.Bytes is { Length: > 0 } text && Base64Text.IsValid(text))
            return InputRecord.Bad(
                "the record is from etcd or Consul, unlike the first; load it with --format etcd or --format consul");
        if (leased) return InputRecord.Skipped(InputKind.Leased);
        return value.Bytes is not null || dialect is JsonDialect.Etcd or JsonDialect.Consul
            ? InputRecord.Of(key.Bytes, value.Bytes ?? []) with { ShowsLease = showsLease }
            : InputRecord.Bad("missing \"value\" property");
    }

    private static InputRecord ParsePair(ref Utf8JsonReader reader)
    {
        if (reader.Read() && reader.TokenType is JsonTokenType.String or JsonTokenType.Number)
        {
            var item = ParseProperty(ref reader);
            if (item.Error is null && reader.Read() && reader.TokenType == JsonTokenType.EndArray) return item;
        }

        return InputRecord.Bad("expected a pair [key, value]");
    }

    private static InputRecord ParseProperty(ref Utf8JsonReader reader)
    {
        var key = Text(ref reader);
        reader.Read();
        return reader.TokenType is JsonTokenType.Null or JsonTokenType.EndArray
            ? InputRecord.Bad($"the value of {Printable.Quote(key)} is null; write \"\" for an empty value")
            : InputRecord.Of(key, Text(ref reader));
    }

    private static bool IsForeign(Utf8JsonReader reader)
    {
        var name = Encoding.UTF8.GetString(reader.ValueSpan);
        return Base64Text.IsEtcdField(name) || Base64Text.IsConsulField(name)
            || name.Equals("flags", StringComparison.OrdinalIgnoreCase)
            && reader.Read() && reader.TokenType == JsonTokenType.Number;
    }

    /// <summary>Skips a property, and returns whether it ties the key to an etcd lease or a Consul session.</summary>
    private static bool SkipProperty(ref Utf8JsonReader reader, JsonDialect dialect)
    {
        var owner = dialect == JsonDialect.Etcd && reader.ValueTextEquals("lease"u8)
            || dialect == JsonDialect.Consul && reader.ValueTextEquals("Session"u8);
        reader.TrySkip();
        return owner && reader.TokenType != JsonTokenType.Null && reader.ValueSpan is not ([] or [(byte)'0']);
    }

    private static bool Matches(
        ref Utf8JsonReader reader, ReadOnlySpan<byte> name, JsonDialect dialect, out bool exact)
    {
        exact = reader.ValueTextEquals(name);
        return exact || dialect != JsonDialect.Literal && Ascii.EqualsIgnoreCase(reader.ValueSpan, name);
    }

    /// <summary>The content of a string, or the JSON text of anything else. Numbers keep their digits.</summary>
    private static byte[] Text(ref Utf8JsonReader reader)
    {
        if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray) return Minify(ref reader);
        if (reader.TokenType is not (JsonTokenType.String or JsonTokenType.PropertyName))
            return reader.ValueSpan.ToArray();
        var buffer = new byte[reader.ValueSpan.Length];
        var length = reader.CopyString(buffer);
        return length == buffer.Length ? buffer : buffer[..length];
    }

    private static byte[] Minify(ref Utf8JsonReader reader)
    {
        var text = new ArrayBufferWriter<byte>();
        var depth = reader.CurrentDepth;
        for (var afterValue = false; ; reader.Read())
        {
            var token = reader.TokenType;
            var closes = token is JsonTokenType.EndObject or JsonTokenType.EndArray;
            var quote = token is JsonTokenType.String or JsonTokenType.PropertyName ? "\""u8 : default;
            if (afterValue && !closes) text.Write(","u8);
            text.Write(quote);
            text.Write(reader.ValueSpan);
            text.Write(quote);
            if (token == JsonTokenType.PropertyName) text.Write(":"u8);
            if (closes && reader.CurrentDepth == depth) return text.WrittenSpan.ToArray();
            afterValue = token is not (
                JsonTokenType.StartObject or JsonTokenType.StartArray or JsonTokenType.PropertyName);
        }
    }

    /// <summary>The key or the value of an object. A property in the exact letter case wins over one in another.
    /// </summary>
    private struct Field(string name)
    {
        private bool _exact;

        public byte[]? Bytes { get; private set; }

        /// <summary>Reads the value of the current property. Returns null, or what is wrong with it.</summary>
        public string? Read(ref Utf8JsonReader reader, JsonDialect dialect, bool exact, bool base64)
        {
            if (Bytes is not null && exact == _exact) return $"\"{name}\" is specified more than once";
            reader.Read();
            if (_exact || reader.TokenType == JsonTokenType.Null && dialect is JsonDialect.Etcd or JsonDialect.Consul)
            {
                reader.TrySkip();
                return null;
            }

            if (reader.TokenType != JsonTokenType.String && (base64 || dialect == JsonDialect.Literal))
                return $"\"{name}\" must be a string";
            if (reader.TokenType == JsonTokenType.Null) return $"\"{name}\" is null";
            Bytes = base64 ? reader.GetBytesFromBase64() : Text(ref reader);
            _exact = exact;
            return null;
        }
    }
}

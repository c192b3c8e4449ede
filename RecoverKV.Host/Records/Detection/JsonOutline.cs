using System.Text;
using System.Text.Json;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>The first object of a JSON sample, or of its array, as far as it is present and well formed.</summary>
internal sealed class JsonOutline
{
    public JsonOutline(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, isFinalBlock: false, new JsonReaderState(JsonEntry.Tolerant));
        try
        {
            if (!reader.Read()) return;
            Root = reader.TokenType;
            var start = (int)reader.TokenStartIndex;
            if (Root == JsonTokenType.StartArray) reader.Read();
            if (reader.TokenType != JsonTokenType.StartObject) return;
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                SpansLines |= Properties.Count < 2 && json[start..(int)reader.TokenStartIndex].ContainsAny("\r\n"u8);
                var name = Encoding.UTF8.GetString(reader.ValueSpan).ToLowerInvariant();
                Properties[name] = JsonTokenType.None;
                if (!reader.Read()) return;
                Properties[name] = reader.TokenType;
                if (!reader.TrySkip()) return;
            }

            if (reader.TokenType != JsonTokenType.EndObject) return;
            SpansLines = json[start..(int)reader.BytesConsumed].ContainsAny("\r\n"u8);
            HasSuccessor = json[(int)reader.BytesConsumed..].TrimStart(" \t\r\n"u8) is [not (byte)'/', ..];
        }
        catch (JsonException)
        {
            // The parser reports the error with its line.
            IsMalformed = true;
        }
    }

    /// <summary>The first token of the sample.</summary>
    public JsonTokenType Root { get; }

    /// <summary>The names of the properties in lower case, each with the first token of its value.</summary>
    public Dictionary<string, JsonTokenType> Properties { get; } = [];

    public bool SpansLines { get; }

    /// <summary>Whether something other than a comment follows the object.</summary>
    public bool HasSuccessor { get; }

    public bool IsMalformed { get; }

    public bool HasKey => Properties.ContainsKey("key") || Properties.ContainsKey("keybase64");

    public bool HasValue => Properties.ContainsKey("value") || Properties.ContainsKey("valuebase64");

    public bool Has(string name, JsonTokenType type) => Properties.TryGetValue(name, out var found) && found == type;
}

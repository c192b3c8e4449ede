using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Sources;

/// <summary>Reads a whole document of nested settings. JSON has the meaning that .NET's <c>AddJsonFile</c> gives
/// it.</summary>
internal sealed class SettingsParser(bool isYaml) : RecordParser
{
    public const string Json = "settings", Yaml = "yaml";

    public const int MaxBytes = 8 << 20;

    private IEnumerator<InputRecord>? _records;

    /// <summary>The keys of the values and arrays that it has read.</summary>
    public List<byte[]> ValuesAndArrays { get; } = [];

    /// <inheritdoc/>
    public override bool CanSkipLines => false;

    /// <inheritdoc/>
    public override int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item)
    {
        item = default;
        if (data.Length > MaxBytes)
            throw new UsageException($"nested settings are limited to {ByteSize.Down(MaxBytes)}");
        if (!last) return -1;
        _records ??= (isYaml ? YamlTree.Read(data) : ReadJson(data)).Flatten(ValuesAndArrays).GetEnumerator();
        if (!_records.MoveNext()) return -1;
        // The reader adds the number of the first line.
        item = _records.Current with { Line = _records.Current.Line - 1 };
        return 0;
    }

    private static SettingsTree ReadJson(ReadOnlySpan<byte> data)
    {
        var (open, name, line, counted) = (new Stack<SettingsTree>(), (string?)null, 1L, 0);
        var root = new SettingsTree(line, null, []);
        var reader = new Utf8JsonReader(data, JsonEntry.Tolerant);
        try
        {
            while (reader.Read())
            {
                line += data[counted..(int)reader.TokenStartIndex].Count((byte)'\n');
                counted = (int)reader.TokenStartIndex;
                if (reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray) open.Pop();
                else if (reader.TokenType is JsonTokenType.PropertyName) name = reader.GetString();
                else if (open.TryPeek(out var parent))
                {
                    var isObject = reader.TokenType is JsonTokenType.StartObject;
                    var node = new SettingsTree(line, TextOf(ref reader), []) { IsObject = isObject };
                    parent.Children.Add((name ?? $"{parent.Children.Count}", node));
                    name = null;
                    if (isObject || reader.TokenType is JsonTokenType.StartArray) open.Push(node);
                }
                else if (reader.TokenType is JsonTokenType.StartObject) open.Push(root);
                else throw SettingsTree.Error(line, "expected a JSON object");
            }
        }
        catch (JsonException e)
        {
            throw SettingsTree.Error(e.LineNumber + 1 ?? line, JsonEntry.Describe(e));
        }
        catch (InvalidOperationException)
        {
            throw SettingsTree.Error(line, "the text is not valid Unicode; --encoding converts other encodings");
        }

        return root;
    }

    private static string? TextOf(ref Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.String => reader.GetString(),
        JsonTokenType.Number => System.Text.Encoding.UTF8.GetString(reader.ValueSpan),
        JsonTokenType.True => bool.TrueString,
        JsonTokenType.False => bool.FalseString,
        JsonTokenType.StartArray => "",
        _ => null,
    };
}

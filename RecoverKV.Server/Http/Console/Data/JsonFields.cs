using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Lists the fields of a JSON object or array in their order, one on a line: <c>db.hosts[0]: "a"</c>. Names
/// and values are copied as they are written, so no number is rounded and no duplicate is dropped.</summary>
internal static class JsonFields
{
    /// <summary>The memory that comparing two values by their fields needs.</summary>
    public const int Memory = 16 * 1024 * 1024;

    /// <summary>The size of the largest value that is listed.</summary>
    public const int MaxValueBytes = 256 * 1024;

    // Each line repeats the names above it.
    private const int MaxListBytes = 4 * MaxValueBytes;

    private static readonly SearchValues<byte> Plain =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"u8);

    /// <summary>The lines; null for another value, or one that is too large or too deep.</summary>
    public static byte[]? Of(ReadOnlyMemory<byte> value)
    {
        if (value.Length > MaxValueBytes || value.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..])
            return null;
        var (lines, path) = (new List<byte>(), new List<byte>());
        try
        {
            using var document = JsonDocument.Parse(value);
            return Add(document.RootElement) ? [.. lines] : null;
        }
        catch (JsonException)
        {
            return null;
        }

        bool Add(JsonElement element)
        {
            var (length, index) = (path.Count, 0);
            if (element.ValueKind == JsonValueKind.Object && element.GetPropertyCount() > 0)
                return element.EnumerateObject().All(field => AddBelow(length, NameOf(field, length), field.Value));
            if (element.ValueKind == JsonValueKind.Array && element.GetArrayLength() > 0)
                return element.EnumerateArray().All(it => AddBelow(length, Encoding.UTF8.GetBytes($"[{index++}]"), it));
            lines.AddRange(path);
            lines.AddRange(length == 0 ? [] : ": "u8);
            lines.AddRange(element.ValueKind switch
            {
                JsonValueKind.Object => "{}"u8,
                JsonValueKind.Array => "[]"u8,
                _ => JsonMarshal.GetRawUtf8Value(element),
            });
            lines.Add((byte)'\n');
            return lines.Count <= MaxListBytes;
        }

        bool AddBelow(int parentLength, byte[] name, JsonElement element)
        {
            CollectionsMarshal.SetCount(path, parentLength);
            path.AddRange(name);
            return Add(element);
        }
    }

    private static byte[] NameOf(JsonProperty field, int parentLength)
    {
        var name = JsonMarshal.GetRawUtf8PropertyName(field);
        var quote = name.IsEmpty || name.ContainsAnyExcept(Plain) ? "\""u8 : [];
        return [.. parentLength == 0 ? [] : "."u8, .. quote, .. name, .. quote];
    }
}

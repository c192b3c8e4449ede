using System.Text;
using RecoverKV.Client;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Sources;

/// <summary>A value of nested JSON or YAML.</summary>
/// <param name="Line">Where it begins.</param>
/// <param name="Text">Its text if it has no children; null for a null and for an empty object.</param>
/// <param name="Children">Those of an object, or those of an array with their indexes as names.</param>
internal sealed record SettingsTree(long Line, string? Text, List<(string Name, SettingsTree Value)> Children)
{
    /// <summary>No UTF-8 text has this byte. The configuration provider reads it as a null value, and in a key as the
    /// mark of a slash that belongs to a name.</summary>
    public const byte Mark = 0xFF;

    // A few lines of YAML aliases can stand for any amount.
    private const long MaxBytes = 256 << 20, BytesPerNode = 128;

    /// <summary>Whether it is an object or a mapping, and not a value or an array.</summary>
    public bool IsObject { get; init; }

    public static UsageException Error(long line, string what) => new($"line {line}: {what}");

    /// <summary>The leaves, with their paths as keys.</summary>
    /// <param name="valuesAndArrays">Receives the keys of all that is not an object.</param>
    public IEnumerable<InputRecord> Flatten(List<byte[]> valuesAndArrays)
    {
        var (lines, bytes) = (new Dictionary<string, long>(SettingNames.Comparer), 0L);
        return Children.SelectMany(child => Leaves(child.Value, child.Name, [.. KeyOf(child.Name)]));

        IEnumerable<InputRecord> Leaves(SettingsTree node, string path, byte[] key)
        {
            if ((bytes += BytesPerNode + key.Length + (node.Text?.Length ?? 0)) > MaxBytes)
                throw Error(node.Line, $"the settings expand to more than {ByteSize.Down(MaxBytes)}");
            if (!node.IsObject) valuesAndArrays.Add(key);
            if (node.Children.Count > 0)
                return node.Children.SelectMany(child =>
                    Leaves(child.Value, $"{path}:{child.Name}", [.. key, (byte)'/', .. KeyOf(child.Name)]));
            var record = lines.TryAdd(path, node.Line)
                ? InputRecord.Of(key, node.Text is null ? [Mark] : Encoding.UTF8.GetBytes(node.Text))
                : InputRecord.Bad($"\"{Printable.Excerpt(path, 100)}\" is already set in line {lines[path]}");
            return [record with { Line = node.Line }];
        }

        static IEnumerable<byte> KeyOf(string name) =>
            Encoding.UTF8.GetBytes(name).SelectMany<byte, byte>(each => each == '/' ? [Mark, each] : [each]);
    }
}

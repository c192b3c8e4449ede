using System.Text;
using System.Text.Unicode;
using RecoverKV.Client;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using static RecoverKV.Host.Sources.SettingsTree;

namespace RecoverKV.Host.Sources;

/// <summary>Reads one YAML document, with its aliases and merge keys. Scalars stay as they are written, except
/// for null.</summary>
internal sealed class YamlTree(Parser parser)
{
    private const int MaxDepth = 64, MaxMerged = 1_000_000, MaxRepairs = 100;

    // The height of each value, because an alias can nest it deeper than the text does.
    private readonly Dictionary<AnchorName, (SettingsTree Value, int Height)> _anchors = [];
    private int _deepest, _merged;

    /// <exception cref="UsageException">It is invalid.</exception>
    public static SettingsTree Read(ReadOnlySpan<byte> data)
    {
        if (Utf8.ToUtf16(data, new char[data.Length], out var valid, out _, replaceInvalidSequences: false) != default)
            throw Error(data[..valid].Count((byte)'\n') + 1, "the text is not UTF-8; --encoding converts it");
        var lines = Encoding.UTF8.GetString(data).Split('\n');
        var last = data.TrimEnd("\r\n"u8).Count((byte)'\n') + 1;
        for (var repairs = 0; ; repairs++)
        {
            var parser = new Parser(new StringReader(string.Join('\n', lines)));
            try
            {
                return ReadDocument(parser);
            }
            catch (YamlException e) when (
                repairs < MaxRepairs && e.Message.Contains("extra spaces in first line", StringComparison.Ordinal))
            {
                // YamlDotNet refuses a literal block that begins with an indented blank line, which is valid YAML.
                for (var i = (int)Math.Min(e.Start.Line - 1, lines.Length) - 1; i > 0; i--)
                {
                    if (!string.IsNullOrWhiteSpace(lines[i])) break;
                    lines[i] = lines[i].TrimStart(' ');
                }
            }
            catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException)
            {
                var line = Math.Max((e as YamlException)?.End.Line ?? 1, parser.Current?.End.Line ?? 1);
                throw Error(Math.Min(line, last), "it is not valid YAML: " + (e is YamlException ? e.Message
                    : "check that each [ and { is closed, and that the lines inside are indented more than its key"));
            }
        }
    }

    private static SettingsTree ReadDocument(Parser parser)
    {
        parser.Consume<StreamStart>();
        var root = new SettingsTree(1, null, []);
        while (parser.TryConsume<DocumentStart>(out _))
        {
            var next = new YamlTree(parser).ReadNode(0);
            parser.Consume<DocumentEnd>();
            if (next is { Text: null, Children: [] }) continue;
            if (!next.IsObject) throw Error(next.Line, "expected a mapping of names to values");
            root = root.Children.Count == 0 ? next : throw Error(
                next.Line,
                "a second YAML document begins here; put each document in its own file, and name those that apply "
                + "as sources, the overriding ones last");
        }

        return root;
    }

    private static string? TextOf(NodeEvent start) => start switch
    {
        Scalar { Tag.IsEmpty: true, Style: ScalarStyle.Plain, Value: "" or "~" or "null" or "Null" or "NULL" } => null,
        Scalar scalar => scalar.Tag == "tag:yaml.org,2002:null" ? null : scalar.Value,
        SequenceStart => "",
        _ => null,
    };

    private SettingsTree ReadNode(int depth)
    {
        if (parser.TryConsume<AnchorAlias>(out var alias))
        {
            var name = alias.Value;
            if (!_anchors.TryGetValue(name, out var anchored))
                throw Error(alias.Start.Line, "no earlier value has this anchor; quote text that begins with *");
            Reach(depth + anchored.Height, alias);
            return anchored.Value;
        }

        var (start, before) = (parser.Consume<NodeEvent>(), _deepest);
        _deepest = 0;
        Reach(depth, start);
        if (start.Tag is { IsEmpty: false, IsNonSpecific: false, Value: var tag }
            && (!tag.StartsWith("tag:yaml.org,2002:", StringComparison.Ordinal) || tag[18..] == "binary"))
            throw Error(start.Start.Line, "the tag is not supported; quote text that begins with !");
        var node = new SettingsTree(start.Start.Line, TextOf(start), []) { IsObject = start is MappingStart };
        while (start is SequenceStart && !parser.TryConsume<SequenceEnd>(out _))
            node.Children.Add(($"{node.Children.Count}", ReadNode(depth + 1)));
        if (start is MappingStart) ReadMapping(node, depth + 1);
        if (!start.Anchor.IsEmpty) _anchors[start.Anchor] = (node, _deepest - depth);
        _deepest = Math.Max(_deepest, before);
        return node;
    }

    private void ReadMapping(SettingsTree node, int depth)
    {
        var (names, merged) = (new HashSet<string>(), new List<SettingsTree>());
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            var key = parser.Current as Scalar ?? throw Error(parser.Current!.Start.Line, "expected a name as the key");
            ReadNode(depth);
            var value = ReadNode(depth);
            if (key is { Value: "<<", Style: ScalarStyle.Plain })
                merged.AddRange(value is { Text: "", Children: [_, ..] all } ? all.Select(c => c.Value) : [value]);
            else if (names.Add(key.Value)) node.Children.Add((key.Value, value));
            else throw Error(key.Start.Line, $"\"{Printable.Excerpt(key.Value, 60)}\" is set twice");
        }

        // The mapping's own keys win, and then the first of the merged ones.
        foreach (var other in merged)
        {
            if (!other.IsObject) throw Error(node.Line, "<< takes only mappings");
            if ((_merged += other.Children.Count) > MaxMerged) throw Error(node.Line, "the merges copy too many keys");
            node.Children.AddRange(other.Children.Where(child => names.Add(child.Name)));
        }
    }

    private void Reach(int depth, ParsingEvent at) => _deepest = depth <= MaxDepth
        ? Math.Max(_deepest, depth)
        : throw Error(at.Start.Line, $"it is nested more than {MaxDepth} levels deep");
}

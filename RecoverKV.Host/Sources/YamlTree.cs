using System.Text;
using System.Text.Unicode;
using RecoverKV.Server.Common;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using static RecoverKV.Host.Sources.SettingsTree;

namespace RecoverKV.Host.Sources;

/// <summary>Reads one YAML document, with its aliases and merge keys. Scalars stay as they are written.</summary>
internal sealed class YamlTree(Parser parser)
{
    private const int MaxDepth = 64, MaxMerged = 1_000_000;

    // The height of each value, because an alias can nest it deeper than the text does.
    private readonly Dictionary<AnchorName, (SettingsTree Value, int Height)> _anchors = [];
    private int _deepest, _merged;

    /// <exception cref="UsageException">It is invalid.</exception>
    public static SettingsTree Read(ReadOnlySpan<byte> data)
    {
        if (Utf8.ToUtf16(data, new char[data.Length], out var valid, out _, replaceInvalidSequences: false) != default)
            throw Error(data[..valid].Count((byte)'\n') + 1, "the text is not UTF-8; --encoding converts it");
        var parser = new Parser(new StringReader(Encoding.UTF8.GetString(data)));
        var lines = data.TrimEnd("\r\n"u8).Count((byte)'\n') + 1;
        try
        {
            parser.Consume<StreamStart>();
            var root = new SettingsTree(1, null, []);
            while (parser.TryConsume<DocumentStart>(out _))
            {
                var isMapping = parser.Accept<MappingStart>(out _);
                var next = new YamlTree(parser).ReadNode(0);
                parser.Consume<DocumentEnd>();
                if (next is { Text: "", Children: [] }) continue;
                root = !isMapping ? throw Error(next.Line, "expected a mapping of names to values")
                    : root.Children.Count > 0 ? throw Error(next.Line, "a second YAML document begins here")
                    : next;
            }

            return root;
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException)
        {
            var line = Math.Min(Math.Max((e as YamlException)?.End.Line ?? 1, parser.Current?.End.Line ?? 1), lines);
            throw Error(line, $"it is not valid YAML{(e is YamlException ? $": {e.Message}" : "")}");
        }
    }

    private SettingsTree ReadNode(int depth)
    {
        if (parser.TryConsume<AnchorAlias>(out var alias))
        {
            var name = alias.Value;
            if (!_anchors.TryGetValue(name, out var anchored))
                throw Error(alias.Start.Line, $"no earlier value has the anchor {Excerpt.Escape(name.Value, 40)}");
            Reach(depth + anchored.Height, alias);
            return anchored.Value;
        }

        var (start, before) = (parser.Consume<NodeEvent>(), _deepest);
        _deepest = 0;
        Reach(depth, start);
        if (start.Tag is { IsEmpty: false, IsNonSpecific: false, Value: var tag }
            && (!tag.StartsWith("tag:yaml.org,2002:", StringComparison.Ordinal) || tag[18..] == "binary"))
            throw Error(start.Start.Line, $"the tag {Excerpt.Escape(tag, 40)} is not supported");
        var node = new SettingsTree(start.Start.Line, start is SequenceStart ? "" : (start as Scalar)?.Value, []);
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
            else throw Error(key.Start.Line, $"\"{Excerpt.Escape(key.Value, 60)}\" is set twice");
        }

        // The mapping's own keys win, and then the first of the merged ones.
        foreach (var other in merged)
        {
            if (other.Text is not null) throw Error(node.Line, "<< takes only mappings");
            if ((_merged += other.Children.Count) > MaxMerged) throw Error(node.Line, "the merges copy too many keys");
            node.Children.AddRange(other.Children.Where(child => names.Add(child.Name)));
        }
    }

    private void Reach(int depth, ParsingEvent at) => _deepest = depth <= MaxDepth
        ? Math.Max(_deepest, depth)
        : throw Error(at.Start.Line, $"it is nested more than {MaxDepth} levels deep");
}

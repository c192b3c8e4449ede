using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>Loads YAML as go-yaml v2 does for etcd and Kubernetes. The result has no merge keys and no cycles, and all
/// its keys are scalars.</summary>
internal sealed class GoYaml
{
    private const int MaxDepth = 64, MaxMergedKeys = 100_000;

    private readonly Parser _parser;
    private readonly List<string> _warnings;
    private readonly Dictionary<AnchorName, YamlNode> _anchors = [];
    private int _mergedKeys;

    private GoYaml(string text, List<string> warnings) =>
        (_parser, _warnings) = (new Parser(new StringReader(text)), warnings);

    /// <summary>The root of each document.</summary>
    /// <exception cref="FormatException">The text is invalid, ambiguous or too large.</exception>
    public static List<YamlNode> Load(string text, List<string> warnings)
    {
        try
        {
            return new GoYaml(text, warnings).ReadDocuments();
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException)
        {
            var place = e is YamlException { End.Line: var line } ? $" at line {line}" : "";
            throw new FormatException($"it is not valid YAML{place}: {e.Message}", e);
        }
    }

    private List<YamlNode> ReadDocuments()
    {
        List<YamlNode> roots = [];
        _parser.Consume<StreamStart>();
        while (_parser.TryConsume<DocumentStart>(out _))
        {
            roots.Add(ReadNode(0));
            _parser.Consume<DocumentEnd>();
        }

        _parser.Consume<StreamEnd>();
        return roots;
    }

    private YamlNode ReadNode(int depth)
    {
        if (depth > MaxDepth) throw new FormatException($"it is nested more than {MaxDepth} levels deep");
        if (_parser.TryConsume<AnchorAlias>(out var alias))
            return _anchors.GetValueOrDefault(alias.Value) ?? throw new FormatException(
                $"*{alias.Value} at line {alias.Start.Line} does not follow a value with that anchor");
        var start = _parser.Consume<NodeEvent>();
        if (start.Tag == "tag:yaml.org,2002:binary")
            throw new FormatException($"!!binary at line {start.Start.Line}: write it out in a copy of the file");
        YamlNode node = start switch
        {
            Scalar scalar => new YamlScalarNode(scalar.Value) { Style = scalar.Style },
            SequenceStart => ReadSequence(depth + 1),
            _ => ReadMapping(depth + 1),
        };
        if (!start.Anchor.IsEmpty) _anchors[start.Anchor] = node;
        return node;
    }

    private YamlSequenceNode ReadSequence(int depth)
    {
        YamlSequenceNode sequence = [];
        while (!_parser.TryConsume<SequenceEnd>(out _)) sequence.Add(ReadNode(depth));
        return sequence;
    }

    private YamlMappingNode ReadMapping(int depth)
    {
        YamlMappingNode mapping = [];
        HashSet<YamlNode> own = [];
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            var line = _parser.Current!.Start.Line;
            var isMerge = _parser.Current is Scalar { Value: "<<" } scalar
                && (scalar.Tag.IsEmpty ? scalar.Style == ScalarStyle.Plain : scalar.Tag == "tag:yaml.org,2002:merge");
            var key = ReadNode(depth) as YamlScalarNode
                ?? throw new FormatException($"the key at line {line} is not a name");
            var value = ReadNode(depth);
            if (isMerge) Merge(value, mapping, own, line);
            else if (own.Add(key)) mapping.Children[key] = value;
            else throw new FormatException($"{key} is set again at line {line}; keep only the last, which etcd takes");
        }

        return mapping;
    }

    // Of a list, the first mapping wins. Against the YAML specification, a merge also overrides the keys before it.
    private void Merge(YamlNode value, YamlMappingNode target, HashSet<YamlNode> own, long line)
    {
        foreach (var source in value is YamlSequenceNode list ? list.Children.Reverse() : [value])
        {
            if (source is not YamlMappingNode { Children: var entries })
                throw new FormatException($"<< at line {line} takes only mappings");
            if ((_mergedKeys += 1 + entries.Count) > MaxMergedKeys)
                throw new FormatException($"its merges copy more than {MaxMergedKeys} keys");
            foreach (var (key, merged) in entries)
            {
                if (own.Remove(key)) _warnings.Add($"as in etcd, << at line {line} overrides the {key} before it");
                target.Children[key] = merged;
            }
        }
    }
}

using System.Text.RegularExpressions;
using RecoverKV.Actors.Configuration;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>Reads a member's settings from a pod's manifest, etcd's YAML, an environment file or a systemd unit.
/// </summary>
internal static partial class EtcdFile
{
    public const string Expected =
        "expected a pod's manifest, a systemd unit, ETCD_* variables, or etcd's configuration file";

    private const int MaxBytes = 1024 * 1024, MaxDepth = 64;

    /// <exception cref="FormatException">It is none of these.</exception>
    public static EtcdFlags Read(string path)
    {
        using var file = File.OpenRead(path);
        var bytes = TextFile.ReadBytes(file, MaxBytes);
        if (bytes.Length > MaxBytes) throw new FormatException($"it has more than {MaxBytes} bytes");
        var (text, flags) = (TextFile.Decode(bytes), new EtcdFlags());
        // A manifest can have such lines too, in a script.
        if (Assignment.IsMatch(text) && !Manifest.IsMatch(text)) new ServiceFile(text).AddTo(flags);
        else ReadYaml(text, flags);
        return !flags.IsEmpty || flags.IsOfEtcd ? flags : throw new FormatException(
            $"it has no settings of etcd; {Expected}. If etcd runs with its defaults, join its unit to the file");
    }

    // Variables that refer to each other could otherwise grow without bound.
    public static Func<string, string> Expander(Regex reference, Dictionary<string, string> variables)
    {
        var expanded = 0L;
        return text => reference.Replace(text, match =>
            !variables.TryGetValue(match.Groups["name"].Value, out var known) ? match.Value
            : (expanded += known.Length) <= MaxBytes ? known
            : throw new FormatException($"its variables expand to more than {MaxBytes} characters"));
    }

    private static void ReadYaml(string text, EtcdFlags flags)
    {
        var documents = Parse(text).SelectMany(root => At(root, "items") is { } items ? Items(items) : [root])
            .OfType<YamlMappingNode>().ToList();
        if (documents.Exists(document => At(document, "services") is YamlMappingNode))
            throw new FormatException(
                "it is a Compose file; write each member's settings as ETCD_* variables, with the addresses and paths "
                + "of its machine");
        if (!documents.Exists(document => At(document, "kind") is not null))
        {
            foreach (var document in documents) ReadConfiguration(document, flags);
            return;
        }

        var found = documents.Where(document => Text(document, "kind") == "Pod")
            .SelectMany(one => Items(At(one, "spec", "containers")).Where(IsEtcd).Select(etcd => (one, etcd))).ToList();
        if (found is not [var (pod, container)])
            throw new FormatException($"expected one pod with a container of etcd, got {found.Count}");
        ReadContainer(pod, container, flags);
    }

    private static List<YamlNode> Parse(string text)
    {
        try
        {
            // The loader is recursive, so the depth is checked first.
            var (parser, depth) = (new Parser(new StringReader(text)), 0);
            while (parser.MoveNext())
            {
                if ((depth += parser.Current!.NestingIncrease) > MaxDepth)
                    throw new FormatException($"it is nested more than {MaxDepth} levels deep");
            }

            var stream = new YamlStream();
            stream.Load(new StringReader(text));
            return [.. stream.Documents.Select(document => document.RootNode)];
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException)
        {
            var place = e is YamlException { End.Line: var line } ? $" at line {line}" : "";
            throw new FormatException($"it is not valid YAML{place}: {e.Message}", e);
        }
    }

    private static void ReadConfiguration(YamlMappingNode settings, EtcdFlags flags, string? prefix = null)
    {
        foreach (var (key, value) in settings.Children)
        {
            var name = Text(key) ?? throw new FormatException($"the key at line {key.Start.Line} is not a name");
            if (prefix is null && value is YamlMappingNode block
                && name is "client-transport-security" or "peer-transport-security")
            {
                ReadConfiguration(block, flags, name.StartsWith('p') ? "peer-" : "");
                continue;
            }

            // In the blocks, the names of these two flags lack a part.
            if (prefix is not null && name.StartsWith("allowed-", StringComparison.Ordinal))
                name = $"{(prefix == "" ? "client-" : "")}cert-{name}";
            flags.SetFlag(prefix + name, Text(value) ?? string.Join(',', Items(value).Select(item => Text(item))));
        }
    }

    private static bool IsEtcd(YamlNode container) => Text(container, "name") == "etcd"
        || Text(Items(At(container, "command")).FirstOrDefault())?.Split('/')[^1] == "etcd";

    private static void ReadContainer(YamlNode pod, YamlNode container, EtcdFlags flags)
    {
        Dictionary<string, string> variables = [];
        var expand = Expander(PodVariable, variables);
        foreach (var variable in Items(At(container, "env")))
        {
            var name = Text(variable, "name") ?? "";
            var value = At(variable, "valueFrom") is null ? Text(variable, "value") ?? "" : $"$({name})";
            flags.SetVariable(name, variables[name] = expand(value));
        }

        if (At(container, "envFrom") is not null)
            throw new FormatException("its container has envFrom; list those variables under env in a copy of it");
        var words = Items(At(container, "command")).Concat(Items(At(container, "args")))
            .Select(word => expand(Text(word) ?? "")).ToList();
        flags.SetCommand(At(container, "command") is null ? ["etcd", .. words] : words);
        flags.Mounts = [];
        foreach (var mount in Items(At(container, "volumeMounts")))
        {
            var volume = Items(At(pod, "spec", "volumes")).FirstOrDefault(v => Text(v, "name") == Text(mount, "name"));
            if ((Text(mount, "mountPath"), Text(volume, "hostPath", "path")) is not ({ } inside, { } root)) continue;
            flags.Mounts.Add((inside.TrimEnd('/'), $"{root.TrimEnd('/')}/{Text(mount, "subPath")}".TrimEnd('/')));
        }
    }

    private static YamlNode? At(YamlNode? node, params string[] path) => path.Aggregate(
        node, (at, key) => at is YamlMappingNode map && map.Children.TryGetValue(key, out var next) ? next : null);

    private static IList<YamlNode> Items(YamlNode? node) => (node as YamlSequenceNode)?.Children ?? [];

    private static string? Text(YamlNode? node, params string[] path) => At(node, path) switch
    {
        YamlScalarNode { Style: ScalarStyle.Plain, Value: "null" or "~" } => "",
        var other => (other as YamlScalarNode)?.Value,
    };

    [GeneratedRegex(@"(?m)^[ \t]*(export[ \t]+)?(ETCD_\w+|DAEMON_ARGS|ExecStart|Environment)[ \t]*=")]
    private static partial Regex Assignment { get; }

    [GeneratedRegex("(?m)^(kind|apiVersion|services):")]
    private static partial Regex Manifest { get; }

    [GeneratedRegex(@"\$\((?<name>\w+)\)")]
    private static partial Regex PodVariable { get; }
}

using System.Text;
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

    private const int MaxBytes = 1024 * 1024;

    // etcd reads these only inside client-transport-security and peer-transport-security.
    private static readonly string[] TlsKeys =
    [
        "auto-tls", "cert-file", "client-cert-auth", "client-cert-file", "client-key-file", "key-file",
        "skip-client-san-verification", "trusted-ca-file",
    ];

    /// <exception cref="FormatException">It is none of these.</exception>
    public static EtcdFlags Read(string path)
    {
        using var file = File.OpenRead(path);
        var bytes = TextFile.ReadBytes(file, MaxBytes);
        if (bytes.Length > MaxBytes) throw new FormatException($"it has more than {MaxBytes} bytes");
        var (text, flags) = (TextFile.Decode(bytes), new EtcdFlags());
        if (TextFile.LacksMark(text)) throw new FormatException($"it {TextFile.NoMark}");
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
        var roots = GoYaml.Load(text, flags.Warnings);
        var documents = roots.SelectMany(root => At(root, "items") is { } items ? Items(items) : [root])
            .OfType<YamlMappingNode>().ToList();
        if (documents.Exists(document => At(document, "services") is YamlMappingNode))
            throw new FormatException(
                "it is a Compose file; write each member's settings as ETCD_* variables, with the addresses and paths "
                + "of its machine");
        if (!documents.Exists(document => At(document, "kind") is not null))
        {
            if (roots.Skip(1).Any(root => Text(root) != ""))
                throw new FormatException(
                    "etcd reads only the first of its documents; remove the others from a copy of the file");
            ReadConfiguration(roots.FirstOrDefault(), flags);
            return;
        }

        var found = documents.Where(document => Text(document, "kind") == "Pod")
            .SelectMany(one => Items(At(one, "spec", "containers")).Where(IsEtcd).Select(etcd => (one, etcd))).ToList();
        if (found is not [var (pod, container)])
            throw new FormatException($"expected one pod with a container of etcd, got {found.Count}");
        ReadContainer(pod, container, flags);
    }

    private static void ReadConfiguration(YamlNode? root, EtcdFlags flags)
    {
        foreach (var (name, value) in Settings(root))
        {
            if (name is "client-transport-security" or "peer-transport-security")
                ReadTlsBlock(name, value, flags);
            else if (name == "config-file" || TlsKeys.Any(key => name == key || name == $"peer-{key}"))
                flags.Warnings.Add($"etcd ignores {name} at the top of its file, and so does the node");
            // etcd also fills these fields by their names in Go, for example with a revocation list.
            else if (name is "clienttlsinfo" or "hostwhitelist")
                throw OtherFlags.Refusal([name]);
            else
                Set(name, value, flags);
        }
    }

    private static void ReadTlsBlock(string block, YamlNode settings, EtcdFlags flags)
    {
        var prefix = block.StartsWith('p') ? "peer-" : "";
        foreach (var (name, value) in Settings(settings))
        {
            // No flag has a dot, so another key cannot pass for one.
            var flag = name is "allowed-cn" or "allowed-hostname" ? $"{block.Split('-')[0]}-cert-{name}"
                : TlsKeys.Contains(name) ? prefix + name
                : $"{block}.{name}";
            Set(flag, value, flags);
        }
    }

    // Go matches names in any case, and even takes some other letters for s and k.
    private static Dictionary<string, YamlNode> Settings(YamlNode? node)
    {
        Dictionary<string, YamlNode> settings = [];
        if (node is not YamlMappingNode mapping) return settings;
        foreach (var (key, value) in mapping.Children)
        {
            if (!Ascii.IsValid($"{key}")) throw new FormatException($"the key {key} is not ASCII");
            var name = $"{key}".ToLowerInvariant();
            if (!settings.TryAdd(name, value)) throw new FormatException($"it has {name} in two spellings");
        }

        return settings;
    }

    private static void Set(string name, YamlNode value, EtcdFlags flags)
    {
        if (value is YamlMappingNode || Items(value).Any(item => item is not YamlScalarNode))
            flags.Warnings.Add($"the block {name} is not read, except where an alias refers to it");
        flags.SetFlag(name, Text(value) ?? string.Join(',', Items(value).Select(item => Text(item))));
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
        YamlScalarNode { Style: ScalarStyle.Plain, Value: "null" or "Null" or "NULL" or "~" } => "",
        var other => (other as YamlScalarNode)?.Value,
    };

    [GeneratedRegex(@"(?m)^[ \t]*(export[ \t]+)?(ETCD_\w+|DAEMON_ARGS|ExecStart|Environment)[ \t]*=")]
    private static partial Regex Assignment { get; }

    [GeneratedRegex("(?m)^(kind|apiVersion|services):")]
    private static partial Regex Manifest { get; }

    [GeneratedRegex(@"\$\((?<name>\w+)\)")]
    private static partial Regex PodVariable { get; }
}

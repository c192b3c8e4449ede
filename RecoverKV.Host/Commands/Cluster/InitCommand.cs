using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Deployment;
using RecoverKV.Host.Deployment.FromEtcd;

namespace RecoverKV.Host.Commands;

/// <summary><c>init DIR [NAME@HOST[:PORT] ... | --from-etcd FILE...]</c></summary>
internal sealed class InitCommand
{
    private readonly Terminal _terminal;

    private readonly Argument<string> _directory = Arguments.NeverEmpty(new Argument<string>("DIR")
    {
        Description = "The directory for the cluster's CA and files. Keep it, for further nodes and for renewals. "
            + "Only --from-etcd has a default: cluster.",
        Arity = ArgumentArity.ZeroOrOne,
    });

    private readonly Argument<string[]> _nodes = new("NODE")
    {
        Description = $"A node as NAME@HOST[:PORT], one for each machine. The default port is {Contacts.DefaultPort}.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string[]> _fromEtcd = new("--from-etcd")
    {
        Description = "Write nodes that replace the members of etcd, with their addresses, certificates and limits. "
            + "Name one file for each member: its pod's manifest, environment file, systemd unit or YAML file.",
        HelpName = "FILE...",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<bool> _yes = Arguments.Flag("--yes", "Do not ask if some of etcd's data may be lost.");
    private readonly Option<bool> _spare = Arguments.Flag("--spare", "The new nodes wait until they replace a member.");
    private readonly Option<bool> _observer = Arguments.Flag("--observer", "The new nodes join as observers.");

    private readonly Option<bool> _actors = Arguments.Flag(
        "--actors", "The new nodes serve the remote actor API on port 14071, with mutual TLS.");

    private readonly Option<string[]> _zones = new("--zone")
    {
        Description = "The zone of one of the new nodes, or of all. Can be repeated.",
        HelpName = "[NAME=]ZONE",
    };

    private readonly Option<string?> _administrator = Arguments.Text(
        "--admin", "NAME",
        $"The user name of a new cluster's administrator. Default: {ClusterDirectory.Admin}, or root with "
        + "--from-etcd.");

    private readonly Option<bool> _makeDefault = Arguments.Flag(
        "--make-default", "Make the administrator's profile this user's default, so that commands need no options.");

    private readonly Option<int> _days =
        Arguments.Days("--days", 365, 3650, "The validity period of the certificates, in days.");

    private readonly Option<string[]> _settings = SettingsOption.Create();
    private readonly InitArchive _archive = new();

    private InitCommand(Terminal terminal) => _terminal = terminal;

    public static Command Create(Terminal terminal)
    {
        var init = new InitCommand(terminal);
        var command = new Command("init", "Write the files for a secure cluster, or for a further node")
        {
            init._directory, init._nodes, init._fromEtcd, init._yes, init._spare, init._observer, init._zones,
            init._actors, init._administrator, init._makeDefault, init._days, init._settings, JsonOutput.NewOption(),
        };
        command.With(init._archive.All);
        command.SetAction(init.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var files = parsed.GetValue(_fromEtcd) ?? [];
        var path = parsed.GetValue(_directory)
            ?? (files is [] ? throw new UsageException("init: expected DIR (see --help)") : "cluster");
        if (path == "-" || Path.GetFileName(path).Contains('@', StringComparison.Ordinal) || File.Exists(path))
            throw new UsageException($"init: expected a directory as the first argument, got \"{path}\"");
        var administrator = parsed.GetValue(_administrator);
        if (administrator is not (null or ClusterDirectory.Admin)
            && (!Member.IsNodeId(administrator) || ClusterDirectory.IsReserved(administrator)))
        {
            throw new UsageException(
                $"--admin \"{administrator}\": use up to 32 letters, digits, - and _, but not prometheus or authority");
        }

        var etcd = files is [] ? null : new EtcdCluster(files);
        var nodes = ReadNodes(parsed, etcd);
        var defaultFile = parsed.GetValue(_makeDefault) ? DefaultProfile.Check() : null;
        var directory = new ClusterDirectory(Path.GetFullPath(path), parsed.GetValue(_days));
        var (archive, secrets) = _archive.Read(parsed, !directory.Exists);
        string[] actors = parsed.GetValue(_actors) ? ["recoverkv.actors.enabled=on"] : [];
        var settings = string.Concat(archive.Concat(actors)
            .Concat(parsed.GetValue(_settings) ?? []).Select(setting => NodeConfig.LineOf(setting) + "\n"));
        try
        {
            if (!directory.Exists) etcd?.CheckAsNewCluster();
            var plan = new InitPlan(directory, nodes, administrator, settings);
            var losses = etcd?.PossibleLosses().ToList() ?? [];
            if (etcd is not null) ReportIgnored(parsed, etcd, plan);
            if (losses is not [] && !parsed.GetValue(_yes) && Confirmation.IsPossible(_terminal))
            {
                Warnings.Print(_terminal, losses);
                await Confirmation.AskAsync(_terminal, "Go on without that data?", cancellation);
            }

            directory.WriteArchiveSecrets(secrets);
            plan.Write();
            if (defaultFile is not null) DefaultProfile.Set(defaultFile, directory.ProfileFile);
            Report(parsed, path, plan, directory);
            Warnings.Print(_terminal, losses);
            return ExitCode.Done;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException($"cannot write the cluster's files in {path}: {e.Message}");
        }
    }

    private List<NodeFile> ReadNodes(ParseResult parsed, EtcdCluster? etcd)
    {
        var role = (parsed.GetValue(_spare), parsed.GetValue(_observer)) switch
        {
            (true, true) => throw new UsageException("--spare cannot be used with --observer"),
            (true, _) => NodeRole.Spare,
            (_, true) => NodeRole.Observer,
            _ => NodeRole.Member,
        };
        if (etcd is not null && parsed.GetValue(_nodes) is [var named, ..])
            throw new UsageException($"\"{named}\": with --from-etcd, the files name the nodes");
        var nodes = etcd?.Nodes.ConvertAll(node => node with { Role = role }) ?? [];
        foreach (var node in (parsed.GetValue(_nodes) ?? []).SelectMany(EndpointList.Split).Select(Parse))
        {
            if (nodes.Exists(other => InitPlan.SameName(other.Self, node)))
                throw new UsageException($"the node name \"{node.Node}\" is given twice");
            if (nodes.Find(other => other.Self.Host.Equals(node.Host, StringComparison.OrdinalIgnoreCase)) is { } other)
                throw new UsageException(
                    $"{other.Self.Node} and {node.Node} have the same host; each node needs a machine of its own, and "
                    + "`recoverkv up` runs a cluster on one");
            nodes.Add(new NodeFile(node, role, ""));
        }

        var zones = parsed.GetValue(_zones) ?? [];
        if (nodes.Count == 0 && (role != NodeRole.Member || zones.Length > 0))
            throw new UsageException("--spare, --observer and --zone need a new node, as NAME@HOST[:PORT]");
        // The zone of a single node overrides that of all.
        foreach (var text in zones.OrderBy(text => text.Contains('=', StringComparison.Ordinal)))
        {
            var (name, zone) = text.Split('=', 2) is [var before, var after] ? (before, after) : (null, text);
            if (!RecoverKvClientOptions.IsZone(zone))
                throw new UsageException($"--zone \"{text}\": expected 1 to 63 letters, digits, -, _ and dots");
            if (name is not null && !nodes.Exists(node => node.Self.Node.Name == name))
                throw new UsageException($"--zone \"{text}\": {name} is not among the given nodes");
            nodes = nodes.ConvertAll(n => name is null || n.Self.Node.Name == name ? n with { Zone = zone } : n);
        }

        return nodes;
    }

    private static Member Parse(string text)
    {
        var node = Member.Parse(text) ?? Member.Parse($"{text}:{Contacts.DefaultPort}");
        if (node is null || Hosts.Bare(node.Host) is "0.0.0.0" or "::")
            throw new UsageException(
                $"\"{text}\": expected NAME@HOST[:PORT]. NAME has up to 32 letters, digits, - and _. HOST is the name, "
                + "the IPv4 address or the IPv6 address in brackets at which other machines reach the node");
        return ClusterDirectory.IsReserved(node.Node.Name)
            ? throw new UsageException($"\"{text}\": a node cannot be named admin, prometheus, authority")
            : node;
    }

    private void ReportIgnored(ParseResult parsed, EtcdCluster etcd, InitPlan plan)
    {
        foreach (var (setting, why) in etcd.Ignored)
        {
            JsonOutput.Print(_terminal, parsed, $"ignored {Printable.Excerpt(setting, 200)}: {why}", json =>
            {
                json.WriteString("role", "ignored");
                json.WriteString("name", setting);
                json.WriteString("reason", why);
            });
        }

        foreach (var warning in etcd.Warnings(plan.Settings))
            _terminal.Error.WriteLine($"{Failures.Prefix}warning: {Printable.Excerpt(warning, 1000)}");
    }

    private void Report(ParseResult parsed, string path, InitPlan plan, ClusterDirectory directory)
    {
        foreach (var (node, file) in plan.Bundles)
        {
            var what = file is null ? "a renewed certificate for" : "the bundle of";
            Print("node", node.Node.Name, directory.PathOf(node.Node.Name), $"{what} {node}");
        }

        Print("profile", ClusterDirectory.Admin, directory.ProfileFile, "the administrator's profile");
        if (!plan.ReplacesEtcd)
            Print("prometheus", ClusterDirectory.Prometheus, directory.PrometheusFile, "the job for Prometheus");
        if (directory.PathOf(InitArchive.Keys) is var keys && plan.IsNewCluster && File.Exists(keys))
            Print("archive", "archive", keys, "the archive's key, without which nothing can be restored");
        if (JsonOutput.IsRequested(parsed)) return;
        var profile = parsed.GetValue(_makeDefault) ? "" : $" --profile {Path.Combine(path, ClusterDirectory.Admin)}";
        _terminal.Out.WriteLine();
        if (plan.IsNewCluster)
            _terminal.Out.WriteLine($"This is a new cluster. Keep {path} safe: it has the CA's key.");
        _terminal.Out.WriteLine("Copy each bundle to its machine, and run its install.sh there as root.");
        if (plan is { IsNewCluster: true, ReplacesEtcd: true })
        {
            _terminal.Out.WriteLine("The nodes need etcd's data. Stop its clients, save a snapshot, and run:");
            _terminal.Out.WriteLine($"  recoverkv restore SNAPSHOT restored --nodes {string.Join(',', plan.Nodes)}");
            _terminal.Out.WriteLine("Copy each directory to /var/lib/recoverkv, stop etcd, and run install.sh again.");
        }

        _terminal.Out.WriteLine($"Then check the cluster: recoverkv status{profile}");

        void Print(string role, string name, string file, string what) => JsonOutput.Print(
            _terminal, parsed, $"{Path.Combine(path, Path.GetRelativePath(path, file))}: {what}", json =>
            {
                json.WriteString("role", role);
                json.WriteString("name", name);
                json.WriteString("path", file);
            });
    }
}

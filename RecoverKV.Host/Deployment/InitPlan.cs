using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Deployment;

/// <summary>What one call of <c>init</c> writes. Everything is checked before the first file is.</summary>
internal sealed class InitPlan
{
    private readonly ClusterDirectory _directory;
    private readonly List<NodeSettings> _nodes;
    private readonly IReadOnlyList<NodeFile> _named;
    private readonly string _administrator, _settings;
    private readonly bool _renewsClients;

    /// <param name="directory">Where it writes.</param>
    /// <param name="named">The nodes on the command line. Without any, all certificates are renewed.</param>
    /// <param name="administrator">The name of the administrator, if one is given.</param>
    /// <param name="settings">Lines of HOCON for the new node files.</param>
    /// <exception cref="UsageException">The call does not fit the directory.</exception>
    /// <exception cref="InvalidSettingsException">A node would refuse its file.</exception>
    public InitPlan(ClusterDirectory directory, IReadOnlyList<NodeFile> named, string? administrator, string settings)
    {
        (_directory, _settings, IsNewCluster) = (directory, settings, !directory.Exists);
        _renewsClients = IsNewCluster || named.Count == 0;
        _nodes = IsNewCluster ? [] : directory.ReadNodes();
        _named = named;
        ReplacesEtcd = IsNewCluster ? named.Any(node => node.FromEtcd is not null) : directory.ReplacesEtcd;
        if (IsNewCluster && !ReplacesEtcd) _settings = settings = NodeFile.WeekOfHistory + settings;
        // If etcd has authentication enabled, it has the user root.
        _administrator = !IsNewCluster ? directory.Administrator
            : administrator ?? (ReplacesEtcd ? Principal.Root : ClusterDirectory.Admin);
        if (administrator is not null && administrator != _administrator)
            throw new UsageException(
                $"--admin: the cluster has the administrator \"{_administrator}\"; add others with `user add`");
        if (named.FirstOrDefault(node => node.Self.Node.Name == _administrator) is { } namesake)
            throw new UsageException($"\"{namesake.Self}\": a node cannot have the name of the administrator");
        if (IsNewCluster) CheckNewCluster(named);
        else if (_nodes.Count == 0)
            throw new UsageException(
                $"{directory.PathOf("")} has no bundle of a node, so the cluster's address is unknown; put one back");

        List<Member> running = [.. _nodes.Select(node => node.Self)];
        Bundles = named.Count == 0 ? [.. running.Select(node => (node, (string?)null))] : [.. named.Select(Plan)];
        if (settings.Length > 0 && Bundles.All(bundle => bundle.NodeFile is null))
            throw new UsageException(
                "--set and --actors apply only to new nodes; edit the node.conf of an existing one");

        (Member, string?) Plan(NodeFile node)
        {
            if (running.Find(known => SameName(known, node.Self)) is { } known)
                return (CheckKnown(known, node), null);
            // Only a restore creates the cluster that replaces etcd. Its nodes never form an empty one.
            var text = !IsNewCluster
                ? node.ForJoiner(running.Where(other => !other.IsWhere(node.Self))) + directory.Settings
                : ReplacesEtcd ? node.ForJoiner(named.Select(n => n.Self).Where(other => other != node.Self))
                : node.ForFounder(named.Select(n => n.Self), _administrator);
            _nodes.Add(ClusterDirectory.Check(text + settings, node.Self.Node.Name));
            return (node.Self, text + settings);
        }
    }

    /// <summary>Whether the directory had no cluster.</summary>
    public bool IsNewCluster { get; }

    /// <summary>Whether the cluster was made from etcd's settings. It may have authentication disabled, so Prometheus
    /// gets no certificate, and scrapes what it scraped from etcd.</summary>
    public bool ReplacesEtcd { get; }

    /// <summary>All nodes of the cluster.</summary>
    public IEnumerable<Member> Nodes => _nodes.Select(node => node.Self);

    /// <summary>Their settings.</summary>
    public IReadOnlyList<NodeSettings> Settings => _nodes;

    /// <summary>The nodes that get a certificate, each with its file if it is new.</summary>
    public List<(Member Node, string? NodeFile)> Bundles { get; }

    /// <summary>Writes the files.</summary>
    public void Write()
    {
        foreach (var (node, file) in Bundles)
        {
            _directory.WriteBundle(node, file, _nodes.First(n => SameName(n.Self, node)).Etcd.SpaceDomain);
            if (file is not null && _named.First(n => n.Self == node).FromEtcd is { } inherited)
                _directory.WriteEtcdFiles(node, inherited.Files);
        }

        if (IsNewCluster) _directory.Settings = _settings;
        if (!ReplacesEtcd) _directory.WritePrometheus(_nodes, _renewsClients);
        _directory.WriteProfile(_nodes, _administrator, _renewsClients);
    }

    /// <summary>Names that differ only in case are one directory on some file systems.</summary>
    public static bool SameName(Member a, Member b) =>
        a.Node.Name.Equals(b.Node.Name, StringComparison.OrdinalIgnoreCase);

    private void CheckNewCluster(IReadOnlyList<NodeFile> named)
    {
        var path = _directory.PathOf("");
        if (named.Count == 0)
            throw new UsageException($"{path} has no cluster yet; name its nodes, each as NAME@HOST[:PORT]");
        if (named[0].Role != NodeRole.Member)
            throw new UsageException($"{path} has no cluster yet, so there is none for a spare or an observer to join");
        if (Directory.Exists(path) && Directory.GetDirectories(path).Select(d => Path.Combine(d, NodeFile.Name))
            .FirstOrDefault(File.Exists) is { } file)
        {
            throw new UsageException(
                $"{file} exists, but {_directory.ProfileFile} does not; put that file back, or use a new directory");
        }
    }

    private Member CheckKnown(Member known, NodeFile node) =>
        known == node.Self && node is { Role: NodeRole.Member, Zone.Length: 0, FromEtcd: null }
            ? known
            : throw new UsageException(
                $"{_directory.PathOf(known.Node.Name)} is the bundle of {known}; to renew its certificate, name it so "
                + "and without options, and to change the node, delete that directory first");
}

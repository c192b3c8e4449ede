using System.IO.Hashing;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>The nodes that replace the members of etcd.</summary>
internal sealed class EtcdCluster
{
    private const int MaxMembers = 9;

    // Clients notice if the members differ in one of these.
    private static readonly string[] Shared =
        ["auth-token-ttl", "auto-compaction-retention", "client-cert-auth", "max-txn-ops", "quota-backend-bytes"];

    private readonly List<(string Path, EtcdMember Member)> _members;

    /// <param name="paths">One file for each member.</param>
    /// <exception cref="UsageException">A file cannot be used, or the files do not fit together.</exception>
    public EtcdCluster(IReadOnlyList<string> paths)
    {
        _members = [.. paths.Select(path => (path, Read(path)))];
        foreach (var (path, member) in _members)
        {
            var (firstPath, first) = _members.Find(other => other.Member.Peer.Endpoint == member.Peer.Endpoint
                || other.Member.Name.Equals(member.Name, StringComparison.OrdinalIgnoreCase));
            if (first != member)
                throw new UsageException(
                    $"{firstPath} and {path} have the same name or peer URL; expected one file for each member");
        }

        var local = _members.FindAll(one => Hosts.IsLoopback(one.Member.Peer.Host));
        if (local.Count > 0 && local.Count < _members.Count)
            throw new UsageException(
                $"{local[0].Path} has the peer URL {local[0].Member.Peer}, which other machines cannot reach; set "
                + "initial-advertise-peer-urls in a copy of the file, as `etcdctl member list` shows it");

        // Nodes with different limits refuse each other.
        var bytes = RequestLimits.Max();
        string[] limits = _members.TrueForAll(one => one.Member.RequestBytes == 0) ? []
            : [$"limits.value = {bytes}B", $"frame-size = {ByteSize.Down(SizeLimits.FrameFor(bytes) ?? 0)}"];
        var advertise = NodeFile.List(_members.SelectMany(
            one => one.Member.Advertised.Select(url => $"{IdOf(one.Member)}@{url.Endpoint}")).Distinct());
        Nodes = _members.ConvertAll(one => new NodeFile(SelfOf(one.Member), NodeRole.Member, "")
        {
            FromEtcd = new([.. one.Member.Settings, .. limits, $"etcd.advertise = {advertise}"], one.Member.Files),
        });
    }

    public List<NodeFile> Nodes { get; }

    /// <summary>Each setting that is left out, and why.</summary>
    public IEnumerable<(string Setting, string Why)> Ignored =>
        _members.SelectMany(one => one.Member.Ignored).Select(one => (one.Setting, one.Why)).Distinct();

    private IEnumerable<long> RequestLimits =>
        _members.Select(one => one.Member.RequestBytes is > 0 and var bytes ? bytes : SizeLimits.Default.Value);

    /// <exception cref="UsageException">`restore` would refuse these members.</exception>
    public void CheckAsNewCluster()
    {
        if (Nodes.Count > MaxMembers)
            throw new UsageException($"--from-etcd: a cluster has at most {MaxMembers} members, got {Nodes.Count}");
    }

    /// <summary>The data that a snapshot may lack, each with a command that shows whether it does.</summary>
    public IEnumerable<string> PossibleLosses()
    {
        var strangers = _members.SelectMany(a => _members.Where(b => AreApart(a.Member, b.Member)), (a, b) => (a, b));
        foreach (var (a, b) in strangers.Take(1))
            yield return $"{a.Path} and {b.Path} may belong to different clusters, and a snapshot has the keys of only "
                + "one. Nothing is lost if this lists both members: "
                + $"etcdctl {TlsOptions(a.Member)}--endpoints '{a.Member.ClientUrl}' member list";
        foreach (var (_, member) in _members.Where(one => one.Member.HasV2Store).Take(1))
            yield return "a snapshot has none of the keys of etcd's v2 API, so they will be lost. Move its clients to "
                + "v3 first, such as Patroni from `etcd:` to `etcd3:`. If there are such keys, this shows \"nodes\": "
                + $"curl -g {TlsOptions(member)}'{member.ClientUrl}/v2/keys'";

        static string TlsOptions(EtcdMember member) => member.ClientUrl.Tls ? "--cacert CA --cert CRT --key KEY " : "";
    }

    // A member that joined later lists more members than the first one does.
    private static bool AreApart(EtcdMember a, EtcdMember b) =>
        a.Cluster is not [] && b.Cluster is not []
            && !a.Cluster.Exists(x => b.Cluster.Exists(y => x.Endpoint == y.Endpoint))
        || (a.Flags.Peek("initial-cluster-token"), b.Flags.Peek("initial-cluster-token"))
            is (not "" and var one, not "" and var other) && one != other;

    /// <summary>What the operator should look at before the move.</summary>
    /// <param name="all">All nodes of the cluster, including those that it has already.</param>
    public IEnumerable<string> Warnings(IReadOnlyList<NodeSettings> all)
    {
        foreach (var (setting, why, isNoticeable) in _members.SelectMany(one => one.Member.Ignored).Distinct())
            if (isNoticeable) yield return $"{setting} is not kept: {why}";
        var ofFiles = _members.SelectMany(one => one.Member.Flags.Warnings, (one, text) => (one.Path, Text: text));
        foreach (var paths in ofFiles.GroupBy(one => one.Text, one => one.Path))
            yield return $"{string.Join(", ", paths)}: {paths.Key}";
        foreach (var name in Shared.Where(name => _members.DistinctBy(one => one.Member.Flags.Peek(name)).Count() > 1))
            yield return $"the members differ in {name}, so what a client gets depends on its node or on the leader";
        if (RequestLimits.Distinct().Count() > 1)
            yield return $"the members differ in max-request-bytes; all nodes get the largest, {RequestLimits.Max()}";
        if (all.DistinctBy(node => (node.FrameSize, node.LongestWrite)).ToList() is [var a, var b, ..])
            yield return $"{a.Self.Node} and {b.Self.Node} will refuse each other; give their node.conf the same "
                + "limits.key, limits.value and frame-size";
        var schemes = _members.SelectMany(one => one.Member.Advertised.Select(u => u.Tls).Append(one.Member.ListsTls));
        if (schemes.Distinct().Count() > 1)
            yield return "the client URLs mix http and https, but a node lists all members with its own scheme, so "
                + "clients that take their endpoints from the member list may fail";
        foreach (var host in all.GroupBy(node => node.Self.Host, node => node.Self.Node).Where(on => on.Count() > 1))
            yield return $"{string.Join(", ", host)} share {host.Key}, but install.sh sets up one node on a machine";
        foreach (var (path, member) in _members)
        {
            var listed = _members.SelectMany(one => one.Member.Cluster).Where(one => one.Name == member.Name).ToList();
            if (listed is not [] && !listed.Exists(one => one.Endpoint == member.Peer.Endpoint))
                yield return $"initial-cluster has {member.Name} at {listed[0].Endpoint}, but the nodes will look for "
                    + $"it at {member.Peer.Endpoint}, according to {path}";
        }

        var endpoints = all.Select(node => node.Self.Endpoint).ToList();
        var absent = _members.SelectMany(one => one.Member.Cluster).Where(one => !endpoints.Contains(one.Endpoint!));
        foreach (var name in absent.Select(one => one.Name).Except(_members.Select(one => one.Member.Name)))
            yield return $"initial-cluster lists {name}, which has no file here; the new cluster will lack it";
        if (_members.Where(one => one.Member.IsOpen).Select(one => one.Path).ToList() is [_, ..] open)
            yield return $"clients need no certificate, according to {string.Join(", ", open)}";
        foreach (var (_, member) in _members.Where(one => IdOf(one.Member) != one.Member.Name))
            yield return $"the member {member.Name} becomes the node {IdOf(member)}";
    }

    private static EtcdMember Read(string path)
    {
        try
        {
            return new EtcdMember(EtcdFile.Read(path));
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            var why = Directory.Exists(path) ? "it is a directory"
                : e is FileNotFoundException or DirectoryNotFoundException ? "no such file"
                : e.Message;
            throw new UsageException($"--from-etcd {path}: {Printable.Excerpt(why, 1000)}");
        }
    }

    private Member SelfOf(EtcdMember member) => Member.Parse($"{IdOf(member)}@{member.Peer.Endpoint}")!;

    // Kubernetes names a member after its machine, often with the domain.
    private string IdOf(EtcdMember member)
    {
        var label = member.Name.Split('.')[0];
        if (Member.IsNodeId(label) && !ClusterDirectory.IsReserved(label) && _members.Count(
            other => other.Member.Name.Split('.')[0].Equals(label, StringComparison.OrdinalIgnoreCase)) == 1)
            return label;
        var start = string.Concat(member.Name.Take(23).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-'));
        return $"{start}-{Crc32.HashToUInt32(Encoding.UTF8.GetBytes(member.Name)):x8}";
    }
}

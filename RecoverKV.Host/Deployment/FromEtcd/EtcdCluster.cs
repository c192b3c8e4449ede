using System.IO.Hashing;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>The nodes that replace the members of etcd.</summary>
internal sealed class EtcdCluster
{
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

        var advertise = NodeFile.List(_members.SelectMany(
            one => one.Member.Advertised.Select(url => $"{IdOf(one.Member)}@{url.Endpoint}")).Distinct());
        Nodes = _members.ConvertAll(one => new NodeFile(SelfOf(one.Member), NodeRole.Member, "")
        {
            FromEtcd = new([.. one.Member.Settings, $"etcd.advertise = {advertise}"], one.Member.Files),
        });
    }

    public List<NodeFile> Nodes { get; }

    /// <summary>Each setting that is left out, and why.</summary>
    public IEnumerable<(string Setting, string Why)> Ignored =>
        _members.SelectMany(one => one.Member.Ignored).Distinct();

    /// <summary>What the operator should look at before the move.</summary>
    /// <param name="known">The nodes that the cluster has already.</param>
    public IEnumerable<string> Warnings(IEnumerable<Member> known)
    {
        var endpoints = known.Concat(Nodes.Select(node => node.Self)).Select(node => node.Endpoint).ToList();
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
            throw new UsageException($"--from-etcd {path}: {LogSanitizer.Clean(why, 1000)}");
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

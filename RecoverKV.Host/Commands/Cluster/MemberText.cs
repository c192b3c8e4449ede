using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Host.Commands;

/// <summary>The output of the <c>member</c> commands.</summary>
internal static class MemberText
{
    /// <summary>A table with a row per node.</summary>
    public static string Table(IReadOnlyList<ClusterMember> members) => TextTable.Format(
        [
            TextColumn.Words("node", members, m => m.Name), TextColumn.Words("address", members, m => m.Address),
            TextColumn.Words("role", members, Role),
            TextColumn.Words("in-sync", members, m => m.IsInSync ? "yes" : "no"),
            TextColumn.Words(
                "", members, m => m.IsSequencer ? "sequencer" : m.Replaces is { } old ? $"replaces {old}" : ""),
        ],
        "address", "");

    /// <summary>Writes the fields of a node.</summary>
    public static void WriteMember(this Utf8JsonWriter json, ClusterMember member)
    {
        json.WriteString("node", member.Name);
        json.WriteString("address", member.Address);
        json.WriteString("role", member.IsLearner ? "learner" : "member");
        json.WriteBoolean("inSync", member.IsInSync);
        json.WriteBoolean("sequencer", member.IsSequencer);
        json.WriteString("replaces", member.Replaces);
        json.WriteBoolean("observer", member.IsObserver);
    }

    /// <summary>The command line that starts a node that has been added.</summary>
    public static string StartCommand(ClusterMember added, ClusterMembership cluster)
    {
        var contacts = cluster.Members.Where(member => member.IsInSync && member != added).DefaultIfEmpty(added);
        return Printable.Line(
            $"recoverkv node --name {ShellWord.Posix(added.Name)} --address {ShellWord.Posix(added.Address)} "
            + $"--join {ShellWord.Posix(string.Join(',', contacts.Select(member => member.Address)))}"
            + (added.IsObserver ? " --observer" : ""));
    }

    /// <summary>What <c>add</c> and <c>replace</c> have done, and what to do next.</summary>
    public static string Added(ClusterMember member, string startCommand) => member.IsInSync
        ? $"{State(member)}\n"
        : $"{State(member)}\nIf it is not running yet, start it with the cluster's secret or TLS settings:\n"
            + $"  {startCommand}\n";

    /// <summary>What a node is after a change.</summary>
    public static string State(ClusterMember member) => Printable.Line(member switch
    {
        { IsLearner: false } => $"{member.Name} is already a member.",
        { IsObserver: true } => $"{member.Name} is an observer. `member promote` makes it a member.",
        { Replaces: { } old } => $"{member.Name} is a learner, and replaces {old} when it has caught up.",
        _ => $"{member.Name} is a learner, and becomes a member when it has caught up.",
    });

    /// <summary>What <c>--wait</c> has waited for.</summary>
    public static string Arrived(ClusterMember member) => Printable.Line(member switch
    {
        { IsObserver: true } => $"{member.Name} is serving as an observer.",
        { IsInSync: false } => $"{member.Name} is a member, and is serving outside the in-sync set.",
        _ => $"{member.Name} is an in-sync member.",
    });

    private static string Role(ClusterMember member) =>
        member.IsObserver ? "observer" : member.IsLearner ? "learner" : "member";
}

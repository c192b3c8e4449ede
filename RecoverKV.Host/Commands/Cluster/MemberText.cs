using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands;

/// <summary>The output of the <c>member</c> commands.</summary>
internal static class MemberText
{
    private static readonly string[] Heading = ["node", "address", "role", "in-sync", ""];

    /// <summary>A table with one line per node.</summary>
    public static string Table(IEnumerable<ClusterMember> members)
    {
        List<string[]> rows = [Heading, .. members.Select(member => Array.ConvertAll(Row(member), FailureText.OneLine))];
        return string.Concat(rows.Select(row =>
            string.Join("  ", row.Select((cell, i) => cell.PadRight(rows.Max(r => r[i].Length)))).TrimEnd() + "\n"));
    }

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
        return FailureText.OneLine(
            $"recoverkv node --name {Quote(added.Name)} --address {Quote(added.Address)} "
            + $"--join {Quote(string.Join(',', contacts.Select(member => member.Address)))}"
            + (added.IsObserver ? " --observer" : ""));
    }

    /// <summary>What <c>add</c> and <c>replace</c> have done, and what to do next.</summary>
    public static string Added(ClusterMember member, string startCommand) => member.IsInSync
        ? $"{State(member)}\n"
        : $"{State(member)}\nIf it is not running yet, start it with the cluster's secret or TLS settings:\n"
            + $"  {startCommand}\n";

    /// <summary>What a node is after a change.</summary>
    public static string State(ClusterMember member) => FailureText.OneLine(member switch
    {
        { IsLearner: false } => $"{member.Name} is already a member.",
        { IsObserver: true } => $"{member.Name} is an observer. `member promote` makes it a member.",
        { Replaces: { } old } => $"{member.Name} is a learner, and replaces {old} when it has caught up.",
        _ => $"{member.Name} is a learner, and becomes a member when it has caught up.",
    });

    /// <summary>What <c>--wait</c> has waited for.</summary>
    public static string Arrived(ClusterMember member) => FailureText.OneLine(member switch
    {
        { IsObserver: true } => $"{member.Name} is serving as an observer.",
        { IsInSync: false } => $"{member.Name} is a member, and is serving outside the in-sync set.",
        _ => $"{member.Name} is an in-sync member.",
    });

    private static string Role(ClusterMember member) =>
        member.IsObserver ? "observer" : member.IsLearner ? "learner" : "member";

    private static string[] Row(ClusterMember member) =>
    [
        member.Name, member.Address, Role(member), member.IsInSync ? "yes" : "no",
        member.IsSequencer ? "sequencer" : member.Replaces is { } old ? $"replaces {old}" : "",
    ];

    // For a POSIX shell, to which the brackets of an IPv6 address are a pattern.
    private static string Quote(string text) => text.All(c => char.IsAsciiLetterOrDigit(c) || "-_.,:".Contains(c))
        ? text
        : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}

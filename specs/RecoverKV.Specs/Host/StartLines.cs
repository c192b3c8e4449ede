using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Host;

/// <summary>The lines that every start of a node logs.</summary>
internal static partial class StartLines
{
    public static string Without(string log) => Line().Replace(log, "");

    [GeneratedRegex(@"^.* (NodeListening|JournalReplayed|ReplicaInSync)\]\r?\n", RegexOptions.Multiline)]
    private static partial Regex Line();
}

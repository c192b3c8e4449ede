using System.CommandLine;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.Data;

/// <summary>Prints which key spaces of a backup or an archive a command has covered.</summary>
internal static class BackupText
{
    public static void Print(Terminal terminal, ParseResult parsed, string space, SpaceCopy copy) =>
        JsonOutput.Print(terminal, parsed, $"{copy.File}: {BackupCommands.Describe(copy.Info)}", json =>
        {
            json.WriteString("space", space);
            BackupCommands.WriteFile(json, copy.File, new FileInfo(copy.File).Length, copy.Info);
        });

    public static void Print(Terminal terminal, ParseResult parsed, IntactReplica replica)
    {
        var (space, directory, owner, head, events, history) = replica;
        var checkpoint = head is null ? "no checkpoint"
            : $"a checkpoint of {head.Totals.Keys} keys at uid {head.Base.Applied}";
        var text = $"{directory}: intact, with {checkpoint} and {events} journal events"
            + (history is null ? "" : $"; its history files reach back to revision {history}");
        JsonOutput.Print(terminal, parsed, text, json =>
        {
            json.WriteString("space", space);
            json.WriteString("directory", directory);
            json.WriteString("node", owner.Member.Node.Name);
            json.WriteString("store", owner.Cluster);
            json.WriteNumber("checkpointUid", head?.Base.Applied.Value ?? 0);
            json.WriteNumber("checkpointKeys", head?.Totals.Keys ?? 0);
            json.WriteNumber("events", events);
            if (history is { } oldest) json.WriteNumber("historyRevision", oldest);
        });
    }

    public static void Print(
        Terminal terminal, ParseResult parsed, ArchiveCoverage coverage, string? space, Point start, Replay replay)
    {
        var (keys, digest) = (replay.State.Count, $"{replay.State.Digest:x16}");
        var text = $"verified from revision {start.Revision} to {replay.Point}: {keys} keys, digest {digest}";
        JsonOutput.Print(terminal, parsed, space is null ? text : $"{space}: {text}", json =>
        {
            ArchivePoint.Write(json, "from", start);
            ArchivePoint.Write(json, "to", replay.Point);
            json.WriteNumber("keys", keys);
            json.WriteString("digest", digest);
            if (space is null) coverage.Write(json);
            else json.WriteString("space", space);
        });
    }

    public static string Lacks(List<string> others) =>
        $"the file has the default space, and lacks the key spaces {string.Join(", ", others)}";

    /// <summary>Ends a command that has written one space although none was named, and returns its exit code.</summary>
    public static int ReportOthers(Terminal terminal, List<string> others, string remedy)
    {
        if (others.Count == 0) return ExitCode.Done;
        terminal.Error.WriteLine($"{Failures.Prefix}{Lacks(others)}; {remedy}");
        return ExitCode.Negative;
    }

    /// <summary>Ends a verification, and returns its exit code.</summary>
    public static int ReportUnverified(Terminal terminal, ParseResult parsed, List<SpaceFailure> failures) =>
        ReportFailures(terminal, parsed, failures, "not verified:") ? ExitCode.NotDone : ExitCode.Done;

    /// <summary>Prints each failure, and then a line that names them all. Returns whether there are any.</summary>
    public static bool ReportFailures(
        Terminal terminal, ParseResult parsed, IEnumerable<SpaceFailure> failures, string outcome)
    {
        var ordered = failures.OrderBy(failure => failure.Space, StringComparer.Ordinal).ToList();
        foreach (var (space, problem) in ordered)
        {
            terminal.Error.WriteLine($"{Failures.Prefix}{space}: {Printable.Line(problem)}");
            JsonOutput.Print(terminal, parsed, null, json =>
            {
                json.WriteString("space", space);
                json.WriteString("problem", problem);
            });
        }

        if (ordered.Count == 0) return false;
        var names = ordered.Select(failure => failure.Space).Distinct();
        terminal.Error.WriteLine($"{Failures.Prefix}{outcome} {string.Join(", ", names)}");
        return true;
    }

    public static void Write(this ArchiveCoverage coverage, Utf8JsonWriter json)
    {
        json.WriteString("space", coverage.Space);
        if (coverage.Others is null) json.WriteNull("otherSpaces");
        else json.WriteStrings("otherSpaces", coverage.Others);
    }
}

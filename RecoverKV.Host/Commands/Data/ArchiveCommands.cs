using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Host.Commands.PoolData;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands;

/// <summary><c>archive list URL</c>, <c>archive verify URL</c> and <c>archive keygen FILE</c></summary>
internal static class ArchiveCommands
{
    public static Command Create(Terminal terminal) => new("archive", "List, verify and purge a continuous backup")
    {
        List(terminal), Verify(terminal), Keygen(terminal), ArchivePurgeCommand.Create(terminal, Url()),
    };

    private static Argument<string> Url() => Arguments.Text("URL", "The archive: s3://BUCKET/PREFIX or a directory.");

    private static Command List(Terminal terminal)
    {
        var url = Url();
        var command = new Command("list", "Show the restorable ranges and the holes") { url, JsonOutput.NewOption() };
        var options = new ArchiveOptions(command);
        command.SetAction((parsed, cancellation) => options.UseAllAsync(
            parsed, parsed.GetRequiredValue(url), null, async (archives, coverage) =>
            {
                foreach (var archive in archives) await PrintAsync(terminal, parsed, archive, coverage, cancellation);
                if (coverage.Note is { } note && !JsonOutput.IsRequested(parsed))
                    terminal.Out.WriteLine($"note: {Printable.Line(note)}");
                return ExitCode.Done;
            }, cancellation));
        return command;
    }

    private static async Task PrintAsync(
        Terminal terminal, ParseResult parsed, ClusterArchive archive, ArchiveCoverage coverage,
        CancellationToken cancellation)
    {
        var inventory = await Inventory.ReadAsync(archive, cancellation);
        var sizes = await archive.PartsAsync(cancellation).Select(part => part.Bytes).ToListAsync(cancellation);
        sizes.AddRange(inventory.Objects.Select(name => name.Bytes));
        var (ranges, holes) = (inventory.Ranges(), inventory.Holes());
        List<string> lines =
        [
            $"cluster {archive.Cluster}",
            $"  snapshots: {inventory.Snapshots.Count}, objects: {sizes.Count}, bytes: {sizes.Sum()}",
        ];
        if (ranges.Count == 0) lines.Add("  nothing is restorable: there is no complete snapshot");
        foreach (var range in ranges)
        {
            lines.AddRange($"  from  {range.Start}", $"  to    {range.End}");
            lines.AddRange(holes.Where(hole => hole.After == range.End).Select(hole => $"  HOLE  {hole}"));
        }

        JsonOutput.Print(terminal, parsed, string.Join(terminal.Out.NewLine, lines), json =>
        {
            json.WriteString("store", archive.Cluster);
            coverage.Write(json);
            json.WriteNumber("snapshots", inventory.Snapshots.Count);
            json.WriteNumber("objects", sizes.Count);
            json.WriteNumber("bytes", sizes.Sum());
            json.WriteObjects("ranges", ranges, range =>
            {
                ArchivePoint.Write(json, "from", range.Start);
                ArchivePoint.Write(json, "to", range.End);
            });
            json.WriteObjects("holes", holes, hole =>
            {
                json.WriteNumber("firstUid", hole.After.Uid + 1);
                json.WriteNumber("lastUid", hole.Last);
            });
        });
    }

    private static Command Verify(Terminal terminal)
    {
        var (url, all) = (Url(), Arguments.Flag("--all", "Replay from every snapshot, not only from the newest."));
        var allSpaces = Arguments.Flag(
            "--all-spaces", "Verify every key space that `pool restore` would read. The default without --space.");
        var command = new Command("verify", "Replay an archive and compare its digests")
        {
            url, all, allSpaces, JsonOutput.NewOption(),
        };
        var options = new ArchiveOptions(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var isAskedFor = parsed.GetValue(allSpaces);
            if (isAskedFor) SpaceOption.Refuse(parsed, "--all-spaces does not apply to a single key space");
            using var progress = new StepProgress(terminal);
            return await options.UseAsync(parsed, parsed.GetRequiredValue(url), async (archive, coverage) =>
            {
                if (isAskedFor || SpaceOption.Read(parsed) is null)
                {
                    var failures = await PoolArchiveCheck.RunAsync(
                        archive, coverage, parsed.GetValue(all), progress, Print, cancellation);
                    progress.Clear();
                    return BackupText.ReportUnverified(terminal, parsed, failures);
                }

                var problems = await ArchiveCheck.RunAsync(
                    archive, parsed.GetValue(all), progress.Show, (from, to) => Print(null, from, to), cancellation);
                problems.ForEach(progress.Report);
                coverage.Report(progress);
                return problems.Count == 0 ? ExitCode.Done : ExitCode.NotDone;

                void Print(string? space, Point start, Replay replay)
                {
                    progress.Clear();
                    var label = space == SpaceName.Default && !isAskedFor ? null : space;
                    BackupText.Print(terminal, parsed, coverage, label, start, replay);
                }
            }, cancellation);
        });
        return command;
    }

    private static Command Keygen(Terminal terminal)
    {
        var file = Arguments.Text("FILE", "The key file to create, or - for standard output.");
        var rotate = Arguments.Flag("--rotate", "Put a new key before the keys of an existing file.");
        var command = new Command("keygen", "Create or rotate an archive's encryption key")
        {
            file, rotate, JsonOutput.NewOption(),
        };
        command.SetAction(parsed =>
        {
            var (name, rotates) = (parsed.GetRequiredValue(file), parsed.GetValue(rotate));
            if (name == "-")
            {
                if (rotates || JsonOutput.IsRequested(parsed))
                    throw new UsageException("--rotate and --json need a file, not standard output");
                terminal.Out.Write(KeyRing.Generate());
                return ExitCode.Done;
            }

            if (!rotates && Path.Exists(name))
                throw new UsageException($"{name} already exists; use --rotate to add a key to it");
            var id = WriteKey(Path.GetFullPath(name), rotates);
            JsonOutput.Print(
                terminal, parsed, $"{name}: new key {id}. Keep a copy elsewhere; a restore needs it.", json =>
                {
                    json.WriteString("file", name);
                    json.WriteString("keyId", id);
                });
            return ExitCode.Done;
        });
        return command;
    }

    private static string WriteKey(string path, bool rotates)
    {
        try
        {
            return KeyRing.Write(path, rotates).CurrentId;
        }
        catch (Exception e) when (e is ArchiveException or IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(e is ArchiveException ? e.Message : $"cannot write {path}: {e.Message}");
        }
    }
}

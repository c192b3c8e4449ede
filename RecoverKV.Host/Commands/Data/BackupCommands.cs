using System.Buffers;
using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Host.Loading;
using RecoverKV.Server;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Common;

namespace RecoverKV.Host.Commands;

/// <summary><c>backup FILE|- [--node NODE]</c> and <c>verify FILE|-</c></summary>
internal static class BackupCommands
{
    private const string LocalNodes = "node1,node2,node3";
    private const string Failed = "the backup failed";

    public static Command CreateBackup(CommandContext context)
    {
        var file = Arguments.Text("FILE", "The backup file to create, which must not exist, or - for standard output.");
        var node = new Option<string?>("--node")
        {
            Description =
                "The node to take the backup from. Default: an ALIVE node, preferably not the sequencer (leader).",
            HelpName = "NODE",
        };
        var command = context.NewCommand(
            "backup", "Save a consistent backup of a running cluster",
            async (parsed, client, cancellation) =>
            {
                var (terminal, name) = (context.Terminal, parsed.GetRequiredValue(file));
                List<string> others = [];
                async Task<BackupInfo> Create(string path)
                {
                    var info = await CreateAsync(terminal, client, parsed.GetValue(node), path, cancellation);
                    others.AddRange(await OtherSpaces.FindAsync(client, path, info, cancellation));
                    return info;
                }

                try
                {
                    if (DumpRun.IsStandardOutput(name)) await ToOutputAsync(terminal, parsed, Create, others);
                    else await ToFileAsync(terminal, parsed, Path.GetFullPath(name), Create, others);
                    return BackupText.ReportOthers(terminal, others, "use `pool backup`, or name a space with --space");
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    throw new CommandFailedException($"{Failed}: {e.Message}");
                }
            },
            timeout: 30);
        command.With(file, node, JsonOutput.NewOption());
        file.Validators.Add(result =>
        {
            if (context.Terminal.OutputIsTerminal
                && result.Tokens is [var name] && DumpRun.IsStandardOutput(name.Value))
                result.AddError("a backup is not written to a terminal; redirect standard output, or name a file");
        });
        return command;
    }

    public static Command CreateVerify(Terminal terminal)
    {
        var file = Arguments.Text(
            "FILE",
            "A backup file or snapshot of etcd, - for standard input, a directory from `pool backup`, or the data "
            + "directory of a stopped node.");
        var command = new Command(
            "verify", "Check a backup, snapshot or data directory") { file, JsonOutput.NewOption() };
        command.SetAction(async (parsed, cancellation) =>
        {
            var name = parsed.GetRequiredValue(file);
            if (new PoolBackup(name) is { Exists: true } pool)
            {
                var failures = Run(() => pool.VerifyAll((of, copy) => BackupText.Print(terminal, parsed, of, copy)));
                return BackupText.ReportUnverified(terminal, parsed, failures);
            }

            if (name != "-" && new StoppedNode(name) is { Exists: true } node)
            {
                var failures = Run(
                    () => node.Verify(replica => BackupText.Print(terminal, parsed, replica), cancellation));
                return BackupText.ReportUnverified(terminal, parsed, failures);
            }

            await BackupStreams.ReadAsync(terminal, name, null, (path, given) =>
            {
                var info = Backup.Verify(path);
                var others = OtherSpaces.RecordedIn(path, info);
                JsonOutput.Print(
                    terminal, parsed, $"{(name == "-" ? "standard input" : name)}: {Describe(info)}",
                    json => WriteFile(json, name, given.Length, info, others));
                if (others.Count > 0) terminal.Error.WriteLine($"{Failures.Prefix}note: {BackupText.Lacks(others)}");
            }, cancellation);
            return ExitCode.Done;
        });
        return command;
    }

    /// <summary>The nodes of a new store.</summary>
    public static Option<string> NodesOption() => new("--nodes")
    {
        Description = "The comma-separated IDs of all members of the new cluster. Given as ID@HOST:PORT, their "
            + "addresses are recorded in the cluster, so that the nodes need no recoverkv.members.",
        HelpName = "NAMES",
        DefaultValueFactory = _ => LocalNodes,
    };

    /// <summary>The <see cref="RestoredNodes">nodes</see> that the option lists.</summary>
    /// <exception cref="UsageException">They are no nodes.</exception>
    public static string[] NodesOf(ParseResult parsed, Option<string> option)
    {
        var nodes = parsed.GetRequiredValue(option).Split(',');
        var names = Array.ConvertAll(nodes, RestoredNodes.NameOf);
        if (names.FirstOrDefault(n => !Member.IsNodeId(n)) is { } bad)
            throw new UsageException(
                $"--nodes: \"{bad}\" is not a valid node ID; use up to 32 letters, digits, - and _");
        if (names.Length > 9 || names.Distinct().Count() < names.Length)
            throw new UsageException("--nodes: expected 1 to 9 distinct node IDs");
        if (nodes.SequenceEqual(names)) return names;
        var members = Array.ConvertAll(nodes, WithAddress);
        return members.DistinctBy(member => member.Endpoint.ToUpperInvariant()).Count() == members.Length
            ? nodes
            : throw new UsageException("--nodes: expected a different address for each node");

        static Member WithAddress(string node) => Member.Parse(node) is { Host: not ("0.0.0.0" or "[::]") } member
            ? member
            : throw new UsageException(
                $"--nodes: \"{node}\" is not ID@HOST:PORT with an address at which other nodes can reach it; give "
                + "either all nodes with their addresses, or none");
    }

    /// <summary>Runs what fails with one line.</summary>
    public static void Run(Action action) => Run(() =>
    {
        action();
        return true;
    });

    /// <inheritdoc cref="Run(Action)"/>
    public static T Run<T>(Func<T> function)
    {
        try
        {
            return function();
        }
        catch (Exception e) when (IsOfAFile(e))
        {
            throw new CommandFailedException(e.Message);
        }
    }

    public static bool IsOfAFile(Exception failure) =>
        failure is BadBackupException or IOException or UnauthorizedAccessException or SqliteException;

    /// <summary>A backup in one line.</summary>
    public static string Describe(BackupInfo info) => string.Create(
        CultureInfo.InvariantCulture,
        $"{info.Totals.Keys} keys of {OriginOf(info)} "
        + $"at uid {info.At}, revision {info.Totals.Revision}, digest {info.Totals.Digest:x16}")
        // The first record is the auth switch.
        + (info.Totals.Access > 1 ? ", with users and roles" : "")
        + (info.Roster is null ? "" : $", of the members {string.Join(',', RecordedNodes(info, observers: false))}");

    private static string OriginOf(BackupInfo info) =>
        info.IsFromEtcd ? "etcd" : info.Cluster == BackupInfo.Exported ? "an export" : $"store {info.Cluster:D}";

    private static IEnumerable<string> RecordedNodes(BackupInfo info, bool observers) =>
        (info.Roster?.Nodes ?? []).Where(node => node.IsObserver == observers)
            .Select(node => node.Address.Length > 0 ? $"{node.Node}@{node.Address}" : node.Node.Name);

    /// <summary>Writes the JSON fields of a cluster that was created from a backup.</summary>
    public static void WriteNewCluster(
        Utf8JsonWriter json, string directory, BackupInfo source, Guid cluster, IEnumerable<string> nodes)
    {
        json.WriteString("directory", directory);
        json.WriteString("store", cluster);
        json.WriteStrings("nodes", nodes.Select(RestoredNodes.NameOf));
        json.WriteStartObject("source");
        WriteContents(json, source);
        json.WriteEndObject();
    }

    public static void WriteFile(
        Utf8JsonWriter json, string file, long bytes, BackupInfo info, List<string>? others = null)
    {
        json.WriteString("file", file);
        json.WriteNumber("bytes", bytes);
        WriteContents(json, info);
        if (others is [_, ..]) json.WriteStrings("otherSpaces", others);
    }

    private static void WriteContents(Utf8JsonWriter json, BackupInfo info)
    {
        json.WriteString("store", info.Cluster);
        json.WriteNumber("keys", info.Totals.Keys);
        json.WritePosition(info.At.Value, info.Totals.Revision);
        json.WriteString("digest", info.Totals.Digest.ToString("x16", CultureInfo.InvariantCulture));
        if (info.Roster is null) return;
        json.WriteStrings("members", RecordedNodes(info, observers: false));
        json.WriteStrings("observers", RecordedNodes(info, observers: true));
    }

    private static async Task ToFileAsync(
        Terminal terminal, ParseResult parsed, string name, Func<string, Task<BackupInfo>> create, List<string> others)
    {
        if (File.Exists(name) || Directory.Exists(name))
            throw new UsageException($"{name} already exists; choose another name or remove it");
        BackupWriter.RemoveAbandoned(name);
        var info = await BackupWriter.SaveAsync(name, create);
        var bytes = new FileInfo(name).Length;
        JsonOutput.Print(
            terminal, parsed, $"{name}: {Describe(info)}, {bytes} bytes",
            json => WriteFile(json, name, bytes, info, others));
    }

    // Standard output has only the backup, so the result goes to standard error.
    private static async Task ToOutputAsync(
        Terminal terminal, ParseResult parsed, Func<string, Task<BackupInfo>> create, List<string> others)
    {
        var (info, bytes) = await BackupStreams.WriteAsync(terminal, create);
        if (!JsonOutput.IsRequested(parsed))
        {
            terminal.Error.WriteLine($"standard output: {Describe(info)}, {bytes} bytes");
            return;
        }

        var line = new ArrayBufferWriter<byte>();
        JsonOutput.Write(line, json => WriteFile(json, "-", bytes, info, others));
        terminal.Error.Write(Encoding.UTF8.GetString(line.WrittenSpan));
    }

    public static async Task<BackupInfo> CreateAsync(
        Terminal terminal, RecoverKvClient client, string? node, string path, CancellationToken cancellation)
    {
        try
        {
            return await InterruptSource.RunAsync(
                Failed, ended => TakeAsync(terminal, client, node, path, ended), cancellation);
        }
        catch (Exception e) when (e is BadBackupException or IOException or FormatException)
        {
            throw new CommandFailedException($"{Failed}: {JournalFile.InWords(e, path)}");
        }
    }

    private static async Task<BackupInfo> TakeAsync(
        Terminal terminal, RecoverKvClient client, string? node, string path, CancellationToken cancellation)
    {
        long keys = 0, total = 1;
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var writing = BackupWriter.WriteAsync(StateParts.ReadAsync(client, node, cancellation), path, chunk =>
        {
            (keys, total) = (keys + chunk.Part.KeyCount, Math.Max(total, chunk.Totals.Keys));
            started.TrySetResult();
        });
        // How many keys there are is known with the first part, for which the node has to write its checkpoint.
        await LoadProgress.ShowAsync(terminal, null, () => 0, () => 0, () => Task.WhenAny(started.Task, writing));
        return await LoadProgress.ShowAsync(terminal, total, () => keys, () => keys, () => writing);
    }
}

using System.CommandLine;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Importing;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Importing;

namespace RecoverKV.Host.Commands;

/// <summary><c>import --etcd ENDPOINT [DIR] [--nodes NAMES] [--bump-revision N] [--set KEY=VALUE]</c></summary>
internal static class ImportCommand
{
    private const string Failed = "the import failed";

    // The least that a node file must say. Only the limits are taken from it, and no node runs with it.
    private const string AnyNode = """recoverkv { node = a, members = ["a@127.0.0.1:1"], data = unused }""";

    public static Command Create(Terminal terminal)
    {
        var folder = Arguments.NeverEmpty(new Argument<string>("DIR")
        {
            Description = "The directory in which to create one data directory per node, named after the node.",
            DefaultValueFactory = _ => "data",
        });
        var command = new Command("import", "Create a new cluster from the data of a running etcd") { folder };
        var source = new EtcdOptions(command, terminal);
        var nodes = BackupCommands.NodesOption();
        var bumpRevision = new BumpRevisionOption();
        bumpRevision.Option.Description = "Add N to the revision and the uid, if clients may still write to etcd.";
        var settings = SettingsOption.Create();
        settings.Description = "A limit that the new nodes will have, such as recoverkv.limits.value. Can be repeated.";
        command.With(nodes, bumpRevision.Option, settings, JsonOutput.NewOption());
        var intoSpace = new IntoSpaceOptions(command, terminal, "--pool-");
        command.SetAction(async (parsed, cancellation) =>
        {
            var names = BackupCommands.NodesOf(parsed, nodes);
            var target = Path.TrimEndingDirectorySeparator(Path.GetFullPath(parsed.GetRequiredValue(folder)));
            var options = OptionsOf(parsed.GetValue(settings) ?? []);
            using var etcd = source.Connect(parsed);
            using var progress = new StepProgress(terminal);
            var run = new ImportRun(progress, etcd, options, target, names, bumpRevision.ValueOf(parsed).Given ?? 0);
            if (intoSpace.Read(parsed, terminal.Input, folder, nodes) is { } space)
            {
                var result = await RunAsync(end => IntoSpaceAsync(terminal, progress, run, space, end), cancellation);
                SpaceText.Print(terminal, parsed, result);
                return ExitCode.Done;
            }

            var imported = await RunAsync(run.RunAsync, cancellation);
            var copied = imported.Source.Totals;
            JsonOutput.Print(
                terminal, parsed,
                $"{target}: {copied.Keys} keys and {copied.Leases} leases of {etcd.Name} at revision "
                + $"{copied.Revision}, verified{terminal.Out.NewLine}imported as a new store, {imported.Cluster:D}, of "
                + $"{string.Join(", ", names)}, which continues from revision {imported.Revision}",
                json => Write(json, target, names, etcd.Name, imported));
            if (!JsonOutput.IsRequested(parsed)) PrintUsers(terminal, imported);
            return ExitCode.Done;
        });
        return command;
    }

    private static async Task<PoolResult> IntoSpaceAsync(
        Terminal terminal, StepProgress progress, ImportRun run, NewSpace space, CancellationToken cancellation)
    {
        await using var client = await space.ConnectAsync(cancellation);
        var pool = await PoolHistory.AskAsync(client, cancellation);
        var change = await space.PlanAsync(client, pool.Listed, cancellation);
        using var scratch = new ScratchDirectory(null);
        var backup = scratch.File("backup.rkv");
        var copied = await run.CopyAsync(backup, needsAdministrator: !space.HasAdministrator, cancellation);
        if (copied.UsersWithoutPassword.Any())
            progress.Report("warning: users are copied without passwords; set them with `user passwd --space`");
        await using var file = File.OpenRead(backup);
        // Clients of an earlier space of this name may have seen higher numbers than etcd's.
        var further = new RevisionBump().EditOf(
            copied.Source.Bumped(copied.Bump), [.. pool.FiguresOf(space.Name)], isMove: true);
        var command = change.RestoreOf(EvictionGuard.FileBytesOf(backup)) with { KeepsLeases = further.KeepsLeases };
        var shown = await EvictionGuard.ConfirmAsync(terminal, client, command, cancellation);
        var result = await client.UploadAsync(command, file, copied.Bump + further.Bump, cancellation);
        Warnings.Print(terminal, result.Warnings?.Except(shown));
        return result;
    }

    private static ProtocolOptions OptionsOf(string[] settings) =>
        NodeConfig.Of(AnyNode, settings).ProtocolOptions(Guid.Empty, 1, 0);

    private static async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> run, CancellationToken cancellation)
    {
        try
        {
            return await InterruptSource.RunAsync(Failed, run, cancellation);
        }
        catch (Exception e) when (e is ImportException or BadBackupException or IOException
            or UnauthorizedAccessException or SqliteException or FormatException)
        {
            var why = JournalFile.IsPassing(e) ? JournalFile.InWords(e, "the copy") : e.Message;
            throw new CommandFailedException($"{Failed}: {why}");
        }
    }

    private static void PrintUsers(Terminal terminal, Imported imported)
    {
        var access = imported.Access;
        if (access.IsEmpty) return;
        terminal.Out.WriteLine(
            $"authentication is {(access.IsEnabled ? "enabled" : "disabled")}, as in etcd, with {access.Roles.Count} "
            + $"roles and {access.Users.Count} users");
        if (!imported.UsersWithoutPassword.Any()) return;
        terminal.Out.WriteLine("these users need a password, unless they log in with a client certificate:");
        foreach (var name in imported.UsersWithoutPassword) terminal.Out.WriteLine($"  {name}");
    }

    private static void Write(Utf8JsonWriter json, string target, string[] nodes, string endpoint, Imported imported)
    {
        json.WriteString("directory", target);
        json.WriteString("store", imported.Cluster);
        json.WriteStrings("nodes", nodes);
        json.WriteNumber("revision", imported.Revision);
        json.WriteStrings("roles", imported.Access.Roles.Keys);
        json.WriteStrings("usersWithoutPassword", imported.UsersWithoutPassword);
        json.WriteStartObject("source");
        json.WriteString("endpoint", endpoint);
        json.WriteNumber("keys", imported.Source.Totals.Keys);
        json.WriteNumber("leases", imported.Source.Totals.Leases);
        json.WriteNumber("revision", imported.Source.Totals.Revision);
        json.WriteBoolean("changed", imported.SourceChanged);
        json.WriteEndObject();
    }
}

using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary><c>archive purge URL --space NAME --confirm NAME</c></summary>
internal static class ArchivePurgeCommand
{
    public static Command Create(Terminal terminal, Argument<string> url)
    {
        var space = Arguments.Text(SpaceOption.Name, "NAME", "The deleted key space. Required.");
        var confirm = Arguments.Text("--confirm", "NAME", "The name again. Required.");
        var force = Arguments.Flag("--force", "Purge a --cluster of an earlier pool, which must be gone for good.");
        var command = new Command("purge", "Delete the archive of a deleted key space")
        {
            url, space, confirm, force, ChangeSummary.NewOption(), JsonOutput.NewOption(),
        };
        var (options, pool) = (new ArchiveOptions(command), new PoolConnectionOptions(command, terminal));
        command.SetAction(async (parsed, cancellation) =>
        {
            var name = parsed.GetValue(space) ?? throw new UsageException("expected --space with a deleted key space");
            var (isNamed, isForced) = (options.NamesCluster(parsed), parsed.GetValue(force));
            if (name == SpaceName.Default && !isNamed)
                throw new UsageException(
                    "the default space's archive cannot be purged as a whole; choose a former cluster with --cluster "
                    + "(see `recoverkv archive list`)");
            if (isForced && !isNamed) throw new UsageException("--force requires --cluster");
            if (parsed.GetValue(confirm) != name && !ChangeSummary.IsDryRun(parsed))
                throw new UsageException(
                    $"{name} cannot be restored after this; to go ahead, repeat its name after --confirm");
            var (contact, connection) = pool.Read(parsed);
            return await options.UseAllAsync(parsed, parsed.GetRequiredValue(url), null, async (archives, _) =>
            {
                if (isNamed) archives = [await ArchiveSelection.OnlyAsync(archives, cancellation)];
                await using var client = await RecoverKvClient.ConnectAsync(contact, connection, cancellation);
                var history = await PoolHistory.AskAsync(client, cancellation);
                var guard = new PurgeGuard(history, TimeProvider.System) { IsNamed = isNamed, IsForced = isForced };
                var purged = await guard.ChooseAsync(archives, cancellation);
                foreach (var archive in purged)
                {
                    if ((await SummarizeAsync(archive, history, cancellation)).Announce(terminal, parsed))
                        await PurgeAsync(terminal, parsed, archive, cancellation);
                }

                foreach (var kept in archives.Except(purged))
                    terminal.Error.WriteLine(
                        $"{Failures.Prefix}note: kept {name}/{kept.Cluster}, which this pool has no record of");
                return ExitCode.Done;
            }, cancellation);
        });
        return command;
    }

    // Only a replay could count the keys, and a purge needs neither the archive's key nor the memory for that.
    private static async Task<ChangeSummary> SummarizeAsync(
        ClusterArchive archive, PoolHistory pool, CancellationToken cancellation)
    {
        var (name, id, inventory) = (archive.Space, archive.Cluster, await Inventory.ReadAsync(archive, cancellation));
        var sizes = await archive.PartsAsync(cancellation).Select(part => part.Bytes).ToListAsync(cancellation);
        sizes.AddRange(inventory.Objects.Select(one => one.Bytes));
        var detail = $"its archive of {sizes.Count} objects and {sizes.Sum()} bytes";
        if (inventory.Objects.FirstOrDefault() is { } first)
            detail += $", from {Point.Show(first.End.Time)} to {Point.Show(inventory.Newest.Time)}";
        var keys = pool.Own.All.Find(space => space.Cluster == id)?.Figures?.Keys;
        var erase = $"recoverkv space delete {name} --confirm {name} --erase --cluster {id}";
        return new ChangeSummary("purge", name, new SummaryStore(name, id, keys, detail))
        {
            Warnings = pool.Kept.Any(store => store.Id == id) ? [$"the nodes still keep its data; see `{erase}`"] : [],
        };
    }

    private static async Task PurgeAsync(
        Terminal terminal, ParseResult parsed, ClusterArchive archive, CancellationToken cancellation)
    {
        var (objects, bytes) = await archive.PurgeAsync(cancellation);
        JsonOutput.Print(
            terminal, parsed, $"Purged {archive.Space}/{archive.Cluster}: {objects} objects, {bytes} bytes", json =>
            {
                json.WriteString("space", archive.Space);
                json.WriteString("store", archive.Cluster);
                json.WriteNumber("objects", objects);
                json.WriteNumber("bytes", bytes);
            });
    }
}

using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary><c>archive purge URL --space NAME --confirm NAME</c></summary>
internal static class ArchivePurgeCommand
{
    public static Command Create(Terminal terminal, Argument<string> url)
    {
        var space = ArchiveOptions.Text(SpaceOption.Name, "NAME", "The deleted key space. Required.");
        var confirm = ArchiveOptions.Text("--confirm", "NAME", "The name again. Required.");
        var command = new Command("purge", "Delete the archive of a deleted key space")
        {
            url, space, confirm, JsonOutput.NewOption(),
        };
        var (options, pool) = (new ArchiveOptions(command), new PoolConnectionOptions(command, terminal));
        command.SetAction(async (parsed, cancellation) =>
        {
            var name = parsed.GetValue(space) ?? throw new UsageException("expected --space with a deleted key space");
            if (name == SpaceName.Default) throw new UsageException("the default space's archive cannot be purged");
            if (parsed.GetValue(confirm) != name)
                throw new UsageException(
                    $"{name} cannot be restored after this; to go ahead, repeat its name after --confirm");
            var (contact, connection) = pool.Read(parsed);
            return await options.UseAllAsync(parsed, parsed.GetRequiredValue(url), null, async (archives, _) =>
            {
                var isNamed = options.NamesCluster(parsed);
                if (isNamed) archives = [ArchiveOptions.Only(archives)];
                await using var client = await RecoverKvClient.ConnectAsync(contact, connection, cancellation);
                var purged = await ChooseAsync(client, archives, isNamed, cancellation);
                foreach (var archive in purged) await PurgeAsync(terminal, parsed, archive, cancellation);
                foreach (var kept in archives.Except(purged))
                    terminal.Error.WriteLine(
                        $"{Failures.Prefix}note: kept {name}/{kept.Cluster}, which this pool has no record of");
                return ExitCode.Done;
            }, cancellation);
        });
        return command;
    }

    // A name proves nothing: another pool at this URL may have a living space of the same name.
    private static async Task<List<ClusterArchive>> ChooseAsync(
        RecoverKvClient client, List<ClusterArchive> archives, bool isNamed, CancellationToken cancellation)
    {
        var (name, (recorded, listed)) = (archives[0].Space, await RecordedSpaces.AskAsync(client, cancellation));
        var records = recorded.Named(name).ToLookup(space => space.Phase == SpacePhase.Deleted, space => space.Cluster);
        var deleted = records[true].ToList();
        var living = listed.Where(space => space.Name == name).Select(space => space.Cluster).Concat(records[false]);
        if (living.Any(cluster => !isNamed || cluster == Guid.Empty || cluster == archives[0].Cluster))
            throw new CommandFailedException(
                $"the key space {name} exists, or has orphaned replicas; only a deleted space's archive can be purged"
                + (deleted.Count > 0 && !isNamed ? ". Select an earlier space of this name with --cluster" : ""));
        if (archives.FindAll(archive => deleted.Contains(archive.Cluster)) is [_, ..] known) return known;

        var found = string.Join(", ", archives.Select(archive => $"{name}/{archive.Cluster}"));
        // A space that 0.3.0 deleted has no recorded cluster.
        var isOwn = deleted.Contains(Guid.Empty)
            && await archives[0].SiblingsAsync(SpaceName.Default, cancellation) is [var only]
            && only.Cluster == recorded.Cluster;
        return isOwn && isNamed ? archives : throw new CommandFailedException(
            $"this pool has no record of deleting {found}"
            + (isOwn ? "; if that is the deleted space, select it with --cluster" : ", which may be another pool's"));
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

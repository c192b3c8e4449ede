using System.Collections.Concurrent;
using System.CommandLine;
using RecoverKV.Actors;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Common;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary><c>pool backup DIR</c></summary>
internal sealed class PoolBackupCommand(Terminal terminal, ParseResult parsed, RecoverKvClient client, string directory)
{
    // Each makes a node write a checkpoint.
    private const int AtOnce = 4;

    private readonly PoolBackup _backup = new(directory);
    private readonly Lock _output = new();

    public static Command Create(CommandContext context)
    {
        var target = Arguments.Text("DIR", "A new or empty directory for the files.");
        var command = context.NewPoolCommand("backup", "Back up and verify all key spaces", parsed =>
        {
            var directory = Path.GetFullPath(parsed.GetRequiredValue(target));
            if (File.Exists(directory) || DirectoryContents.Of(directory).Any())
                throw new UsageException($"{directory} already contains data; choose a new or empty directory");
            return (client, cancellation) => InterruptSource.RunAsync(
                "the backup failed", new PoolBackupCommand(context.Terminal, parsed, client, directory).RunAsync,
                cancellation);
        });
        return command.With(target);
    }

    private async Task<int> RunAsync(CancellationToken cancellation)
    {
        var listed = await client.ListSpacesAsync(cancellation);
        DurableFiles.CreateDirectory(directory);
        var orphans = listed.Where(space => space.IsOrphaned).Select(space => space.Name).Distinct().ToList();
        BackupCommands.Run(() => orphans.ForEach(name => OrphanMarks.Write(directory, name)));
        await BackupWriter.SaveAsync(
            _backup.FileOf(SpaceName.Default),
            path => BackupCommands.CreateAsync(terminal, client, null, path, cancellation));
        var (root, spaces) = BackupCommands.Run(_backup.VerifyDefault);
        BackupText.Print(terminal, parsed, SpaceName.Default, root);

        var failures = new ConcurrentQueue<SpaceFailure>(
            orphans.Select(name => new SpaceFailure(name, "it has orphaned replicas; see `recoverkv pool adopt`")));
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellation };
        await Parallel.ForEachAsync(spaces.Open, parallel, async (space, token) =>
        {
            var info = listed.FirstOrDefault(other => other.Name == space.Name && !other.IsOrphaned);
            if (await TryBackUpAsync(space, info, token) is { } problem) failures.Enqueue(new(space.Name, problem));
        });
        var isPartial = BackupText.ReportFailures(terminal, parsed, failures, "the backup lacks");
        return isPartial ? ExitCode.Negative : ExitCode.Done;
    }

    // Returns why no replica has given a backup. The listing may be outdated, so it only orders the attempts.
    private async Task<string?> TryBackUpAsync(SpaceRecord space, SpaceInfo? info, CancellationToken cancellation)
    {
        var serving = (info?.Replicas ?? []).Where(replica => replica.IsServing)
            .OrderBy(replica => replica.IsSequencer);
        string? problem = null;
        foreach (var node in serving.Select(replica => replica.Node).Union(space.Hosts))
        {
            try
            {
                var parts = RelayedBackup.ReadAsync(client, space.Name, node, cancellation);
                await BackupWriter.SaveAsync(_backup.FileOf(space.Name), path => BackupWriter.WriteAsync(parts, path));
                var copy = await OwnThread.Run(() => _backup.Verify(space), cancellation);
                lock (_output) BackupText.Print(terminal, parsed, space.Name, copy);
                return null;
            }
            catch (RecoverKvException e)
            {
                problem ??= $"it is unavailable: {e.Message}";
            }
            catch (Exception e) when (e is FormatException || BackupCommands.IsOfAFile(e))
            {
                return e.Message;
            }
        }

        return problem ?? "it has no replica";
    }
}

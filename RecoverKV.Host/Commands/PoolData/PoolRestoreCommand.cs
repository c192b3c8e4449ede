using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary><c>pool restore SOURCE DIR [--nodes NAMES] [--spares NODES] [--time T]</c></summary>
internal sealed class PoolRestoreCommand
{
    private readonly Argument<string> _source =
        Arguments.Text("SOURCE", "A directory from `pool backup`, or an archive: s3://BUCKET/PREFIX or a directory.");

    private readonly Argument<string> _directory =
        Arguments.Text("DIR", "The directory in which to create one data directory per node, named after the node.");

    private readonly Option<string?> _spares = Arguments.Text(
        "--spares", "NODES", "The comma-separated spares of the new pool, each as ID@HOST:PORT.");

    private readonly Option<string?> _chosen = Arguments.Text(
        ArchivedSpaces.ChoiceOption, "IDS",
        "The comma-separated clusters to read for key spaces whose name has several in the archive. Default: those "
        + "that the catalogue records.");

    private readonly Option<string> _nodes = BackupCommands.NodesOption();
    private readonly Terminal _terminal;
    private readonly Command _command;
    private readonly RevisionOptions _revision;
    private readonly ArchivePoint _point;

    private PoolRestoreCommand(Terminal terminal)
    {
        _terminal = terminal;
        _command = new Command("restore", "Create a new pool with all key spaces of a backup")
        {
            _source, _directory, _nodes, _spares, JsonOutput.NewOption(),
        };
        (_revision, _point) = (new RevisionOptions(_command), new ArchivePoint(_command));
        _command.Options.Remove(_command.Options.Single(option => option.Name == SpaceOption.Name));
        _command.Add(_chosen);
        _command.SetAction((parsed, cancellation) =>
            InterruptSource.RunAsync(RestoreCommand.Failed, ended => RunAsync(parsed, ended), cancellation));
    }

    public static Command Create(Terminal terminal) => new PoolRestoreCommand(terminal)._command;

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var (directory, members) =
            (Path.GetFullPath(parsed.GetRequiredValue(_directory)), BackupCommands.NodesOf(parsed, _nodes));
        try
        {
            using var pool = new NewPool(directory, members, SparesOf(parsed, members));
            var (restored, failures) = await RestoreAsync(parsed, pool, cancellation);
            foreach (var space in restored) Print(parsed, directory, space);
            if (_revision.Read(parsed).Warning is { } warning) Warnings.Print(_terminal, [warning]);
            if (!BackupText.ReportFailures(_terminal, parsed, failures, "the pool is restored, but without"))
                return ExitCode.Done;
            _terminal.Error.WriteLine($"{Failures.Prefix}once it runs, add each from a source and point that has it:");
            foreach (var failure in failures)
                _terminal.Error.WriteLine($"  recoverkv space restore {failure.Space} SOURCE{failure.Options}");
            return ExitCode.Negative;
        }
        catch (Exception e) when (BackupCommands.IsOfAFile(e))
        {
            throw new CommandFailedException(e.Message);
        }
    }

    private async Task<(List<RestoredSpace>, List<SpaceFailure>)> RestoreAsync(
        ParseResult parsed, NewPool pool, CancellationToken cancellation)
    {
        var (source, bump, chosen) = (parsed.GetRequiredValue(_source), _revision.Read(parsed), ChosenOf(parsed));
        using var progress = new StepProgress(_terminal);
        if (new PoolBackup(source, bump) is { Exists: true } backup)
        {
            _point.RefuseAll(parsed, $"an archive, but {source} is a pool backup", _chosen);
            pool.Begin();
            return await PoolRestore.RunAsync(backup, pool, progress, cancellation);
        }

        if (!RestoreCommand.IsArchive(source))
            throw new UsageException(
                $"{source} is neither an s3:// URL nor a directory; `recoverkv restore` reads a single backup file");
        var target = _point.TargetOf(parsed);
        pool.Begin();
        return await _point.Archive.UseAsync(parsed, source, async (root, coverage) =>
        {
            using var archive = new PoolArchive(root, coverage, target, bump, chosen, progress)
            {
                RestoresUsers = _revision.RestoresUsers(parsed),
            };
            return await PoolRestore.RunAsync(archive, pool, progress, cancellation);
        }, cancellation);
    }

    private string[] SparesOf(ParseResult parsed, string[] members)
    {
        var spares = parsed.GetValue(_spares)?.Split(',') ?? [];
        if (Array.Find(spares, node => Member.Parse(node) is null or { Host: "0.0.0.0" or "[::]" }) is { } bad)
            throw new UsageException(
                $"--spares: \"{bad}\" is not ID@HOST:PORT with an address at which other nodes can reach it");
        string[] all = [.. members, .. spares];
        var repeated = all.Select(RestoredNodes.NameOf)
            .Concat(all.Select(Member.Parse).OfType<Member>().Select(node => node.Endpoint.ToLowerInvariant()))
            .CountBy(text => text).FirstOrDefault(count => count.Value > 1).Key;
        return repeated is null ? spares : throw new UsageException($"--spares: {repeated} is given for two nodes");
    }

    private List<Guid> ChosenOf(ParseResult parsed) =>
    [
        .. (parsed.GetValue(_chosen)?.Split(',') ?? []).Select(text => Guid.TryParse(text, out var id)
            ? id
            : throw new UsageException($"{_chosen.Name}: expected whole cluster IDs, got \"{text}\"")).Distinct(),
    ];

    private void Print(ParseResult parsed, string directory, RestoredSpace space)
    {
        var (_, info, _, point) = space.Source;
        var revision = info.Totals.Revision;
        JsonOutput.Print(
            _terminal, parsed,
            $"{space.Name}: {info.Totals.Keys} keys at {point?.ToString() ?? $"revision {revision}"}; continues from "
            + $"revision {space.Source.Start.Totals.Revision} on {string.Join(", ", space.Nodes)}",
            json =>
            {
                json.WriteString("space", space.Name);
                BackupCommands.WriteNewCluster(json, directory, info, space.Cluster, space.Nodes);
                if (point is { } reached) ArchivePoint.Write(json, "point", reached);
            });
    }
}

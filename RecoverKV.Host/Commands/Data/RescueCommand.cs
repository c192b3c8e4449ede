using System.CommandLine;
using RecoverKV.Actors;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Host.Commands;

/// <summary><c>rescue OUT DIR... [--nodes NAMES] [--bump-revision N]</c></summary>
internal static class RescueCommand
{
    public static Command Create(Terminal terminal)
    {
        var target = Arguments.Text(
            "OUT",
            "The directory in which to create one data directory per node of the new cluster, named after the node.");
        var folders = new Argument<string[]>("DIR")
        {
            Description = "The surviving data directories, including quarantined ones (damaged-DATE, retired-N). They "
                + "must not be in use and are not modified.",
            Arity = ArgumentArity.OneOrMore,
        };
        var nodes = BackupCommands.NodesOption();
        var bumpRevision = new BumpRevisionOption();
        var command = new Command(
            "rescue",
            "Rebuild a cluster that has permanently lost its quorum")
        {
            target, folders, nodes, bumpRevision.Option,
        };
        command.SetAction(parsed => BackupCommands.Run(() =>
        {
            var names = BackupCommands.NodesOf(parsed, nodes);
            var bump = bumpRevision.ValueOf(parsed);
            string[] paths = [.. parsed.GetRequiredValue(folders).Select(Folder)];
            if (paths.Distinct().Count() < paths.Length)
                throw new UsageException("DIR: the same directory is listed more than once");
            using var report = new StringWriter { NewLine = "\n" };
            var made = Folder(parsed.GetRequiredValue(target));
            var lines = JsonOutput.IsRequested(parsed) ? report : terminal.Out;
            if (paths.FirstOrDefault(p => IsWithin(made, p)) is { } within)
                throw new UsageException(
                    $"OUT: {made} is inside the source directory {within}; choose a location outside it");
            var rescued = Rescue.Run(made, paths, names, lines.WriteLine, data => bump.EditOf(data, []));
            lines.WriteLine($"{made}: {BackupCommands.Describe(rescued.Backup)}");
            lines.WriteLine(
                $"rescued from {rescued.From} as a new store, {rescued.Cluster:D}, of {string.Join(", ", names)}");
            foreach (var spaces in paths.Select(path => Path.Combine(path, DirectoryContents.Spaces)))
            {
                if (Directory.Exists(spaces) && Directory.EnumerateDirectories(spaces).Any())
                    terminal.Error.WriteLine(
                        $"{Failures.Prefix}warning: the key spaces in {spaces} were not copied; keep that directory");
            }

            BumpRevisionOption.Report(terminal, rescued.Backup, rescued.Edit, bump);
            JsonOutput.Print(terminal, parsed, null, json =>
            {
                BackupCommands.WriteNewCluster(json, made, rescued.Backup, rescued.Cluster, names);
                json.WriteString("from", rescued.From);
                json.WriteStrings("report", report.ToString().TrimEnd().Split(report.NewLine));
            });
        }));
        return command.With(JsonOutput.NewOption());
    }

    private static string Folder(string name) => name.Length == 0
        ? throw new UsageException("DIR must not be empty")
        : WithoutLinks(Path.TrimEndingDirectorySeparator(Path.GetFullPath(name)));

    // By two names a folder would be taken for two.
    private static string WithoutLinks(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent) return path;
        var folder = new DirectoryInfo(Path.Combine(WithoutLinks(parent), Path.GetFileName(path)));
        return folder.LinkTarget is not null && folder.ResolveLinkTarget(returnFinalTarget: true) is { } target
            ? WithoutLinks(target.FullName) : folder.FullName;
    }

    private static bool IsWithin(string path, string folder) =>
        path == folder || path.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal);
}

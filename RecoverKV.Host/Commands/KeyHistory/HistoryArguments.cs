using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary>The keys and the archive of <c>history</c> and <c>revert</c>.</summary>
internal sealed class HistoryArguments
{
    private readonly Option<bool> _prefix = Arguments.Flag("--prefix", "Include all keys that start with KEY.");

    private readonly Option<string?> _from = Arguments.Text(
        "--from", "URL", "Read an archive instead of the key history: s3://BUCKET/PREFIX or a directory.");

    private readonly ArchiveOptions _archive;
    private readonly string? _space;

    public HistoryArguments(CommandContext context, Command command, params Option[] own)
    {
        command.With([_prefix, .. own, JsonOutput.NewOption()]);
        Key = KeyArguments.Key(command, mayBeAll: true);
        _archive = new ArchiveOptions(command.With(_from));
        _space = context.ShellSpace;
        if (_space is not null) command.Options.Remove(command.Options.First(one => one.Name == SpaceOption.Name));
        command.Validators.Add(result =>
        {
            if (result.GetResult(_from) is null
                && Array.Find(_archive.All, option => result.GetResult(option) is { Implicit: false }) is { } given)
                result.AddError($"{given.Name} requires --from");
        });
    }

    public KeyArguments Key { get; }

    public bool IsPrefix(ParseResult parsed) => parsed.GetValue(_prefix) || AllKeys.IsGiven(parsed);

    public string? Url(ParseResult parsed) => parsed.GetValue(_from);

    public KeyRange RangeOf(ParseResult parsed) =>
        IsPrefix(parsed) ? KeyRange.Prefix(Key.KeyOf(parsed)) : KeyRange.Only(Key.KeyOf(parsed));

    /// <summary>Runs work on the archive that <c>--cluster</c> names, or else on that of the running cluster, or
    /// without one on the only archive.</summary>
    public Task<int> UseArchiveAsync(
        ParseResult parsed, Guid? running, Func<ClusterArchive, Inventory, Task<int>> work,
        CancellationToken cancellation) => _archive.UseAllAsync(parsed, Url(parsed)!, _space, async (all, _) =>
    {
        var archive = running is null || _archive.NamesCluster(parsed)
            ? await ArchiveSelection.OnlyAsync(all, cancellation)
            : all.Find(one => one.Cluster == running) ?? throw new UsageException(
                $"the running cluster is {running}, but {await ArchiveSelection.ListAsync(all, cancellation)}");
        try
        {
            var inventory = await Inventory.ReadAsync(archive, cancellation);
            if (inventory.Snapshots.Count > 0) return await work(archive, inventory);
            throw new ArchiveException($"the snapshot of cluster {archive.Cluster} is missing, or not complete yet");
        }
        catch (ArchiveException e) when (all.Count > 1)
        {
            throw new ArchiveException($"{e.Message}; {await ArchiveSelection.ListAsync(all, cancellation)}");
        }
    }, cancellation);
}

using System.CommandLine;
using System.Text.Json;
using RecoverKV.Client.Spaces;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands;

/// <summary>The options that select a point of an archive, for <c>restore</c> and <c>dump</c>.</summary>
internal sealed class ArchivePoint
{
    private readonly Option<string?> _time = Arguments.Text(
        "--time", "TIME",
        "Read the archive as of this time, such as 2026-03-01T14:30:00Z, or this long ago, such as 10m. Default: the "
        + "latest point.");

    private readonly Option<string?> _revision =
        Arguments.Text("--revision", "N", "Read the archive as of this revision.");

    private readonly Option<string?> _uid = Arguments.Text("--uid", "N", "Read the archive as of this uid.");

    public ArchivePoint(Command command)
    {
        _revision.Aliases.Add("--to-revision");
        command.With(_time, _revision, _uid);
        Archive = new ArchiveOptions(command);
    }

    public ArchiveOptions Archive { get; }

    /// <summary>Writes a point as a JSON object.</summary>
    public static void Write(Utf8JsonWriter json, string name, Point point)
    {
        json.WriteStartObject(name);
        json.WritePosition(point.Uid, point.Revision);
        json.WriteString("time", Point.Show(point.Time));
        json.WriteEndObject();
    }

    /// <summary>For a command that reads no archive.</summary>
    /// <exception cref="UsageException">One of the options is given.</exception>
    public void RefuseAll(ParseResult parsed, string requirement, params Option[] further)
    {
        Option[] all = [_time, _revision, _uid, .. Archive.All, .. further];
        if (Array.Find(all, option => parsed.GetResult(option) is { Implicit: false }) is { } given)
            throw new UsageException($"{given.Name} requires {requirement}");
    }

    /// <summary>Rebuilds the state at the point. If it is to be restored under a name, this also returns how far the
    /// archive's stores of that name and of its own have got, and the state has the latest users unless it
    /// <paramref name="restoresUsers"/>.</summary>
    public Task<(Replay Replay, List<StoreFigures> Reached, ArchiveCoverage Coverage)> ReadAsync(
        ParseResult parsed, string url, StepProgress progress, ArchiveSelection? selection,
        CancellationToken cancellation, string? restoredAs = null, bool restoresUsers = false)
    {
        var target = TargetOf(parsed);
        return Archive.UseAllAsync(parsed, url, selection?.Space, async (archives, coverage) =>
        {
            var chosen = selection is null || Archive.NamesCluster(parsed)
                ? await ArchiveSelection.OnlyAsync(archives, cancellation)
                : await selection.ChooseAsync(archives, target.Time, cancellation);
            var reader = new ArchiveReader(chosen, progress.Show, text => progress.Report($"warning: {text}"))
            {
                KeepsLatestUsers = restoredAs is not null && !restoresUsers,
            };
            var (replay, newest) = await reader.ReadAsync(target, cancellation);
            progress.Report(
                $"reached {replay.Point}{(replay.Point.Uid == newest ? ", the latest point of the archive" : "")}; the "
                + $"digest was verified at uid {replay.VerifiedUid}");
            if (selection is null) coverage.Report(progress);
            var reached = restoredAs is null
                ? []
                : await RevisionBump.ReachedAsync(chosen, restoredAs, progress.Report, cancellation);
            return (replay, reached, coverage);
        }, cancellation);
    }

    /// <exception cref="UsageException">The options do not name one point.</exception>
    public Target TargetOf(ParseResult parsed)
    {
        if (new[] { _time, _revision, _uid }.Count(option => parsed.GetValue(option) is not null) > 1)
            throw new UsageException("only one of --time, --revision and --uid can be given");
        return new Target(
            Number(_uid), Number(_revision),
            parsed.GetValue(_time) is { } time ? PastedTime.Parse(time, DateTimeOffset.UtcNow) : null);

        long? Number(Option<string?> option) => parsed.GetValue(option) is not { } text ? null
            : Point.Number(text) ?? throw new UsageException($"{option.Name}: expected a whole number, got \"{text}\"");
    }
}

using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands;

/// <summary>The options that select a point of an archive, for <c>restore</c> and <c>dump</c>.</summary>
internal sealed class ArchivePoint
{
    private static readonly string[] TimeFormats =
    [
        .. from separator in new[] { "'T'", " " }
           from time in new[] { "HH:mm:ss.FFFFFFF", "HH:mm" }
           from zone in new[] { "'Z'", "zzz", " zzz", " 'UTC'" }
           select $"yyyy-MM-dd{separator}{time}{zone}",
    ];

    private readonly Option<string?> _time = ArchiveOptions.Text(
        "--time", "TIME",
        "Read the archive as of this time, such as 2026-03-01T14:30:00Z, or this long ago, such as 10m. Default: the "
        + "latest point.");

    private readonly Option<string?> _revision =
        ArchiveOptions.Text("--revision", "N", "Read the archive as of this revision.");

    private readonly Option<string?> _uid = ArchiveOptions.Text("--uid", "N", "Read the archive as of this uid.");
    private readonly ArchiveOptions _archive;

    public ArchivePoint(Command command)
    {
        foreach (var option in (Option[])[_time, _revision, _uid]) command.Add(option);
        _archive = new ArchiveOptions(command);
    }

    /// <summary>Writes a point as a JSON object.</summary>
    public static void Write(Utf8JsonWriter json, string name, Point point)
    {
        json.WriteStartObject(name);
        json.WritePosition(point.Uid, point.Revision);
        json.WriteString("time", Point.Show(point.Time));
        json.WriteEndObject();
    }

    /// <summary>A time without a zone is refused, because a wrong guess would restore another hour.</summary>
    /// <exception cref="UsageException">It is not a time in the past.</exception>
    public static DateTimeOffset ParseTime(string text, DateTimeOffset now)
    {
        var clean = text.Trim();
        if (Durations.WithUnits(clean.EndsWith(" ago", StringComparison.Ordinal) ? clean[..^4] : clean)
            is >= 0 and < 1e9 and { } seconds)
            return now.AddSeconds(-seconds);
        // Go and `date` print nanoseconds, of which .NET reads seven digits.
        clean = clean.ToUpperInvariant().Replace(',', '.');
        var fraction = clean.IndexOf('.') + 1;
        var digits = clean.Skip(fraction).TakeWhile(char.IsAsciiDigit).Count();
        if (fraction > 0 && digits > 7) clean = clean.Remove(fraction + 7, digits - 7);
        if (!DateTimeOffset.TryParseExact(
            clean, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            throw new UsageException(
                "--time: expected a time with its zone, such as 2026-03-01T14:30:00Z or 2026-03-01T15:30+01:00, or an "
                + $"age such as 10m, got \"{text}\"");
        }

        return time <= now.AddMinutes(15)
            ? time
            : throw new UsageException(
                $"--time: {text} is in the future; it is now {Point.Show(now.ToUnixTimeMilliseconds())}");
    }

    /// <summary>For a command that reads no archive.</summary>
    /// <exception cref="UsageException">One of the options is given.</exception>
    public void RefuseAll(ParseResult parsed, string requirement)
    {
        Option[] all = [_time, _revision, _uid, .. _archive.All];
        if (Array.Find(all, option => parsed.GetResult(option) is { Implicit: false }) is { } given)
            throw new UsageException($"{given.Name} requires {requirement}");
    }

    /// <inheritdoc cref="ArchiveReader.ReadAsync"/>
    public async Task<(Replay Replay, long NewestUid)> ReadAsync(
        ParseResult parsed, string url, StepProgress progress, CancellationToken cancellation)
    {
        if (new[] { _time, _revision, _uid }.Count(option => parsed.GetValue(option) is not null) > 1)
            throw new UsageException("only one of --time, --revision and --uid can be given");
        var target = new Target(
            Number(_uid), Number(_revision),
            parsed.GetValue(_time) is { } time ? ParseTime(time, DateTimeOffset.UtcNow) : null);
        var (replay, newest) = await _archive.UseAsync(
            parsed, url,
            archive => new ArchiveReader(archive, progress.Show, text => progress.Report($"warning: {text}"))
                .ReadAsync(target, cancellation),
            cancellation);
        progress.Report(
            $"reached {replay.Point}{(replay.Point.Uid == newest ? ", the latest point of the archive" : "")}; the "
            + $"digest was verified at uid {replay.VerifiedUid}");
        return (replay, newest);

        long? Number(Option<string?> option) => parsed.GetValue(option) is not { } text ? null
            : Point.Number(text) ?? throw new UsageException($"{option.Name}: expected a whole number, got \"{text}\"");
    }
}

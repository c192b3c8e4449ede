using System.Text.Unicode;
using RecoverKV.Host.Records.Parsers;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Records.Detection;

/// <summary>
/// Chooses the format of an input from a sample. <c>--format</c> decides if it is given. Otherwise the format that the
/// file name suggests is kept whenever the sample fits it, so that a clean file is never reinterpreted.
/// </summary>
internal static class LayoutDetector
{
    /// <summary>Formats that have <c>NAME=VALUE</c> lines, but other rules for quotes and escapes than .env.</summary>
    private static readonly string[] NotEnv = [".properties", ".ini", ".toml", ".conf", ".cfg", ".yaml", ".yml"];

    /// <exception cref="UsageException">The input is foreign, ambiguous or damaged.</exception>
    public static InputLayout Detect(Sample sample, InputOptions options, Findings findings)
    {
        if (sample.Span.StartsWith(RecordReader.ByteOrderMark))
        {
            findings.Detected.Add("a byte order mark");
            sample = sample.Skip(RecordReader.ByteOrderMark.Length);
        }

        for (var i = 0; i < options.SkipLines && !(sample.IsComplete && sample.Span.IsEmpty); i++)
        {
            if (sample.LineLength < 0) throw new UsageException("--skip-lines cannot skip more than the first MiB");
            sample = sample.Skip(sample.LineLength);
        }

        if (FileSignatures.DescribeForeign(sample.Span) is { } what)
            throw new UsageException($"the input is {what} (if it does hold records, use --literal)");
        if (sample.LineEnd == '\r') findings.Detected.Add("CR line endings");
        else if (sample.Span.IndexOf("\r\n"u8) >= 0 && !sample.Span.Contains((byte)'"') || sample.HasCarriageReturns)
            findings.Detected.Add("CRLF line endings");

        if (options.ReadsSettings && SettingsFormat(sample, options) is { } format)
            return new(format, sample, () => new SettingsParser(isYaml: format == SettingsParser.Yaml));
        var layout = Choose(sample, options, findings);
        var expected = options.Format ?? RecordFormat.Choose(null, options.FileName).Name;
        if (layout.Format != expected) findings.Detected.Add($"format {layout.Format}");
        if (options.Encoding is null) CheckEncoding(sample, layout, findings);
        // Only a note, because a dump of such keys must load as it is.
        if (options.Format is null && layout.Format is not ("etcd" or "consul")
            && Base64Text.LookEncoded(layout.Records.Parse(layout.NewParser())))
            findings.Notes.Add(
                "warning: the keys look like base64, and are stored as they are; to decode keys and values, load JSON "
                + "with --format etcd");
        return layout;
    }

    private static string? SettingsFormat(Sample sample, InputOptions options)
    {
        if (options.Format is { } given) return given is SettingsParser.Json or SettingsParser.Yaml ? given : null;
        var name = Path.GetFileName(options.FileName).ToLowerInvariant();
        if (Path.GetExtension(name) is ".yaml" or ".yml") return SettingsParser.Yaml;
        var isJson = Path.GetExtension(name) is ".json" or ".jsonc";
        return isJson && name.StartsWith("appsettings", StringComparison.Ordinal)
            || (isJson || JsonDetector.StartsLikeJson(sample)) && JsonDetector.IsSettings(sample)
                ? SettingsParser.Json
                : null;
    }

    private static InputLayout Choose(Sample sample, InputOptions options, Findings findings)
    {
        var suggested = RecordFormat.Choose(null, options.FileName);
        if (options.Format is "env") return Env(sample);
        if (options.Format is "tsv" or "csv" || options.Delimiter is not null)
            return TableDetector.Detect(sample, options, findings);
        if (options.Format is not null || suggested is NdjsonFormat)
            return JsonDetector.Detect(sample, options.Format);
        if (JsonDetector.StartsLikeJson(sample) && sample.Parse(suggested).FirstOrDefault() is not { Record.Key: { } })
            return JsonDetector.Detect(sample, null);
        return suggested is TsvFormat && IsEnv(sample, options.FileName)
            ? Env(sample)
            : TableDetector.Detect(sample, options, findings);
    }

    private static InputLayout Env(Sample sample) => new("env", sample, () => new EnvParser(sample.LineEnd));

    private static bool IsEnv(Sample sample, string file)
    {
        var name = Path.GetFileName(file).ToLowerInvariant();
        var named = name.EndsWith(".env", StringComparison.Ordinal)
            || name.StartsWith(".env", StringComparison.Ordinal);
        var lines = sample.Parse(new EnvParser(sample.LineEnd)).Take(TableSample.MaxRows);
        var fits = lines.Any() && lines.All(line => line.Error is null);
        if (named) return fits || !TableSample.Tsv(sample).MostRowsFit;
        if (!fits || NotEnv.Contains(Path.GetExtension(name))) return false;
        if (TableDetector.DeclaredDelimiter(sample) is not null || TableSample.Tsv(sample).MostRowsFit) return false;
        return TableSample.Csv(sample, (byte)',').AllRowsFit
            ? throw new UsageException("the lines fit both NAME=VALUE and CSV; use --format env or --format csv")
            : true;
    }

    /// <summary>Keys and values may be any bytes. But a file from Windows that is not UTF-8 is almost always text in a
    /// code page, and the bytes do not say in which.</summary>
    private static void CheckEncoding(Sample sample, InputLayout layout, Findings findings)
    {
        var lines = sample.IsComplete ? sample.Span : sample.Span[..(sample.Span.LastIndexOf(sample.LineEnd) + 1)];
        if (Utf8.IsValid(lines)) return;
        if (sample.HasCarriageReturns)
        {
            throw new UsageException(
                "the input is not UTF-8; name its encoding, such as --encoding windows-1252, or use --encoding utf-8 "
                + "to store the bytes unchanged");
        }

        if (layout.Format is "tsv" or "csv" or "env")
            findings.Notes.Add("bytes that are not UTF-8 are stored unchanged; use --encoding to convert text");
    }
}

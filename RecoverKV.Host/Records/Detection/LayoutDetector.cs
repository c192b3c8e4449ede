using System.Text.Unicode;
using RecoverKV.Host.Records.Parsers;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Records.Detection;

/// <summary>
/// Chooses the format of an input. <c>--format</c> decides if it is given. Otherwise the file name decides for
/// <c>apply</c>. For <c>load</c>, the format that the name suggests is kept whenever the sample fits it, so that a
/// clean file is never reinterpreted.
/// </summary>
internal static class LayoutDetector
{
    /// <exception cref="UsageException">The input is foreign, ambiguous or damaged.</exception>
    public static InputLayout Detect(Sample sample, InputOptions options, Findings findings)
    {
        if (options.Encoding is null && FileSignatures.LooksLikeUtf16(sample.Span))
            throw new UsageException(
                "the input looks like UTF-16 without a byte order mark; add --encoding utf-16le or utf-16be (if it "
                + "does hold binary records, use --literal)");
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

        var named = options.Format ?? (options.Delimiter is null ? NamedFormat.Of(options) : "csv");
        var layout = options.ReadsSettings
            ? OfSource(sample, named, options, findings)
            : Choose(sample, named, options, findings);
        if (layout.Format is SettingsParser.Json or SettingsParser.Yaml) return layout;
        var expected = options.Format ?? RecordFormat.Choose(null, options.FileName).Name;
        if (layout.Format != expected && !options.ReadsSettings) findings.Detected.Add($"format {layout.Format}");
        if (options.Encoding is null) CheckEncoding(sample, layout, findings);
        // Only a note, because a dump of such keys must load as it is.
        if (options.Format is null && layout.Format is not ("etcd" or "consul")
            && Base64Text.LookEncoded(layout.Records.Parse(layout.NewParser())))
            findings.Notes.Add(
                "warning: the keys look like base64, and are stored as they are; to decode keys and values, load JSON "
                + "with --format etcd");
        return layout;
    }

    private static InputLayout OfSource(Sample sample, string? named, InputOptions options, Findings findings) =>
        named switch
        {
            null => throw new UsageException(
                "only a file's extension or --format says what a source is; add --format yaml, settings (nested "
                + "JSON), env, tsv, csv or ndjson"),
            SettingsParser.Json when options.Format is null
                && !Path.GetFileName(options.FileName).StartsWith("appsettings", StringComparison.OrdinalIgnoreCase)
                && JsonDetector.OtherThanSettings(sample) is { } other =>
                throw new UsageException($"the JSON may be settings (--format settings), or {other}"),
            SettingsParser.Json or SettingsParser.Yaml =>
                new(named, sample, () => new SettingsParser(isYaml: named == SettingsParser.Yaml)),
            "env" => Env(sample),
            "tsv" or "csv" => TableDetector.Detect(sample, options, findings),
            _ when options.Format is null => JsonDetector.Lines(sample, JsonDialect.Detected),
            _ => JsonDetector.Detect(sample, named),
        };

    private static InputLayout Choose(Sample sample, string? named, InputOptions options, Findings findings)
    {
        var suggested = RecordFormat.Choose(null, options.FileName);
        if (options.Format is "env") return Env(sample);
        if (options.Format is "tsv" or "csv" || options.Delimiter is not null)
            return TableDetector.Detect(sample, options, findings);
        if (options.Format is not null || suggested is NdjsonFormat)
            return JsonDetector.Detect(sample, options.Format);
        if (JsonDetector.StartsLikeJson(sample) && sample.Parse(suggested).FirstOrDefault() is not { Record.Key: { } })
            return JsonDetector.Detect(sample, null);
        return suggested is TsvFormat && IsEnv(sample, isNamed: named == "env")
            ? Env(sample)
            : TableDetector.Detect(sample, options, findings);
    }

    private static InputLayout Env(Sample sample) => new("env", sample, () => new EnvParser(sample.LineEnd));

    private static bool IsEnv(Sample sample, bool isNamed)
    {
        var lines = sample.Parse(new EnvParser(sample.LineEnd)).Take(TableSample.MaxRows);
        var fits = lines.Any() && lines.All(line => line.Error is null);
        if (isNamed) return fits || !TableSample.Tsv(sample).MostRowsFit;
        if (!fits) return false;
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

using System.CommandLine;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Commands;

/// <summary>The options of <c>load</c> that override detection.</summary>
internal sealed class LoadOptions
{
    private readonly Option<string?> _format = new("--format", "-f") { HelpName = "FORMAT" };
    private readonly bool _readsSettings;

    private readonly Option<string?> _delimiter = new("--delimiter")
    {
        HelpName = "CHAR",
        Description = "Read CSV with this delimiter: one character, or the word tab.",
    };

    private readonly Option<string?> _encoding = new("--encoding")
    {
        HelpName = "NAME",
        Description = "Convert the input from this encoding, such as windows-1252, to UTF-8.",
    };

    private readonly Option<int> _skipLines = new("--skip-lines")
    {
        HelpName = "N",
        Description = "Ignore the first N lines.",
    };

    private readonly Option<bool> _header = Arguments.Flag("--header", "The first row of the table is a header.");
    private readonly Option<bool> _noHeader = Arguments.Flag("--no-header", "The table has no header and no title.");

    private readonly Option<bool> _literal = Arguments.Flag(
        "--literal", "Detect nothing: read tsv, csv or ndjson byte for byte, as `dump` writes it.");

    /// <summary>Adds the options to a command.</summary>
    public LoadOptions(Command command, bool readsSettings = false)
    {
        _readsSettings = readsSettings;
        string[] settings = readsSettings ? [SettingsParser.Json, SettingsParser.Yaml] : [];
        _format.AcceptOnlyFromAmong([.. settings, .. InputOptions.Formats]);
        _format.Description = $"The format: {(readsSettings ? "settings (nested JSON), yaml, " : "")}tsv, csv, ndjson, "
            + "json, env, etcd or consul. Default: "
            + (readsSettings ? "the file extension." : "detected from the file extension and the content.");
        Option[] all = [_format, _delimiter, _header, _noHeader, _skipLines, _encoding, _literal];
        command.With(all);
    }

    /// <exception cref="UsageException">An option is invalid, or contradicts another one.</exception>
    public InputOptions Read(ParseResult parsed, string file)
    {
        var (header, noHeader) = (parsed.GetValue(_header), parsed.GetValue(_noHeader));
        var options = new InputOptions(file)
        {
            Format = parsed.GetValue(_format),
            ReadsSettings = _readsSettings,
            Literal = parsed.GetValue(_literal),
            Delimiter = parsed.GetValue(_delimiter) is { } delimiter ? ParseDelimiter(delimiter) : null,
            Encoding = parsed.GetValue(_encoding) is { } encoding ? ParseEncoding(encoding) : null,
            Header = header || noHeader ? header : null,
            SkipLines = parsed.GetValue(_skipLines),
        };
        var error = options switch
        {
            _ when header && noHeader => "--header and --no-header cannot be used together",
            { SkipLines: < 0 } => "--skip-lines: expected a number that is not negative",
            { Delimiter: not null, Format: not (null or "csv") } => "--delimiter requires --format csv",
            { Header: not null, Format: not (null or "csv" or "tsv") } => "only tsv and csv can have a header",
            { Literal: true } and not { Delimiter: null, Encoding: null, Header: null, SkipLines: 0 } =>
                "--literal cannot be used with --delimiter, --header, --no-header, --skip-lines or --encoding",
            { Literal: true, Format: { } format } when RecordFormat.All.All(f => f.Name != format) =>
                "--literal requires --format tsv, csv or ndjson",
            _ => null,
        };
        return error is null ? options : throw new UsageException(error);
    }

    private static byte ParseDelimiter(string text) => text switch
    {
        "tab" or "\\t" => (byte)'\t',
        [< '\u007F' and not ('"' or '\r' or '\n') and var character] => (byte)character,
        _ => throw new UsageException(
            $"--delimiter: expected one ASCII character or the word tab, got \"{Printable.Excerpt(text, 20)}\""),
    };

    private static Encoding ParseEncoding(string name)
    {
        var (encoder, decoder) = (EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name, encoder, decoder)
                ?? Encoding.GetEncoding(name is "utf8" or "UTF8" ? "utf-8" : name, encoder, decoder);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new UsageException(
                $"--encoding: expected a name such as windows-1252 or utf-16, got \"{Printable.Excerpt(name, 40)}\"");
        }
    }
}

using System.IO.Compression;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Records.Parsers;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Records.Detection;

/// <summary>An input of <c>load</c> whose compression, encoding and layout are known.</summary>
/// <param name="Format">One of <see cref="InputOptions.Formats"/>.</param>
/// <param name="Reader">Reads the records.</param>
/// <param name="Notes">What was detected and skipped.</param>
/// <param name="Position">How many bytes of the file have been consumed. Any thread may call it.</param>
internal sealed record RecordInput(string Format, RecordReader Reader, IReadOnlyList<string> Notes, Func<long> Position)
{
    /// <summary>How long detection waits for the first MiB of a pipe before it tries with less.</summary>
    public static readonly TimeSpan PipeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The parser of <see cref="Reader"/> if the input is nested settings.</summary>
    public SettingsParser? Settings { get; private init; }

    /// <summary>Reads up to one MiB ahead, and detects how to read the input.</summary>
    /// <param name="stream">The input. The caller disposes it.</param>
    /// <param name="options">What the user said about it.</param>
    /// <param name="maxRecordBytes">The longest record.</param>
    /// <param name="timeout">How long to wait for a full sample once the input has begun.</param>
    /// <param name="cancellation">Cancels all reads.</param>
    /// <exception cref="UsageException">The input is foreign, ambiguous or damaged.</exception>
    public static async Task<RecordInput> OpenAsync(
        Stream stream, InputOptions options, int maxRecordBytes, TimeSpan timeout, CancellationToken cancellation)
    {
        var file = new LookaheadStream(stream);
        if (options.Literal)
        {
            var format = RecordFormat.Choose(options.Format, options.FileName);
            return new(format.Name, new RecordReader(file, format, maxRecordBytes), [], () => file.Position);
        }

        var text = file;
        var layers = new List<string>();
        await text.FillAsync(timeout, cancellation);
        if (FileSignatures.IsGzip(text.Buffered.Span))
        {
            // Without this switch, a truncated file ends silently, in the middle of a value.
            AppContext.SetSwitch("System.IO.Compression.UseStrictValidation", true);
            await AddLayerAsync("gzip", new GZipStream(text, CompressionMode.Decompress));
            if (options.FileName.EndsWith(".gz", StringComparison.OrdinalIgnoreCase))
                options = options with { FileName = options.FileName[..^3] };
        }

        if (ChooseEncoding(text.Buffered.Span, options.Encoding) is { } encoding)
        {
            await AddLayerAsync(
                encoding.WebName.ToUpperInvariant(), Encoding.CreateTranscodingStream(text, encoding, Encoding.UTF8));
        }

        while (true)
        {
            var findings = new Findings();
            findings.Detected.AddRange(layers);
            if (TryDetect(text, options, findings) is { } layout)
            {
                text.Skip(layout.Records.Offset);
                var parser = layout.NewParser();
                var reader = new RecordReader(text, parser, maxRecordBytes, layout.Records.FirstLine);
                return new(layout.Format, reader, findings.Lines, () => file.Position)
                {
                    Settings = parser as SettingsParser,
                };
            }

            await text.FillAsync(timeout, cancellation);
        }

        Task AddLayerAsync(string name, Stream decoded)
        {
            layers.Add(name);
            text = new LookaheadStream(decoded);
            return text.FillAsync(timeout, cancellation);
        }
    }

    /// <summary>The encoding to convert from, or null to take the bytes as they are.</summary>
    private static Encoding? ChooseEncoding(ReadOnlySpan<byte> start, Encoding? given) => given switch
    {
        null => TextFile.WideEncoding(start),
        UTF8Encoding => null,
        // "utf-16" does not name a byte order.
        UnicodeEncoding => TextFile.WideEncoding(start) ?? given,
        _ => given,
    };

    /// <summary>Returns null if a slow pipe has not delivered enough yet. Lines are loaded as they arrive, but only
    /// once one of them has been recognized as a record.</summary>
    private static InputLayout? TryDetect(LookaheadStream text, InputOptions options, Findings findings)
    {
        try
        {
            var layout = LayoutDetector.Detect(new Sample(text.Buffered, text.IsComplete), options, findings);
            if (!text.CanFill) return layout;
            var parser = layout.NewParser();
            return parser is not JsonDocumentParser && layout.Records.Parse(parser).Any(r => r.Error is null)
                ? layout
                : null;
        }
        catch (UsageException) when (text.CanFill)
        {
            return null;
        }
    }
}

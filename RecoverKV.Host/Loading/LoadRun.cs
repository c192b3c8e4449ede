using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Host.Loading;

/// <summary>One run of <c>load</c>: detects the input, stores its records, and reports the result.</summary>
/// <param name="terminal">Where it prints.</param>
/// <param name="options">What the user said about the input.</param>
/// <param name="json">Whether to print the result as JSON.</param>
internal sealed class LoadRun(Terminal terminal, InputOptions options, bool json)
{
    private const int NamedBadLines = 10;

    private readonly LoadProgress _progress = new(terminal.Error, terminal.ErrorIsTerminal);
    private RecordInput? _input;

    /// <inheritdoc cref="RecordReader.IncludesLeased"/>
    public bool IncludesLeased { get; init; }

    /// <summary>Stores the records of a stream, and returns the exit code.</summary>
    /// <param name="stream">The input.</param>
    /// <param name="put">Stores one record.</param>
    /// <param name="keyAndValueBytes">The cluster's limits for a key and a value, together.</param>
    /// <exception cref="UsageException">The input is refused, and nothing was stored.</exception>
    public async Task<int> StoreAsync(Stream stream, Func<Record, Task> put, int keyAndValueBytes) =>
        Report(await RunAsync(stream, put, keyAndValueBytes), dryRun: false);

    /// <summary>As <see cref="StoreAsync"/>, without storing anything.</summary>
    public async Task<int> CheckAsync(Stream stream, LoadPlan? plan)
    {
        var dry = new DryRun(_progress.WriteLine, plan);
        var bytes = (int)Math.Min((long)dry.MaxKeyBytes + dry.MaxValueBytes, ClientLimits.FrameBytesMost);
        return Report(await RunAsync(stream, dry.PutAsync, bytes), dryRun: true);
    }

    private async Task<LoadResult> RunAsync(Stream stream, Func<Record, Task> put, int keyAndValueBytes)
    {
        using var interrupt = new InterruptSource();
        try
        {
            _input = await RecordInput.OpenAsync(
                stream, options, RecordReader.MaxRecordBytes(keyAndValueBytes),
                stream.CanSeek ? Timeout.InfiniteTimeSpan : RecordInput.PipeTimeout, interrupt.Token);
        }
        catch (UsageException e)
        {
            throw new UsageException($"nothing was stored: {e.Message}");
        }
        catch (Exception e) when (Loader.InputFailure(e, interrupt.Token) is { } failure)
        {
            return new LoadResult(0, 0, failure, 0);
        }

        _input.Reader.IncludesLeased = IncludesLeased;
        foreach (var note in _input.Notes) terminal.Error.WriteLine(note);
        long named = 0;
        var loader = new Loader(put, (line, error) =>
        {
            if (named++ < NamedBadLines) _progress.WriteLine($"line {line}: {Printable.Line(error)}");
        });
        return await _progress.ShowAsync(
            stream.CanSeek ? stream.Length : null, _input.Position, () => loader.Loaded,
            () => loader.RunAsync(_input.Reader.ReadAsync(interrupt.Token), interrupt.Token));
    }

    private int Report(LoadResult result, bool dryRun)
    {
        var (blank, leased) = (_input?.Reader.Blank ?? 0, _input?.Reader.Leased ?? 0);
        if (result.Bad > NamedBadLines)
            terminal.Error.WriteLine($"... and {result.Bad - NamedBadLines} more bad lines");
        if (blank > 0) terminal.Error.WriteLine($"skipped {blank} blank {(blank == 1 ? "line" : "lines")}");
        if (leased > 0)
        {
            var keys = leased == 1 ? "key" : "keys";
            terminal.Error.WriteLine($"left out {leased} {keys} with a lease or session, which would never expire");
        }

        if (result.Failure is { } failure)
        {
            var where = result.FailedLine > 0 ? $"line {result.FailedLine}: " : "";
            var again = failure is UsageException ? "" : " and can be run again";
            terminal.Error.WriteLine(
                $"recoverkv: {where}{Failures.Describe(failure).TrimEnd('.')}; the load "
                + (dryRun ? "would stop" : $"stopped{again}"));
        }

        terminal.Out.WriteLine(json
            ? new JsonObject
            {
                ["loaded"] = result.Loaded,
                ["bad"] = result.Bad,
                ["leased"] = leased,
                ["format"] = _input?.Format,
                ["complete"] = result.Failure is null,
                ["dryRun"] = dryRun,
            }.ToJsonString()
            : $"{(dryRun ? "would load" : "loaded")} {result.Loaded}, bad {result.Bad}");
        if (result.Failure is not null) return Failures.CodeOf(result.Failure);
        return result.Bad > 0 ? ExitCode.Usage : ExitCode.Done;
    }
}

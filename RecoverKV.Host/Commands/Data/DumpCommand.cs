using System.CommandLine;
using System.CommandLine.Invocation;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Host.Loading;
using RecoverKV.Host.Records;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands;

/// <summary><c>dump [FILE|-] [--format F] [--stale [--node NODE]|--at-one-point|--from SOURCE] [--prefix P]
/// [--mixed-revisions] [--include-leased] [--json]</c></summary>
internal static class DumpCommand
{
    public static Command Create(CommandContext context)
    {
        var file = Arguments.NeverEmpty(new Argument<string>("FILE")
        {
            Description = "The output file, or - for standard output.",
            DefaultValueFactory = _ => "-",
        });
        file.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var name }] && Directory.Exists(name))
                result.AddError($"cannot write {name}: it is a directory");
        });
        var format = FormatOption.Create();
        var stale = Arguments.Stale();
        var node = new Option<string?>("--node")
        {
            Description = "With --stale, read from this node. Default: any node.",
            HelpName = "NODE",
        };
        var atOnePoint = new Option<bool>("--at-one-point")
        {
            Description =
                "Read a checkpoint (snapshot), which a node writes for this purpose. No compaction can fail the dump.",
        };
        var mixed = Arguments.MixedRevisions();
        var includeLeased = Arguments.Flag(
            "--include-leased", "Also export keys that have a lease or TTL. It requires the format ndjson.");
        var json = Arguments.Flag(
            "--json",
            "Print the result as JSON. Without FILE, it goes to standard error, and the default format is ndjson.");
        var prefix = Arguments.Text("--prefix", "PREFIX", "Export only the keys that start with this text.");
        var from = Arguments.Text(
            "--from", "SOURCE",
            "Read a backup file, a stopped node's data directory, or an archive (s3://BUCKET/PREFIX or a directory) "
            + "instead of a running cluster.");
        var command = context.NewCommand(
            "dump", "Export all keys and values to a file or standard output",
            (parsed, client, cancellation) => DumpAsync(
                parsed,
                (range, ended) => parsed.GetValue(atOnePoint)
                    ? StateParts.ItemsAsync(client, ended).Where(item => range.Contains(item.Key))
                    : client.ScanAsync(
                        new ScanOptions
                        {
                            Consistency = parsed.GetValue(stale) ? ReadConsistency.Stale : ReadConsistency.Linearizable,
                            Node = parsed.GetValue(node),
                            Range = range,
                            AllowMixedRevisions = parsed.GetValue(mixed),
                        },
                        ended),
                cancellation));
        command.With(file, format, stale, node, atOnePoint, mixed, includeLeased, json, prefix, from);
        var (point, fromCluster) = (new ArchivePoint(command), (AsynchronousCommandLineAction)command.Action!);
        command.SetAction(async (parsed, cancellation) =>
        {
            if (parsed.GetValue(from) is not { } source)
            {
                point.RefuseAll(parsed, "--from");
                return await fromCluster.InvokeAsync(parsed, cancellation);
            }

            using var progress = new StepProgress(context.Terminal);
            var records = await StoredRecords.OpenAsync(parsed, source, point, progress, cancellation);
            return await DumpAsync(parsed, (range, ended) => ItemsOf(records(range), ended), cancellation);
        });
        command.Validators.Add(result =>
        {
            if (result.GetValue(stale) && result.GetValue(atOnePoint))
                result.AddError("--stale and --at-one-point cannot be used together");
            if (result.GetValue(node) is not null && !result.GetValue(stale))
                result.AddError("--node requires --stale");
            if (result.GetResult(from) is not null && result.GetValue(stale))
                result.AddError("--stale and --from cannot be used together");
        });
        return command;

        Task<int> DumpAsync(
            ParseResult parsed, Func<KeyRange, CancellationToken, IAsyncEnumerable<ScanItem>> read,
            CancellationToken cancellation)
        {
            var name = parsed.GetRequiredValue(file);
            var range = ByteForm.Text.KeyOf("--prefix", parsed.GetValue(prefix)) is { } start
                ? KeyRange.Prefix(start)
                : KeyRange.All;
            var fallback = parsed.GetValue(json) && DumpRun.IsStandardOutput(name) ? "ndjson" : null;
            var chosen = RecordFormat.Choose(parsed.GetValue(format) ?? fallback, name);
            if (parsed.GetValue(includeLeased) && chosen is not NdjsonFormat)
                throw new UsageException($"--include-leased requires --format ndjson: {chosen.Name} shows no leases");
            Task<int> Dump(CancellationToken ended) => RunAsync(
                context.Terminal, read(range, ended), name, chosen, parsed.GetValue(includeLeased),
                parsed.GetValue(json));
            return name == "-"
                ? Dump(cancellation)
                : InterruptSource.RunAsync($"{name} was not written", Dump, cancellation);
        }
    }

    private static IAsyncEnumerable<ScanItem> ItemsOf(IEnumerable<KeyRecord> records, CancellationToken cancellation) =>
        records.Select(record =>
        {
            cancellation.ThrowIfCancellationRequested();
            return StateParts.ItemOf(record);
        }).ToAsyncEnumerable();

    /// <summary>Writes all items, prints the result, and returns the exit code.</summary>
    internal static async Task<int> RunAsync(
        Terminal terminal, IAsyncEnumerable<ScanItem> items, string name, RecordFormat format,
        bool includeLeased = false, bool json = false)
    {
        var run = new DumpRun(terminal, name, format) { IncludeLeased = includeLeased, Json = json };
        if (DumpRun.IsStandardOutput(name)) await run.WriteAsync(items, terminal.Output);
        else await WriteFileAsync(name, output => run.WriteAsync(items, output));
        return run.Report();
    }

    /// <summary>Writes a private file, which appears under its name only when it is complete.</summary>
    private static async Task WriteFileAsync(string name, Func<Stream, Task> write)
    {
        string? partial = null;
        try
        {
            // Where a link leads.
            var target = new FileInfo(name);
            if (target.LinkTarget is not null) target = (FileInfo)target.ResolveLinkTarget(returnFinalTarget: true)!;
            await using (var place = OpenInPlace(name, target.FullName))
            {
                if (place is not null)
                {
                    await write(place);
                    return;
                }
            }

            var beside = $"{target.FullName}.{Guid.NewGuid():N}.partial";
            await using (var output = PrivateFile.Create(beside))
            {
                partial = beside;
                await write(output);
                FileSync.Flush(output);
            }

            DurableFiles.Move(partial, target.FullName);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException($"cannot write {name}: {e.Message}");
        }
        finally
        {
            if (partial is not null) File.Delete(partial);
        }
    }

    /// <summary>A device or a pipe is no place for a second file beside it, nor is one to take its name; nor may a file
    /// that somebody has open and names by its descriptor get another one in its place. Null for a file of a
    /// disk.</summary>
    private static FileStream? OpenInPlace(string name, string target)
    {
        if (!File.Exists(name)) return null;
        var stream = new FileStream(name, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
        if (!stream.CanSeek) return stream;
        if (IsOfSystem(Path.GetFullPath(name)) || IsOfSystem(target))
        {
            stream.Seek(0, SeekOrigin.End);
            return stream;
        }

        stream.Dispose();
        return null;
    }

    // Below /dev/shm there are files like others.
    private static bool IsOfSystem(string path) =>
        path.StartsWith("/proc/", StringComparison.Ordinal)
        || path.StartsWith("/dev/", StringComparison.Ordinal)
        && !path.StartsWith("/dev/shm/", StringComparison.Ordinal);
}

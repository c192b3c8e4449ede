using System.CommandLine;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Commands;

/// <summary><c>dump [FILE|-] [--format F] [--stale [--node NODE]|--at-one-point]</c></summary>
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
                "Export a consistent point-in-time view. A node writes a checkpoint (snapshot) for this purpose.",
        };
        var command = context.NewCommand("dump", "Export all keys and values to a file or standard output",
            async (parsed, client, cancellation) =>
            {
                var name = parsed.GetRequiredValue(file);
                var consistency = parsed.GetValue(stale) ? ReadConsistency.Stale : ReadConsistency.Linearizable;
                var chosen = RecordFormat.Choose(parsed.GetValue(format), name);
                Task<int> Dump(CancellationToken ended) => RunAsync(
                    context.Terminal,
                    parsed.GetValue(atOnePoint)
                        ? StateParts.ItemsAsync(client, ended)
                        : client.ScanAsync(
                            new ScanOptions { Consistency = consistency, Node = parsed.GetValue(node) }, ended),
                    name, chosen);
                return name == "-"
                    ? await Dump(cancellation)
                    : await InterruptSource.RunAsync($"{name} was not written", Dump, cancellation);
            });
        command.Add(file);
        command.Add(format);
        command.Add(stale);
        command.Add(node);
        command.Add(atOnePoint);
        command.Validators.Add(result =>
        {
            if (result.GetValue(stale) && result.GetValue(atOnePoint))
                result.AddError("--stale and --at-one-point cannot be used together");
            if (result.GetValue(node) is not null && !result.GetValue(stale))
                result.AddError("--node requires --stale");
        });
        return command;
    }

    /// <summary>Writes all items to a file, which appears under its name only when it is complete.</summary>
    internal static async Task<int> RunAsync(
        Terminal terminal, IAsyncEnumerable<ScanItem> items, string name, RecordFormat format)
    {
        if (name is "-" or "/dev/stdout") return await WriteAsync(terminal, items, terminal.Output, format);
        string? partial = null;
        try
        {
            // Where a link leads.
            var target = new FileInfo(name);
            if (target.LinkTarget is not null) target = (FileInfo)target.ResolveLinkTarget(returnFinalTarget: true)!;
            await using (var place = OpenInPlace(name, target.FullName))
            {
                if (place is not null) return await WriteAsync(terminal, items, place, format);
            }

            // Who may read the old one may read the new one.
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (target.Exists && !OperatingSystem.IsWindows()) options.UnixCreateMode = target.UnixFileMode;
            var beside = $"{target.FullName}.{Guid.NewGuid():N}.partial";
            int code;
            await using (var output = new FileStream(beside, options))
            {
                partial = beside;
                code = await WriteAsync(terminal, items, output, format);
                FileSync.Flush(output);
            }

            DurableFiles.Move(partial, target.FullName);
            return code;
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

    private static async Task<int> WriteAsync(
        Terminal terminal, IAsyncEnumerable<ScanItem> items, Stream output, RecordFormat format)
    {
        var writer = new RecordWriter(
            terminal, output, (item, buffer) => format.Write(item.Key.Bytes.Span, item.Version.Value.Span, buffer));
        await writer.WriteAsync(ReservedKeys.LeaveOut(items));
        if (writer.Refused == 0)
        {
            terminal.Error.WriteLine($"dumped {writer.Written}");
            return ExitCode.Done;
        }

        terminal.Error.WriteLine(
            $"dumped {writer.Written}, left out {writer.Refused} that {format.Name} cannot represent; use --format "
            + "ndjson");
        return ExitCode.Usage;
    }
}

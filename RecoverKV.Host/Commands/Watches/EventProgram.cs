using System.Globalization;
using System.Text;
using System.Text.Unicode;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>Runs a program for each event: what happened is in its environment, and the value in its standard input,
/// byte by byte.</summary>
internal sealed class EventProgram(ChildProgram program, ByteForm form, CancellationToken interrupt)
{
    /// <summary>Linux takes 128 KiB for a variable with its name.</summary>
    private const int MaxVariableLength = 120 * 1024;

    /// <summary>Runs it for the events of one revision, one after the other.</summary>
    /// <exception cref="CommandFailedException">It ended with a code other than 0.</exception>
    public async Task RunAsync(IReadOnlyList<WatchEvent> events)
    {
        foreach (var told in events)
        {
            var code = await RunAsync(told);
            interrupt.ThrowIfCancellationRequested();
            if (code != 0)
                throw new CommandFailedException(
                    $"the program exited with code {code}; resume with --revision {told.Revision}");
        }
    }

    private async Task<int> RunAsync(WatchEvent told)
    {
        var isPut = told.Kind == WatchEventKind.Put;
        var revision = told.Revision.ToString(CultureInfo.InvariantCulture);
        var variables = new Dictionary<string, string?>
        {
            ["RECOVERKV_EVENT"] = EventPrinter.WordOf(told),
            ["RECOVERKV_EVENT_REVISION"] = revision,
            ["RECOVERKV_EVENT_KEY"] = TextOf(told.Item.Key.Bytes.Span) ?? throw new CommandFailedException(
                $"the key {told.Item.Key} cannot be passed in an environment variable; "
                + $"resume with --revision {revision} and --hex or --base64"),
            ["RECOVERKV_EVENT_VALUE"] = isPut ? TextOf(told.Item.Value.Span) : null,
        };
        using var running = program.Start(variables, takesInput: true);
        using var end = interrupt.Register(running.AskToEnd);
        try
        {
            await running.Input.WriteAsync(told.Item.Value, CancellationToken.None);
            running.Input.Close();
        }
        catch (IOException)
        {
            // It does not read all of it.
        }

        await running.Process.WaitForExitAsync(CancellationToken.None);
        return running.Process.ExitCode;
    }

    /// <summary>Bytes as a variable of the environment; null if they cannot be one.</summary>
    private string? TextOf(ReadOnlySpan<byte> bytes)
    {
        var printed = form.Print(bytes);
        return printed.Length <= MaxVariableLength && Utf8.IsValid(printed) && !printed.Contains((byte)0)
            ? Encoding.UTF8.GetString(printed)
            : null;
    }
}

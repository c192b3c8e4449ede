using RecoverKV.Actors.Output;

namespace RecoverKV.Host.Commands;

/// <summary>
/// Runs a command that prints an endless stream. A signal or a closed output pipe ends it gracefully.
/// </summary>
internal static class StreamRunner
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);

    /// <summary>Runs it; the exit code.</summary>
    /// <param name="tell">What tells.</param>
    /// <param name="prints">Whether it prints: else it does not matter who reads.</param>
    public static async Task<int> RunAsync(Func<CancellationToken, Task> tell, bool prints = true)
    {
        using var interrupt = new InterruptSource();
        // Who reads may leave while nothing comes that could be written.
        await using var look = new Timer(
            _ =>
            {
                if (prints && StandardStream.IsReaderGone()) interrupt.Interrupt();
            },
            null, Look, Look);
        try
        {
            await tell(interrupt.Token);
        }
        catch (OperationCanceledException) when (interrupt.Token.IsCancellationRequested)
        {
            // As it should.
        }
        catch (IOException) when (StandardStream.IsReaderGone())
        {
            // As well.
        }

        return ExitCode.Done;
    }
}

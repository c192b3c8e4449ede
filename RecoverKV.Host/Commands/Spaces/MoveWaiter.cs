using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>Waits until the pool has carried out a command's moves. They go on if the wait is interrupted.</summary>
internal sealed class MoveWaiter(Terminal terminal)
{
    public Option<bool> NoWait { get; } = Arguments.Flag("--no-wait", "Return at once; the pool goes on moving.");

    public async Task<int> WaitAsync(
        ParseResult parsed, RecoverKvClient client, Func<SpaceInfo, bool> isMoved, CancellationToken cancellation)
    {
        if (!parsed.GetValue(NoWait)) await WaitAsync(client, isMoved, cancellation);
        return ExitCode.Done;
    }

    public async Task WaitAsync(RecoverKvClient client, Func<SpaceInfo, bool> isMoved, CancellationToken cancellation)
    {
        using var progress = new StepProgress(terminal);
        for (; ; await Task.Delay(500, cancellation))
        {
            try
            {
                var open = (await client.ListSpacesAsync(cancellation))
                    .Where(space => isMoved(space) && !space.IsOrphaned)
                    .Where(space => space.State is not (SpaceState.Ready or SpaceState.Degraded)).ToList();
                if (open is not [var first, ..]) break;
                progress.Show($"{open.Count} left; {first.Name} is {SpaceText.Name(first.State)}", 0);
            }
            catch (NotDoneException e)
            {
                throw new OutcomeUnknownException($"The moves have begun, but cannot be followed. {e.Message}");
            }
        }
    }
}

using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>A watch has no deadline, so it would wait silently if the client could reach a contact point but none of
/// the nodes at their configured addresses.</summary>
internal static class UnreachableWarning
{
    // Longer than a connection attempt.
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(2.5);

    /// <summary>Wraps a call, and warns once if no node is reachable shortly after its start.</summary>
    public static StoreCall Around(Terminal terminal, StoreCall call) => async (client, cancellation) =>
    {
        var running = call(client, cancellation);
        if (await Task.WhenAny(running, Task.Delay(Delay, CancellationToken.None)) != running
            && client.WhyNoNodeIsReachable is { } why)
        {
            await terminal.Error.WriteLineAsync($"{Failures.Prefix}warning: {Printable.Line(why)}");
        }

        return await running;
    };
}

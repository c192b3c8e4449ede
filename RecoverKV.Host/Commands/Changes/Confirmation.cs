namespace RecoverKV.Host.Commands.Changes;

internal static class Confirmation
{
    public static bool IsPossible(Terminal terminal) => terminal.InputIsTerminal && terminal.ErrorIsTerminal;

    /// <summary>Asks the person at the terminal. Without one it returns at once, so that no script waits.</summary>
    /// <exception cref="CommandFailedException">The answer is not yes.</exception>
    public static async Task AskAsync(Terminal terminal, string question, CancellationToken cancellation)
    {
        if (!IsPossible(terminal)) return;
        terminal.Error.Write($"{question} [y/N] ");
        using var reader = new StreamReader(terminal.Input, leaveOpen: true);
        if ((await reader.ReadLineAsync(cancellation))?.Trim().ToLowerInvariant() is not ("y" or "yes"))
            throw new CommandFailedException("not confirmed; nothing was changed");
    }
}

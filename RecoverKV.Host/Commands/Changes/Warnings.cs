using RecoverKV.Client;

namespace RecoverKV.Host.Commands.Changes;

internal static class Warnings
{
    /// <summary>Prints each as one line on standard error.</summary>
    public static void Print(Terminal terminal, IEnumerable<string>? warnings)
    {
        foreach (var warning in warnings ?? [])
            terminal.Error.WriteLine(Printable.Line($"{Failures.Prefix}warning: {warning}"));
    }
}

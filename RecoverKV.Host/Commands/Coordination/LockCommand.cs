using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>lock NAME [--ttl DURATION] [--wait DURATION] [-- PROGRAM ARGS...]</c></summary>
internal static class LockCommand
{
    public static Command Create(CommandContext context)
    {
        LockRunner runner = null!;
        var name = Arguments.NeverEmpty(new Argument<string?>("NAME")
        {
            Description = "The name of the lock.",
            Arity = ArgumentArity.ExactlyOne,
        });
        var command = context.NewCommand("lock",
            "Hold a distributed lock, optionally while running a program", parsed =>
        {
            var which = ProgramArguments.Before(parsed, name)
                ?? throw new UsageException("lock: expected NAME before --");
            return runner.Read(parsed, $"the lock {Printable.Line(which)}", async (client, options, cancellation) =>
            {
                var held = await client.LockAsync(which, options, cancellation);
                return new Held(held.Token, held.Key, held, () => held.IsOverdue, held.Lost);
            });
        });
        command.With(name, JsonOutput.NewOption());
        runner = new LockRunner(context, command);
        return command;
    }

    /// <summary>Prints the fencing token and the key of a lock or leadership that was acquired.</summary>
    public static void Print(Terminal terminal, ParseResult parsed, Held held) =>
        JsonOutput.Print(terminal, parsed, $"{held.Token} {held.Key}", json =>
        {
            json.WriteNumber("token", held.Token);
            json.WriteString("key", held.Key);
        });
}

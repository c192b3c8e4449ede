using System.CommandLine;
using RecoverKV.Host.Help;
using RecoverKV.Host.Shell;

namespace RecoverKV.Host.Commands;

/// <summary><c>shell</c></summary>
internal static class ShellCommand
{
    public static Command Create(CommandContext context) => context.NewCommand("shell",
        "Run commands at an interactive prompt",
        async (_, client, _) =>
        {
            var terminal = context.Terminal;
            var root = Cli.NewRoot(
                "Type a command without the leading \"recoverkv\". Quote arguments that contain spaces: single quotes "
                + "are literal, and double quotes accept the escapes \\n, \\t, \\\" and \\\\. Type \"exit\" to quit.",
                isShell: true);
            foreach (var command in ClientCommands.All(new CommandContext(terminal, client))) root.Add(command);
            root.Add(HelpCommand.Create(terminal, isShell: true));
            Spellings.AddTo(root);
            var interpreter = new Interpreter(terminal, async words =>
            {
                using var interrupt = new InterruptSource();
                return await Cli.InvokeAsync(root, words, terminal, interrupt.Token);
            });
            if (terminal.InputIsTerminal && terminal.OutputIsTerminal) await PromptAsync(terminal, interpreter);
            else await ReadAsync(terminal, interpreter);
            return interpreter.ExitCode;
        });

    private static async Task PromptAsync(Terminal terminal, Interpreter interpreter)
    {
        terminal.Out.WriteLine("Type \"help\" for a list of commands, or \"exit\" to quit.");
        var history = new History(History.DefaultFile, text => terminal.Error.WriteLine($"recoverkv: {text}"));
        var editor = new LineEditor(terminal, "recoverkv> ", history);
        while (editor.Read() is { } line)
        {
            history.Add(line.Trim());
            if (!await interpreter.RunAsync(line)) return;
        }
    }

    private static async Task ReadAsync(Terminal terminal, Interpreter interpreter)
    {
        // Besides those of the commands: after a signal no further line is read.
        using var interrupt = new InterruptSource();
        using var lines = new InputLines(terminal.Input);
        while (true)
        {
            try
            {
                if (await lines.ReadAsync(interrupt.Token) is not { } line) return;
                interrupt.Token.ThrowIfCancellationRequested();
                if (!await interpreter.RunAsync(line)) return;
                // The command has said so itself.
                if (interrupt.Token.IsCancellationRequested && interpreter.Last == ExitCode.Unknown) return;
            }
            catch (UsageException e)
            {
                interpreter.Refuse(e.Message);
            }
        }
    }
}

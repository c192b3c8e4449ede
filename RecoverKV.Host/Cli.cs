using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using RecoverKV.Host.Bench;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Host.Commands.PoolData;
using RecoverKV.Host.Help;
using RecoverKV.Host.Native;

namespace RecoverKV.Host;

/// <summary>The command line of the program: its tree of commands, and how one call of it ends.</summary>
internal static class Cli
{
    private static readonly ParserConfiguration Parsing = new()
    {
        // `put user @home` stores "@home", and is no request to read a file; nor is `-abc` three options.
        ResponseFileTokenReplacer = null,
        EnablePosixBundling = false,
    };

    /// <summary>Runs the program with these arguments and returns its exit code.</summary>
    public static Task<int> RunAsync(string[] args, Terminal terminal)
    {
        // Start-up time matters most to these commands, so they do not build the whole tree.
        var only = args switch
        {
            ["node", ..] => NodeCommand.Create(terminal),
            ["get", ..] => GetCommand.Create(new CommandContext(terminal)),
            ["put", ..] => PutCommand.Create(new CommandContext(terminal)),
            ["self-test", ..] => SelfTest.Create(terminal),
            _ => null,
        };
        var root = only is null ? NewProgram(terminal) : NewRoot(HelpTopics.Introduction);
        if (only is not null)
        {
            root.Add(only);
            Spellings.AddTo(root);
        }

        return InvokeAsync(root, args, terminal, CancellationToken.None, endsProgram: true);
    }

    /// <summary>The root with all commands of the program.</summary>
    public static RootCommand NewProgram(Terminal terminal)
    {
        var context = new CommandContext(terminal);
        var root = NewRoot(HelpTopics.Introduction);
        foreach (var command in ClientCommands.All(context)) root.Add(command);
        root.Add(TxnCommand.Create(context));
        root.Add(BackupCommands.CreateVerify(terminal));
        root.Add(RestoreCommand.Create(terminal));
        CommandTree.Find(root, "space").Add(SpaceRestoreCommand.Create(terminal));
        CommandTree.Find(root, "pool").Add(PoolBackupCommand.Create(context));
        CommandTree.Find(root, "pool").Add(PoolRestoreCommand.Create(terminal));
        root.Add(ArchiveCommands.Create(terminal));
        root.Add(RescueCommand.Create(terminal));
        root.Add(ImportCommand.Create(terminal));
        root.Add(ExportCommand.Create(context));
        root.Add(BenchCommand.Create(terminal));
        root.Add(ShellCommand.Create(context));
        root.Add(NodeCommand.Create(terminal));
        root.Add(UpCommand.Create(terminal));
        root.Add(CheckCommand.Create(terminal));
        root.Add(InitCommand.Create(terminal));
        root.Add(CertsCommand.Create(terminal));
        root.Add(HelpCommand.Create(terminal));
        root.Add(CompletionCommand.Create(terminal));
        Spellings.AddTo(root);
        root.SetAction((_, cancellation) => root.Parse(["up"], Parsing).InvokeAsync(Quiet(terminal), cancellation));
        return root;
    }

    /// <summary>A root without what fights with keys and values: `/h` and `/?` are keys like any other.</summary>
    public static RootCommand NewRoot(string description, bool isShell = false)
    {
        var root = new RootCommand(description);
        root.Options.Clear();
        root.Directives.Clear();
        root.Add(new HelpOption("--help", "-h") { Action = new ShowHelpAction(isShell) });
        root.Add(new VersionOption("--version"));
        return root;
    }

    /// <summary>Parses and runs one command of a tree; every failure ends here as one line and an exit code.</summary>
    public static async Task<int> InvokeAsync(
        RootCommand root, IReadOnlyList<string> args, Terminal terminal, CancellationToken cancellation,
        bool endsProgram = false)
    {
        try
        {
            return await Parse(root, args).InvokeAsync(Quiet(terminal), cancellation);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            terminal.Error.WriteLine("recoverkv: interrupted: outcome unknown for any write that was in flight");
            return ExitCode.Unknown;
        }
        catch (Exception failure)
        {
            // The last stop of every failure: no stack trace reaches a user.
            return UnhandledExceptionHandler.EndCommand(failure, terminal.Error, endsProgram);
        }
    }

    /// <summary>Parses a command line.</summary>
    /// <exception cref="UsageException">It is invalid.</exception>
    public static ParseResult Parse(Command root, IReadOnlyList<string> args)
    {
        args = CommandTree.CommandFirst(root, args);
        var parsed = root.Parse(args, Parsing);
        if (HomeArguments.Expand(parsed, args) is { } expanded) parsed = root.Parse(expanded, Parsing);
        // An unknown option comes first, because it is usually the cause of the other errors.
        if (parsed.Action is not ShowHelpAction)
        {
            CommandTree.CheckOptions(parsed);
            DashArguments.Check(parsed);
            PastedOptions.Check(parsed);
        }

        return parsed.Action is ParseErrorAction
            ? throw new UsageException($"{parsed.Errors[0].Message} (see --help)")
            : parsed;
    }

    private static InvocationConfiguration Quiet(Terminal terminal) => new()
    {
        EnableDefaultExceptionHandler = false,
        // Commands that must end in good order handle the signals themselves.
        ProcessTerminationTimeout = null,
        Output = terminal.Out,
        Error = terminal.Error,
    };
}

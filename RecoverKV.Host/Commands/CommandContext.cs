using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Commands;

/// <summary>What a command does with the store; its exit code.</summary>
internal delegate Task<int> StoreCall(RecoverKvClient client, CancellationToken cancellation);

/// <summary>What the client commands share: where they print, and how they reach the store. The shell gives them its
/// own open client; elsewhere each opens one from the options that it was called with.</summary>
internal sealed class CommandContext
{
    private readonly RecoverKvClient? _shared;

    /// <summary>Each command opens a client of its own.</summary>
    public CommandContext(Terminal terminal) => Terminal = terminal;

    /// <summary>All commands use <paramref name="shared"/>.</summary>
    public CommandContext(Terminal terminal, RecoverKvClient shared) : this(terminal) => _shared = shared;

    /// <summary>Where the commands print.</summary>
    public Terminal Terminal { get; }

    /// <summary>The standard input, for a command that reads it; null in the shell, which reads it itself.</summary>
    public Stream? FreeInput => _shared is null ? Terminal.Input : null;

    /// <summary>The key space of the shell; null outside it.</summary>
    public string? ShellSpace => _shared?.Space;

    /// <summary>The nodes to ask first.</summary>
    public Option<string> Contact { get; } = Contacts.NewOption(
        $"The nodes to connect to; the rest are discovered. Default: ${Contacts.Variable}, those of the profile, or "
        + $"else {Contacts.Default}.");

    private Option<string> Zone { get; } = new("--zone")
    {
        Description = "Prefer the nodes of this zone for reads and watches.",
        HelpName = "NAME",
    };

    /// <summary>A command that talks to the store.</summary>
    public Command NewCommand(
        string name, string description, Func<ParseResult, RecoverKvClient, CancellationToken, Task<int>> run,
        double timeout = 10) =>
        NewCommand(
            name, description, parsed => (client, cancellation) => run(parsed, client, cancellation), timeout);

    /// <summary>A command that talks to the store.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="description">What it does.</param>
    /// <param name="read">Makes of the words what is to be done. What is wrong in them is so told at once, and not
    /// after a search for the store.</param>
    /// <param name="timeout">For how long a call to the store may take, if nobody says.</param>
    /// <param name="offline">The dry run for when no cluster is named, or it does not respond soon.</param>
    public Command NewCommand(
        string name, string description, Func<ParseResult, StoreCall> read, double timeout = 10,
        Func<ParseResult, Task<int>>? offline = null)
    {
        var command = new Command(name, description);
        if (_shared is not null)
        {
            command.SetAction((parsed, cancellation) => RunAsync(parsed, read(parsed), _shared, cancellation));
            return command;
        }

        var seconds = Arguments.Seconds(
            "--timeout", timeout, "The time limit for each request.");
        command.With(Contact, seconds, Zone);
        SpaceOption.AddTo(command);
        var tls = new TlsArguments(command);
        var user = new UserArguments(command, Terminal);
        command.SetAction(async (parsed, cancellation) =>
        {
            var mayBeOffline = offline is not null && ChangeSummary.IsDryRun(parsed);
            if (mayBeOffline && Contacts.Given(parsed, Contact, tls) is null) return await offline!(parsed);
            // First, because a password on standard input comes before the command's own input.
            var login = user.Read(parsed) with { Space = SpaceOption.Read(parsed) };
            var run = read(parsed);
            await using var client =
                await ConnectAsync(parsed, parsed.GetValue(seconds), tls, login, mayBeOffline, cancellation);
            return await (client is null ? offline!(parsed) : RunAsync(parsed, run, client, cancellation));
        });
        return command;
    }

    /// <summary>A command that injects a fault into a node. Only the default space accepts those.</summary>
    public Command NewFaultCommand(
        string name, string description, Func<ParseResult, RecoverKvClient, CancellationToken, Task<int>> run)
    {
        var command = NewCommand(name, description, parsed =>
        {
            SpaceOption.Refuse(parsed, $"{name} does not apply to a single key space");
            return (client, cancellation) => run(parsed, client, cancellation);
        });
        if (command.Options.FirstOrDefault(option => option.Name == SpaceOption.Name) is { } space) space.Hidden = true;
        return command;
    }

    /// <summary>A command that manages the pool, and so always uses the default space.</summary>
    public Command NewPoolCommand(string name, string description, Func<ParseResult, StoreCall> read)
    {
        var command = NewCommand(name, description, read);
        if (command.Options.FirstOrDefault(option => option.Name == SpaceOption.Name) is { } space)
            command.Options.Remove(space);
        return command.With(JsonOutput.NewOption());
    }

    private static async Task<int> RunAsync(
        ParseResult parsed, StoreCall run, RecoverKvClient client, CancellationToken cancellation)
    {
        await LeaseIds.RefuseAmbiguousAsync(LeaseIds.Given(parsed), client, cancellation);
        return await run(client, cancellation);
    }

    private async Task<RecoverKvClient?> ConnectAsync(
        ParseResult parsed, double seconds, TlsArguments tls, UserLogin login, bool mayBeOffline,
        CancellationToken cancellation)
    {
        var timeout = TimeSpan.FromSeconds(seconds);
        var zone = parsed.GetValue(Zone);
        if (zone is not null && !RecoverKvClientOptions.IsZone(zone))
            throw new UsageException($"--zone \"{zone}\": expected 1 to 63 letters, digits, -, _ and dots");
        var options = new RecoverKvClientOptions
        {
            Deadline = timeout,
            ConnectTimeout = timeout,
            Tls = tls.Read(parsed),
            Zone = zone,
        };
        var contact = Contacts.Given(parsed, Contact, tls) ?? Contacts.Default.Split(',');
        if (mayBeOffline)
            return await WriteCheck.BrieflyAsync(
                async token => await RecoverKvClient.ConnectAsync(contact, login.ApplyTo(options), token));
        var connecting = RecoverKvClient.ConnectAsync(contact, login.ApplyTo(options), cancellation);
        if (await Task.WhenAny(connecting, Task.Delay(StartupHint.Delay, CancellationToken.None)) != connecting)
            StartupHint.Show(Terminal, contact, timeout);
        return await connecting;
    }
}

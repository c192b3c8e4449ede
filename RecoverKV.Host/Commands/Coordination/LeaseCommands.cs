using System.CommandLine;
using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>lease grant|revoke|keep-alive|list|show</c></summary>
internal static class LeaseCommands
{
    private static readonly TimeSpan Again = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxPause = TimeSpan.FromHours(1);

    public static Command Create(CommandContext context) => JsonOutput.Group(
        "lease", "Manage leases, which delete their keys when they expire",
        Grant(context), Revoke(context), KeepAlive(context), List(context), Show(context));

    private static Command Grant(CommandContext context)
    {
        var timeToLive = Arguments.TimeToLive();
        var id = Arguments.Lease("--id", "The lease ID to use. Default: an unused ID.");
        var command = context.NewCommand(
            "grant", "Create a lease and print its ID",
            async (parsed, client, cancellation) =>
            {
                var lease = await client.GrantLeaseAsync(
                    TimeSpan.FromSeconds(parsed.GetValue(timeToLive)), parsed.GetValue(id), keepAlive: false,
                    cancellation);
                JsonOutput.Print(context.Terminal, parsed, $"{lease.Id}", json =>
                {
                    json.WriteNumber("lease", lease.Id);
                    json.WriteNumber("ttl", parsed.GetValue(timeToLive));
                });
                return ExitCode.Done;
            });
        return command.With(timeToLive, id);
    }

    private static Command Revoke(CommandContext context)
    {
        var id = Arguments.Lease();
        var command = context.NewCommand("revoke", "Revoke a lease and delete its keys",
            async (parsed, client, cancellation) =>
            {
                LeaseState? state = null;
                if (!await KeyRemoval.AnnounceAsync(
                    context.Terminal, parsed, client, CountAsync, cancellation, CheckAsync))
                    return state is null ? Absent(context.Terminal, parsed.GetValue(id)) : ExitCode.Done;
                try
                {
                    await client.RevokeLeaseAsync(parsed.GetValue(id), cancellation);
                    JsonOutput.Print(
                        context.Terminal, parsed, null, json => json.WriteNumber("lease", parsed.GetValue(id)));
                    UndoHint.Refuse(context.Terminal, "this", UndoVerdict.Leased);
                    return ExitCode.Done;
                }
                catch (LeaseUnknownException)
                {
                    return Absent(context.Terminal, parsed.GetValue(id));
                }

                async Task<(long?, string)> CountAsync()
                {
                    state = await client.GetLeaseAsync(parsed.GetValue(id), cancellation);
                    var more = state is { MoreKeys: true } ? "and more, " : "";
                    return (state?.Keys.Count ?? 0, $"{more}with the lease {parsed.GetValue(id)}");
                }

                async Task<ChangeSummary> CheckAsync(ChangeSummary summary)
                {
                    if (state is not { Keys: [var first, ..] }) return summary;
                    try
                    {
                        // A put with the lease needs the same permissions. Its branch is checked, but never taken.
                        var put = new TransactionOperation.Put(first, default, state.Lease);
                        await client.TransactAsync(new Transaction([], [], [put]), cancellation);
                    }
                    catch (StoreFullException)
                    {
                        // Unlike that put, a revocation needs no space.
                        foreach (var key in state.Keys)
                            await WriteCheck.RequireAsync(client, KeyRange.Only(key), cancellation);
                    }

                    return UndoVerdict.Leased.AddTo(summary);
                }
            });
        return command.With(id, ChangeSummary.NewOption());
    }

    private static Command KeepAlive(CommandContext context)
    {
        var id = Arguments.Lease();
        var once = Arguments.Flag("--once", "Renew the lease once, print its state and exit.");
        var command = context.NewCommand("keep-alive", "Renew a lease until interrupted",
            async (parsed, client, cancellation) =>
            {
                var lease = parsed.GetValue(id);
                if (parsed.GetValue(once))
                {
                    if (await client.KeepAliveAsync(lease, cancellation) is not { } state)
                        return Absent(context.Terminal, lease);
                    Write(context.Terminal, parsed, state);
                    return ExitCode.Done;
                }

                using var interrupt = new InterruptSource();
                try
                {
                    await KeepAliveAsync(client, lease, interrupt.Token);
                    return Absent(context.Terminal, lease);
                }
                catch (OperationCanceledException) when (interrupt.Token.IsCancellationRequested)
                {
                    return ExitCode.Done;
                }
            });
        return command.With(id, once);
    }

    private static Command List(CommandContext context) => context.NewCommand(
        "list", "List all leases",
        async (parsed, client, cancellation) =>
        {
            foreach (var state in await client.ListLeasesAsync(cancellation)) Write(context.Terminal, parsed, state);
            return ExitCode.Done;
        });

    private static Command Show(CommandContext context)
    {
        ByteFormOptions bytes = null!;
        var id = Arguments.Lease();
        var keys = Arguments.Flag("--keys", "Also print the attached keys, one per line.");
        var command = context.NewCommand("show", "Show a lease and, optionally, its keys",
            async (parsed, client, cancellation) =>
            {
                var state = await client.GetLeaseAsync(parsed.GetValue(id), cancellation);
                if (state is null) return Absent(context.Terminal, parsed.GetValue(id));
                Write(context.Terminal, parsed, state, parsed.GetValue(keys) ? bytes.Read(parsed) : null);
                if (parsed.GetValue(keys) && state.MoreKeys)
                    context.Terminal.Error.WriteLine(
                        "recoverkv: the list is incomplete: the lease has more keys than fit in one response");
                return ExitCode.Done;
            });
        command.With(id, keys);
        bytes = new ByteFormOptions(command, "the printed keys");
        return command;
    }

    /// <summary>Returns when the lease has ended.</summary>
    /// <exception cref="NotDoneException">It may have: nobody answered for as long as it lives.</exception>
    private static async Task KeepAliveAsync(RecoverKvClient client, long lease, CancellationToken interrupt)
    {
        var (lives, heard) = (TimeSpan.Zero, Uptime.Now);
        while (true)
        {
            try
            {
                var asked = Uptime.Now;
                if (await client.KeepAliveAsync(lease, interrupt) is not { } state) return;
                (lives, heard) = (TimeSpan.FromMilliseconds(state.TimeToLive), asked);
                var due = asked + (long)(lives / 3 < MaxPause ? lives / 3 : MaxPause).TotalMilliseconds;
                // A timer stands still while the machine sleeps.
                while (due - Uptime.Now is > 0 and var left) await Task.Delay((int)Math.Min(left, 1000), interrupt);
            }
            catch (NotDoneException e) when (e is not AccessDeniedException
                && Uptime.Now - heard < lives.TotalMilliseconds)
            {
                // It still lives, and the nodes may come back.
                await Task.Delay(Again, interrupt);
            }
        }
    }

    private static int Absent(Terminal terminal, long lease)
    {
        terminal.Error.WriteLine($"recoverkv: absent: lease {lease}");
        return ExitCode.Negative;
    }

    /// <summary>Prints a lease, and its keys if a form is given for them.</summary>
    private static void Write(Terminal terminal, ParseResult parsed, LeaseState state, ByteForm? keys = null)
    {
        var (timeToLive, left) = (state.TimeToLive / 1000.0, state.Left / 1000.0);
        if (JsonOutput.IsRequested(parsed))
        {
            JsonOutput.Write(terminal, json =>
            {
                json.WriteNumber("lease", state.Lease);
                json.WriteNumber("ttl", timeToLive);
                json.WriteNumber("left", left);
                if (keys is null) return;
                json.WriteObjects("items", state.Keys, key => json.WriteBytes("key", key.Bytes, keys.Value));
                json.WriteBoolean("more", state.MoreKeys);
            });
            return;
        }

        terminal.Out.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{state.Lease} ttl {timeToLive:0.###} left {left:0.###}"));
        if (keys is null) return;
        foreach (var key in state.Keys) VersionOutput.WriteLine(terminal, key.Bytes.Span, keys.Value);
    }
}

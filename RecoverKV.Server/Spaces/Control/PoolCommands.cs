using System.Diagnostics;
using RecoverKV.Actors.Logs;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Passes each command of a client to its handler. A command needs the role root in the default space, and
/// runs once however often it is sent. Thread-safe.</summary>
internal sealed class PoolCommands(IPoolNode host, PoolController controller, SpaceRescue rescue, FrontErrors errors)
{
    private const int MaxRunning = 64, MaxRemembered = 256;

    // Shorter than the time after which a client takes the node for silent.
    private static readonly TimeSpan ReplyWithin = TimeSpan.FromMilliseconds(350);

    private readonly PoolQueries _queries = new(host, controller);
    private readonly Lock _gate = new();
    private readonly OrderedDictionary<Guid, Task<PoolResult>> _commands = [];

    public async Task<PoolResult> HandleAsync(ReadOnlyMemory<byte> json, Principal principal, string origin)
    {
        if (await host.Root.AuthorizeAsync(principal, origin) is { } refusal) return refusal;
        PoolCommand command;
        try
        {
            command = PoolWire.Decode(json.Span);
        }
        catch (SpaceException e)
        {
            return new PoolResult(PoolStatus.Refused, e.Message) { Error = e.Reason };
        }

        if (Start(command, principal) is not { } running)
            return new PoolResult(PoolStatus.Pending, "too many commands are running");
        await ((Task)running.WaitAsync(ReplyWithin, host.Time)).ConfigureAwait(IPoolNode.Quietly);
        if (!running.IsCompleted) return new PoolResult(PoolStatus.Pending);
        var result = await running;
        lock (_gate)
        {
            if (result.Status == PoolStatus.Retry || command.IsQuery) _commands.Remove(command.Token);
        }

        return result;
    }

    private Task<PoolResult>? Start(PoolCommand command, Principal principal)
    {
        lock (_gate)
        {
            if (_commands.TryGetValue(command.Token, out var known)) return known;
            if (_commands.Values.Count(task => !task.IsCompleted) >= MaxRunning) return null;
            if (_commands.Count >= MaxRemembered) _commands.Remove(_commands.First(old => old.Value.IsCompleted).Key);
            return _commands[command.Token] = host.StartAsync(() => RunAsync(command, principal));
        }
    }

    private async Task<PoolResult> RunAsync(PoolCommand command, Principal principal)
    {
        try
        {
            var result = await DispatchAsync(command, principal);
            if (AuditText(command) is { } text) host.Root.Audit(principal, Printable.Excerpt(text, 200));
            return result;
        }
        catch (SpaceException e)
        {
            return new PoolResult(PoolStatus.Refused, e.Message) { Error = e.Reason };
        }
        catch (StoreFullException e)
        {
            var text = $"the default space, which has the catalogue, is full: {e.Message.TrimEnd('.')}";
            return new PoolResult(PoolStatus.Refused, text) { Error = SpaceError.NoCapacity };
        }
        catch (Exception e)
        {
            if (e is not (RecoverKvException or OperationCanceledException or ObjectDisposedException or IOException
                or TimeoutException))
                errors.Report($"the pool command {command.Verb}", e);
            return new PoolResult(PoolStatus.Retry, e.Message);
        }
    }

    private Task<PoolResult> DispatchAsync(PoolCommand command, Principal principal) => command switch
    {
        PoolCommand.List list => _queries.ListAsync(list),
        PoolCommand.CheckStop check => _queries.CheckStopAsync(check),
        PoolCommand.Backup backup => _queries.RelayBackupAsync(backup),
        PoolCommand.FindCopies find => _queries.FindCopiesAsync(find),
        PoolCommand.Update update => new SpaceUpdate(host, controller).RunAsync(update),
        PoolCommand.Delete delete => new SpaceDeletion(host, controller).RunAsync(delete),
        PoolCommand.Revive revive => rescue.RunAsync(revive, principal),
        PoolCommand.Move or PoolCommand.Drain or PoolCommand.Undrain or PoolCommand.Vacate or PoolCommand.Rebalance =>
            new ReplicaMoves(host, controller).RunAsync(command),
        // Create, and the steps of a restore.
        PoolCommand.OnSpace step => new SpaceCreation(host, controller).RunAsync(step, principal),
        _ => throw new UnreachableException(),
    };

    private static string? AuditText(PoolCommand command) => command switch
    {
        { IsQuery: true } or PoolCommand.Upload or PoolCommand.BeginRestore { Replaces: false } => null,
        PoolCommand.Delete { Erases: true } erase => $"erase the key space {erase.Space}",
        PoolCommand.OnSpace named => $"{command.Verb} the key space {named.Space}",
        PoolCommand.Drain drain => $"drain {drain.Node}",
        PoolCommand.Undrain undrain => $"undrain {undrain.Node}",
        PoolCommand.Vacate vacate => $"vacate {string.Join(", ", vacate.Nodes)}",
        _ => $"{command.Verb} the pool",
    };
}

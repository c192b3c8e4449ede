using System.Diagnostics;
using System.Text.Json;
using static RecoverKV.Client.PoolCommand;

namespace RecoverKV.Client.Spaces;

/// <summary>The numbers are part of the wire format.</summary>
internal enum PoolAction
{
    List = 0, Create = 1, Update = 2, Move = 3, Delete = 4, Drain = 5, Undrain = 6, Rebalance = 7, BeginRestore = 8,
    Upload = 9, FinishRestore = 10, Backup = 11, CheckStop = 12, Vacate = 13, Rescue = 14, Adopt = 15,
    BeginReplace = 16, DeleteIfArchived = 17, Undo = 18, Plan = 19, FindCopies = 20,
}

/// <summary>The released JSON of a <see cref="PoolCommand"/>: one object with the fields of all commands.</summary>
/// <remarks>Without <c>Renumbers</c>, a <c>Bump</c> of 0 keeps the numbers of a backup, and leaves those of a revived
/// store to the pool. A higher one then keeps the leases of a backup.</remarks>
internal sealed record PoolWire(
    PoolAction Action, Guid Token = default, string? Space = null, Guid SpaceId = default, SpaceOptions? Options = null,
    string? Administrator = null, byte[]? PasswordHash = null, string? Node = null, string[]? Nodes = null,
    string? To = null, bool IsForced = false, bool IsDryRun = false, bool IsLasting = false, PoolAction? Planned = null,
    string? Store = null, Guid? Displaces = null, bool Erases = false, byte[]? Data = null, long Offset = 0,
    long Bump = 0, long FileBytes = 0, bool? Renumbers = null, bool? RestoresUsers = null)
{
    public static byte[] Encode(PoolCommand command)
    {
        var wire = Of(command) with { Token = command.Token };
        // Released nodes heed the field for these commands only, and would carry any other out.
        if (command is Update or Move or Drain or Undrain or Vacate or Rebalance or FindCopies)
            wire = wire with { IsDryRun = command.IsDryRun };
        else if (command.IsDryRun) wire = wire with { Action = PoolAction.Plan, Planned = wire.Action };
        return JsonSerializer.SerializeToUtf8Bytes(wire, PoolJson.Default.PoolWire);
    }

    /// <exception cref="SpaceException">It is malformed or unknown.</exception>
    public static PoolCommand Decode(ReadOnlySpan<byte> json)
    {
        try
        {
            var wire = JsonSerializer.Deserialize(json, PoolJson.Default.PoolWire);
            if (wire is not { Offset: >= 0, Bump: >= 0, FileBytes: >= 0 } || wire.Token == Guid.Empty)
                throw new JsonException();
            if (wire is { Action: PoolAction.Plan, Planned: { } planned })
                wire = wire with { Action = planned, IsDryRun = true };
            return wire.ToCommand();
        }
        catch (JsonException)
        {
            throw new SpaceException(SpaceError.Invalid, "the command is malformed");
        }
    }

    private static PoolWire Of(PoolCommand command)
    {
        PoolWire wire = command switch
        {
            List c => new(PoolAction.List, Space: c.Space),
            CheckStop c => new(PoolAction.CheckStop, Nodes: c.Nodes),
            Drain c => new(PoolAction.Drain, Node: c.Node),
            Undrain c => new(PoolAction.Undrain, Node: c.Node),
            Vacate c => new(PoolAction.Vacate, Nodes: c.Nodes, IsLasting: c.IsLasting),
            Rebalance => new(PoolAction.Rebalance),
            Backup c => new(PoolAction.Backup, Node: c.Node, Data: c.Data),
            FindCopies c => new(PoolAction.FindCopies, Nodes: c.Holders),
            Update c => new(PoolAction.Update, Options: c.Options),
            Move c => new(PoolAction.Move, Node: c.From, To: c.To),
            Delete c => new(c.IfArchived ? PoolAction.DeleteIfArchived : PoolAction.Delete, Erases: c.Erases),
            Create c => new PoolWire(PoolAction.Create).With(c.Setup),
            BeginRestore c => new PoolWire(
                c.Replaces ? PoolAction.BeginReplace : PoolAction.BeginRestore, IsForced: c.IsForced, Erases: c.Erases,
                Bump: c.Bump ?? 0, FileBytes: c.FileBytes, Renumbers: c.Bump == 0 || c.KeepsLeases ? null : true)
                .With(c.Setup),
            Upload c => new(PoolAction.Upload, SpaceId: c.SpaceId, Data: c.Data, Offset: c.Offset),
            FinishRestore c => Of(c.Begin) with { Action = PoolAction.FinishRestore },
            Abandon c => new(PoolAction.Delete, SpaceId: c.SpaceId),
            Rescue => new(PoolAction.Rescue),
            Adopt => new(PoolAction.Adopt),
            Undo c => new(PoolAction.Undo, IsForced: c.IsForced, Displaces: c.Displaces),
            _ => throw new UnreachableException(),
        };
        if (command is OnSpace named) wire = wire with { Space = named.Space, Store = named.Store };
        if (command is NewSpace made)
            wire = wire with { SpaceId = made.SpaceId, RestoresUsers = made.RestoresUsers ? true : null };
        return command is Revive revive
            ? wire with { To = revive.NewName, Bump = revive.Bump ?? 0, Renumbers = revive.Bump == 0 ? false : null }
            : wire;
    }

    private PoolWire With(Choices setup) =>
        this with { Options = setup.Options, Administrator = setup.Administrator, PasswordHash = setup.PasswordHash };

    private PoolCommand ToCommand()
    {
        var (space, node, setup) = (Space ?? "", Node ?? "", new Choices(Options, Administrator, PasswordHash));
        PoolCommand command = Action switch
        {
            PoolAction.List => new List(Space),
            PoolAction.CheckStop => new CheckStop(Nodes ?? []),
            PoolAction.Drain => new Drain(node),
            PoolAction.Undrain => new Undrain(node),
            PoolAction.Vacate => new Vacate(Nodes ?? [], IsLasting),
            PoolAction.Rebalance => new Rebalance(),
            PoolAction.Backup => new Backup(space, node, Data ?? []),
            PoolAction.FindCopies => new FindCopies(space, Nodes ?? []),
            PoolAction.Update => new Update(space, Options),
            PoolAction.Move => new Move(space, node, To),
            PoolAction.Delete or PoolAction.DeleteIfArchived when SpaceId != Guid.Empty => new Abandon(space, SpaceId),
            PoolAction.Delete => new Delete(space, Erases),
            PoolAction.DeleteIfArchived => new Delete(space, Erases, IfArchived: true),
            PoolAction.Create => new Create(space, setup),
            PoolAction.BeginRestore => Begin(),
            PoolAction.BeginReplace => Begin() with { Replaces = true },
            PoolAction.Upload => new Upload(space, SpaceId, Offset, Data ?? []),
            PoolAction.FinishRestore => new FinishRestore(Begin() with { SpaceId = SpaceId }),
            PoolAction.Rescue => new Rescue(space),
            PoolAction.Adopt => new Adopt(space),
            PoolAction.Undo => new Undo(space, IsForced, Displaces),
            _ => throw new SpaceException(SpaceError.NeedsUpgrade, "the sequencer does not know this command"),
        };
        if (command is OnSpace named) command = named with { Store = Store };
        if (command is NewSpace made) command = made with { SpaceId = SpaceId, RestoresUsers = RestoresUsers == true };
        if (command is Revive revive)
            command = revive with { NewName = To, Bump = Bump == 0 && Renumbers != false ? null : Bump };
        return command with { Token = Token, IsDryRun = IsDryRun };

        BeginRestore Begin() => new(space, setup)
        {
            IsForced = IsForced,
            Erases = Erases,
            Bump = Bump == 0 && Renumbers == true ? null : Bump,
            KeepsLeases = Bump > 0 && Renumbers != true,
            RestoresUsers = RestoresUsers == true,
            FileBytes = FileBytes,
        };
    }
}

using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;

namespace RecoverKV.PoolSimulation;

/// <summary>Sends commands as the client library does, from a process that a fault may kill. A result is null if the
/// command was interrupted or has timed out.</summary>
internal sealed class PoolClient(World world)
{
    private const double Deadline = 10, Longest = 150;

    public PoolWire New(PoolAction action, string? space = null) => new(action, world.Random.Guid(), space);

    public async Task<PoolResult?> SendAsync(PoolWire command)
    {
        var (process, start) = (world.Faults.Client = new VirtualProcess(world.Loop), world.Now);
        var json = JsonSerializer.SerializeToUtf8Bytes(command, PoolJson.Default.PoolWire);
        var isShown = command.Action != PoolAction.List;
        if (isShown)
            world.Trace(
                $"> {command.Action} {command.Planned} {command.Space} {command.Store} {command.Node}"
                + $"{command.Nodes?[0]} {command.To}{(command.Erases ? " --erase" : "")}");
        double? lastTry = null;
        for (var end = start + Deadline; world.Now < end; await world.Process.DelayAsync(0.2))
        {
            var result = await AskAsync(json);
            if (!process.IsAlive) break;
            if (result is { Status: PoolStatus.Done or PoolStatus.Refused })
            {
                if (isShown) world.Trace($"< {result.Status} {result.Text} {string.Join("; ", result.Warnings ?? [])}");
                world.Marks.Add($"{command.Action} {result.Status}");
                return result;
            }

            if (result is { Status: PoolStatus.Pending }) end = world.Now + Deadline;
            else if (result is not null) end = Math.Min(end, lastTry ??= world.Now + Deadline);
            if (world.Now - start < Longest) continue;
            world.Violate("every operation ends", $"{command.Action} of {command.Space} runs for {Longest} s");
            break;
        }

        world.Disturb($"< {command.Action} is interrupted");
        world.Marks.Add($"{command.Action} interrupted");
        return null;
    }

    /// <summary>The steps of a restore or a replacement.</summary>
    /// <param name="begin">The first.</param>
    /// <param name="backup">Null for a damaged file.</param>
    public async Task<PoolResult?> RestoreAsync(PoolWire begin, StoreFigures? backup)
    {
        var result = await SendAsync(begin);
        if (result?.Status != PoolStatus.Done) return result;
        var data = backup is null ? [] : JsonSerializer.SerializeToUtf8Bytes(backup);
        result = await SendAsync(Step(PoolAction.Upload) with { Data = data });
        if (result?.Status == PoolStatus.Done) result = await SendAsync(Step(PoolAction.FinishRestore));
        // Ctrl+C lets the client clean up, and kill -9 does not.
        if (result is null ? world.Random.Chance(0.5) : result.Status == PoolStatus.Refused)
            await SendAsync(Step(PoolAction.Delete));
        return result;

        PoolWire Step(PoolAction action) => begin with { Action = action, Token = world.Random.Guid() };
    }

    /// <summary>The part of <c>member remove</c> that concerns the key spaces.</summary>
    public async Task<bool> MayRemoveAsync(string member)
    {
        await SendAsync(New(PoolAction.Vacate) with { Nodes = [member] });
        for (var tries = 0; tries < 20 && world.Root is { IsAvailable: true, Leader.Node: { } node }; tries++)
        {
            if (node.Removals.Check(new MembershipRequest(0, MembershipAction.Remove) { Node = member }) is null)
                return true;
            await world.Process.DelayAsync(0.5);
        }

        return false;
    }

    private async Task<PoolResult?> AskAsync(byte[] json)
    {
        if (!world.Root.IsAvailable || world.Root.Leader is not { Node: { } node } machine) return null;
        var asking = node.StartAsync(() => node.Commands.HandleAsync(json, Principal.Node, "operator"));
        await Task.WhenAny(asking, world.Process.DelayAsync(1));
        return asking.IsCompleted && machine.IsReachable ? await asking : null;
    }
}

using System.Diagnostics;
using System.Runtime.CompilerServices;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Server;

/// <summary>R10: the state of the store at one uid, as a node's checkpoint has it, made for it: what was written before
/// is there.</summary>
internal static class StateParts
{
    private static readonly TimeSpan CatchUp = TimeSpan.FromMilliseconds(200);
    private const int MaxTries = 50;

    // A part that arrives this soon shows a link that has time for a large one.
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(100);
    private const int LargePart = 8 * BackupRequest.SmallPart;

    /// <summary>The <see cref="PartsAsync">parts</see> of a backup, each with the description of the whole.</summary>
    /// <exception cref="NotDoneException">The parts or the membership cannot be read.</exception>
    public static IAsyncEnumerable<(BackupInfo Info, StateChunk Chunk)> ReadAsync(
        RecoverKvClient client, string? node, CancellationToken cancellation) =>
        ReadAsync(client, node, ReadConsistency.Linearizable, cancellation);

    /// <summary>The same. A stale backup has what the named node has applied, and needs no quorum.</summary>
    public static async IAsyncEnumerable<(BackupInfo Info, StateChunk Chunk)> ReadAsync(
        RecoverKvClient client, string? node, ReadConsistency consistency,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        BackupInfo? info = null;
        await foreach (var (part, chunk) in PartsAsync(client, node, consistency, cancellation))
        {
            // The view is read after the checkpoint was made, so its limits admit every key and value in it.
            info ??= new BackupInfo(
                part.Cluster, new Uid(part.At), chunk.Totals, part.FrameSize,
                RestoredNodes.Record(await client.ReadViewAsync(consistency, cancellation))).WithoutSessions;
            chunk.Part.Sessions.Clear();
            yield return (info, chunk with { Totals = info.Totals });
        }
    }

    /// <summary>All parts, in the order of the keys; the last one has no next. The node reads the next part
    /// while the caller works on the current one.</summary>
    /// <param name="client">The store.</param>
    /// <param name="node">The node whose checkpoint it is to be; null for one that is ALIVE, best one that does not
    /// lead.</param>
    /// <param name="consistency">Whether the checkpoint must have every committed write.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="NotDoneException">No node can give it, or it does not answer, or no longer has
    /// the checkpoint.</exception>
    public static async IAsyncEnumerable<(BackupPart Part, StateChunk Chunk)> PartsAsync(
        RecoverKvClient client, string? node, ReadConsistency consistency,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (from, first) = await BeginAsync(client, node, consistency, cancellation);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var (coming, maxBytes) = (Task.FromResult(first), BackupRequest.SmallPart);
        try
        {
            while (coming is not null)
            {
                var part = await coming;
                var chunk = StateCodec.DecodeChunk(part.Part);
                coming = chunk.Next is { } next ? NextAsync(next) : null;
                yield return (part, chunk);
            }
        }
        finally
        {
            await ended.CancelAsync();
            if (coming is not null) await ((Task)coming).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task<BackupPart> NextAsync(StateCursor after)
        {
            var began = Stopwatch.GetTimestamp();
            var part = await AskAsync(client, from, first.At, StateCodec.Encode(after), maxBytes, ended.Token);
            maxBytes = Stopwatch.GetElapsedTime(began) < Quick ? LargePart : BackupRequest.SmallPart;
            return part.At >= 0 ? part : throw new NotDoneException(Gone(from));
        }
    }

    /// <summary>Why a reader has lost its checkpoint.</summary>
    public static string Gone(string node) =>
        $"Node {node} no longer has the checkpoint that was being read; try again. If its disk is short of space, use "
        + "a faster link or a larger quota.disk.";

    /// <summary>Has a node write a checkpoint with all that the sequencer has committed, and reads its first part.
    /// </summary>
    public static async Task<(string Node, BackupPart First)> BeginAsync(
        RecoverKvClient client, string? node, ReadConsistency consistency, CancellationToken cancellation)
    {
        var isStale = consistency == ReadConsistency.Stale;
        var nodes = isStale ? [] : (await client.LedStatusAsync(cancellation)).Nodes;
        var needed = isStale ? 0 : (await ConfirmedSequencerAsync(client, nodes, cancellation))?.AppliedUid
            ?? throw new NotDoneException(
                $"The cluster has no sequencer (leader); check `recoverkv status{client.SpaceArgument}` and try "
                + "again.");
        string[] givers = node is not null ? [node]
            : [.. nodes.Where(n => n.Mode == NodeMode.Alive).OrderBy(n => n.IsSequencer).Select(n => n.Node)];
        NotDoneException? refusal = null;
        foreach (var giver in givers)
        {
            try
            {
                for (var tries = 0; tries < MaxTries; tries++)
                {
                    await client.CheckpointAsync(giver, CheckpointPurpose.Backup, cancellation);
                    var part = await AskAsync(client, giver, -1, default, BackupRequest.SmallPart, cancellation);
                    if (part.At >= needed) return (giver, part);
                    await Task.Delay(CatchUp, cancellation);
                }

                refusal = new NotDoneException(
                    $"Node {giver} has not applied all committed writes yet; try again later.");
            }
            catch (NotDoneException e) when (e is not AccessDeniedException)
            {
                refusal = e;
            }
        }

        throw refusal
            ?? new NotDoneException($"No node is ALIVE; check `recoverkv status{client.SpaceArgument}` and try again.");
    }

    // A sequencer that has been replaced may not know it yet.
    private static async Task<NodeStatus?> ConfirmedSequencerAsync(
        RecoverKvClient client, IReadOnlyList<NodeStatus> nodes, CancellationToken cancellation)
    {
        if (!nodes.Any(node => node.IsSequencer)) return null;
        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, cancellation);
        return nodes.FirstOrDefault(Leads) ?? (await client.LedStatusAsync(cancellation)).Nodes.FirstOrDefault(Leads);

        bool Leads(NodeStatus node) => node.IsSequencer && node.Epoch >= view.Epoch;
    }

    private static async Task<BackupPart> AskAsync(
        RecoverKvClient client, string node, long at, ReadOnlyMemory<byte> after, int maxBytes,
        CancellationToken cancellation) =>
        await client.BackupPartAsync(node, at, after, cancellation, maxBytes)
        ?? throw new NotDoneException($"Node {node} is not responding.");

    /// <summary>All keys with their values, in their order, as they are at one uid.</summary>
    /// <exception cref="NotDoneException">As above.</exception>
    public static async IAsyncEnumerable<ScanItem> ItemsAsync(
        RecoverKvClient client, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var (_, chunk) in PartsAsync(client, null, ReadConsistency.Linearizable, cancellation))
        {
            foreach (var record in chunk.Part.AllKeys) yield return ItemOf(record);
        }
    }

    /// <summary>A key as a scan returns it.</summary>
    public static ScanItem ItemOf(KeyRecord record) =>
        new(new Key(record.Key), new Version(record.Value, record.Fields.Uid), record.Fields.Numbers);
}

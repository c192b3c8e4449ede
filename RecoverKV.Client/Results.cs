using System.Runtime.InteropServices;
using System.Text.Json.Serialization;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>The result of reading a key.</summary>
/// <param name="Version">The value and the uid of the write that stored it, or null if the key does not exist.</param>
/// <param name="Age">Zero for a linearizable read. For a stale read, an upper bound on the age of the data, or null if
/// that is unknown.</param>
public readonly record struct GetResult(Contracts.Version? Version, TimeSpan? Age)
{
    /// <summary>Whether the result may miss writes that were acknowledged before the read began.</summary>
    public bool IsStale => Age != TimeSpan.Zero;

    /// <summary>Whether the key exists.</summary>
    [JsonIgnore]
    public bool Exists => Version is not null;

    /// <summary>The value. It is empty if the key does not exist.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Value => Version?.Value ?? default;

    /// <summary>The value decoded as UTF-8, or null if the key does not exist.</summary>
    public string? Text => Version?.Text;

    /// <summary>
    /// The uid of the write that stored the value, or 0 if the key does not exist. Pass it to a compare-and-set as
    /// <c>expectedUid</c>.
    /// </summary>
    [JsonIgnore]
    public long Uid => Version?.Uid ?? 0;
}

/// <summary>The result of deleting a range.</summary>
/// <param name="Count">The number of keys that were deleted.</param>
/// <param name="Revision">The revision that the deletion created, or the current revision if the range was
/// empty.</param>
/// <param name="Uid">The position of the write in the order of all writes.</param>
/// <param name="CountOmitted">True if the keys were deleted but their number is unknown, and <paramref name="Count"/>
/// is 0: the write was retried after its first response was lost, and the key history has been compacted past
/// it.</param>
public sealed record DeleteResult(long Count, long Revision, long Uid, bool CountOmitted = false);

/// <summary>The result of a committed write.</summary>
/// <param name="Applied">False if a condition failed, in which case nothing was changed.</param>
/// <param name="Uid">The position of the write in the order of all writes.</param>
/// <param name="Previous">For each operation, the version that its key had before the write, or null if the key was
/// absent. The list is empty if the call turned previous versions off or if <paramref name="PreviousOmitted"/> is
/// true.</param>
/// <param name="PreviousOmitted">True if the previous versions were requested but are not available. Either they do not
/// fit into one message together, or they exceed 4 KiB and the write was retried after its first response was lost.
/// Unless the write has hundreds of operations or used <see cref="PutOptions"/>, this implies that at least one of the
/// keys existed.</param>
/// <param name="Revision">The revision that the write created, or the current revision if it changed nothing. It is 0
/// if the node is too old to report revisions.</param>
/// <remarks>
/// Write methods without a <c>returnPrevious</c> or <see cref="PutOptions"/> parameter always request the previous
/// versions. If a response omits them, these methods try to read them from the key history before they return.
/// </remarks>
[method: JsonConstructor]
public sealed record WriteResult(
    bool Applied, long Uid, IReadOnlyList<Contracts.Version?> Previous, bool PreviousOmitted = false,
    long Revision = 0)
{
    /// <summary>Creates a result without a revision.</summary>
    public WriteResult(bool Applied, long Uid, IReadOnlyList<Contracts.Version?> Previous)
        : this(Applied, Uid, Previous, PreviousOmitted: false)
    {
    }

    /// <summary>Deconstructs the result into whether the write was applied, its uid and the previous
    /// versions.</summary>
    public void Deconstruct(out bool Applied, out long Uid, out IReadOnlyList<Contracts.Version?> Previous) =>
        (Applied, Uid, Previous) = (this.Applied, this.Uid, this.Previous);

    /// <summary>How the transaction went, if it was one.</summary>
    internal TransactionOutcome? Transaction { get; init; }
}

/// <summary>The status of the cluster, as far as its nodes could be reached.</summary>
/// <param name="Nodes">All configured nodes. Those that did not respond are <see cref="NodeMode.Dead"/>.</param>
public sealed record ClusterStatus(IReadOnlyList<NodeStatus> Nodes);

/// <summary>
/// Decoded values are slices of the message that brought them. What an application may keep for long must not hold a
/// message of 4 MiB in memory for a value of 10 bytes.
/// </summary>
internal static class Detach
{
    internal static Contracts.Version? Of(Contracts.Version? version) =>
        version is null || OwnsItsMemory(version.Value) ? version : version with { Value = version.Value.ToArray() };

    internal static IReadOnlyList<Contracts.Version?> All(IReadOnlyList<Contracts.Version?> versions)
    {
        if (versions.Count == 0) return [];
        var detached = new Contracts.Version?[versions.Count];
        for (var i = 0; i < detached.Length; i++) detached[i] = Of(versions[i]);
        return detached;
    }

    internal static ScanItem Of(ScanItem item) =>
        new(item.Key.Detach(), OwnsItsMemory(item.Value) ? item.Value : item.Value.ToArray(), item.Uid, item.Numbers);

    internal static KeyValue Of(KeyValue item) => item with
    {
        Key = item.Key.Detach(),
        Value = OwnsItsMemory(item.Value) ? item.Value : item.Value.ToArray(),
    };

    internal static TransactionOutcome? Of(TransactionOutcome? outcome) =>
        outcome is null ? null : outcome with { Outcomes = [.. outcome.Outcomes.Select(Of)] };

    private static OperationOutcome Of(OperationOutcome outcome) =>
        outcome with { Items = [.. outcome.Items.Select(Of)], Transaction = Of(outcome.Transaction) };

    private static bool OwnsItsMemory(ReadOnlyMemory<byte> memory) =>
        memory.IsEmpty
        || MemoryMarshal.TryGetArray(memory, out var segment) && segment.Array!.Length <= memory.Length * 2;
}

using System.Text.Json;
using System.Text.Json.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Client;

/// <summary>What a <see cref="PoolCommand"/> asks for. The numbers are part of the wire format.</summary>
internal enum PoolAction
{
    List = 0,
    Create = 1,
    Update = 2,
    Move = 3,
    Delete = 4,
    Drain = 5,
    Undrain = 6,
    Rebalance = 7,

    /// <summary>Reserves a space. <see cref="Upload"/> and <see cref="FinishRestore"/> follow.</summary>
    BeginRestore = 8,
    Upload = 9,
    FinishRestore = 10,

    /// <summary>Passes a step of a backup to one replica of a space.</summary>
    Backup = 11,

    /// <summary>Asks which spaces need some nodes.</summary>
    CheckStop = 12,

    /// <summary>Moves the replicas off nodes that are about to leave.</summary>
    Vacate = 13,
    Rescue = 14,
    Adopt = 15,

    /// <summary>As <see cref="BeginRestore"/>, in the place of an existing space.</summary>
    BeginReplace = 16,
    DeleteIfArchived = 17,

    /// <summary>Brings a deleted or replaced store back.</summary>
    Undo = 18,

    /// <summary>Asks what <see cref="PoolCommand.Planned"/> would do, and is refused if that would be. A sequencer of
    /// 0.4.0 ignores <see cref="PoolCommand.Store"/>, so this is also refused while a node runs that release.</summary>
    Plan = 19,

    /// <summary>Asks which copies of a store remain after its erasure, or would remain in a dry run.
    /// <see cref="PoolCommand.Nodes"/> had its replicas.</summary>
    FindCopies = 20,
}

/// <summary>The body of a <see cref="PoolRequest"/>. A field that is absent is null or 0.</summary>
/// <param name="Action">What it asks for.</param>
/// <param name="Token">The same in each retry, so that the command takes effect once.</param>
/// <param name="Space">The name of a space.</param>
internal sealed record PoolCommand(PoolAction Action, Guid Token, string? Space = null)
{
    /// <summary>The id of a space that is being created.</summary>
    public Guid SpaceId { get; init; }

    public SpaceOptions? Options { get; init; }

    public string? Administrator { get; init; }

    public byte[]? PasswordHash { get; init; }

    /// <summary>The node to drain, or to move a replica from.</summary>
    public string? Node { get; init; }

    public string[]? Nodes { get; init; }

    /// <summary>The node to move a replica to, or the new name of an orphaned space.</summary>
    public string? To { get; init; }

    /// <summary>Whether the operator vouches that the nodes which do not respond are switched off.</summary>
    public bool IsForced { get; init; }

    public bool IsDryRun { get; init; }

    /// <summary>Whether vacated nodes get no new replicas until they have left the pool.</summary>
    public bool IsLasting { get; init; }

    /// <summary>The action to plan.</summary>
    public PoolAction? Planned { get; init; }

    /// <summary>The <see cref="StoreInfo.Id"/> of the store that the name means, or its first characters.</summary>
    public string? Store { get; init; }

    /// <summary>For an undo, the only live store that may give way, or an empty id for none.</summary>
    public Guid? Displaces { get; init; }

    /// <summary>Whether the deleted or replaced store is not kept.</summary>
    public bool Erases { get; init; }

    /// <summary>A part of a backup, and its position in the file.</summary>
    public byte[]? Data { get; init; }

    public long Offset { get; init; }

    public long Bump { get; init; }

    /// <summary>For a restore, the <see cref="StoreFigures.FileBytes"/> of the backup's data.</summary>
    public long FileBytes { get; init; }

    /// <summary>Whether it changes nothing.</summary>
    internal bool IsQuery => IsDryRun
        || Action is PoolAction.List or PoolAction.Backup or PoolAction.CheckStop or PoolAction.Plan
            or PoolAction.FindCopies;
}

/// <summary>The numbers are part of the wire format.</summary>
internal enum PoolStatus
{
    Done = 0,

    /// <summary>The command is running; ask again.</summary>
    Pending = 1,

    /// <summary>This node cannot change the catalogue now; ask the sequencer again.</summary>
    Retry = 2,
    Refused = 3,
}

/// <summary>The body of a <see cref="PoolReply"/>.</summary>
internal sealed record PoolResult(PoolStatus Status = PoolStatus.Done, string? Text = null)
{
    public SpaceError Error { get; init; }

    public AccessError AccessError { get; init; }

    public IReadOnlyList<SpaceInfo>? Spaces { get; init; }

    public IReadOnlyList<PoolNodeInfo>? Nodes { get; init; }

    /// <summary>For a list; null from a sequencer of 0.5.0.</summary>
    public IReadOnlyList<PoolFault>? Faults { get; init; }

    public IReadOnlyList<SpaceMove>? Moves { get; init; }

    public IReadOnlyList<SpaceRisk>? Risks { get; init; }

    public StorePlan? Plan { get; init; }

    /// <summary>The stores that an undo can bring back: for a list all, and otherwise the one that the command has
    /// removed.</summary>
    public IReadOnlyList<StoreInfo>? Kept { get; init; }

    public IReadOnlyList<string>? Warnings { get; init; }

    public byte[]? Data { get; init; }

    internal static PoolResult Of(PoolReply reply)
    {
        try
        {
            return JsonSerializer.Deserialize(reply.Body.Span, PoolJson.Default.PoolResult)
                ?? throw new JsonException();
        }
        catch (JsonException)
        {
            return new PoolResult(PoolStatus.Retry, "the sequencer sent a malformed response");
        }
    }

    internal PoolReply To(PoolRequest request) =>
        new(request.Id, JsonSerializer.SerializeToUtf8Bytes(this, PoolJson.Default.PoolResult));
}

/// <summary>These messages are rare, and JSON needs neither a hand-written codec nor a dependency.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PoolCommand))]
[JsonSerializable(typeof(PoolResult))]
internal sealed partial class PoolJson : JsonSerializerContext;

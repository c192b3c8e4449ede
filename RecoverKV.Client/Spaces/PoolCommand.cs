using System.Text.Json;
using System.Text.Json.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Client;

/// <summary>A request about key spaces, to the sequencer of the default space. <see cref="PoolWire"/> encodes
/// it.</summary>
internal abstract record PoolCommand
{
    /// <summary>The same in each retry, so that the command takes effect once.</summary>
    public Guid Token { get; init; } = Guid.NewGuid();

    /// <summary>Whether it only says what it would do. It is refused as the real command would be.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Whether it changes nothing.</summary>
    public bool IsQuery => IsDryRun || this is List or CheckStop or Backup or FindCopies;

    /// <summary>Whether the store that it removes is not kept for an undo.</summary>
    public bool IsErasure => this is Delete { Erases: true } or BeginRestore { Erases: true };

    /// <summary>Its name in the audit log and in a summary.</summary>
    public string Verb => this switch
    {
        BeginRestore { Replaces: true } => "replace",
        BeginRestore or FinishRestore => "restore",
        Abandon => "delete",
        _ => GetType().Name.ToLowerInvariant(),
    };

    /// <summary>Asks for one space, or for the whole pool.</summary>
    public sealed record List(string? Space = null) : PoolCommand;

    /// <summary>Asks which spaces need some nodes.</summary>
    public sealed record CheckStop(string[] Nodes) : PoolCommand;

    public sealed record Drain(string Node) : PoolCommand;

    public sealed record Undrain(string Node) : PoolCommand;

    /// <summary>Moves the replicas off nodes that are about to leave. If it is lasting, they get no new replicas until
    /// they have left the pool.</summary>
    public sealed record Vacate(string[] Nodes, bool IsLasting = false) : PoolCommand;

    public sealed record Rebalance : PoolCommand;

    public abstract record OnSpace(string Space) : PoolCommand
    {
        /// <summary>The <see cref="StoreInfo.Id"/> of the store that the name means, or its first characters.</summary>
        public string? Store { get; init; }
    }

    /// <summary>Passes a step of a backup to one replica.</summary>
    public sealed record Backup(string Space, string Node, byte[] Data) : OnSpace(Space);

    /// <summary>Asks which copies of a store remain after its erasure, or would remain in a dry run.</summary>
    public sealed record FindCopies(string Space, string[] Holders) : OnSpace(Space);

    public sealed record Update(string Space, SpaceOptions? Options) : OnSpace(Space);

    public sealed record Move(string Space, string From, string? To = null) : OnSpace(Space);

    public sealed record Delete(string Space, bool Erases = false, bool IfArchived = false) : OnSpace(Space);

    /// <summary>Makes a space with a new id.</summary>
    public abstract record NewSpace(string Space) : OnSpace(Space)
    {
        public Guid SpaceId { get; init; } = Guid.NewGuid();

        /// <summary>Whether it gets the users of its data, although its store has had others since.</summary>
        public bool RestoresUsers { get; init; }
    }

    /// <summary>What the operator chooses for a space that is empty or comes from a backup.</summary>
    public readonly record struct Choices(
        SpaceOptions? Options, string? Administrator = null, byte[]? PasswordHash = null);

    public sealed record Create(string Space, Choices Setup = default) : NewSpace(Space);

    /// <summary>Reserves a space, which may replace the live one of its name. <see cref="Upload"/> follows, and then
    /// <see cref="FinishRestore"/> or <see cref="Abandon"/>.</summary>
    public sealed record BeginRestore(string Space, Choices Setup = default, bool Replaces = false) : NewSpace(Space)
    {
        /// <summary>Whether the operator vouches that the nodes which do not respond are switched off.</summary>
        public bool IsForced { get; init; }

        /// <summary>Whether the replaced store is not kept.</summary>
        public bool Erases { get; init; }

        /// <summary>What is added to the revision and the uid; null leaves that to the pool.</summary>
        public long? Bump { get; init; }

        /// <summary>Whether the leases stay valid in spite of the bump, as in an import.</summary>
        public bool KeepsLeases { get; init; }

        /// <summary>The <see cref="StoreFigures.FileBytes"/> of the backup's data.</summary>
        public long FileBytes { get; init; }
    }

    /// <summary>A part of a backup, and its position in the file.</summary>
    public sealed record Upload(string Space, Guid SpaceId, long Offset, byte[] Data) : OnSpace(Space);

    public sealed record FinishRestore(BeginRestore Begin) : OnSpace(Begin.Space);

    /// <summary>Deletes a space only while it is being created.</summary>
    public sealed record Abandon(string Space, Guid SpaceId) : OnSpace(Space);

    /// <summary>Makes a space from the replicas of another store.</summary>
    public abstract record Revive(string Space) : NewSpace(Space)
    {
        public string? NewName { get; init; }

        /// <summary>The value of <c>--bump-revision</c>; null if it is absent.</summary>
        public long? Bump { get; init; }
    }

    public sealed record Rescue(string Space) : Revive(Space);

    public sealed record Adopt(string Space) : Revive(Space);

    /// <summary>Brings a deleted or replaced store back.</summary>
    /// <param name="Space">Its name.</param>
    /// <param name="IsForced">See <see cref="BeginRestore.IsForced"/>.</param>
    /// <param name="Displaces">The only live store that may give way, or an empty id for none.</param>
    public sealed record Undo(string Space, bool IsForced = false, Guid? Displaces = null) : Revive(Space);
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

    /// <summary>For a list.</summary>
    public IReadOnlyList<PoolFault>? Faults { get; init; }

    public IReadOnlyList<SpaceMove>? Moves { get; init; }

    public IReadOnlyList<SpaceRisk>? Risks { get; init; }

    public StorePlan? Plan { get; init; }

    /// <summary>For an update, the nodes that the space is to have.</summary>
    public IReadOnlyList<string>? Target { get; init; }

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
[JsonSerializable(typeof(PoolWire))]
[JsonSerializable(typeof(PoolResult))]
internal sealed partial class PoolJson : JsonSerializerContext;

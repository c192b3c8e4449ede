using System.Text.Json.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>A request from one node of a pool to another.</summary>
[JsonDerivedType(typeof(Sync), "sync")]
[JsonDerivedType(typeof(Fetch), "fetch")]
[JsonDerivedType(typeof(Locate), "locate")]
[JsonDerivedType(typeof(ListNodes), "listNodes")]
[JsonDerivedType(typeof(HandOver), "handOver")]
[JsonDerivedType(typeof(Upload), "upload")]
[JsonDerivedType(typeof(UploadEmpty), "uploadEmpty")]
[JsonDerivedType(typeof(ReadUsers), "readUsers")]
[JsonDerivedType(typeof(Prepare), "prepare")]
[JsonDerivedType(typeof(Backup), "backup")]
[JsonDerivedType(typeof(Announce), "announce")]
[JsonDerivedType(typeof(Inspect), "inspect")]
[JsonDerivedType(typeof(CompleteArchive), "completeArchive")]
internal abstract record NodeCall
{
    /// <summary>From the controller of this default space: takes its changes, and responds with a report and any later
    /// changes.</summary>
    /// <param name="Cluster">The id of the default space.</param>
    /// <param name="Delta">The changes.</param>
    /// <param name="Adopts">Whether the operator asks the node to leave a pool that is gone.</param>
    /// <param name="Only">The one space about which a report is needed; null for all.</param>
    public sealed record Sync(Guid Cluster, CatalogueDelta Delta, bool Adopts = false, Guid? Only = null) : NodeCall;

    /// <summary>From a node, as NAME@HOST:PORT, that no controller has called for some time.</summary>
    public sealed record Announce(string Node) : NodeCall;

    /// <summary>Asks what is left in the stopped replica of a space.</summary>
    /// <param name="Space">The space.</param>
    /// <param name="View">The newest <see cref="Remains.View"/> of any replica; null if it is not known yet.</param>
    public sealed record Inspect(SpaceRecord Space, byte[]? View) : NodeCall;

    /// <summary>To the sequencer of a space that is about to be deleted. It fails with what is missing.</summary>
    public sealed record CompleteArchive(Guid Space) : NodeCall;

    /// <summary>Asks for the changes after a version.</summary>
    public sealed record Fetch(long Since) : NodeCall;

    /// <summary>Asks how well the node serves a space.</summary>
    public sealed record Locate(Guid Space) : NodeCall;

    /// <summary>Asks for the members and learners of a space. Only its sequencer gives them.</summary>
    public sealed record ListNodes(Guid Space) : NodeCall;

    public sealed record HandOver(Guid Space, string To) : NodeCall;

    /// <summary>A step of a backup by the pool's root.</summary>
    public sealed record Backup(Guid Space, byte[] Data) : NodeCall;

    /// <summary>A part of the backup from which a space is restored.</summary>
    public sealed record Upload(Guid Space, long Offset, byte[] Data) : NodeCall;

    /// <summary>Stands for the upload of a backup without keys.</summary>
    public sealed record UploadEmpty(Guid Space) : NodeCall;

    /// <summary>Asks for the users and roles of a running or stopped replica.</summary>
    public sealed record ReadUsers(SpaceRecord Space) : NodeCall;

    /// <summary>To the first node of a new space: makes it ready for clients.</summary>
    /// <param name="Space">The space.</param>
    /// <param name="Bump">For a restore, what is added to the revision.</param>
    /// <param name="Administrator">The user who gets the role root.</param>
    /// <param name="Hash">Its password hash, if it has a password.</param>
    /// <param name="NeedsAuth">Whether the space must have authentication enabled.</param>
    /// <param name="Creator">The administrator if one is needed and none is named.</param>
    public sealed record Prepare(
        Guid Space, long Bump, string? Administrator, byte[]? Hash, bool NeedsAuth, string? Creator) : NodeCall
    {
        /// <summary>For a restore whose bump depends on the backup: how far the stores of its name have got.</summary>
        public StoreFigures? Reached { get; init; }

        /// <summary>Whether a bump takes the leases from their holders.</summary>
        public bool EndsLeases { get; init; }

        /// <inheritdoc cref="PoolCommand.NewSpace.RestoresUsers"/>
        public bool RestoresUsers { get; init; }

        /// <summary>For a restore, the memory that all its nodes really have, if that is less than its quota.</summary>
        public long? Memory { get; init; }

        /// <summary>For a rescue, the replica that takes the place of a backup.</summary>
        public Inspect? Source { get; init; }

        /// <summary>For a rescue, the disk space for a backup of that replica and for its restore.</summary>
        public long WorkingBytes { get; init; }
    }
}

/// <summary>What is left in a stopped replica.</summary>
/// <param name="Epoch">That of the newest view that it has accepted.</param>
/// <param name="View">That view, as an event of the journal.</param>
/// <param name="Members">The number of members in that view.</param>
/// <param name="Uid">The last of its usable writes.</param>
/// <param name="IsIntact">Whether it is an undamaged member of the newest view, which is not joint.</param>
/// <param name="UsedBytes">The memory that its data needs.</param>
/// <param name="Revision">Its revision.</param>
/// <param name="Keys">The number of its keys.</param>
internal sealed record Remains(
    long Epoch, byte[] View, int Members, long Uid, bool IsIntact, long UsedBytes, long Revision = 0, long Keys = 0)
{
    /// <inheritdoc cref="StoreFigures.FileBytes"/>
    public long FileBytes { get; init; }

    /// <summary>Its users and roles. They are not sent with it.</summary>
    internal AccessState? Users { get; init; }

    internal StoreFigures Figures => new(Uid, Revision, Keys, UsedBytes) { FileBytes = FileBytes };
}

/// <summary>How well a node serves a space. The numbers are part of the wire format.</summary>
internal enum Service
{
    None = 0,

    /// <summary>Its replica serves, but is going to be removed.</summary>
    Leaving = 1,
    Full = 2,
}

/// <summary>The response to a <see cref="NodeCall"/>, with the fields that it asks for.</summary>
internal sealed record NodeResponse(string? Failure = null, SpaceError Error = SpaceError.Invalid)
{
    public NodeReport? Report { get; init; }

    /// <summary>Whether the report has no orphans, and only the replica that was asked for.</summary>
    public bool IsPartial { get; init; }

    public CatalogueDelta? Delta { get; init; }

    /// <summary>For a controller without a catalogue: the node's copy of that of another default space.</summary>
    public CatalogueDelta? Former { get; init; }

    public Remains? Remains { get; init; }

    public AccessRecord[]? Users { get; init; }

    /// <summary>For a failure to read the users: whether the node has files that may contain them.</summary>
    public bool HasReplica { get; init; }

    /// <summary>The first replica of a space that is ready to open.</summary>
    public ReplicaReport? Replica { get; init; }

    /// <summary>With it, the earlier store of its name that its backup belongs to; empty if there is none.</summary>
    public Guid Predecessor { get; init; }

    /// <summary>With it, what the operator should know.</summary>
    public string? Warning { get; init; }

    public Service Service { get; init; }

    /// <summary>The data and key history of the located replica; null unless it is in-sync.</summary>
    public long? Memory { get; init; }

    public string[]? Nodes { get; init; }

    public byte[]? Data { get; init; }

    /// <exception cref="SpaceException">The call has failed.</exception>
    public NodeResponse OrThrow() => Failure is null ? this : throw new SpaceException(Error, Failure);
}

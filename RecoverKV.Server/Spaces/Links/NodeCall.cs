using System.Text.Json;
using System.Text.Json.Serialization;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>A request from one node of a pool to another.</summary>
[JsonDerivedType(typeof(Sync), "sync")]
[JsonDerivedType(typeof(Fetch), "fetch")]
[JsonDerivedType(typeof(Locate), "locate")]
[JsonDerivedType(typeof(ListNodes), "listNodes")]
[JsonDerivedType(typeof(HandOver), "handOver")]
[JsonDerivedType(typeof(Upload), "upload")]
[JsonDerivedType(typeof(Prepare), "prepare")]
[JsonDerivedType(typeof(Backup), "backup")]
internal abstract record NodeCall
{
    /// <summary>For calls, and for the catalogue on disk.</summary>
    public static JsonSerializerOptions Json { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        RespectNullableAnnotations = true,
    };

    /// <summary>From the controller of this default space: takes its changes, and responds with a report and any later
    /// changes.</summary>
    public sealed record Sync(Guid Cluster, CatalogueDelta Delta) : NodeCall;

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

    /// <summary>To the first node of a new space: makes it ready for clients.</summary>
    /// <param name="Space">The space.</param>
    /// <param name="Bump">For a restore, what is added to the revision.</param>
    /// <param name="Administrator">The user who gets the role root.</param>
    /// <param name="Hash">Its password hash, if it has a password.</param>
    /// <param name="NeedsAuth">Whether the space must have authentication enabled.</param>
    /// <param name="Creator">The administrator if one is needed and none is named.</param>
    public sealed record Prepare(
        Guid Space, long Bump, string? Administrator, byte[]? Hash, bool NeedsAuth, string? Creator) : NodeCall;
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

    public CatalogueDelta? Delta { get; init; }

    public Service Service { get; init; }

    public string[]? Nodes { get; init; }

    public byte[]? Data { get; init; }

    /// <exception cref="SpaceException">The call has failed.</exception>
    public NodeResponse OrThrow() => Failure is null ? this : throw new SpaceException(Error, Failure);
}

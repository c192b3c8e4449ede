using Akka.Actor;
using Akka.Actor.Setup;

namespace RecoverKV.Actors.Gateway;

/// <summary>What a node must know about the code that runs it. It reaches the actors through the setup of their
/// system.</summary>
internal sealed class NodeHost : Setup
{
    /// <summary>That of a node without fronts.</summary>
    public static NodeHost None { get; } = new();

    /// <summary>Whether etcd's API is served, so that the node may advertise it.</summary>
    public bool ServesEtcd { get; init; }

    /// <summary>The URL of the web console that the node advertises; null if there is none.</summary>
    public string? ConsoleUrl { get; init; }

    /// <summary>The address of the store actor that the node advertises; null if there is none.</summary>
    public string? ActorPath { get; init; }

    /// <summary>The fronts with their addresses, for the log.</summary>
    public IReadOnlyList<string> Fronts { get; init; } = [];

    /// <summary>For the default space: serves the other key spaces. Null if the node has none.</summary>
    public ISpaceRouter? Spaces { get; init; }

    /// <summary>The key space that the replica belongs to.</summary>
    public ISpaceHost Space { get; init; } = new Standalone();

    /// <summary>How the replica runs.</summary>
    public SpaceRuntime Runtime { get; init; } = SpaceRuntime.OfDefault;

    /// <summary>Carries out an injected crash. It is called on the node's strand, and must not block.</summary>
    public Action Crash { get; init; } = UncleanExit.Now;

    public static NodeHost Of(ActorSystem system) => system.Settings.Setup.Get<NodeHost>().GetOrElse(None);

    private sealed class Standalone : ISpaceHost;
}

using System.Security.Cryptography;
using Akka.Actor;
using Akka.Actor.Setup;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>
/// The settings and credentials that a node's connections use. It is passed to the actor system at creation.
/// </summary>
/// <param name="settings">The node's settings.</param>
/// <param name="credentials">Its certificates, if they have been read already.</param>
internal sealed class ListenerContext(NodeSettings settings, NodeCredentials? credentials = null) : Setup
{
    // Peers try again within seconds.
    private const long Recent = 15_000;
    private readonly Lazy<byte[]> _secret = ClusterSecret.Of(settings);
    private Refusing? _refusal;
    private readonly TaskCompletionSource<IActorRef> _gateway = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>That of an actor system; null if it was given none.</summary>
    public static ListenerContext? Of(ActorSystem system) =>
        system.Settings.Setup.Get<ListenerContext>() is { HasValue: true } context ? context.Value : null;

    /// <summary>The node's settings.</summary>
    public NodeSettings Settings => settings;

    /// <summary>This node's id.</summary>
    public string Self => settings.Self.Node.Name;

    /// <summary>Whom clients talk to, once it is there.</summary>
    public Task<IActorRef> Gateway => _gateway.Task;

    /// <summary>Completed by the transport when it no longer accepts connections, with the cause if it has one.
    /// </summary>
    public TaskCompletionSource<Exception?> Closed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The cluster's secret. It is empty where certificates authenticate nodes, and in a single node that
    /// accepts no peers.</summary>
    public byte[] Secret => _secret.Value;

    /// <summary>What this node says about itself to a peer that knows only its address.</summary>
    public Func<NodeIdentity> Identity { get; set; } = () => new NodeIdentity(settings.Self);

    /// <summary>Why the node has not joined its cluster yet; null if it is not joining.</summary>
    public string? JoinProblem { get; set; }

    /// <summary>Whether a node outside <c>recoverkv.members</c> has asked for this one by name.</summary>
    public bool IsSoughtByStranger { get; set; }

    /// <summary>The members of the pool, for the node's status.</summary>
    public IReadOnlyList<PoolMember> Pool { get; set; } = [];

    /// <summary>Takes the incoming connections of the pool, each with the peer's id; null while the pool's actor system
    /// is not running.</summary>
    public Action<PeerConnection, string>? AcceptForPool { get; set; }

    /// <summary>What connections are encrypted with; null if they are not.</summary>
    public NodeCredentials? Tls { get; } = credentials ?? NodeCredentials.Of(settings);

    /// <inheritdoc cref="NodeHost.Spaces"/>
    public ISpaceRouter? Spaces { get; init; }

    /// <summary>Resolves the host names of this node and its peers.</summary>
    public NameResolver Resolver { get; init; } = NameResolver.System;

    /// <summary>The membership, as the replica knows it.</summary>
    public MembershipFeed Membership { get; } = new();

    /// <summary>The addresses of the other nodes.</summary>
    public PeerDirectory Peers { get; } = new(settings.Members);

    /// <summary>The peers that this node cannot connect to.</summary>
    public UnreachablePeers Unreachable { get; } = new(static () => Environment.TickCount64);

    /// <summary>Which connections the default space has with a peer.</summary>
    public Func<string, (bool Outgoing, bool Incoming)> LinksWith { get; set; } = static _ => default;

    /// <summary>The extra time that connections with slow peers get.</summary>
    public ConnectDelays Delays { get; } = new();

    /// <summary>Shared by the connections of all key spaces.</summary>
    public FrameArrivals Arrivals { get; } = new();

    /// <summary>The largest frame.</summary>
    public int FrameSize => settings.FrameSize;

    /// <summary>Why a peer was refused, or refused this node, of late; null if none did.</summary>
    public string? Refusal =>
        Volatile.Read(ref _refusal) is { } last && Environment.TickCount64 - last.At < Recent ? last.Text : null;

    /// <summary>A peer was refused, or refused this node.</summary>
    public void Refused(string why) =>
        Volatile.Write(ref _refusal, new Refusing(Printable.Excerpt(why, 500), Environment.TickCount64));

    /// <summary>The gateway is there.</summary>
    public void Open(IActorRef gateway) => _gateway.TrySetResult(gateway);

    /// <summary>The known node of this id; null if there is none.</summary>
    public Member? Find(string node) => Peers.Find(node);

    /// <summary>The known node at this address; null if there is none.</summary>
    public Member? Find(string host, int port) => Peers.Find(host, port);

    /// <summary>What keeps the node from its peers, in one line; null if nothing does.</summary>
    public string? DescribeProblems() =>
        (Identity().Standing == NodeStanding.Waiting ? JoinProblem : null) ?? Unreachable.Describe(Peers.IsExpected);

    private sealed record Refusing(string Text, long At);

    /// <summary>What only who knows the secret can say about this greeting. Both nonces are in it, so that it is good
    /// once, and which side says it, so that it cannot be sent back.</summary>
    public byte[] Proof(
        bool accepts, HandshakeRequest request, ReadOnlyMemory<byte> nonce, ReadOnlyMemory<byte> identity = default)
    {
        using var hash = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, Secret);
        hash.AppendData(accepts ? "recoverkv accepts"u8 : "recoverkv connects"u8);
        // All of it, with the length of each part.
        hash.AppendData(request.Encode());
        hash.AppendData(nonce.Span);
        hash.AppendData(identity.Span);
        return hash.GetHashAndReset();
    }
}

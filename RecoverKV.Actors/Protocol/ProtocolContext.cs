using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Membership;
using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>What all parts of a replica, or of a sequencer, have in common: the options, the time of the current input,
/// and the list of effects. A replica and a sequencer each have their own. Not thread-safe.</summary>
/// <param name="options">The options.</param>
internal sealed class ProtocolContext(ProtocolOptions options)
{
    private readonly Queue<PeerMessage> _toSelf = new();

    /// <summary>The options.</summary>
    public ProtocolOptions Options { get; } = options;

    /// <summary>This node's replica.</summary>
    public MemberId Self { get; } = options.Self;

    /// <summary>R15: all nodes, this one included unless it was removed. They are the configured ones until a view has
    /// a roster.</summary>
    public NodeId[] Nodes { get; private set; } = options.Nodes;

    /// <summary>R15: the limits of requests, likewise.</summary>
    public RequestLimits Limits { get; private set; } = options.RequestLimits;

    /// <summary>The local monotonic clock at the current input.</summary>
    public TimeSpan Now { get; set; }

    /// <summary>R12: null if the host neither delays a first view nor knows how a cluster was founded.</summary>
    public IFounding? Founding { get; set; }

    /// <summary>When the replica began to take part.</summary>
    public TimeSpan StartedAt { get; set; }

    /// <summary>The time limits of the current input. Only <see cref="ReplicaCore"/> computes them, and a sequencer
    /// gets those of its replica.</summary>
    public TimeLimits Timing { get; set; } = new(options);

    /// <summary>R18: whether other nodes may still be starting their replicas, if all have started together.</summary>
    public bool IsStarting => Now - StartedAt < 10 * Options.Lease;

    /// <summary>What the host must carry out.</summary>
    public List<Effect> Effects { get; } = [];

    /// <summary>The pages among them.</summary>
    public PageBudget Pages { get; } = new();

    /// <inheritdoc cref="INodeLiveness.AliveFor"/>
    public TimeSpan AliveFor(NodeId node) => Options.Liveness?.AliveFor(node) ?? TimeSpan.Zero;

    /// <summary>R18: whether a node is known to be alive, whatever its replica does.</summary>
    public bool IsAlive(NodeId node) => AliveFor(node) > TimeSpan.Zero;

    /// <inheritdoc cref="ProtocolOptions.IsDelivering"/>
    public bool IsDelivering(NodeId node) => Options.IsDelivering?.Invoke(node) == true;

    /// <summary>Takes the nodes and the limits from the view that is accepted or led.</summary>
    public void Follow(View view) => (Nodes, Limits) = view.Roster is { } roster
        ? ([.. roster.Named], roster.Limits(Options))
        : (Options.Nodes, Options.RequestLimits);

    /// <summary>Adds an effect.</summary>
    public void Emit(Effect effect) => Effects.Add(effect);

    /// <summary>Asks the host to log an event.</summary>
    public void Log(LogEventType type, string text) =>
        Emit(type.IsProblem ? new Effect.Warning(type, text) : new Effect.Notice(type, text));

    /// <summary>Sends a message to a node. A replica handles its messages to itself at the end of the input, like those
    /// of any other.</summary>
    public void Send(NodeId to, PeerMessage message)
    {
        if (to == Self.Node) _toSelf.Enqueue(message);
        else Emit(new Effect.Send(to, message));
    }

    /// <summary>Sends a message to every node but this one.</summary>
    public void SendToOthers(PeerMessage message)
    {
        foreach (var node in Nodes)
            if (node != Self.Node) Send(node, message);
    }

    /// <summary>The oldest message that the replica has sent to itself; null if there is none.</summary>
    public PeerMessage? TakeOwnMessage() => _toSelf.TryDequeue(out var message) ? message : null;

    /// <summary>For a sequencer: sends a message to the replica of any node, its own included.</summary>
    public void Replicate(NodeId to, PeerMessage message)
    {
        if (to == Self.Node) TellReplica(new SequencerOutput.Replicate(message));
        else Send(to, message);
    }

    /// <summary>For a sequencer: sends a message to the replica of its own node.</summary>
    public void TellReplica(SequencerOutput message) => Emit(new Effect.ToReplica(message));

    /// <summary>Answers a write without a result.</summary>
    public void Refuse(ICaller caller, WriteRequest request, WriteStatus status, string? reason = null) =>
        Emit(new Effect.AnswerWrite(caller, new WriteAnswer(request.Session, request.Number, status, 0, [], reason)));

    /// <summary>Tells a client that this node is not the sequencer, unless a write is invalid anyway.</summary>
    public void RedirectWrites(ICaller caller, IReadOnlyList<WriteRequest> requests)
    {
        foreach (var request in requests.Items())
        {
            var invalid = Limits.Check(request);
            Refuse(caller, request, invalid is null ? WriteStatus.NotSequencer : WriteStatus.Invalid, invalid);
        }
    }
}

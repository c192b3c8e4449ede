using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>Several cores in simulated time, by default with links and disks that have no delay. n1 to n<c>members</c>
/// form the cluster, and the others wait to be added.</summary>
internal sealed partial class LinkedCores
{
    private readonly CoreKit[] _kits;
    private readonly Queue<(int DueAt, long Fact)>[] _unsynced;
    private readonly PriorityQueue<(int From, Header Header, PeerMessage Message), (int DueAt, long Number)> _sent =
        new();

    // The responses to Bob. Ann is the background load, so her responses are ignored.
    private readonly Queue<Effect> _answers = new();
    private readonly HashSet<int> _applyMore = [];
    private long _messages;
    private long _session;
    private long _writes;
    private bool _keepsWriting;

    public LinkedCores(
        int members, int waiting = 0, int? toleratedDelay = null, int lease = 1000,
        Func<ProtocolOptions, ProtocolOptions>? change = null)
    {
        _unsynced = [.. Enumerable.Range(1, members + waiting).Select(_ => new Queue<(int, long)>())];
        _kits =
        [
            .. Enumerable.Range(1, members + waiting).Select(node => CoreKit.Start(node, members, [], options =>
            {
                NodeId[] nodes = node <= members ? options.Nodes : [Node(node)];
                return (change?.Invoke(options) ?? options) with
                {
                    Nodes = nodes,
                    IsJoining = node > members,
                    Addresses = nodes.ToDictionary(n => n, n => $"{n}:1"),
                    NewCluster = Guid.NewGuid(),
                    Lease = Ms(lease),
                    ToleratedDelay = toleratedDelay is { } delay ? Ms(delay) : options.ToleratedDelay,
                };
            })),
        ];
        Wait(2000);
        Assert.Equal(1, Sequencer);
    }

    /// <summary>How many messages the nodes have sent.</summary>
    public long Messages => _messages;

    /// <summary>How many milliseconds a call may take.</summary>
    public int Patience { get; set; } = 5000;

    /// <summary>The nodes that neither send nor receive. Their clocks go on.</summary>
    public HashSet<int> CutOff { get; } = [];

    /// <summary>Changes a message on its way; null loses it.</summary>
    public Func<Header, PeerMessage, PeerMessage?> Tamper { get; set; } = (_, message) => message;

    /// <summary>How many milliseconds a message takes from one node to another.</summary>
    public Func<int, int, int> Delay { get; set; } = (_, _) => 0;

    /// <summary>How many milliseconds a node's disk takes for a write.</summary>
    public Func<int, int> DiskDelay { get; set; } = _ => 0;

    /// <summary>Whether a node's process is paused now. Its messages wait for it.</summary>
    public Func<int, bool> IsPaused { get; set; } = _ => false;

    /// <summary>Whether a node's host ticks it now.</summary>
    public Func<int, bool> Ticks { get; set; } = _ => true;

    /// <summary>The milliseconds since the start.</summary>
    public int Time { get; private set; }

    /// <summary>The views that have been active.</summary>
    public List<View> Views { get; } = [];

    /// <summary>The in-sync set of the last active view.</summary>
    public string InSync => string.Join(' ', Views[^1].InSync);

    public CoreKit this[int node] => _kits[node - 1];

    /// <summary>The node that leads, of those that are not cut off.</summary>
    public int Sequencer =>
        Enumerable.Range(1, _kits.Length).Single(node => !CutOff.Contains(node) && this[node].Core.HasSequencer);

    public View View => this[Sequencer].Core.View;

    public string Members => string.Join(' ', View.Members.Select(member => member.Node));

    public string Learners => string.Join(' ', View.Learners.Select(learner => learner.Node));

    /// <summary>The read mode and the short times that a node has by default.</summary>
    public static ProtocolOptions OfNode(ProtocolOptions options) =>
        OfLeasingNode(options) with { ReadsByMajority = true };

    /// <summary>Those of a node with <c>read-mode = lease</c>.</summary>
    public static ProtocolOptions OfLeasingNode(ProtocolOptions options) =>
        options with { ShortLease = Ms(100), DropAfter = Ms(100), Seed = (ulong)options.Self.Node.Name[^1] };

    /// <summary>Three such nodes, which have been taking writes for a while.</summary>
    public static LinkedCores Writing(bool hasLeases = false)
    {
        var cluster = new LinkedCores(3, change: hasLeases ? OfLeasingNode : OfNode);
        cluster.Put("k");
        cluster.KeepWriting();
        cluster.Wait(10_000);
        return cluster;
    }

    /// <summary>A request against the current membership.</summary>
    public MembershipRequest Request(MembershipAction action, string node = "", string? address = null) =>
        new(1, action) { Node = node, Address = address ?? $"{node}:1", Version = View.Roster?.Version ?? 0 };

    public MembershipVerdict Ask(MembershipAction action, string node = "", string? address = null) =>
        Ask(Request(action, node, address));

    /// <summary>Repeats a request until it has a final answer, as a client does.</summary>
    public MembershipVerdict Ask(MembershipRequest request)
    {
        for (var waited = 0; waited < 5000; waited += 10, Wait(10))
        {
            var verdict = AskOnce(request);
            if (verdict.Status is not (MembershipStatus.Pending or MembershipStatus.NotSequencer)) return verdict;
        }

        throw new InvalidOperationException($"no answer to {request}");
    }

    public MembershipVerdict AskOnce(MembershipRequest request)
    {
        var (node, kit) = (Sequencer, this[Sequencer]);
        var verdict = kit.Core.ChangeMembership(kit.Now, request);
        CarryOut(node, kit.Take());
        return verdict;
    }

    /// <summary>Writes a key at the sequencer, and returns after how many milliseconds that was done.</summary>
    public int Put(string key)
    {
        if (_session == 0) _session = Commit(WriteRequestCodec.Create(0, 1, 0, [])).Uid;
        var start = Time;
        Commit(NextWrite(key));
        return Time - start;
    }

    /// <summary>From now on, a write arrives at the sequencer every 100 ms.</summary>
    public void KeepWriting()
    {
        Put("load");
        _keepsWriting = true;
    }

    /// <summary>Whether a linearizable read at this node finds the key.</summary>
    public bool Finds(int node, string key)
    {
        CarryOut(node, this[node].Read(Bob, key));
        var answer = Await<Effect.AnswerRead>().Answer;
        Assert.Equal((ReadStatus.Done, 0L), (answer.Status, answer.AgeMilliseconds));
        return answer.Versions[0] is not null;
    }

    /// <summary>The node crashes and starts again at once.</summary>
    public void Restart(int node)
    {
        _kits[node - 1] = this[node].Crash();
        _unsynced[node - 1].Clear();
    }

    /// <summary>The node starts again with an empty disk, as its next incarnation.</summary>
    public void Wipe(int node)
    {
        var options = this[node].Core.Options with { Self = Member(node, incarnation: 1) };
        _kits[node - 1] = CoreKit.Start(node, options.Nodes.Length, [], _ => options);
        _unsynced[node - 1].Clear();
    }

    /// <summary>Time passes until the condition holds, which it must within this many milliseconds.</summary>
    public void Until(Func<bool> condition, int within)
    {
        for (var end = Time + within; !condition(); Wait(10))
            Assert.True(Time < end, $"not within {within} ms; the last views are {string.Join(", ", Views.TakeLast(6))}");
    }

    /// <summary>Time passes without a view change.</summary>
    public void StaysInView(int milliseconds)
    {
        var view = View;
        Wait(milliseconds);
        Assert.Equal(view.ToString(), Views[^1].ToString());
        Assert.Equal(view.Epoch, this[Sequencer].Core.PromisedEpoch);
    }

    /// <summary>Time passes, with a tick every 10 ms.</summary>
    public void Wait(int milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            Time += 10;
            for (var node = 1; node <= _kits.Length; node++) Step(node);
            while (_sent.TryPeek(out _, out var next) && next.DueAt <= Time) Deliver(_sent.Dequeue(), next.Number);
        }
    }

    private WriteRequest NextWrite(string key) =>
        WriteRequestCodec.Create(_session, ++_writes, _writes, [Given.Put(key, "v")]);

    private WriteAnswer Commit(WriteRequest request)
    {
        CarryOut(Sequencer, this[Sequencer].Submit(Bob, request));
        var answer = Await<Effect.AnswerWrite>().Answer;
        Assert.Equal(WriteStatus.Done, answer.Status);
        return answer;
    }

    private T Await<T>() where T : Effect
    {
        Until(() => _answers.Count > 0, Patience);
        return Assert.IsType<T>(_answers.Dequeue());
    }

    private void Step(int node)
    {
        var kit = this[node];
        kit.Later(10);
        if (IsPaused(node)) return;
        Sync(node);
        if (_applyMore.Remove(node)) CarryOut(node, kit.ApplyMore());
        if (Ticks(node)) CarryOut(node, kit.Tick());
        if (_keepsWriting && Time % 100 == 0 && kit.Core.IsSequencer)
            CarryOut(node, kit.Submit(Ann, NextWrite("load")));
    }

    private void Deliver((int From, Header Header, PeerMessage Message) sent, long number)
    {
        var to = NumberOf(sent.Header.To);
        if (to == 0 || CutOff.Contains(to) || CutOff.Contains(sent.From)) return;
        if (IsPaused(to)) _sent.Enqueue(sent, (Time + 10, number));
        else if (Tamper(sent.Header, sent.Message) is { } delivered)
            CarryOut(to, this[to].Receive(sent.Header, delivered));
    }

    private void CarryOut(int node, Effect[] effects)
    {
        var core = this[node].Core;
        if (core.IsSequencer && (Views.Count == 0 || core.View.Epoch > Views[^1].Epoch)) Views.Add(core.View);
        foreach (var effect in effects)
        {
            if (effect is Effect.Send send)
            {
                var dueAt = Time + Delay(node, NumberOf(send.To));
                _sent.Enqueue((node, core.HeaderTo(send.To), send.Message), (dueAt, ++_messages));
            }
            else if (effect is Effect.Journal journal)
                _unsynced[node - 1].Enqueue((Time + DiskDelay(node), journal.Number));
            else if (effect is Effect.ApplyMore) _applyMore.Add(node);
            else if (Bob.Equals((effect as Effect.AnswerRead)?.Caller ?? (effect as Effect.AnswerWrite)?.Caller))
                _answers.Enqueue(effect);
            else KeepResponse(effect);
        }

        Sync(node);
    }

    private void Sync(int node)
    {
        var (unsynced, durable) = (_unsynced[node - 1], 0L);
        while (unsynced.TryPeek(out var next) && next.DueAt <= Time) durable = unsynced.Dequeue().Fact;
        if (durable > 0) CarryOut(node, this[node].DiskReaches(durable));
    }

    private int NumberOf(NodeId node) => Array.FindIndex(_kits, kit => kit.Core.Options.Self.Node == node) + 1;
}

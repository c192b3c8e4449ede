using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

// The steps of scripts: messages that arrive late, and calls that may get no response.
internal sealed partial class LinkedCores
{
    private readonly List<Effect> _responses = [];
    private long _calls;

    private Caller Cid { get; } = new("Cid");

    public sealed record Packet(int From, int To, Header Header, PeerMessage Message);

    /// <summary>From now on these messages, and no others, go to the returned list instead of their receiver.</summary>
    public List<Packet> Hold(Func<Packet, bool> isHeld) => Record(isHeld, isHeld);

    /// <summary>From now on these messages are copied to the returned list.</summary>
    public List<Packet> Record(Func<Packet, bool> isRecorded, Func<Packet, bool>? isLost = null)
    {
        var packets = new List<Packet>();
        Tamper = (header, message) =>
        {
            var packet = new Packet(NumberOf(header.From.Node), NumberOf(header.To), header, message);
            if (isRecorded(packet)) packets.Add(packet);
            return isLost?.Invoke(packet) == true ? null : message;
        };
        return packets;
    }

    /// <summary>Later messages arrive again, except at nodes that are cut off.</summary>
    public void StopHolding() => Tamper = (_, message) => message;

    /// <summary>The message arrives now, even if a node is cut off.</summary>
    public void Deliver(Packet packet) => CarryOut(packet.To, this[packet.To].Receive(packet.Header, packet.Message));

    /// <summary>Calls a core with its clock, and carries out the effects.</summary>
    public void Input(int node, Action<ReplicaCore, TimeSpan> input)
    {
        input(this[node].Core, this[node].Now);
        CarryOut(node, this[node].Take());
    }

    /// <summary>A restart that may change the disk or the settings.</summary>
    public void RestartWith(int node, Fact[]? disk = null, Func<ProtocolOptions, ProtocolOptions>? change = null)
    {
        var core = this[node].Core;
        var options = (change?.Invoke(core.Options) ?? core.Options) with { Run = core.Options.Run + 1 };
        _kits[node - 1] = CoreKit.Start(node, options.Nodes.Length, disk ?? this[node].OnDisk, _ => options);
        _unsynced[node - 1].Clear();
    }

    public void Until(Func<bool> condition) => Until(condition, Patience);

    /// <summary>Time passes until the condition holds, or for this many milliseconds.</summary>
    public bool Reaches(Func<bool> condition, int within)
    {
        for (var end = Time + within; !condition() && Time < end;) Wait(10);
        return condition();
    }

    public void UntilNextView()
    {
        var before = Views.Count;
        Until(() => Views.Count > before);
    }

    /// <summary>The sequencer is cut off, and the others elect its successor.</summary>
    public void FailOver()
    {
        CutOff.Add(Sequencer);
        UntilNextView();
    }

    /// <summary>These peers notice that their connections to the node have ended.</summary>
    public void Disconnect(int node, params IEnumerable<int> peers)
    {
        foreach (var peer in peers) Input(peer, (core, now) => core.Disconnected(now, Node(node)));
    }

    /// <summary>To the others, the node's process has died. It may still answer its own clients.</summary>
    public void Sever(int node)
    {
        CutOff.Add(node);
        Disconnect(node, Enumerable.Range(1, _kits.Length).Except(CutOff));
    }

    /// <summary>The sequencer asks its replica for another view with the same in-sync set.</summary>
    public void BeginViewChange() =>
        Input(Sequencer, (core, now) => core.Receive(now, new SequencerOutput.ChangeView(View.Epoch, View.InSync, 0)));

    /// <summary>The node becomes so distant that it leaves the in-sync set. It still follows.</summary>
    public void MoveAway(int node)
    {
        Delay = (from, to) => from == node || to == node ? 40 : 0;
        Until(() => !this[node].Core.View.InSync.Contains(Node(node)), within: 30_000);
        Until(() => this[node].Core.Serves(this[node].Now));
    }

    public bool HasReadLease(int node) => this[node].Core.HasReadLease(this[node].Now);

    /// <summary>Submits the commands together at the sequencer, and returns the last request.</summary>
    public WriteRequest Begin(params Command[] commands)
    {
        if (_session == 0) Put("first");
        WriteRequest[] requests =
            [.. commands.Select(command => WriteRequestCodec.Create(_session, ++_writes, 0, [], command: command))];
        Submit(requests);
        return requests[^1];
    }

    public void Submit(params WriteRequest[] requests) => CarryOut(Sequencer, this[Sequencer].Submit(Cid, requests));

    public void Execute(Command command) => Assert.Equal(WriteStatus.Done, ResponseTo(Begin(command)).Status);

    public WriteAnswer ResponseTo(WriteRequest request)
    {
        WriteAnswer? Find() => Responses<Effect.AnswerWrite>().Select(effect => effect.Answer)
            .FirstOrDefault(answer => answer.Number == request.Number && answer.Status != WriteStatus.NotSequencer);
        Until(() => Find() is not null);
        return Find()!;
    }

    /// <summary>Begins a linearizable read. The function returns its response, once there is one.</summary>
    public Func<ReadAnswer?> BeginRead(int node, string key)
    {
        var id = ++_calls;
        CarryOut(node, this[node].Read(Cid, key, id));
        return () => Responses<Effect.AnswerRead>().SingleOrDefault(effect => effect.Answer.Id == id)?.Answer;
    }

    /// <summary>Begins a keep-alive. The function returns its response, once there is one.</summary>
    public Func<LeaseReply?> BeginKeepAlive(int node, long lease) => Begin(node, LeaseQuestion.KeepAlive, lease);

    public Func<LeaseReply?> Begin(int node, LeaseQuestion question, long lease)
    {
        var id = ++_calls;
        Input(node, (core, now) => core.Ask(now, Cid, new LeaseRequest(id, question, [lease])));
        return () => Responses<Effect.AnswerLeases>().SingleOrDefault(effect => effect.Reply.Id == id)?.Reply;
    }

    /// <summary>The responses to the calls of this file, and those of watches.</summary>
    public IEnumerable<T> Responses<T>() where T : Effect => _responses.OfType<T>();

    private void KeepResponse(Effect effect)
    {
        if (effect is Effect.AnswerRead or Effect.AnswerLeases or Effect.AnswerWatch
            || Cid.Equals((effect as Effect.AnswerWrite)?.Caller))
            _responses.Add(effect);
    }
}

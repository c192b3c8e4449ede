using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>n1 as the leader of view 2 of three nodes, for a spec that decides when the messages
/// between its replica and its sequencer are delivered. Each step returns the effects that leave the
/// node.</summary>
internal sealed class SplitKit
{
    private readonly Queue<SequencerInput> _toSequencer = new();
    private readonly Queue<SequencerOutput> _toReplica = new();
    private readonly Sequencer _sequencer;

    /// <summary>The entries 1..<paramref name="log"/> are committed, and the members are in service.</summary>
    public SplitKit(long log, Func<ProtocolOptions, ProtocolOptions>? options = null)
        : this(log, log, options)
    {
        AcknowledgeHeartbeats(Settle(), log);
        Wait(10);
        Settle();
    }

    /// <summary>The view has just become active, which the sequencer has yet to hear.</summary>
    public SplitKit(long log, long committed, Func<ProtocolOptions, ProtocolOptions>? options = null)
    {
        var before = View1();
        Replica = CoreKit.Start(1, 3, Journal(before, Batch(1, 1, log)), options);
        Replica.LeavesSequencerToSpec = true;
        _sequencer = new Sequencer(Replica.Core.Options);
        Replica.WaitFor(Sends<Canvass>);
        MemberId[] others = [Member(2), Member(3)];
        Route(Replica.Succeed(2, others, others, before, log, committed));
    }

    public CoreKit Replica { get; }

    /// <summary>Writes from the gateway.</summary>
    public Effect[] Submit(Caller caller, params WriteRequest[] requests)
    {
        _sequencer.Submit(Replica.Now, caller, requests);
        return TakeSequencers();
    }

    /// <summary>A message from another node, which reaches the sequencer at once if it is for it.</summary>
    public Effect[] Receive(int from, PeerMessage message) =>
        [.. Route(Replica.Receive(from, message)), .. ToSequencer()];

    /// <summary>The replica's disk and both other members have everything up to this uid, and the sequencer hears of
    /// it.</summary>
    public Effect[] AllAcknowledge(long uid) =>
        [.. Route(Replica.DiskCatchesUp()), .. Receive(2, Appended(2, uid)), .. Receive(3, Appended(2, uid))];

    /// <summary>The other members acknowledge the heartbeats among the effects.</summary>
    public void AcknowledgeHeartbeats(Effect[] effects, long contiguous)
    {
        foreach (var node in new[] { 2, 3 })
        {
            foreach (var heartbeat in effects.SentTo(node).OfType<Heartbeat>())
                Receive(node, Ack(Replica, 2, heartbeat.Round, contiguous));
        }
    }

    /// <summary>Time passes, and only the sequencer gets a tick.</summary>
    public Effect[] Wait(int milliseconds)
    {
        Replica.Later(milliseconds);
        _sequencer.Tick(Replica.Now);
        return TakeSequencers();
    }

    /// <summary>Delivers what waits for the sequencer.</summary>
    public Effect[] ToSequencer()
    {
        while (_toSequencer.TryDequeue(out var message)) _sequencer.Receive(Replica.Now, message);
        return TakeSequencers();
    }

    /// <summary>Delivers what waits for the replica.</summary>
    public Effect[] ToReplica()
    {
        while (_toReplica.TryDequeue(out var message)) Replica.Core.Receive(Replica.Now, message);
        return Route(Replica.Take());
    }

    /// <summary>Delivers messages in both directions until none is left.</summary>
    public Effect[] Settle()
    {
        var effects = new List<Effect>();
        while (_toSequencer.Count + _toReplica.Count > 0) effects.AddRange([.. ToSequencer(), .. ToReplica()]);
        return [.. effects];
    }

    /// <summary>Queues the messages between the two, and returns the other effects.</summary>
    public Effect[] Route(Effect[] effects)
    {
        foreach (var effect in effects)
        {
            if (effect is Effect.ToSequencer input) _toSequencer.Enqueue(input.Message);
            if (effect is Effect.ToReplica output) _toReplica.Enqueue(output.Message);
        }

        return [.. effects.Where(effect => effect is not (Effect.ToSequencer or Effect.ToReplica or Effect.Notice))];
    }

    private Effect[] TakeSequencers()
    {
        Effect[] effects = [.. _sequencer.Effects];
        _sequencer.Effects.Clear();
        return Route(effects);
    }
}

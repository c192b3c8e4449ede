using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Forwards;

/// <summary>R17: where calls are forwarded to: the sender of the latest heartbeat, which may be this node. Not
/// thread-safe.</summary>
internal sealed class SequencerRoute(ProtocolContext context, ReplicaLog log)
{
    private Epoch _epoch;
    private NodeId _node;
    private TimeSpan _heardAt = Times.Never;
    private TimeSpan _rest;
    private SplitMix64 _ids = new(context.Options.Seed ^ (ulong)context.Options.Run);

    /// <summary>Whether to send now. A write that is held back can still fail with a known outcome.</summary>
    public bool IsOpen => context.Now - _heardAt < log.Patience;

    /// <summary>R18: the same for a request that may be repeated, and that a sequencer answers at rest.</summary>
    public bool TakesQuestions => context.Now - _heardAt < log.Patience + _rest;

    public bool IsLocal => _node == context.Self.Node;

    /// <summary>Why a call has had no response.</summary>
    public string Silence =>
        IsOpen ? "the sequencer did not respond in time" : "the cluster has no sequencer (leader)";

    /// <summary>A positive number that no reply to another node or process run has.</summary>
    public long NewId() => (long)(_ids.Next() >> 1) | 1;

    /// <summary>Takes a heartbeat of the accepted view. Returns whether it is the first.</summary>
    public bool Follow(Heartbeat heartbeat)
    {
        var isFirst = heartbeat.Epoch != _epoch;
        (_epoch, _node, _heardAt, _rest) = (heartbeat.Epoch, log.View.Sequencer, context.Now, heartbeat.Rest);
        return isFirst;
    }

    public void Send(IClientMessage request) => context.Send(_node, new Forward(_epoch, request));
}

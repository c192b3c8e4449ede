using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.Protocol.Pace;

/// <summary>R8: remembers that this node's link was the <see cref="Bottleneck"/> while it led, so that it is the last
/// choice for a sequencer. A follower sends too little to notice a recovery, so it tries a large ping now and then. Not
/// thread-safe.</summary>
internal sealed class SlowUplink(ProtocolContext context, ReplicaLog log)
{
    // In windows.
    private const int ProbeInterval = 20;

    // More than the burst that a traffic shaper lets pass.
    private const long MinProbeBytes = 128 * 1024;

    // The rate counts only batches, although the link also carried fetched entries.
    private const int Recovered = 4;

    private readonly StrongBox<long> _rate = context.Options.SlowUplink ?? new();
    private (TimeSpan At, long Bytes) _probe;

    /// <summary>The bytes per second that the link carried; 0 if it is not known to be slow.</summary>
    public long Rate { get => _rate.Value; private set => _rate.Value = value; }

    public void Note(long rate) => (Rate, _probe) = (rate, (context.Now, 0));

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (Rate == 0 || context.Now - _probe.At < ProbeInterval * context.Options.Window) return;
        // On the connection to the sequencer, the ping would hold up acknowledgements.
        var peers = log.View.InSync.Where(node => node != context.Self.Node).OrderBy(n => n == log.View.Sequencer);
        _probe = (context.Now, Math.Min(Math.Max(Rate, MinProbeBytes), context.Options.FetchBytes / 8 * 7));
        foreach (var peer in peers.Take(1))
            context.Send(peer, new Probe(Epoch.Zero, 0) { Clock = context.Now, Padding = (int)_probe.Bytes });
    }

    public void OnReply(NodeId from, ProbeReply reply)
    {
        if (from == context.Self.Node || reply.Clock != _probe.At) return;
        var took = context.Now - _probe.At;
        // One ping cannot measure a link that is faster still.
        if (_probe.Bytes > Recovered * Rate * took.TotalSeconds || took < context.Options.ToleratedDelay / 3) Rate = 0;
    }
}

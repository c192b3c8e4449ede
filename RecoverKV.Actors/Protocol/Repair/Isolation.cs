namespace RecoverKV.Actors.Protocol;

/// <summary>R6: which peers a replica may fill its gaps from, and whether it considers itself isolated. Nothing here
/// affects its promises, acknowledgements or commits. Not thread-safe.</summary>
internal sealed class Isolation(ProtocolContext context, ReplicaLog log)
{
    private const int Attempts = 3;

    private IReadOnlyCollection<NodeId>? _allowed;
    private TimeSpan _reachedAt;

    /// <summary>The other in-sync members that this replica may fetch from.</summary>
    public NodeId[] Peers =>
        [.. log.View.InSync.Where(node => node != context.Self.Node && (_allowed is null || _allowed.Contains(node)))];

    /// <summary>Whether it lacks entries and may ask nobody. The sequencer then keeps it out of new views.</summary>
    public bool IsCutOff => _allowed is not null && log.HasGap && Peers.Length == 0;

    /// <summary>For tests: restricts fetching to these peers; null allows all.</summary>
    public void Allow(IReadOnlyCollection<NodeId>? peers) => _allowed = peers;

    /// <summary>A peer has been of use. While entries are missing, that means that it sent some.</summary>
    public void Reached() => _reachedAt = context.Now;

    /// <summary>Whether several attempts to reach a peer have failed.</summary>
    public bool IsIsolated(TimeSpan now) =>
        !log.IsRemoved
        && now - _reachedAt > Attempts * (IsCutOff ? context.Options.ResendInterval : context.Options.FetchTimeout);
}

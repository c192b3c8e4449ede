namespace RecoverKV.Client.Contracts;

/// <summary>What is asked of leases.</summary>
internal enum LeaseQuestion
{
    /// <summary>Keep them alive: each has its whole time again.</summary>
    KeepAlive = 0,

    /// <summary>How they are, with their keys.</summary>
    Show = 1,

    /// <summary>Which there are, from the first id asked for on.</summary>
    List = 2,
}

/// <summary>Asks the sequencer about leases. Nothing of it is logged.</summary>
/// <param name="Id">Chosen by the client; the answer carries it.</param>
/// <param name="Question">What is asked.</param>
/// <param name="Leases">Their ids.</param>
/// <param name="Cluster">The id of the target cluster; empty while the client does not know it.</param>
internal sealed record LeaseRequest(
    long Id, LeaseQuestion Question, IReadOnlyList<long> Leases, Guid Cluster = default) : IClientMessage;

/// <summary>The answer.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="Status"><see cref="ReadStatus.NotAlive"/>: this node does not lead, or not surely.</param>
/// <param name="Leases">For each that was asked for, in their order; of a list those that there are.</param>
/// <param name="View">Where to go instead, or whose store it is.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
/// <param name="Text">The same in one line.</param>
internal sealed record LeaseReply(
    long Id, ReadStatus Status, IReadOnlyList<LeaseState> Leases, ClusterView? View = null,
    AccessError Error = AccessError.None, string? Text = null) : IClientMessage, IReply;

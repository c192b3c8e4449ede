using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol.Membership;

/// <summary>R12: what the host knows about founding a cluster with empty data directories.</summary>
internal interface IFounding
{
    /// <summary>Whether a running cluster that lists this node has had the time to reach it.</summary>
    bool MayFound { get; }

    /// <summary>Why the node has given way to another cluster, and what to do; null if it has not.</summary>
    string? Superseded { get; }

    /// <summary>How long ago a cluster was founded empty; null if it was not, such as a restored one.</summary>
    TimeSpan? AgeOf(Guid cluster);
}

/// <summary>R12: stops a replica that has founded a cluster beside the one that lists it. Only a cluster without a
/// roster gives way, and only to one with a roster, so two clusters never stop each other. Not thread-safe.</summary>
internal sealed class SecondCluster(
    ProtocolContext context, ServiceState service, IReplicaControl control, ReplicaLog log, IStateMachine machine,
    PeerIdentity identity)
{
    /// <summary>From this age on, a cluster gives way only to one that has a sequencer. A node without one takes no
    /// writes, and is by then more likely a leftover of an abandoned cluster.</summary>
    public static readonly TimeSpan EstablishedAfter = TimeSpan.FromDays(1);

    /// <summary>A message has been rejected.</summary>
    public void OnRejected(Header header, PeerMessage message)
    {
        if (service is not { Mismatch: null, DataLoss: null } || !log.HasView || log.View.Roster is not null) return;
        if (message is Hello || !identity.IsListedByOtherCluster(header)) return;
        // The operator has founded this cluster with the sender's name, so the sender is what was replaced.
        if (log.View.HasMember(header.From.Node)) return;
        if (context.Founding?.AgeOf(log.Cluster) is not { } age) return;
        if (age >= EstablishedAfter && message is not Heartbeat) return;
        // Users do not count, because a node may create the first one by itself.
        var isEmpty = machine.Usage.Memory == machine.Access.QuotaBytes && machine.Usage.History == 0
            && log.Entries.Held.Highest <= machine.Applied;
        control.Halt();
        context.Emit(new Effect.GiveWay(header.From.Node, header.Cluster, isEmpty));
    }
}

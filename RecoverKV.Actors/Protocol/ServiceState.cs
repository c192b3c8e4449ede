namespace RecoverKV.Actors.Protocol;

/// <summary>The conditions that take a replica out of service, in part or completely. One part sets each, and many read
/// it. Only <see cref="DiskTrouble"/> ever ends without a restart. Not thread-safe.</summary>
internal sealed class ServiceState
{
    /// <summary>It handles no further input, and is about to be restarted from other data. Set by
    /// <see cref="IReplicaControl.Halt"/>.</summary>
    public bool IsHalted { get; set; }

    /// <summary>R12: why its data directory does not fit the configuration; null if it does. Set by
    /// <see cref="PeerIdentity"/>.</summary>
    public string? Mismatch { get; set; }

    /// <summary>R11: why its disk is not trusted; null if it is. Set by <see cref="DataLossRecovery"/>.</summary>
    public string? DataLoss { get; set; }

    /// <summary>Why its journal is not accepting writes; null if it is. Set by the host.</summary>
    public string? DiskTrouble { get; set; }

    /// <summary>R8: whether it is shutting down gracefully. Set by <see cref="Departure"/>.</summary>
    public bool IsLeaving { get; set; }
}

/// <summary>The three ways in which a part can change the role of the whole replica. All other calls between parts go
/// from later ones to earlier ones, in the order in which <see cref="ReplicaParts"/> creates them.</summary>
internal interface IReplicaControl
{
    /// <summary>Stops leading or campaigning.</summary>
    void StepDown();

    /// <summary>R11: withdraws from the protocol, because the disk lacks something that it should have.</summary>
    void Withdraw(string reason);

    /// <summary>Stops for good, before a restart from other data.</summary>
    void Halt();
}

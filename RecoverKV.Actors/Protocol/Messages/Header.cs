namespace RecoverKV.Actors.Protocol;

/// <summary>R12: who speaks to whom, and for which store. It goes with every message between replicas.</summary>
/// <param name="From">The sending replica, with its disk.</param>
/// <param name="To">The node that is addressed, as the sender's configuration has it.</param>
/// <param name="Cluster">The sender's store; empty while it knows none.</param>
/// <param name="Settings">A fingerprint of the settings that must be equal on all nodes
/// (<see cref="ProtocolOptions.Agreed"/>).</param>
/// <param name="Version">The version of the form that the message has on the wire.</param>
internal readonly record struct Header(
    MemberId From, NodeId To, Guid Cluster, ulong Settings, int Version = Header.OldestVersion)
{
    /// <summary>The oldest version that is read. A sender that knows of no roster writes it.</summary>
    public const int OldestVersion = 2;

    /// <summary>R15: this version, or a later one, says that the sender knows of a roster.</summary>
    internal const int MembershipVersion = 6;

    /// <summary>The newest version that every peer reads, because older nodes cannot connect.</summary>
    internal const int BaseVersion = 9;

    /// <summary>R13: the first version with <see cref="FetchHistory"/>.</summary>
    internal const int HistoryVersion = 10;

    /// <summary>The newest version that is read.</summary>
    internal const int NewestVersion = HistoryVersion;

    /// <summary>Whether the rest of the message can be read.</summary>
    public bool IsReadable => Version is >= OldestVersion and <= NewestVersion;
}

/// <summary>A setting that must be equal on all nodes, as an operator wrote it.</summary>
/// <param name="Name">Its key.</param>
/// <param name="Value">Its value, in one form.</param>
internal readonly record struct Setting(string Name, string Value);

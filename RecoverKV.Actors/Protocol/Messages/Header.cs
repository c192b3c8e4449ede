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
    /// <summary>The oldest form that is read. Forms before it had no header.</summary>
    public const int OldestVersion = 2;

    /// <summary>The newest version that is read. Each message bears the oldest version that has all of its contents, so
    /// that older builds can read it whenever possible.</summary>
    internal const int NewestVersion = ForwardVersion;

    /// <summary>The version that adds commands, counters, and states with key history.</summary>
    internal const int CommandsVersion = 3;

    /// <summary>The version that adds the lease clock.</summary>
    internal const int LeaseClockVersion = 4;

    /// <summary>The version that adds unbounded transactions.</summary>
    internal const int UnboundedVersion = 5;

    /// <summary>The version that adds views with a roster. All messages of a cluster that has one bear it.</summary>
    internal const int MembershipVersion = 6;

    /// <summary>The version that adds users and roles.</summary>
    internal const int AccessVersion = 7;

    /// <summary>The version that adds the read index, probes and observers.</summary>
    internal const int ReadIndexVersion = 8;

    /// <summary>The version that adds forwarding.</summary>
    internal const int ForwardVersion = 9;

    /// <summary>The version of the form that a message needs.</summary>
    public static int VersionOf(PeerMessage message) => message switch
    {
        Append m => m.Batch.Version,
        Entries { Batches.Length: > 0 } m => m.Batches.Max(batch => batch.Version),
        StatePage { Chunk.Totals.Access: > 0 } => AccessVersion,
        StatePage { Chunk: { } chunk } => chunk.Totals.LeaseClock > 0 ? LeaseClockVersion : CommandsVersion,
        InstallView { View.Roster: { } roster } => roster.PeerVersion,
        Promise { View.Roster: { } roster } => roster.PeerVersion,
        Synchronize { Base.Roster: { } roster } => roster.PeerVersion,
        ReadIndexRequest or ReadIndexReply or Probe or ProbeReply or Confirm or ConfirmReply => ReadIndexVersion,
        Forward or ForwardReply => ForwardVersion,
        _ => OldestVersion,
    };

    /// <summary>Whether the rest of the message can be read.</summary>
    public bool IsReadable => Version is >= OldestVersion and <= NewestVersion;
}

/// <summary>A setting that must be equal on all nodes, as an operator wrote it.</summary>
/// <param name="Name">Its key.</param>
/// <param name="Value">Its value, in one form.</param>
internal readonly record struct Setting(string Name, string Value);

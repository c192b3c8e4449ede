namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>What a node is full of.</summary>
internal enum Fill
{
    Leases,
    SmallKeys,
    LargeValues,

    /// <summary>As many users and roles as are allowed, and large values in the rest of the quota.</summary>
    Users,
}

/// <summary>What a seed of the request check draws. The seeds 1 to 24 have every combination.</summary>
internal sealed record FloodPlan(int Seed)
{
    public const int LimitMiB = 256;

    /// <summary>The messages that a client sends on a stream or a socket without waiting for a response.</summary>
    public const int Messages = 250;

    public Fill Fill => (Fill)((Seed + 3) % 4);

    public int Connections => Shape.Connections;

    /// <summary>The concurrent calls of each connection.</summary>
    public int Streams => Shape.Streams;

    /// <summary>With three nodes, the clients call one that need not be the sequencer.</summary>
    public int Nodes => (Seed + 23) / 12 % 2 == 0 ? 1 : 3;

    private (int Connections, int Streams) Shape => ((Seed + 11) / 4 % 3) switch
    {
        0 => (480, 2),
        1 => (48, 32),
        _ => (1000, 1),
    };

    public override string ToString() =>
        $"{Nodes} x {LimitMiB} MiB, full of {Fill}; {Connections} connections with {Streams} calls each";
}

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// The protocol's time limits during one input. They are the configured ones, plus allowances for the two delays that
/// a replica measures: the round trip to its fastest majority (R1), and the lateness of nodes that are short of CPU
/// time (R18). Both are zero in a healthy cluster, and neither is remembered. Safety depends on none of these limits.
/// </summary>
internal readonly record struct TimeLimits
{
    // An echo is two round trips old when it arrives, and three before the next one does.
    private const int RoundTripsOfPatience = 5;

    // A request and its response wait several times on each node, and an echo takes three round trips.
    private const int Waits = 20;

    // In lease times.
    private const int MaxGrace = 15;

    /// <param name="options">The configured times.</param>
    /// <param name="leaseTime">The lease time of the accepted view.</param>
    /// <param name="roundTrip">The time in which a majority responds.</param>
    /// <param name="lateness">That of the latest node that counts.</param>
    /// <param name="isConnected">Whether the sequencer's node and a majority are alive.</param>
    public TimeLimits(
        ProtocolOptions options, TimeSpan leaseTime = default, TimeSpan roundTrip = default,
        TimeSpan lateness = default, bool isConnected = false)
    {
        Grace = Times.Min(Waits * lateness, MaxGrace * options.Lease);
        ViewGrace = isConnected ? Grace : TimeSpan.Zero;
        Slack = Times.Max(ViewGrace, RoundTripsOfPatience * roundTrip - leaseTime);
        FetchTimeout = options.FetchTimeout + 2 * roundTrip;
        ResendInterval = options.ResendInterval + ResponseGrace;
        HungAfter = 5 * options.RestInterval + Grace;
    }

    /// <summary>R18: how much longer a live node may take.</summary>
    public TimeSpan Grace { get; }

    /// <summary>R18: the same for an active view. Lateness does not explain the silence of a dead node.</summary>
    public TimeSpan ViewGrace { get; }

    /// <summary>R1: what is added to the lease time and the silence limit, so that a slow majority keeps its
    /// view.</summary>
    public TimeSpan Slack { get; }

    /// <summary>R6: for how long a peer may be silent after a request for entries or parts.</summary>
    public TimeSpan FetchTimeout { get; }

    /// <summary>After how long a message that got no response is repeated.</summary>
    public TimeSpan ResendInterval { get; }

    /// <summary>R18: for how long the resting replica of a live node may be silent, unless a call needs it.</summary>
    public TimeSpan HungAfter { get; }

    /// <summary>R18: what lateness adds to the wait for one response.</summary>
    public TimeSpan ResponseGrace => Grace / 4;

    /// <summary>R18: whether nodes are short of CPU time.</summary>
    public bool IsLate => Grace > TimeSpan.Zero;

    /// <summary>R1: whether the round trip, and not lateness, decides the <see cref="Slack"/>.</summary>
    public bool IsMajoritySlow => Slack > ViewGrace;
}

namespace RecoverKV.Client;

public sealed partial class RecoverKvClient
{
    /// <summary>Why the client cannot connect to any node at its configured address; null if it can, or has not tried
    /// all of them.</summary>
    internal string? WhyNoNodeIsReachable => Map.Table!.Nodes.All(n => Map.Reachability.Failure(n) is not null)
        ? Map.Explain("Still trying to connect.")
        : null;

    /// <summary>Why its calls cannot succeed now, as far as it knows without one; otherwise null.</summary>
    internal string? Problem => Map.Replaced is { } why ? $"T{why[1..]}"
        : LoginFailure ?? (Map.Table!.Sequencer is { IsThere: true } ? null : Map.Explain("No sequencer responds."));
}

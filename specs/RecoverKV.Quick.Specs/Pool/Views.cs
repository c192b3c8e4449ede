using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Pool;

/// <summary>Views and pool members for the specs of the pool's policies.</summary>
internal static class Views
{
    public static readonly Guid Cluster = new("11111111-1111-1111-1111-111111111111");

    /// <summary>The members a, b and c, led by a.</summary>
    public static ClusterView Of(string inSync, params (string Node, string? Replaces)[] learners) =>
        new(0, 5, "a", [.. "abc".Select(n => new NodeAddress($"{n}", $"{n}", 1, inSync.Contains(n)))], 1, 1, Cluster)
        {
            Learners = [.. learners.Select(l => new NodeAddress(l.Node, l.Node, 1, false) { Replaces = l.Replaces })],
            MembershipVersion = 7,
        };

    public static PoolMember Node(string name, string zone = "", bool isReachable = true, bool isSpare = false) =>
        new(name, $"{name}:1", zone, "1.0.0", isReachable, isSpare);

    public static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);
}

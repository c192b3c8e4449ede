using RecoverKV.Client.Network;

namespace RecoverKV.Client.Connection;

/// <summary>Explains why this client cannot reach nodes at their configured addresses. Thread-safe.</summary>
/// <param name="contacts">The contact points that were no node's configured address when the client
/// connected.</param>
/// <param name="lastFailure">Why the last attempt to connect to an address failed; null if it did not.</param>
internal sealed class Reachability(IReadOnlyList<ContactPoint> contacts, Func<ContactPoint, string?> lastFailure)
{
    /// <summary>For a client without a network.</summary>
    internal static Reachability Unknown { get; } = new([], static _ => null);

    /// <summary>The contact points that are no node's configured address. A node may answer there even if its
    /// configured name does not resolve on this machine.</summary>
    internal IEnumerable<ContactPoint> OtherAddresses(RouteTable table) =>
        contacts.Except(table.All.Select(n => n.Where));

    /// <summary>Why the client cannot connect to this node; null if no failure is known.</summary>
    internal string? Failure(NodeRoute node) => lastFailure(node.Where) ?? NameResolver.System.Delay(node.Host);

    /// <summary>Appends to the reason for a failed call the nodes that the client cannot connect to, and why.</summary>
    internal string Explain(string reason, IEnumerable<NodeRoute> nodes)
    {
        var causes = nodes
            .Select(n => Failure(n) is { } failure ? $"{n.Node} at {n.Where}: {failure}" : null)
            .OfType<string>().ToArray();
        return causes.Length == 0 ? reason : $"{reason} This client cannot reach {string.Join("; ", causes)}.";
    }
}

using RecoverKV.Actors.Accounting;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>The buffers of all key spaces of a node. Each use has a limit and a floor in their one pool.
/// Thread-safe.</summary>
internal sealed class NodeBuffers
{
    /// <summary>What a connection to an HTTP port takes, with TLS.</summary>
    public const int HttpConnection = 48 * 1024;

    /// <summary>What a call or a stream of a front takes.</summary>
    public const int Call = 16 * 1024;

    private const long MiB = 1024 * 1024, Unlimited = long.MaxValue / 4;

    /// <param name="node">The budget of the node, whose members of the same names describe each buffer.</param>
    public NodeBuffers(MemoryBudget node)
    {
        Pool = new BufferPool(Math.Max(0, node.Limits.DataRoom));
        NativeRequests = Use(node.NativeRequests, node.Frame);
        NativeResponses = Use(node.NativeResponses, node.Frame);
        Requests = Use(node.Requests, 2 * node.Frame);
        Responses = Use(node.Responses, node.Frame);
        Backlog = Use(node.Backlog, MiB);
        Watches = Use(node.Watches, MiB, isLasting: true);
        Events = Use(node.Events, MiB);
        Connections = Use(Unlimited, 8 * MiB, isLasting: true);
    }

    public BufferPool Pool { get; }

    public ByteBudget NativeRequests { get; }

    public ByteBudget NativeResponses { get; }

    public ByteBudget Requests { get; }

    public ByteBudget Backlog { get; }

    public ByteBudget Responses { get; }

    public ByteBudget Watches { get; }

    public ByteBudget Events { get; }

    /// <summary>The connections and calls of clients. No further one is admitted while nothing is free.</summary>
    public ByteBudget Connections { get; }

    /// <summary>Counts the connections to peers, which are never refused.</summary>
    public ByteBudget Peers => Pool.Budget;

    /// <summary>The sum of the floors, for the largest message.</summary>
    public static long Floors(long frame) => 5 * frame + 11 * MiB;

    // One space may have the node's whole share, and must leave something for the others.
    private ByteBudget Use(long share, long floor, bool isLasting = false) =>
        Pool.AddUse(share + share / 2, floor, isLasting);
}

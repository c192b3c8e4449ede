using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>The totals of the client buffers of a node's key spaces. Each space's buffers have minimums and follow a
/// quota that may be overbooked, so their sum has no other bound. Thread-safe.</summary>
/// <param name="node">The budget of the node, whose members of the same names describe each buffer.</param>
internal sealed class NodeBuffers(MemoryBudget node)
{
    public ByteBudget NativeRequests { get; } = Above(node.NativeRequests);

    public ByteBudget NativeResponses { get; } = Above(node.NativeResponses);

    public ByteBudget Requests { get; } = Above(node.Requests);

    public ByteBudget Backlog { get; } = Above(node.Backlog);

    public ByteBudget Responses { get; } = Above(node.Responses);

    public ByteBudget Watches { get; } = Above(node.Watches);

    public ByteBudget Events { get; } = Above(node.Events);

    // One space may have the node's whole share, and must leave something for the others.
    private static ByteBudget Above(long share) => new(share + share / 2);
}

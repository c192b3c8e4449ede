using Microsoft.AspNetCore.Http;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>Knows which replica has all writes that this node has answered for a key space, as a serializable read
/// requires. A replica applies a write before it responds, so it has them from a linearizable read on, until another
/// replica responds to a call. Thread-safe.</summary>
/// <remarks>That read is <c>/readyz</c>, so the node parses no responses and needs no login.</remarks>
/// <param name="self">This node. Its own replica has them until a call is forwarded.</param>
internal sealed class AnsweredWrites(string self)
{
    private readonly Lock _gate = new();
    private string? _holder = self;
    private Task<bool> _barrier = Task.FromResult(true);

    /// <summary>Whether a call to etcd's API can be a serializable read, over gRPC or JSON.</summary>
    public static bool AreNeededBy(HttpRequest request) => request.Path.Value.AsSpan().TrimEnd('/') is var path
        && (path.EndsWith("/range", StringComparison.OrdinalIgnoreCase)
            || path.EndsWith("/RangeStream", StringComparison.Ordinal)
            || path.EndsWith("/txn", StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether the replica on a node has them.</summary>
    /// <param name="node">The node.</param>
    /// <param name="read">Tries a linearizable read there. It is called only if the answer is not known.</param>
    public Task<bool> AreAtAsync(string node, Func<Task<bool>> read)
    {
        lock (_gate)
        {
            if (_holder != node) (_holder, _barrier) = (node, ConfirmAsync(node, read));
            return _barrier;
        }
    }

    /// <summary>A response from the replica on a node is about to be sent to the client.</summary>
    public void Responding(string node)
    {
        lock (_gate)
            if (_holder != node) _holder = null;
    }

    /// <summary>The replica on a node has to show again that it has them.</summary>
    public void Doubt(string node)
    {
        lock (_gate)
            if (_holder == node) _holder = null;
    }

    private async Task<bool> ConfirmAsync(string node, Func<Task<bool>> read)
    {
        // Leaves the caller's lock.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var isConfirmed = false;
        try
        {
            return isConfirmed = await read();
        }
        finally
        {
            if (!isConfirmed) Doubt(node);
        }
    }
}

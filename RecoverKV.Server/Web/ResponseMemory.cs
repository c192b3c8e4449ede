using Grpc.Core;
using RecoverKV.Actors.Protocol.Reads;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>The reservation of one call's response, from its first key until its last byte is sent. Keys and values
/// stay in the replica's memory, so a response only takes the objects that refer to them. Not thread-safe.</summary>
/// <param name="budget">The limits of all calls together.</param>
/// <param name="refusal">The front's error for a lack of memory.</param>
internal sealed class ResponseMemory(CallBudget budget, Func<RpcException> refusal) : IDisposable
{
    /// <summary>The most bytes that one request may return, or sort.</summary>
    private const long MaxBytes = 1024 * 1024 * 1024;

    private const int WireBytesPerItem = 64;

    private readonly Reservation _memory = new(budget.Responses);

    // What the last refusal would need to get further.
    private long _wanted;

    /// <summary>What has been collected. A service that has dropped items sets it back.</summary>
    public (long Items, long Bytes) Size { get; set; }

    private long MaxItems => budget.Responses.MaxLarge / Pieces.MemoryPerItem;

    /// <summary>Reserves memory for a page, and returns how many items it may have. A result may turn out to be small,
    /// and then does not wait for large ones.</summary>
    /// <exception cref="RpcException">There is no memory for it now.</exception>
    public int ReservePage(int items)
    {
        if (Size.Items < PageBudget.SmallPage && !TryReserve(items)) return PageBudget.SmallPage - (int)Size.Items;
        Reserve(items);
        return items;
    }

    /// <summary>The same for a page that cannot be made smaller.</summary>
    public void Reserve(int items)
    {
        if (TryReserve(items)) return;
        _wanted = (2 * Size.Items + items) * Pieces.MemoryPerItem;
        throw refusal();
    }

    /// <summary>Counts items with this many bytes of keys and values.</summary>
    /// <exception cref="RpcException">The result is too large.</exception>
    public void Add(long items, long bytes)
    {
        Size = (Size.Items + items, Size.Bytes + bytes + WireBytesPerItem * items);
        if (Size.Bytes > MaxBytes) throw TooLarge("1 GiB");
        if (Size.Items > MaxItems) throw TooLarge($"{MaxItems} keys, the most that this node has memory for");
    }

    /// <summary>Runs reads that can be repeated. If they run out of memory, it drops their results, waits for twice as
    /// much, and runs them again. Waiting with a part of the memory could block all readers.</summary>
    /// <exception cref="RpcException">The memory did not become free in time.</exception>
    public async Task<T> CollectAsync<T>(Func<Task<T>> collect, CancellationToken cancellation)
    {
        while (true)
        {
            (Size, _wanted) = (default, 0);
            try
            {
                return await collect();
            }
            catch (RpcException) when (_wanted > 0)
            {
                if (!await _memory.WaitForAsync(_wanted, budget.Timeout, cancellation)) throw;
            }
        }
    }

    /// <summary>Holds this much while the response is sent; false if there is no memory for it.</summary>
    public async ValueTask<bool> HoldAsync(long bytes, CancellationToken cancellation)
    {
        _memory.ShrinkTo(bytes);
        // Many objects would take their memory while they wait too.
        return bytes <= ByteBudget.Small
            ? await _memory.WaitForAsync(bytes, budget.Timeout, cancellation)
            : _memory.TryGrowTo(bytes, 2 * budget.Responses.MaxBytes);
    }

    /// <summary>Returns the memory. The next response of a stream reserves its own.</summary>
    public void Dispose() => _memory.Dispose();

    private static RpcException TooLarge(string limit) =>
        RpcCall.Error(StatusCode.ResourceExhausted, $"the result exceeds {limit}; read it with a limit");

    private bool TryReserve(int items) => Size.Items + items <= PageBudget.SmallPage
        || _memory.TryGrowTo(Math.Min(Size.Items + items, MaxItems) * Pieces.MemoryPerItem);
}

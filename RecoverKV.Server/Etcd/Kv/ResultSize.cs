using Grpc.Core;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>Counts the keys that one request collects, and reserves memory for them until it is disposed. Keys and
/// values stay in the replica's memory, so a result only takes the objects that refer to them. Not
/// thread-safe.</summary>
internal sealed class ResultSize(CallBudget budget) : IDisposable
{
    /// <summary>The most bytes that one request may return, or sort.</summary>
    public const long MaxBytes = 1024 * 1024 * 1024;

    /// <summary>So many keys need no reservation.</summary>
    public const int FreeItems = 64;

    private const int WireBytesPerItem = 64;

    private readonly Reservation _memory = new(budget.Responses);
    private long _items;
    private long _bytes;

    private long MaxItems => budget.Responses.MaxLarge / Pieces.MemoryPerItem;

    /// <summary>Reserves memory for this many further keys, if it is free.</summary>
    public bool TryReserve(int items) =>
        _items + items <= FreeItems || _memory.TryGrowTo(Math.Min(_items + items, MaxItems) * Pieces.MemoryPerItem);

    /// <summary>Forgets the keys so far, and waits for the memory of twice as many and some more. Waiting with a part
    /// of the memory could block all readers.</summary>
    /// <exception cref="RpcException">The memory did not become free in time.</exception>
    public async Task RestartAsync(int moreItems, CancellationToken cancellation)
    {
        var wanted = (2 * _items + moreItems) * Pieces.MemoryPerItem;
        (_items, _bytes) = (0, 0);
        if (!await _memory.WaitForAsync(wanted, budget.Timeout, cancellation)) throw EtcdErrors.TooManyRequests;
    }

    /// <exception cref="RpcException">The result is too large, by itself or together with all others.</exception>
    public void Add(KeyValue item)
    {
        _bytes += WireBytesPerItem + item.Key.Length + item.Value.Length;
        if (_bytes > MaxBytes) throw TooLarge("1 GiB");
        if (++_items > MaxItems) throw TooLarge($"{MaxItems} keys, the most that this node has memory for");
        if (_items % 256 == 0 && !TryReserve(0)) throw EtcdErrors.TooManyRequests;
    }

    /// <inheritdoc/>
    public void Dispose() => _memory.Dispose();

    private static RpcException TooLarge(string limit) =>
        EtcdErrors.Other(StatusCode.ResourceExhausted, $"the result exceeds {limit}; read it with a limit");
}

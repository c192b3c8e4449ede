using Grpc.Core;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>Counts the keys that one request collects, and reserves memory for them until it is disposed. Not
/// thread-safe.</summary>
internal sealed class ResultSize(CallBudget budget) : IDisposable
{
    /// <summary>The most bytes that one request may return, or sort.</summary>
    public const long MaxBytes = 1024 * 1024 * 1024;

    // Keys and values stay in the replica's memory, so a result only takes the objects that refer to them.
    private const int MemoryPerItem = 128;
    private const int WireBytesPerItem = 64;

    private readonly Reservation _memory = budget.ForResponse();
    private long _items;
    private long _bytes;

    /// <exception cref="RpcException">The result is too large, by itself or together with all others.</exception>
    public void Add(KeyValue item)
    {
        _bytes += WireBytesPerItem + item.Key.Length + item.Value.Length;
        if (_bytes > MaxBytes)
            throw EtcdErrors.Other(StatusCode.ResourceExhausted, "the result exceeds 1 GiB; read it with a limit");
        if (++_items % 256 == 0 && !_memory.TryGrowTo(_items * MemoryPerItem)) throw EtcdErrors.TooManyRequests;
    }

    /// <inheritdoc/>
    public void Dispose() => _memory.Dispose();
}

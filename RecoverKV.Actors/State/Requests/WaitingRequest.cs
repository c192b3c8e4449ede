using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R5: estimates the memory of requests that wait for a write, and copies them out of their messages.
/// </summary>
internal static class WaitingRequest
{
    // The approximate fixed memory of a request, and of each of its keys.
    private const int Overhead = 128, KeyOverhead = 64;

    public static long Bytes(Read read)
    {
        long bytes = Overhead;
        foreach (var key in read.Keys) bytes += KeyOverhead + key.Length;
        return bytes;
    }

    public static long Bytes(ScanRequest request) => Overhead + request.Cursor.Length + request.Range.Bytes;

    public static long Bytes(WatchRequest request) => Overhead + request.Range.Bytes;

    /// <summary>Returns a copy that does not refer to the buffer of its message.</summary>
    public static Read Detach(Read read)
    {
        var keys = new Key[read.Keys.Length];
        for (var i = 0; i < keys.Length; i++) keys[i] = read.Keys[i].Detach();
        return read with { Keys = keys };
    }

    /// <summary>Returns a copy that does not refer to the buffer of its message.</summary>
    public static ScanRequest Detach(ScanRequest request) =>
        request with { Cursor = request.Cursor.ToArray(), Range = request.Range.Detach() };
}

namespace RecoverKV.Client.Contracts;

/// <summary>The size limits that apply between every client and every node.</summary>
/// <remarks>
/// A message that exceeds the receiver's frame size closes the connection, so both sides keep their messages below it.
/// Nodes tell clients their frame size, and clients accept any frame size that a node can have. Decoders reject lists
/// that exceed these limits, so that a small frame cannot cause a large allocation.
/// </remarks>
public static class ClientLimits
{
    /// <summary>The smallest frame size that a node can have (<c>recoverkv.frame-size</c>), in bytes.</summary>
    public const int FrameBytesLeast = 64 * 1024;

    /// <summary>The maximum time to live of a lease, in milliseconds. It is about 285 years, as in etcd.</summary>
    public const long TimeToLive = 9_000_000_000_000;

    /// <summary>The largest frame size that a node can have and that a client accepts, in bytes.</summary>
    public const int FrameBytesMost = 64 * 1024 * 1024;

    /// <summary>The default frame size in bytes. Clients assume it for nodes that do not report theirs.</summary>
    public const int FrameBytes = 4 * 1024 * 1024;

    /// <summary>
    /// The bytes of each frame that are reserved for the envelope of a message, such as node addresses.
    /// </summary>
    public const int FrameOverhead = 16 * 1024;

    /// <summary>A message size, in bytes, that always fits into a frame of the default size.</summary>
    public const int MessageBytes = FrameBytes - 64 * 1024;

    /// <summary>
    /// The default maximum size of a write with all its operations, in bytes. Clients assume it for nodes that do not
    /// report their limit.
    /// </summary>
    public const int WriteBytes = 2 * 1024 * 1024;

    /// <summary>The maximum number of operations in one write.</summary>
    public const int Operations = 1024;

    /// <summary>The maximum number of keys in one read.</summary>
    public const int KeysOfRead = 1024;

    /// <summary>The maximum number of requests or responses in one message.</summary>
    internal const int BatchItems = 4096;

    /// <summary>The maximum number of keys in one batch of reads.</summary>
    internal const int KeysOfBatch = 64 * 1024;

    /// <summary>The maximum number of operations in one batch of writes.</summary>
    internal const int OperationsOfBatch = 64 * 1024;

    /// <summary>The maximum number of items that a client accepts in one page of a scan. Nodes send fewer.</summary>
    internal const int ScanItems = 16 * 1024;

    /// <summary>The maximum number of nodes in a cluster.</summary>
    public const int Nodes = 256;

    /// <summary>Adds an item to a list that is being decoded.</summary>
    /// <exception cref="FormatException">The list already has <paramref name="limit"/> items.</exception>
    internal static void Add<T>(List<T> list, T item, int limit)
    {
        if (list.Count == limit) throw TooMany(limit);
        list.Add(item);
    }

    internal static FormatException TooMany(int limit) => new($"The message is malformed: more than {limit} items.");
}

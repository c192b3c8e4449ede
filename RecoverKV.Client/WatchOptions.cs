namespace RecoverKV.Client;

/// <summary>Options for a watch.</summary>
public sealed record WatchOptions
{
    /// <summary>
    /// The first revision to report. It must not have been compacted. With 0, the default, the watch reports changes
    /// from now on.
    /// </summary>
    public long FromRevision { get; init; }

    /// <summary>Whether events include the previous version of the key.</summary>
    public bool Previous { get; init; }

    /// <summary>Whether to leave out puts and report only deletions.</summary>
    public bool WithoutPuts { get; init; }

    /// <summary>Whether to leave out deletions and report only puts.</summary>
    public bool WithoutDeletes { get; init; }

    /// <summary>
    /// Whether to report <see cref="WatchEventKind.Progress"/> events as well. The first one arrives as soon as the
    /// watch is established, before any other event. Every write after that is reported.
    /// </summary>
    public bool Progress { get; init; }

    /// <summary>The bytes of unconsumed events above which the client asks for no more.</summary>
    internal int BufferBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Called with the node's revision whenever the watch has caught up with it, and with
    /// <see cref="NotServed"/> when the watch has no node. It runs under the lock of all watches.</summary>
    internal Action<long>? CurrentAt { get; init; }

    internal const long NotServed = long.MaxValue;
}

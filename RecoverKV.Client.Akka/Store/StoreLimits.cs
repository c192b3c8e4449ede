namespace RecoverKV.Client.Akka.Store;

/// <summary>What one store actor may hold. It answers further requests with <see cref="FailureReason.Busy"/>.</summary>
internal sealed record StoreLimits
{
    /// <summary>The bytes of keys and values in one <see cref="RangePage"/>, unless it has only one key.</summary>
    internal const int PageBytes = 1024 * 1024;

    /// <summary>The ranges and key lists of leases that are read at the same time. Others wait their turn.</summary>
    internal const int LargeReads = 16;

    /// <summary>The requests that have no reply yet.</summary>
    internal int Requests { get; init; } = 16 * 1024;

    /// <summary>Their keys and values together. A single request is always admitted.</summary>
    internal long RequestBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The open watches.</summary>
    internal int Watches { get; init; } = 16 * 1024;

    /// <summary>Whether the actor serves several actor systems, as on a node.</summary>
    internal bool IsShared { get; init; }

    /// <summary>How much of a limit one actor system may use.</summary>
    internal long ShareOf(long limit) => IsShared ? limit - limit / 4 : limit;
}

using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>The memory that the calls of all fronts may hold together. Small requests and responses are bounded by the
/// number of calls alone, so large ones cannot keep them out. Thread-safe.</summary>
/// <param name="memoryQuota">The most data that the node holds, which also bounds what one response can have.</param>
internal sealed class CallBudget(long memoryQuota)
{
    /// <summary>The most calls and streams at once.</summary>
    public const int MaxCalls = 64 * 1024;

    /// <summary>The size up to which a message is small.</summary>
    public const int Small = Reservation.Small;

    private const long MiB = 1024 * 1024;

    private int _calls;

    /// <summary>Requests that are arriving or being handled, and watches.</summary>
    public ByteBudget Requests { get; } = new(256 * MiB);

    /// <summary>Responses that are being collected or sent.</summary>
    public ByteBudget Responses { get; } = new(Math.Clamp(memoryQuota, 256 * MiB, 2048 * MiB));

    /// <summary>For how long a large request may take to arrive, and a client may read nothing of a large
    /// response.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The number of calls now.</summary>
    public int Calls => Volatile.Read(ref _calls);

    /// <summary>Counts a call, and returns whether it is within the limit. <see cref="EndCall"/> follows in either
    /// case.</summary>
    public bool BeginCall() => Interlocked.Increment(ref _calls) <= MaxCalls;

    public void EndCall() => Interlocked.Decrement(ref _calls);

    public Reservation ForRequest() => new(Requests);

    public Reservation ForResponse() => new(Responses);
}

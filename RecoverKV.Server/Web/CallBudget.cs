using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>The memory that the calls of all fronts may hold together. Thread-safe.</summary>
/// <param name="memory">The shares of the node's memory.</param>
internal sealed class CallBudget(MemoryBudget memory)
{
    /// <summary>The size up to which a response needs no memory beyond that of its call.</summary>
    public const int Small = 16 * 1024;

    private int _calls;

    /// <summary>Requests that are arriving or being handled.</summary>
    public ByteBudget Requests { get; } = new(memory.Requests);

    /// <summary>What has arrived of the requests that wait for <see cref="Requests"/>.</summary>
    public ByteBudget Backlog { get; } = new(memory.Backlog);

    /// <summary>Responses that are being collected or sent.</summary>
    public ByteBudget Responses { get; } = new(memory.Responses);

    /// <summary>The bookkeeping of watches.</summary>
    public ByteBudget Watches { get; } = new(memory.Watches);

    /// <summary>Watch events that have not been sent. The replica sends no more while it is used up.</summary>
    public ByteBudget Events { get; } = new(memory.Events);

    /// <summary>For how long a call waits for memory, a large request may take to arrive, and a client may read
    /// nothing of a large response.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The number of calls now.</summary>
    public int Calls => Volatile.Read(ref _calls);

    /// <summary>The most calls at once, apart from urgent ones.</summary>
    public int MaxCalls => memory.Calls;

    /// <summary>Whether a client that does not read holds up others.</summary>
    public bool IsContended => Responses.Waiting > 0 || Events.Taken >= Events.MaxBytes;

    /// <summary>Counts a call, and returns whether it is within the limit. <see cref="EndCall"/> follows in either
    /// case.</summary>
    /// <param name="isUrgent">Whether it may exceed the limit by a quarter.</param>
    public bool BeginCall(bool isUrgent) =>
        Interlocked.Increment(ref _calls) <= memory.Calls + (isUrgent ? memory.Calls / 4 : 0);

    public void EndCall() => Interlocked.Decrement(ref _calls);

    /// <summary>Sets the flow control of a port. Requests that wait for memory must not use up the window of their
    /// connection, which Kestrel only renews when half of it has been read.</summary>
    public void SetWindows(Http2Limits http2) => (http2.InitialStreamWindowSize, http2.InitialConnectionWindowSize) =
        (memory.Window, (int)(2 * memory.Backlog + 4 * memory.Window));

    public Reservation ForRequest() => new(Requests);

    /// <summary>Reserves memory for a request that has not been read, and waits for it if the backlog has
    /// room.</summary>
    /// <returns>False if the request must be refused.</returns>
    public async ValueTask<bool> ReserveRequestAsync(Reservation request, long bytes, CancellationToken cancellation)
    {
        if (Requests.Waiting == 0 && request.TryGrowTo(bytes)) return true;
        var unread = Math.Min(bytes, memory.Window);
        if (!Backlog.TryTake(unread, bytes <= ByteBudget.Small ? Backlog.MaxBytes : Backlog.MaxLarge)) return false;
        try
        {
            return await request.WaitForAsync(bytes, Timeout, cancellation);
        }
        finally
        {
            Backlog.Return(unread);
        }
    }
}

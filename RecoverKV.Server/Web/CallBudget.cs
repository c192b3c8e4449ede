using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>The memory that the calls of all fronts may hold together. Thread-safe.</summary>
/// <param name="memory">The shares of the node's memory.</param>
internal sealed class CallBudget(MemoryBudget memory)
{
    /// <summary>The size up to which a response needs no memory beyond that of its call.</summary>
    public const int Small = 16 * 1024;

    // The objects of a call or a stream.
    private const int CallBytes = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, ClientShare> _clients = [];
    private int _calls;

    /// <summary>Requests that are arriving or being handled.</summary>
    public ByteBudget Requests { get; } = memory.NewBudget(Use.Requests);

    /// <summary>What has arrived of the requests that wait for <see cref="Requests"/>.</summary>
    public ByteBudget Backlog { get; } = memory.NewBudget(Use.Backlog);

    /// <summary>Responses that are being collected or sent.</summary>
    public ByteBudget Responses { get; } = memory.NewBudget(Use.Responses);

    /// <summary>The bookkeeping of watches.</summary>
    public ByteBudget Watches { get; } = memory.NewBudget(Use.Watches);

    /// <summary>Watch events that have not been sent. The replica sends no more while it is used up.</summary>
    public ByteBudget Events { get; } = memory.NewBudget(Use.Events);

    /// <summary>The buffers and the indexes of etcd's snapshots.</summary>
    public ByteBudget Snapshots { get; } = memory.NewBudget(Use.Snapshots);

    /// <summary>The connections and calls of the whole node.</summary>
    public ByteBudget? Connections { get; } = memory.Pool?[Use.Connections];

    /// <summary>For how long a call waits for memory, a large request may take to arrive, and a client may read
    /// nothing of a large response.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The number of calls now.</summary>
    public int Calls => Volatile.Read(ref _calls);

    /// <summary>The most calls at once, apart from urgent ones.</summary>
    public int MaxCalls => memory.MaxCalls;

    /// <summary>Whether a client that does not read holds up others.</summary>
    public bool IsContended => Responses.Waiting > 0 || Events.Free <= 0 || Connections?.Free < 0;

    // Its further calls are being refused. They do not count, or a burst of them would get other clients refused too.
    private long MaxCallsOfClient { get; } = Share.Of(memory.MaxCalls) + memory.MaxCalls / 8;

    /// <summary>Counts a call, and returns whether it is within the limit and its client's share.
    /// <see cref="EndCall"/> follows in either case.</summary>
    /// <param name="connection">The id of the client's connection.</param>
    /// <param name="isUrgent">Whether it may exceed the limit by a quarter, and the share by half as many.</param>
    /// <param name="client">What that connection holds.</param>
    public bool BeginCall(string connection, bool isUrgent, out ClientShare client)
    {
        var (limit, extra) = (memory.MaxCalls, isUrgent ? memory.MaxCalls / 4 : 0);
        Connections?.Add(CallBytes);
        var hasMemory = isUrgent || !(Connections?.Free < 0);
        lock (_gate)
        {
            client = CollectionsMarshal.GetValueRefOrAddDefault(_clients, connection, out _)
                ??= new ClientShare(connection, memory);
            if (++client.Calls <= MaxCallsOfClient) _calls++;
            return hasMemory && _calls <= limit + extra && client.Calls <= Share.Of(limit) + extra / 2;
        }
    }

    public void EndCall(ClientShare client)
    {
        Connections?.Return(CallBytes);
        lock (_gate)
        {
            if (client.Calls-- <= MaxCallsOfClient) _calls--;
            if (client.Calls == 0) _clients.Remove(client.Connection);
        }
    }

    /// <summary>Sets the flow control of a port. Requests that wait for memory must not use up the window of their
    /// connection, which Kestrel only renews when half of it has been read.</summary>
    public void SetWindows(Http2Limits http2) => (http2.InitialStreamWindowSize, http2.InitialConnectionWindowSize) =
        (memory.Window, (int)(2 * Backlog.MaxBytes + 4 * memory.Window));

    /// <summary>Reserves memory for a request that has not been read, and waits for it if the backlog has
    /// room.</summary>
    /// <returns>False if the request must be refused.</returns>
    public async ValueTask<bool> ReserveRequestAsync(Reservation request, long bytes, CancellationToken cancellation)
    {
        if (bytes <= Reservation.Free || Requests.Waiting == 0 && request.TryGrowTo(bytes)) return true;
        if (!TryQueue(Backlog, bytes)) return false;
        try
        {
            return await request.WaitForAsync(bytes, Timeout, cancellation);
        }
        finally
        {
            Backlog.Return(Unread(bytes));
        }
    }

    /// <summary>The same within a client's share. The request first waits for its part of the share, so that it does
    /// not stand in the queue ahead of other clients.</summary>
    public async ValueTask<bool> ReserveRequestAsync(
        Reservation request, ClientShare client, long bytes, CancellationToken cancellation)
    {
        var part = request.OfShare ??= new Reservation(client.Requests);
        if (client.Requests.Waiting + Requests.Waiting == 0 && part.TryGrowTo(bytes) && request.TryGrowTo(bytes))
            return true;
        if (!TryQueue(client.Backlog, bytes)) return false;
        var (isQueued, since) = (TryQueue(Backlog, bytes), TimeProvider.System.GetTimestamp());
        try
        {
            if (!isQueued || !await part.WaitForAsync(bytes, Timeout, cancellation)) return false;
            var left = Timeout - TimeProvider.System.GetElapsedTime(since);
            return left > TimeSpan.Zero && await request.WaitForAsync(bytes, left, cancellation);
        }
        finally
        {
            client.Backlog.Return(Unread(bytes));
            if (isQueued) Backlog.Return(Unread(bytes));
        }
    }

    private long Unread(long bytes) => Math.Min(bytes, memory.Window);

    private bool TryQueue(ByteBudget backlog, long bytes) => backlog.TryTake(Unread(bytes), backlog.CeilingFor(bytes));
}

using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.ActorApi;

/// <summary>The open connections of the endpoint's actor system, and the memory that their unsent replies share. The
/// transport, the serializers and the logger find it in the system's setup. Thread-safe.</summary>
/// <param name="address">The address of the actor system, without Akka's protocol prefix.</param>
/// <param name="frameSize">The largest frame in either direction.</param>
/// <param name="warnings">Where to report what clients do wrong.</param>
/// <param name="metrics">Counts the connections.</param>
/// <param name="congestedBytes">The unsent bytes above which large replies are refused.</param>
/// <param name="buffers">Those of the whole node.</param>
internal sealed class ClientConnections(
    Address address, int frameSize, RateLimitedLog warnings, NodeMetrics metrics, long congestedBytes,
    BufferPool? buffers = null) : Setup
{
    private const int MaxConnections = 1000;

    // The actors that Akka.Remote has for a connection.
    private const int AssociationBytes = 48 * 1024;

    // Time for Akka to drop the association of a closed connection.
    private static readonly TimeSpan Replacement = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, ClientConnection> _byOrigin = [];
    private readonly ByteBudget _unsent = new(4 * congestedBytes + 3L * frameSize, buffers?[Use.NativeResponses]);
    private readonly ByteBudget? _memory = buffers?[Use.Connections];
    private Strand? _strand;
    private volatile bool _isClosed;

    public Address Address => address;

    public int Count => _byOrigin.Count;

    public int FrameSize => frameSize;

    public RateLimitedLog Warnings => warnings;

    public UnhandledRequests Unhandled =>
        field ??= new(buffers?[Use.NativeRequests] ?? new ByteBudget(long.MaxValue), MarkAsync);

    /// <summary>Akka completes it when it is ready for connections.</summary>
    public TaskCompletionSource<IAssociationEventListener> Listener { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Whether so many replies are unsent that large ones should be refused.</summary>
    public bool IsCongested => _unsent.Taken > congestedBytes || _unsent.Free <= 0;

    /// <summary>The unsent bytes of one connection above which it is closed.</summary>
    public long MaxUnreadBytes => 2 * congestedBytes + frameSize;

    public required FrontErrors Errors { get; init; }

    public ClientUsers Users { get; init; } = new(Principal.Anonymous);

    /// <summary>Whether the actor system has stopped taking connections.</summary>
    public bool IsClosed => _isClosed;

    public static ClientConnections Of(ActorSystem system) => system.Settings.Setup.Get<ClientConnections>().Value;

    /// <summary>Starts to serve connections on the strand of the actor system.</summary>
    public void Open(Strand strand)
    {
        _strand = strand;
        Errors.Observe("the check for stalled clients", SweepAsync());
    }

    /// <summary>Passes a connection to Akka. Returns false if it is refused.</summary>
    public async Task<bool> TryAddAsync(AcceptedClient client)
    {
        var listener = await Listener.Task;
        if (!Users.Keep(client)) return Refuse(client, $"the address {client.Origin} is in use by another user");
        if (_byOrigin.TryGetValue(client.Origin, out var old) && old.Client.Handshake.SequenceEqual(client.Handshake))
        {
            // The same actor system has given up a connection that still looks open here.
            old.Close();
            await Task.Delay(Replacement);
        }

        if (Count >= MaxConnections) return Refuse(client, $"{MaxConnections} clients are connected");
        if (_memory?.Free <= 0) return Refuse(client, "the node has no memory for another connection");
        client.Incoming.MaxLength = frameSize;
        client.Incoming.Skipping = length => warnings.Add(
            LogEvents.ClientMessageDropped,
            $"Dropped a message of {length} bytes from {client.From}; at most {frameSize} are allowed.");
        var link = new FrameLink(client.Socket, client.Stream, _strand!, client.Incoming, budget: _unsent)
        {
            Meter = _memory,
        };
        var connection = new ClientConnection(client, link, address, this);
        // Akka routes replies by this address, so two clients with the same one would get each other's.
        if (!_byOrigin.TryAdd(client.Origin, connection))
            return Refuse(client, $"another actor system with the address {client.Origin} is connected");
        metrics.Connected(Front.Actor);
        _memory?.Add(AssociationBytes);
        listener.Notify(new InboundAssociation(connection));
        Errors.Observe("a new connection", connection.StartAsync());
        if (_isClosed) connection.Close();
        return true;
    }

    public void Remove(ClientConnection connection)
    {
        if (!_byOrigin.TryRemove(KeyValuePair.Create(connection.Client.Origin, connection))) return;
        metrics.Disconnected(Front.Actor);
        _memory?.Return(AssociationBytes);
    }

    /// <summary>Closes the connection of the actor system with this address, if there is one.</summary>
    public void Close(Address client) =>
        _byOrigin.GetValueOrDefault(RemoteFrames.OriginOf(client.System, client.Host, client.Port))?.Close();

    /// <summary>Closes all connections, and those that are added later.</summary>
    public void Close()
    {
        _isClosed = true;
        foreach (var connection in _byOrigin.Values) connection.Close();
    }

    // Each actor empties its mailbox in its turn, so a request and its reply have passed them all after so many turns.
    private async Task MarkAsync()
    {
        const int actors = 10;
        var strand = new Strand.Entry(_strand!);
        for (var turn = 0; turn < actors; turn++) await strand;
    }

    private bool Refuse(AcceptedClient client, string reason)
    {
        warnings.Add(LogEvents.ConnectionRejected, $"Rejected {client.From}: {reason}.");
        return false;
    }

    private async Task SweepAsync()
    {
        while (!_isClosed)
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            foreach (var connection in _byOrigin.Values)
            {
                connection.Sweep(Environment.TickCount64);
                Users.Keep(connection.Client);
            }

            Users.Sweep();
        }
    }
}

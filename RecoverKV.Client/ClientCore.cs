using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Leases;
using RecoverKV.Client.Reads;
using RecoverKV.Client.Threading;
using RecoverKV.Client.Watches;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client;

/// <summary>
/// A client without its network, threads and timer: what calls and messages do. It is given all that it takes from
/// outside, so that the simulator runs the same code. Thread-safe, but for <see cref="Received"/>: one message at a
/// time.
/// </summary>
internal sealed class ClientCore
{
    private static readonly string s_watch = ClientCodec.ManifestOf(new WatchRequest(1, KeyRange.All));

    private readonly Func<long> _clock;

    /// <param name="send">Sends a message to a node; messages to one node do not overtake each other.</param>
    /// <param name="clock">Monotonic milliseconds, more than 0.</param>
    /// <param name="random">Jitter.</param>
    /// <param name="later">Runs work behind what waits to be run already.</param>
    /// <param name="loop">Continues asynchronous methods. The simulator calls none and passes null.</param>
    internal ClientCore(
        Action<NodeRoute, IClientMessage> send, Func<long> clock, Random random, Action<IThreadPoolWorkItem> later,
        EventLoop? loop = null)
    {
        _clock = clock;
        loop ??= new EventLoop();
        Map = new ClusterMap(send, clock, random);
        Writes = new WritePipeline(Map, send, clock, random, later);
        Reads = new ReadPipeline(Map, send, clock, random, later);
        PendingRequests = new PendingRequests(send, loop);
        Leases = new LeaseKeeper(Map, PendingRequests, send, clock);
        Watches = new WatchKeeper(Map, send, clock, random, loop);
        Map.Changed = Writes.Reroute;
        Map.Removed = Lost;
    }

    internal ClusterMap Map { get; }

    internal WritePipeline Writes { get; }

    internal ReadPipeline Reads { get; }

    internal PendingRequests PendingRequests { get; }

    internal LeaseKeeper Leases { get; }

    internal WatchKeeper Watches { get; }

    /// <summary>Whether nothing waits for a sweep. A call that changes this sends a message or wants a view.</summary>
    internal bool IsIdle => Map.IsIdle && Writes.IsIdle && Reads.IsIdle && Leases.IsIdle && Watches.IsIdle;

    /// <summary>A message of a node came.</summary>
    /// <param name="message">What it says.</param>
    /// <param name="from">The node; null if no view has named it.</param>
    internal void Received(IClientMessage message, NodeRoute? from)
    {
        var now = _clock();
        from?.Heard(now);
        switch (message)
        {
            case WriteReplies replies:
                Map.Offer(replies.View, from);
                Writes.Receive(replies, from);
                if (replies.Answers is [{ Status: WriteStatus.NotSequencer }, ..]) Map.SeekSuccessorOf(from);
                break;
            case ReadReplies replies:
                Map.Offer(replies.View, from);
                Reads.Receive(replies, from);
                break;
            case WatchReplies replies:
                Map.Offer(replies.View, from);
                Watches.Receive(replies, from);
                break;
            case IReply reply:
                Map.Offer(reply.View, from);
                if (reply is not LeaseReply leases || !Leases.Receive(leases)) PendingRequests.Answer(reply.Id, reply);
                break;
            case ClusterView view:
                from?.Answered(view.Id, now);
                var sequencer = Map.Table?.Sequencer;
                Map.Offer(view, from);
                if (view.Sequencer is not null && view.Epoch == Map.Table?.View.Epoch
                    && (view.Id == 0 || Map.Table.Sequencer != sequencer))
                    Resume(from, now);
                break;
            case Unsupported unsupported:
                PendingRequests.Refuse(from, unsupported.Manifest);
                if (unsupported.Manifest == s_watch) Watches.Refuse(from);
                break;
            default:
                // Nothing else is for a client; a node that sends it gains nothing by it.
                break;
        }
    }

    /// <summary>The connection to a node broke, or the node was removed: what was sent before may be lost, and its
    /// answers too.</summary>
    internal void Lost(NodeRoute route)
    {
        route.Lost();
        Map.WantView();
        Reads.Lost(route);
        Watches.Lost(route);
        PendingRequests.Lost(route);
        Map.SeekSuccessorOf(route);
    }

    /// <summary>The client logs in to a node again, on a new connection. Of the old one, only the replies to writes
    /// still arrive.</summary>
    internal void ConnectionReplaced(NodeRoute route)
    {
        Reads.Lost(route);
        Watches.Lost(route);
        PendingRequests.SendAgain(route);
    }

    /// <summary>A large message of a node is on its way: it is not silent.</summary>
    internal void StillComing(NodeRoute from) => from.Heard(_clock());

    /// <summary>Looks after deadlines and retries; every <see cref="Timing.Sweep"/> unless the client
    /// <see cref="IsIdle"/>.</summary>
    internal void Sweep()
    {
        var now = _clock();
        Map.Sweep(now);
        Writes.Sweep(now);
        Reads.Sweep(now);
        Leases.Sweep(now);
        Watches.Sweep(now);
    }

    /// <summary>Ends every open call; later ones fail.</summary>
    internal void Close(string reason)
    {
        Writes.Close(reason);
        Reads.Close(reason);
        Leases.Close();
        Watches.Close(reason);
        PendingRequests.Close(reason);
    }

    // A node has announced that it serves in a new view, or has named another sequencer. That ends the pauses of calls.
    private void Resume(NodeRoute? from, long now)
    {
        from?.Serves();
        Writes.Resume();
        Reads.Resume();
        Watches.Resume(now);
        Leases.Sweep(now);
        Map.Resume();
    }
}

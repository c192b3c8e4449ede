using Akka.Actor;
using RecoverKV.Client.Akka.Store;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>A request that a <see cref="ClusterActor"/> sends until it has a final reply.</summary>
internal sealed class Call(Pending pending)
{
    private readonly StoreRequest _request =
        pending.Request is LeaseGrant grant ? grant with { KeepAlive = false } : pending.Request;

    internal Pending Pending => pending;

    /// <summary>Whether it is a write that the application has not numbered.</summary>
    internal bool NeedsNumber => pending.Request is StoreWrite { Session: null };

    internal (WriteSession Session, long Number)? Numbered { get; set; }

    /// <summary>The node, its store actor and the correlation id of the copy in flight; null if there is none.
    /// </summary>
    internal (Node Node, ICanTell Store, long Id)? Copy { get; set; }

    /// <summary>Whether an earlier copy may take effect.</summary>
    internal bool MayBeApplied { get; set; }

    /// <summary>Whether any copy may take effect.</summary>
    internal bool IsUncertain => MayBeApplied || Copy is not null;

    /// <summary>How often a node was busy.</summary>
    internal int Refusals { get; set; }

    /// <summary>The reply to the last copy that was withdrawn; null if it had none.</summary>
    internal StoreFailure? Failure { get; set; }

    /// <summary>The node's actor for a watch that has started.</summary>
    internal IActorRef? WatchActor { get; set; }

    /// <summary>The next write of its sender.</summary>
    internal Call? Next { get; set; }

    internal bool IsDone { get; set; }

    internal StoreRequest NewCopy(long id) => _request switch
    {
        StoreWrite write when Numbered is var (session, number) =>
            write with { CorrelationId = id, Session = session, Number = number, IsOnlyCopy = !MayBeApplied },
        var request => request with { CorrelationId = id },
    };
}

/// <summary>R9: numbers the writes of a <see cref="ClusterActor"/>, and keeps those of a sender in order. A node can
/// refuse one write and take the next, so a sender has one write in flight. Not thread-safe.</summary>
internal sealed class WriteOrder
{
    // The nodes keep the results of more numbers than this for retries.
    private const int Window = 1024;

    private readonly Dictionary<IActorRef, Call> _last = [];
    private readonly Queue<(Call Write, long Number)> _window = new();
    private long _number;

    /// <summary>The session of new writes; null until one is opened.</summary>
    internal WriteSession? Session { get; set; }

    /// <summary>Returns false if the write has to wait for an earlier one of its sender.</summary>
    internal bool Add(Call write)
    {
        if (_last.Remove(write.Pending.ReplyTo, out var earlier)) earlier.Next = write;
        _last.Add(write.Pending.ReplyTo, write);
        return earlier is null;
    }

    /// <summary>Returns the sender's next write, if it has one.</summary>
    internal Call? Remove(Call write)
    {
        if (write.Next is null) _last.Remove(write.Pending.ReplyTo);
        return write.Next;
    }

    internal bool TryNumber(Call write)
    {
        while (_window.TryPeek(out var old) && (old.Write.IsDone || old.Write.Numbered?.Number != old.Number))
            _window.Dequeue();
        if (Session is not { } session || _window.Count >= Window) return false;
        write.Numbered = (session, ++_number);
        _window.Enqueue((write, _number));
        return true;
    }
}

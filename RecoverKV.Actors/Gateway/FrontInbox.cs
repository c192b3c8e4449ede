using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>Passes the calls of the fronts to one run of the replica's actor. Unlike a mailbox, it loses none when the
/// actor stops, and one message delivers all that wait. Thread-safe.</summary>
internal sealed class FrontInbox(ActorSystem system, IActorRef replica) : IThreadPoolWorkItem
{
    /// <summary>The failure of the calls of a replica that stops.</summary>
    public const string Stopped = "this node's replica is not running";

    private readonly Strand _strand = Strands.Of(system);
    private readonly Lock _gate = new();
    private readonly List<IFrontCall> _calls = [];

    public bool IsClosed { get; private set; }

    /// <summary>Returns false if the replica has stopped. An idle one handles the call on this thread, so the caller
    /// must hold no lock.</summary>
    public bool TryAdd(IFrontCall call)
    {
        lock (_gate)
        {
            if (IsClosed) return false;
            _calls.Add(call);
            if (_calls.Count > 1) return true;
        }

        _strand.ExecuteHere(this);
        return true;
    }

    public IFrontCall[] Take()
    {
        lock (_gate)
        {
            var calls = _calls.ToArray();
            _calls.Clear();
            return calls;
        }
    }

    /// <summary>Ends the calls that wait here or in the core.</summary>
    public void Close(ReplicaCore core)
    {
        lock (_gate) IsClosed = true;
        core.EndCalls(Stopped);
        foreach (var ended in core.Effects.OfType<Effect.CallEnded>()) NodeWriter.Complete(ended);
        foreach (var call in Take()) NodeWriter.Complete(new Effect.CallEnded(call) { Failure = Stopped });
    }

    void IThreadPoolWorkItem.Execute() => replica.Tell(this, ActorRefs.NoSender);
}

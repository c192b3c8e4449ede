using Akka.Actor;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>R10: clients that have asked for a checkpoint. Only the replica's actor uses it.</summary>
/// <param name="gateway">The sender of the responses.</param>
internal sealed class CheckpointRequests(IActorRef gateway)
{
    private readonly List<(IActorRef Client, CheckpointNode Request)> _all = [];

    public int Count => _all.Count;

    public bool Has(CheckpointPurpose purpose) => _all.Exists(one => one.Request.Purpose == purpose);

    public void Add(IActorRef client, CheckpointNode request) => _all.Add((client, request));

    /// <summary>Moves all of them, or those with one purpose, to another list.</summary>
    public CheckpointRequests MoveTo(CheckpointRequests other, CheckpointPurpose? purpose = null)
    {
        other._all.AddRange(_all.Where(IsMoved));
        _all.RemoveAll(IsMoved);
        return other;

        bool IsMoved((IActorRef Client, CheckpointNode Request) one) =>
            purpose is null || one.Request.Purpose == purpose;
    }

    /// <summary>Removes those with one purpose, and returns them.</summary>
    public CheckpointRequests Take(CheckpointPurpose purpose) => MoveTo(new CheckpointRequests(gateway), purpose);

    public void Answer(bool done, string text)
    {
        foreach (var (client, request) in _all) client.Tell(new AdminReply(request.Id, done, text), gateway);
        _all.Clear();
    }
}

using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Elections;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>R18: spaces with calls have further places for campaigns, so that they do not queue behind hundreds of
/// idle ones. Used by one replica's actor.</summary>
/// <param name="shared">The places of all spaces of the node.</param>
/// <param name="reserved">The further places.</param>
internal sealed class CampaignPlaces(ICampaignLimit shared, ICampaignLimit reserved) : ICampaignLimit
{
    // A client that waits for a sequencer asks more often than this, and an idle one less often.
    private static readonly TimeSpan Recent = TimeSpan.FromMilliseconds(500);

    private TimeSpan _calledAt = Times.Never;

    /// <summary>Takes note of a message to the replica. Returns whether that lets it pass the queue.</summary>
    public bool Note(object message, bool isForwarding, TimeSpan now)
    {
        var isCall = isForwarding || message is (IClientMessage and not NodeStatusRequest)
            or SequencerOutput.Replicate(Append) or PeerEnvelope { Message: Append or Confirm { Number: > 0 } };
        if (!isCall) return false;
        var passes = !IsCalled(now) && shared.IsReached(now);
        _calledAt = now;
        return passes;
    }

    /// <inheritdoc/>
    public bool IsReached(TimeSpan now) => !HasReserved(now) && shared.IsReached(now);

    /// <inheritdoc/>
    public void Begin(TimeSpan now, long run)
    {
        End(run);
        (HasReserved(now) ? reserved : shared).Begin(now, run);
    }

    /// <inheritdoc/>
    public void End(long run)
    {
        shared.End(run);
        reserved.End(run);
    }

    private bool IsCalled(TimeSpan now) => now - _calledAt < Recent;

    private bool HasReserved(TimeSpan now) => IsCalled(now) && !reserved.IsReached(now);
}

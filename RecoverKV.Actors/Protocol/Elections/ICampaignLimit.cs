namespace RecoverKV.Actors.Protocol.Elections;

/// <summary>R18: the places for campaigns that the replicas of a node share.</summary>
internal interface ICampaignLimit
{
    /// <summary>Whether all places are taken.</summary>
    bool IsReached(TimeSpan now);

    /// <summary>Takes a place for the replica with this run. It expires by itself.</summary>
    void Begin(TimeSpan now, long run);

    /// <summary>Frees the place of that replica, if it has one.</summary>
    void End(long run);
}

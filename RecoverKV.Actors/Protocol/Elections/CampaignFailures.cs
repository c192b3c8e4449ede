namespace RecoverKV.Actors.Protocol;

/// <summary>R2: the campaigns of this replica that have timed out since it last knew of a working sequencer. The same
/// campaign could time out for ever, so these counts vary the next one.</summary>
/// <param name="Timeouts">How many have timed out, in any phase.</param>
/// <param name="Synchronizations">How many of those did not bring a majority to the donor's log.</param>
internal readonly record struct CampaignFailures(int Timeouts, int Synchronizations)
{
    // Enough to try every donor that a cluster of five nodes can choose.
    private const int TimeoutsPerTurn = 3;

    /// <summary>Whether the latest timeout ends this candidate's turn.</summary>
    public bool EndsTurn => Timeouts % TimeoutsPerTurn == 0;

    /// <summary>Counts a campaign that has timed out.</summary>
    public CampaignFailures With(Campaign campaign) =>
        new(Timeouts + 1, Synchronizations + (campaign.IsSynchronizing ? 1 : 0));
}

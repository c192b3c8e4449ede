using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage;

/// <summary>R11: infers a missing or damaged identity from the other files of a data directory.</summary>
internal static class LostIdentity
{
    /// <summary>
    /// The replica that the journal names, with its cluster id if that is certain; null if it names none.
    /// </summary>
    /// <param name="journal">The journal; there may be none.</param>
    /// <param name="store">The checkpoint beside it; there may be none.</param>
    /// <exception cref="NodeFailedException">Reading the journal failed for a reason other than disk
    /// damage.</exception>
    public static Identity? Find(string journal, string store)
    {
        if (!File.Exists(journal) || JournalFile.WrongHeader(journal) is not null) return null;
        try
        {
            return JournalFile.Read(journal, connection =>
                JournalFile.Scalar(connection, "SELECT MIN(persistence_id) FROM journal") is string id
                && id.Equals(JournalFile.Scalar(connection, "SELECT MAX(persistence_id) FROM journal"))
                && Identity.MemberOf(id) is { } member
                    ? new Identity(member, ClusterIn(connection, id) ?? ClusterIn(store, id))
                    : null);
        }
        catch (DamagedDataException)
        {
            return null;
        }
    }

    // R12: the cluster id of the last view, because an earlier view's id may have been abandoned. Null without a view.
    private static Guid? ClusterIn(SqliteConnection journal, string id)
    {
        Guid? cluster = null;
        foreach (var row in RescueJournal.Read(journal, id))
        {
            if (row.Fact is null) return Guid.Empty;
            if (row.Fact is ViewAccepted accepted) cluster = accepted.View.Cluster;
        }

        return cluster;
    }

    private static Guid ClusterIn(string store, string id)
    {
        try
        {
            return CheckpointFile.HeadOf(store) is { } head && head.Replica == id ? head.Cluster : Guid.Empty;
        }
        catch (Exception e) when (RescueJournal.IsUnreadable(e))
        {
            return Guid.Empty;
        }
    }
}

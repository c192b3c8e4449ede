using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Storage;

/// <summary>The contents of a data directory, and the replica recovered from them.</summary>
/// <param name="Path">The directory.</param>
/// <param name="Member">The owner; null if unknown.</param>
/// <param name="Cluster">R12: the cluster id; empty if the replica was never in a view.</param>
/// <param name="View">The newest view that the replica is known to have accepted.</param>
/// <param name="Promised">The highest epoch that it is known to have promised.</param>
/// <param name="Committed">The highest uid recorded as committed.</param>
/// <param name="Highest">The highest uid of an entry that it is known to have had.</param>
/// <param name="Damage">What is missing or damaged; empty if the directory is intact.</param>
/// <param name="IsOfOtherHistory">Whether the replica contradicts the newest view's epoch history.</param>
/// <param name="Core">The replica with all usable entries applied; null if nothing can be replayed.</param>
internal sealed record RescuedReplica(
    string Path, MemberId? Member, Guid Cluster, View View, Epoch Promised, Uid Committed, Uid Highest,
    IReadOnlyList<string> Damage, bool IsOfOtherHistory, ReplicaCore? Core)
{
    /// <summary>A copy without the replica's state, to save memory.</summary>
    public RescuedReplica Found => this with { Core = null };

    /// <summary>The uid up to which all entries are usable.</summary>
    public Uid Usable { get; init; } = Core?.Applied ?? Uid.Zero;

    /// <summary>The epoch of the replica's view after the replay.</summary>
    public Epoch Replayed { get; init; } = Core?.View.Epoch ?? Epoch.Zero;

    /// <summary>The number of keys after the replay.</summary>
    public long Keys { get; init; } = Core?.KeyCount ?? 0;

    /// <summary>Whether no missing or damaged data was found.</summary>
    public bool IsWhole => Damage.Count == 0;

    /// <inheritdoc/>
    public override string ToString()
    {
        var store = Cluster == Guid.Empty ? "no cluster yet" : $"cluster {Cluster:D}";
        var role = Member switch
        {
            { } member when View.IsInSync(member) => "in-sync",
            { } member when View.HasObserver(member.Node) => "an observer",
            _ => "not in-sync",
        };
        var whose = Member is { } known ? $"{known.Node}, {store}" : "unknown node";
        var faults = IsWhole ? "" : $"; {string.Join("; ", Damage)}";
        return $"{Path}: {whose}, {role} in view {View.Epoch}, epoch {Promised} promised, committed {Committed}, "
            + $"uids up to {Usable}, {Keys} keys{faults}";
    }
}

/// <summary>
/// R11: reads a copy of a data directory. It loads the checkpoint, without key history if necessary, and replays the
/// later facts up to the first unreadable one. Facts that cannot be replayed still show what the replica knew. Not
/// thread-safe.
/// </summary>
/// <param name="path">The source directory.</param>
/// <param name="working">Its copy.</param>
/// <param name="identity">The owner, if known.</param>
/// <param name="count">The path of the <see cref="JournalCount"/> file.</param>
/// <param name="newest">The newest view that any replica has accepted; null to use this replica's view.</param>
/// <param name="damage">What is known to be damaged.</param>
/// <param name="loaded">Is told how much is in memory, and may throw.</param>
/// <param name="dropsHistory">Whether to skip the checkpoint's key history.</param>
internal sealed class RescueReading(
    string path, string working, Identity? identity, string count, View? newest, IReadOnlyList<string> damage,
    Action<MemoryUse>? loaded, bool dropsHistory = false)
{
    private readonly List<string> _damage = [.. damage];
    private string? _storeDamage;
    private MemberId? _member = identity?.Member;
    private View _view = View.None;
    private Epoch _promised;
    private Uid _committed, _highest;

    /// <summary>Reads the replica. Key history is dropped only if that recovers more writes.</summary>
    public RescuedReplica Read()
    {
        var found = ReadWhatAgrees();
        if (_storeDamage is null) return found;
        var without = new RescueReading(
            path, working, identity, count, newest,
            [.. damage, $"the key history in {CheckpointFile.Name} is unusable and is discarded: {_storeDamage}"],
            loaded, dropsHistory: true).ReadWhatAgrees();
        if (without.Usable <= found.Usable) return found;
        // Otherwise a watch could start at the checkpoint's revision, whose changes were discarded.
        without.Core!.State.Compact(without.Core.State.Revision);
        return without;
    }

    // If the facts are inconsistent, reads again and stops before the inconsistency.
    private RescuedReplica ReadWhatAgrees()
    {
        try
        {
            return Read(long.MaxValue, null);
        }
        catch (ContradictionException e)
        {
            return new RescueReading(path, working, identity, count, newest, damage, loaded, dropsHistory)
                .Read(e.Fact - 1, e.Message);
        }
    }

    private sealed class ContradictionException(long fact, string message) : Exception(message)
    {
        public long Fact => fact;
    }

    private RescuedReplica Read(long last, string? why)
    {
        var state = KeyValueState.Offline();
        var head = LoadStore(ref state);
        if (head is not null) Know(head.Base);
        _member ??= head is null ? null : Identity.MemberOf(head.Replica);
        var core = ReadJournal(head, state, last, why);
        var isOther = core is not null && !core.Rescue(newest ?? core.View);
        var cluster = new[] { _view.Cluster, head?.Cluster ?? Guid.Empty, identity?.Cluster ?? Guid.Empty }
            .FirstOrDefault(c => c != Guid.Empty);
        return new RescuedReplica(
            path, _member, cluster, _view, _promised, _committed, _highest, _damage, isOther, core);
    }

    private CheckpointHead? LoadStore(ref KeyValueState state)
    {
        var store = Path.Combine(working, CheckpointFile.Name);
        if (!File.Exists(store)) return null;
        try
        {
            using var file = CheckpointFile.TryOpen(store);
            file?.Load(state, loaded, withHistory: !dropsHistory);
            var head = file?.Head;
            if (head is not null && _member is { } member && head.Replica != Identity.PersistenceIdOf(member))
                throw new FormatException($"it belongs to {head.Replica}");
            return head;
        }
        catch (Exception e) when (RescueJournal.IsUnreadable(e) || e is InvariantViolationException)
        {
            _storeDamage = e.OneLine();
            _damage.Add($"{CheckpointFile.Name} cannot be used: {_storeDamage}");
            state = KeyValueState.Offline();
            return null;
        }
    }

    private ReplicaCore? ReadJournal(CheckpointHead? head, KeyValueState state, long last, string? why)
    {
        using var connection = OpenJournal();
        if (_member is null && connection is not null && RescueJournal.ReplicaOf(connection) is { } id)
            _member = Identity.MemberOf(id);
        if (_member is not { } member) return null;
        var core = NewCore(member, head, state);
        var persistenceId = Identity.PersistenceIdOf(member);
        var (next, end) = (core.FactCount + 1, 0L);
        var (broken, trouble) = (false, why);
        foreach (var row in connection is null ? [] : RescueJournal.Read(connection, persistenceId))
        {
            if (row.Fact is { } said) Know(said);
            end = Math.Max(end, row.Number);
            if (broken || row.Number < next && row.Number > 0) continue;
            if (next > last)
            {
                broken = true;
            }
            else if (row.Number != next || row.Fact is not { } fact)
            {
                broken = true;
                trouble = row.Trouble ?? Missing(next, row.Number, head);
            }
            else if (dropsHistory && head is not null && ReadsHistory(fact, head))
            {
                (broken, trouble) = (true, "a transaction in it reads the key history");
            }
            else
            {
                Replay(core, fact, next++);
                loaded?.Invoke(core.MemoryUse);
            }
        }

        var had = Math.Max(JournalCount.Read(count, persistenceId) ?? 0, head?.Base.Fact ?? 0);
        var all = Math.Max(had, end);
        if (broken) _damage.Add($"{JournalFile.Name} cannot be used after event {next - 1} of {all}: {trouble}");
        else if (connection is not null && end < all)
            _damage.Add($"{JournalFile.Name} ends at event {end}, but it had reached event {all}");
        return core;
    }

    // R13: a transaction that reads the discarded key history may have succeeded originally, but would fail now. Later
    // entries would then be applied to different data.
    private static bool ReadsHistory(Fact fact, CheckpointHead head)
    {
        bool Reads(Transaction transaction) => transaction.Then.Concat(transaction.Else).Any(o => o switch
        {
            TransactionOperation.Read { Query.Revision: var at } => at > 0 && at < head.Totals.Revision,
            TransactionOperation.Nested nested => Reads(nested.Transaction),
            _ => false,
        });

        return fact is EntriesAppended { Batch: var batch } && batch.Requests
            .Where((_, i) => batch.First + i > head.Base.Applied).Any(r => r.Command is Transaction t && Reads(t));
    }

    private static string Missing(long next, long found, CheckpointHead? head) =>
        next == 1 && head is null
            ? $"it begins at event {found} and needs its checkpoint"
            : $"event {next} is missing";

    private static void Replay(ReplicaCore core, Fact fact, long number)
    {
        try
        {
            core.Replay(fact);
        }
        catch (Exception e) when (e is InvariantViolationException or FormatException)
        {
            throw new ContradictionException(number, e.OneLine());
        }
    }

    private static ReplicaCore NewCore(MemberId member, CheckpointHead? head, KeyValueState state)
    {
        var options = new ProtocolOptions { Self = member, Nodes = [member.Node], Run = 1, Seed = 0 };
        return new ReplicaCore(options, head?.Base ?? LogBase.None, state);
    }

    private SqliteConnection? OpenJournal()
    {
        var journal = Path.Combine(working, JournalFile.Name);
        if (!File.Exists(journal))
        {
            _damage.Add($"{JournalFile.Name} is missing");
            return null;
        }

        var connection = new SqliteConnection(JournalFile.ConnectionString(journal, pooling: false));
        try
        {
            connection.Open();
            // SQLite otherwise refuses to read a truncated file.
            JournalFile.Execute(connection, "PRAGMA writable_schema = ON");
            return connection;
        }
        catch (SqliteException e) when (RescueJournal.IsUnreadable(e))
        {
            connection.Dispose();
            _damage.Add($"{JournalFile.Name} cannot be used: {e.OneLine()}");
            return null;
        }
    }

    private void Know(LogBase from)
    {
        (_view, _promised) = (from.View, Epoch.Max(_promised, from.Promised.Epoch));
        (_committed, _highest) = (Uid.Max(from.Committed, from.Applied), Uid.Max(from.Settled, from.Applied));
    }

    private void Know(Fact fact)
    {
        switch (fact)
        {
            case Promised promised:
                _promised = Epoch.Max(_promised, promised.Epoch);
                break;
            case ViewAccepted accepted:
                if (accepted.View.Epoch > _view.Epoch) _view = accepted.View;
                // The replica's later entries were not part of the view's log.
                _highest = Uid.Min(_highest, accepted.View.FirstUid.Previous);
                _promised = Epoch.Max(_promised, accepted.View.Epoch);
                _committed = Uid.Max(_committed, accepted.Committed);
                break;
            case EntriesAppended appended:
                _committed = Uid.Max(_committed, appended.Committed);
                _highest = Uid.Max(_highest, appended.Batch.Last);
                break;
        }
    }
}

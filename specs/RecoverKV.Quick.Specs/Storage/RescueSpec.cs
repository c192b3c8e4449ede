using System.Security.Cryptography;
using Akka.Persistence;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R11: a new store of the best folder that is left. Which one that is, what it lacks, and what is
/// refused.</summary>
public sealed class RescueSpec : IDisposable
{
    private static readonly Guid Store = Guid.Parse("00000000-0000-0000-0000-000000000007");
    private readonly TemporaryFolder _folder = new();
    private readonly List<string> _lines = [];

    private string Out => _folder.File("out");

    public void Dispose() => _folder.Dispose();

    private static View First => View1() with { Cluster = Store };

    // Led by n2 from a uid on, with the entries of view 1 before it.
    private static View Second(long first) => View(2, 2, 3, [2, 3], (1, 1), (2, first)) with { Cluster = Store };

    private static EntriesAppended Entries(long epoch, long first, long last, long committed = 0) =>
        new EntriesAppended(Batch(epoch, first, last), U(committed));

    private static ViewAccepted Accepted(View view, params UidRange[] dropped) => new ViewAccepted(view, dropped, U(0));

    /// <summary>The folder of a node with these facts in its journal and, if it is to have one, a checkpoint of the
    /// first of them.</summary>
    private string Folder(int node, Fact[] facts, int checkpointOf = 0)
    {
        var path = _folder.File($"n{node}");
        using var folder = DataFolder.Open(path, Node(node));
        // Views have members of known incarnations.
        var member = Member(node);
        File.WriteAllText(Path.Combine(path, "identity"), new Identity(member, Store).Text);
        var id = Identity.PersistenceIdOf(member);
        using (var table = new JournalTable(JournalFile.ConnectForWriting(folder.Journal, Durability.Full, "")))
            table.Append([.. facts.Select((fact, i) => new Persistent(fact, i + 1, id, "", false, null, "spec"))]);
        using (var count = new JournalCount(JournalCount.PathOf(folder.Journal))) count.Write(id, facts.Length);
        if (checkpointOf > 0) WriteCheckpoint(folder.Store, member, facts[..checkpointOf]);
        return path;
    }

    private static void WriteCheckpoint(string path, MemberId member, Fact[] facts)
    {
        var core = new ReplicaCore(new ProtocolOptions { Self = member, Nodes = [member.Node], Run = 1, Seed = 0 });
        foreach (var fact in facts) core.Replay(fact);
        var made = core.Checkpoints.Begin()!;
        var head = new CheckpointHead(Identity.PersistenceIdOf(member), Store, made.State.Totals, made.Base);
        StoredCheckpoint.Write(path, made.State, head);
    }

    private Rescued Rescued(params string[] folders)
    {
        _lines.Clear();
        var before = folders.Select(Content).ToArray();
        try
        {
            return Rescue.Run(Out, folders, ["a", "b"], _lines.Add);
        }
        finally
        {
            // Whatever came of it.
            Assert.Equal(before, folders.Select(Content));
        }
    }

    private void Refused<T>(string says, params string[] folders) where T : Exception
    {
        var message = Assert.ThrowsAny<T>(() => Rescued(folders)).Message;
        Assert.Contains(says, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
        Assert.False(Directory.Exists(Out));
    }

    /// <summary>The names of all files, and what they have; nobody reads the lock of a node that runs.</summary>
    internal static string Content(string folder) => !Directory.Exists(folder) ? "" : string.Join('\n', Directory
        .EnumerateFiles(folder, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
        .Select(f => Path.GetFileName(f) == "lock" ? f : $"{f} {Hash(f)}"));

    private static string Hash(string file)
    {
        using var stream = new FileStream(UnlockedFile.Open(file, FileAccess.Read), FileAccess.Read);
        return Convert.ToHexString(SHA256.HashData(stream));
    }

    /// <summary>Both folders have the state after the requests up to this uid, and nothing else is there.</summary>
    private void Has(long last)
    {
        var expected = new KeyValueState();
        for (var uid = 1; uid <= last; uid++) expected.Apply(U(uid), R(uid));
        Assert.Equal(["a", "b"], Directory.EnumerateFileSystemEntries(Out).Select(Path.GetFileName).Order());
        foreach (var node in new[] { "a", "b" })
        {
            using var folder = DataFolder.Open(Path.Combine(Out, node), new NodeId(node));
            Assert.NotEqual(Store, folder.Cluster);
            var (head, state) = StoredCheckpoint.Load(folder.Store);
            Assert.Equal((expected.Digest, expected.Applied), (state.Digest, state.Applied));
            Assert.Equal(4 * 1024 * 1024, head!.Base.View.FrameSize);
        }
    }

    private void Says(string line) => Assert.Contains(_lines, l => l.Contains(line, StringComparison.Ordinal));

    private void NeverSays(string line) =>
        Assert.DoesNotContain(_lines, l => l.Contains(line, StringComparison.Ordinal));

    private static string JournalOf(string folder) => Path.Combine(folder, JournalFile.Name);

    private static void Execute(string path, string sql)
    {
        using var connection = new SqliteConnection(JournalFile.ConnectionString(path, pooling: false));
        connection.Open();
        JournalFile.Execute(connection, sql);
    }

    private static void Noise(string path, long offset, int length)
    {
        var noise = new byte[length];
        new Random(5).NextBytes(noise);
        using var file = File.OpenWrite(path);
        file.Position = offset;
        file.Write(noise);
    }

    [Fact]
    public void Of_whole_folders_nothing_is_missing_and_what_was_not_known_to_be_committed_is_kept()
    {
        Fact[] facts = [Accepted(First), Entries(1, 1, 20), Entries(1, 21, 40, 20)];
        string[] all = [.. new[] { 1, 2, 3 }.Select(n => Folder(n, facts, checkpointOf: n - 1))];
        Assert.Equal(all[0], Rescued(all).From);
        Says($"{all[1]}: n2, cluster {Store:D}, in-sync in view 1, epoch 1 promised, ");
        Says("committed 20, uids up to 40, 39 keys");
        Says("no acknowledged write is missing");
        Assert.Equal(5, _lines.Count);
        Has(40);
    }

    [Theory]
    [InlineData("persistence_id = 'x' || persistence_id")]
    [InlineData("deleted = 1")]
    public void A_row_whose_fact_can_be_read_counts_whatever_else_is_wrong_in_it(string change)
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20), Entries(1, 21, 40, 20)]);
        Execute(JournalOf(one), $"UPDATE journal SET {change} WHERE sequence_number = 2");
        Rescued(one);
        Has(40);
    }

    [Fact]
    public void What_one_that_was_ended_has_left_is_not_gone_on_with()
    {
        var left = Directory.CreateDirectory(Path.Combine(Out, "rescue.partial")).FullName;
        CheckpointBuilder.Create(Path.Combine(left, "rescued.rkv")).Dispose();
        Rescued(Folder(1, [Accepted(First), Entries(1, 1, 20)]));
        Has(20);
    }

    [Fact]
    public void One_whole_folder_has_all_that_was_acknowledged_in_its_view_and_tells_nothing_of_later_ones()
    {
        Rescued(Folder(3, [Accepted(First), Entries(1, 1, 20, 10)]));
        Says("no write is known to be missing");
        Says("whether there was a view after 1 whose writes are missing");
        Says("intact data directories from 1 more of n1, n2");
        Has(20);
    }

    [Fact]
    public void The_one_with_most_is_the_best_and_what_others_know_to_be_committed_is_named_where_it_lacks_it()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10)]);
        var two = Folder(2, [Accepted(First), Entries(1, 1, 30, 10)]);
        // Its entries have a gap.
        var three = Folder(3, [Accepted(First), Entries(1, 1, 10, 10), Entries(1, 36, 40, 35)]);
        Assert.Equal(two, Rescued(one, two, three).From);
        Says($"{three} records that uids up to 35 were committed, ");
        Says("the best data directory has them only up to 30: 5 writes are missing");
        Says($"{three} had uids up to 40, but those after 35 are unusable");
        NeverSays("no acknowledged write is missing");
        NeverSays("no write is known");
        Has(30);
    }

    [Fact]
    public void By_the_newest_view_an_older_folder_counts_with_what_is_part_of_its_log()
    {
        // n1's entries 25..40 are of view 1, which ended before; n3 knows that, and has less.
        var one = Folder(1, [Accepted(First), Entries(1, 1, 40, 10)]);
        var three = Folder(3, [Accepted(First), Entries(1, 1, 10, 10), Accepted(Second(25))]);
        Assert.Equal(one, Rescued(one, three).From);
        Says(
            $"{one}: n1, cluster {Store:D}, in-sync in view 1, epoch 1 promised, committed 10, uids up to 24, 23 keys");
        Has(24);
    }

    [Fact]
    public void With_less_than_a_view_began_with_it_says_so_and_a_later_promise_may_be_one_of_a_view()
    {
        var three = Folder(
            3, [Accepted(First), Entries(1, 1, 10, 10), Accepted(Second(25)), new Promised(E(4), Node(2))]);
        Rescued(three);
        Says("view 2 began with uids up to 24, but the best data directory has them only up to 10");
        Says($"{three} has promised epoch 4");
        Has(10);
    }

    [Theory]
    [InlineData("fact")]
    [InlineData("row")]
    [InlineData("file")]
    [InlineData("index")]
    [InlineData("contradiction")]
    public void Of_a_damaged_journal_the_facts_before_the_damage_count(string what)
    {
        var facts = Enumerable.Range(0, 40).Select(i => Entries(1, 1 + (10 * i), 10 + (10 * i), 10 * i));
        var one = Folder(1, [Accepted(First), .. facts]);
        var journal = Path.Combine(one, JournalFile.Name);
        if (what == "fact") Execute(journal, "UPDATE journal SET message = zeroblob(20) WHERE sequence_number = 12");
        else if (what == "row") Execute(journal, "DELETE FROM journal WHERE sequence_number = 12");
        else if (what == "contradiction")
            Execute(journal, """
                UPDATE journal SET message = (SELECT message FROM journal WHERE sequence_number = 3)
                WHERE sequence_number = 12
                """);
        else if (what == "index") Noise(journal, PageOf(journal, "journal_uq") * 4096, 4096);
        else
            using (var file = File.OpenWrite(journal)) file.SetLength(file.Length * 3 / 4);

        var rescued = Rescued(one);
        if (what == "index")
        {
            // It is not needed.
            Assert.Equal(U(400), rescued.Backup.At);
            return;
        }

        Says($"{JournalFile.Name} cannot be used after event ");
        if (what == "file")
        {
            Assert.InRange(rescued.Backup.At.Value, 1, 399);
            return;
        }

        Says("records that uids up to 390 were committed, but the best data directory has "
            + "them only up to 100: 290 writes are missing");
        Has(100);
    }

    // From 0 on.
    private static long PageOf(string journal, string index)
    {
        using var connection = new SqliteConnection(JournalFile.ConnectionString(journal, pooling: false));
        connection.Open();
        return (long)JournalFile.Scalar(connection, $"SELECT rootpage FROM sqlite_master WHERE name = '{index}'")! - 1;
    }

    [Fact]
    public void What_is_known_behind_the_damage_names_what_is_missing()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 10), Entries(1, 11, 20, 10), Entries(1, 21, 30, 20)]);
        Execute(JournalOf(one), "UPDATE journal SET message = zeroblob(20) WHERE sequence_number = 3");
        Rescued(one);
        Says("cannot be used after event 2 of 4: A journal event has a wrong checksum");
        Says($"{one} records that uids up to 20 were committed, ");
        Says("the best data directory has them only up to 10: 10 writes are missing");
        Says("had uids up to 30, but those after 20 are unusable");
        Says("no intact data directory of an in-sync member of view 1 (n1, n2, n3) was given");
        Has(10);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_checkpoint_is_not_needed_where_the_journal_has_everything(bool isThere)
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20), Entries(1, 21, 40, 20)], checkpointOf: 3);
        var store = Path.Combine(one, CheckpointFile.Name);
        if (isThere) StoredCheckpoint.DamagePart(store, StateKind.Keys);
        else File.Delete(store);
        Rescued(one);
        if (isThere) Says($"{CheckpointFile.Name} cannot be used: ");
        Has(40);
    }

    // Its checkpoint is of uid 20, and its journal does not reach back to the begin.
    private string WithDamagedHistory(EntriesAppended last, bool isMissing = false)
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20), Entries(1, 21, 40, 20), last], checkpointOf: 3);
        Execute(JournalOf(one), "DELETE FROM journal WHERE sequence_number < 2");
        if (isMissing) StoredCheckpoint.DropParts(Path.Combine(one, CheckpointFile.Name), StateKind.History);
        else StoredCheckpoint.DamagePart(Path.Combine(one, CheckpointFile.Name), StateKind.History);
        return one;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_checkpoint_whose_history_alone_is_damaged_counts_without_it(bool isMissing)
    {
        var rescued = Rescued(WithDamagedHistory(Entries(1, 41, 50, 40), isMissing));
        Says($"the key history in {CheckpointFile.Name} is unusable and is discarded: ");
        Assert.Equal(rescued.Backup.Totals.Revision, rescued.Backup.Totals.Compacted);
        Has(50);
    }

    [Theory]
    [InlineData(19, 40)]
    [InlineData(20, 41)]
    [InlineData(0, 41)]
    public void Without_history_nothing_counts_from_a_transaction_on_that_has_read_it(long revision, long last)
    {
        // It was done; now its read would be refused, and with it its put.
        var reading = new Transaction(
            [], [new TransactionOperation.Read(new() { Range = KeyRange.All, Revision = revision })], []);
        var transaction = new Transaction(
            [], [new TransactionOperation.Put("k", "v"u8.ToArray()), new TransactionOperation.Nested(reading)], []);
        var request = WriteRequestCodec.Create(1, 41, 0, [], command: transaction);

        var rescued = Rescued(WithDamagedHistory(new EntriesAppended(new Batch(E(1), U(41), [request]), U(40))));

        Assert.Equal((U(last), last - 1), (rescued.Backup.At, rescued.Backup.Totals.Keys));
        if (last == 40) Says("cannot be used after event 3 of 4: a transaction in it reads the key history");
    }

    [Fact]
    public void No_watch_can_begin_at_a_revision_whose_changes_were_given_up_although_it_was_the_last_one()
    {
        var one = WithDamagedHistory(Entries(1, 41, 50, 40));
        File.Delete(JournalOf(one));
        var totals = Rescued(one).Backup.Totals;
        Assert.Equal((21, 21), (totals.Revision, totals.Compacted));
        Has(20);
    }

    [Fact]
    public void A_journal_that_has_everything_keeps_the_history_that_is_damaged_in_the_checkpoint()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20), Entries(1, 21, 40, 20)], checkpointOf: 3);
        StoredCheckpoint.DropParts(Path.Combine(one, CheckpointFile.Name), StateKind.History);
        Assert.Equal(0, Rescued(one).Backup.Totals.Compacted);
        Has(40);
    }

    [Fact]
    public void Of_a_whole_folder_that_was_not_in_sync_nobody_is_told_that_nothing_is_known_to_be_missing()
    {
        Rescued(Folder(1, [Accepted(First), Entries(1, 1, 20, 20), Accepted(Second(21))]));
        Says("writes that were acknowledged after uid 20 are missing");
        NeverSays("no write is known");
    }

    [Fact]
    public void A_checkpoint_counts_without_its_journal()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 0), Entries(1, 21, 40, 20)], checkpointOf: 3);
        File.Delete(Path.Combine(one, JournalFile.Name));
        Rescued(one);
        Says($"{JournalFile.Name} is missing");
        Says("no intact data directory of an in-sync member of view 1 (n1, n2, n3) was given");
        Assert.DoesNotContain(_lines, l => l.Contains("no write is known", StringComparison.Ordinal));
        Has(20);
    }

    [Fact]
    public void Before_all_facts_that_a_checkpoint_has_seen_nothing_behind_it_counts()
    {
        // Its log still has 21..25, which the third fact has dropped.
        var one = Folder(
            1, [Accepted(First), Entries(1, 1, 25, 20), Accepted(Second(21), Range(21, 25)), Entries(2, 21, 22, 20)],
            checkpointOf: 4);
        Execute(JournalOf(one), "UPDATE journal SET message = zeroblob(20) WHERE sequence_number = 3");
        Rescued(one);
        Has(20);
    }

    [Fact]
    public void A_folder_whose_journal_needs_the_checkpoint_that_is_gone_says_so_and_what_it_knows_counts()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20), Entries(1, 21, 40, 30)]);
        Execute(JournalOf(one), "DELETE FROM journal WHERE sequence_number < 3");
        Refused<BadBackupException>("none of the data directories contains a usable write", one);
        Says("it begins at event 3 and needs its checkpoint");
        var two = Folder(2, [Accepted(First), Entries(1, 1, 25, 10)]);
        Assert.Equal(two, Rescued(one, two).From);
        Says($"{one} records that uids up to 30 were committed, but the best data directory has "
            + "them only up to 25: 5 writes are missing");
        Has(25);
    }

    [Fact]
    public void A_journal_that_lost_its_tail_is_not_whole()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10), Entries(1, 21, 40, 20)]);
        Execute(JournalOf(one), "DELETE FROM journal WHERE sequence_number = 3");
        Rescued(one);
        Says($"{JournalFile.Name} ends at event 2, but it had reached event 3");
        Says("no intact data directory of an in-sync member of view 1 (n1, n2, n3) was given");
        Has(20);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_its_identity_a_folder_is_of_whom_its_files_say(bool withCheckpoint)
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10)], withCheckpoint ? 2 : 0);
        File.Delete(Path.Combine(one, "identity"));
        Rescued(one);
        Says($"{one}: n1, cluster {Store:D}, in-sync in view 1");
        Says("identity is missing");
        Has(20);
    }

    [Fact]
    public void Stores_are_not_mixed()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10)]);
        var other = Guid.Parse("00000000-0000-0000-0000-000000000008");
        var two = Folder(2, [Accepted(First with { Cluster = other }), Entries(1, 1, 30, 10)]);
        Refused<BadBackupException>(
            $"{one} belongs to cluster {Store:D}, but {two} belongs to cluster {other:D}", one, two);
    }

    [Fact]
    public void Nor_are_two_histories_of_one_store()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10)]);
        var other = View(1, 2, 3, [1, 2, 3], (1, 1)) with { Cluster = Store };
        var two = Folder(2, [Accepted(other), Entries(1, 1, 30, 10)]);
        Refused<BadBackupException>("have different writes for the same epoch", one, two);
        // A view that began below what an older one had committed.
        var three = Folder(3, [Accepted(Second(5)), Entries(2, 5, 9, 3)]);
        Refused<BadBackupException>("have different writes for the same epoch", one, three);
    }

    [Fact]
    public void What_a_node_uses_is_refused_and_a_node_is_kept_from_what_is_read()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10)]);
        using (DataFolder.Open(one, Node(1)))
            Refused<NodeFailedException>("is in use by pid", one);
        using (RescueSource.Open(one))
        {
            var error = Assert.Throws<NodeFailedException>(() => DataFolder.Open(one, Node(1)));
            Assert.Contains("is in use by", error.Message, StringComparison.Ordinal);
        }

        Rescued(one);
        Has(20);
    }

    [Fact]
    public void It_is_made_in_new_folders_of_data_folders_only()
    {
        var one = Folder(1, [Accepted(First), Entries(1, 1, 20, 10)]);
        Refused<BadBackupException>("no such directory", one, _folder.File("none"));
        Refused<BadBackupException>("is not a data directory", _folder.Path);
        Directory.CreateDirectory(Path.Combine(Out, "b"));
        File.WriteAllText(Path.Combine(Out, "b", "identity"), "x");
        Assert.Contains(
            "already contains data",
            Assert.Throws<BadBackupException>(() => Rescued(one)).Message, StringComparison.Ordinal);
        Assert.Contains("already contains data", Assert.Throws<BadBackupException>(
            () => Rescue.Run(Path.Combine(Out, "b"), [one], ["a"], _lines.Add)).Message, StringComparison.Ordinal);
        Assert.Equal(["b"], Directory.EnumerateFileSystemEntries(Out).Select(Path.GetFileName));
        // Empty folders are no data, nor is what a rescue left that was killed.
        File.Delete(Path.Combine(Out, "b", "identity"));
        Directory.CreateDirectory(Path.Combine(Out, "rescue.partial", "copy", "x"));
        Rescued(one);
        Has(20);
    }
}

using System.Globalization;
using Akka.Persistence;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

public sealed class DataFolderSpec : IDisposable
{
    private static readonly NodeId Node = new("node1");
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void R11_a_checkpoint_alone_is_not_begun_anew()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(Path.Combine(folder.Path, CheckpointFile.Name), "x");
        var refused = Assert.Throws<NodeFailedException>(() => DataFolder.Open(folder.Path, new NodeId("n1")));
        Assert.Contains("exists, but", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(JournalFile.Name)]
    [InlineData(Identity.FileName)]
    [InlineData(null)]
    public void R11_what_somebody_deletes_is_noticed_and_the_node_can_start_over(string? name)
    {
        var path = _folder.File("node1");
        var cluster = Guid.NewGuid();
        using var folder = DataFolder.Open(path, Node);
        folder.Cluster = cluster;
        var before = folder.Member;
        Assert.Null(folder.Deleted());
        if (name is null) Directory.Delete(path, recursive: true);
        else File.Delete(Path.Combine(path, name));
        Assert.NotNull(folder.Deleted());

        folder.Retire();
        Assert.Null(folder.Deleted());
        Assert.NotEqual(before, folder.Member);
        Assert.Equal((cluster, true), (folder.Cluster, folder.IsSuccessor));
    }

    /// <summary>A process without a file descriptor left, for example, must not give up its folder for that.</summary>
    [LinuxFact]
    public void R11_a_folder_whose_lock_cannot_be_looked_at_is_taken_for_its_own()
    {
        if (OperatingSystem.IsWindows()) return;
        var path = _folder.File("node1");
        using var folder = DataFolder.Open(path, Node);
        var file = Path.Combine(path, "lock");
        File.Delete(file);
        File.CreateSymbolicLink(file, file);
        Assert.Throws<IOException>(() => File.ReadAllText(file));
        Assert.Null(folder.Deleted());
    }

    [Fact]
    public void R11_a_copy_in_the_place_of_the_folder_is_noticed_and_the_node_can_start_over()
    {
        var (path, other) = (_folder.File("node1"), _folder.File("other"));
        using var folder = DataFolder.Open(path, Node);
        var before = folder.Member;
        Directory.Move(path, other);
        Directory.CreateDirectory(path);
        foreach (var file in Directory.GetFiles(other).Where(f => Path.GetFileName(f) != "lock"))
            File.Copy(file, Path.Combine(path, Path.GetFileName(file)));
        File.WriteAllText(Path.Combine(path, "lock"), "");
        Assert.Equal(path, folder.Deleted());

        folder.Retire();
        Assert.Null(folder.Deleted());
        Assert.NotEqual(before, folder.Member);
        Assert.Throws<NodeFailedException>(() => DataFolder.Open(path, Node));
    }

    [LinuxTheory]
    [InlineData(JournalFile.Name)]
    [InlineData(CheckpointFile.Name)]
    public void A_file_that_is_a_link_is_refused(string name)
    {
        using (DataFolder.Open(_folder.Path, Node))
        {
        }

        var (file, elsewhere) = (_folder.File(name), _folder.File("elsewhere"));
        if (File.Exists(file)) File.Move(file, elsewhere);
        File.CreateSymbolicLink(file, elsewhere);
        var refused = Assert.Throws<NodeFailedException>(() => DataFolder.Open(_folder.Path, Node));
        Assert.StartsWith($"{file} is a symbolic link", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(JournalFile.Name)]
    [InlineData(CheckpointFile.Name)]
    [InlineData(Identity.FileName)]
    public void A_folder_in_the_place_of_a_file_is_refused_and_nothing_is_moved(string name)
    {
        Make();
        File.Delete(_folder.File(name));
        Directory.CreateDirectory(_folder.File(name));
        var before = Directory.GetFileSystemEntries(_folder.Path).Order().ToArray();
        var refused = Assert.Throws<NodeFailedException>(
            () => DataFolder.Open(_folder.Path, Node, setDamagedAside: true));
        Assert.StartsWith($"{_folder.File(name)} is a directory", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFileSystemEntries(_folder.Path).Order());
    }

    [Fact]
    public void An_empty_journal_goes_aside_and_the_node_starts_over()
    {
        Make();
        File.WriteAllBytes(_folder.File(JournalFile.Name), []);
        Refused("journal.db is damaged: it is empty", "Move the data directory");
        using var folder = DataFolder.Open(_folder.Path, Node, setDamagedAside: true);
        Assert.True(folder is { IsNew: true, IsSuccessor: true });
        Assert.Contains("it is empty", folder.Notice, StringComparison.Ordinal);
    }

    [Fact]
    public void A_folder_is_made_once_and_then_found()
    {
        var path = _folder.File("a", "b");
        MemberId member;
        using (var made = DataFolder.Open(path, Node))
        {
            Assert.True(made.IsNew);
            Assert.Equal(Node, made.Member.Node);
            Assert.NotEqual(Guid.Empty, made.Member.Incarnation);
            Assert.Equal($"replica-node1-{made.Member.Incarnation}", made.PersistenceId);
            member = made.Member;
        }

        using var found = DataFolder.Open(path, Node);
        Assert.False(found.IsNew);
        Assert.Equal(member, found.Member);
    }

    [Fact]
    public void A_limit_of_healing_lasts_until_it_is_lifted()
    {
        NodeId[][] limits = [[], [new("n2")], [new("n2"), new("n3")]];
        foreach (var limit in limits)
        {
            using (var folder = DataFolder.Open(_folder.Path, Node)) folder.HealFrom = limit;
            using var found = DataFolder.Open(_folder.Path, Node);
            Assert.Equal(limit, found.HealFrom);
            found.HealFrom = null;
            Assert.Null(found.HealFrom);
        }
    }

    [Fact]
    public void A_folder_in_use_is_refused_with_the_pid_of_its_user()
    {
        using var user = DataFolder.Open(_folder.Path, Node);
        Refused(Environment.ProcessId.ToString(CultureInfo.InvariantCulture), "in use by pid");
        Refused("in use"); // the refused ones have not taken it away
    }

    [Fact]
    public void A_folder_of_another_node_is_refused()
    {
        Make();
        var error = Assert.ThrowsAny<NodeFailedException>(() => DataFolder.Open(_folder.Path, new NodeId("node2")));
        Assert.Contains("belongs to node node1, not to node2", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_journal_without_its_identity_is_refused()
    {
        await JournalHarness.WriteAsync(_folder.Path, JournalHarness.Entries(1, 1));
        File.Delete(_folder.File("identity"));
        Refused("identity is missing", "Move the data directory");
        Assert.True(File.Exists(_folder.File("journal.db")));
    }

    [Fact]
    public void A_write_ahead_log_without_its_journal_is_refused()
    {
        File.WriteAllText(_folder.File("journal.db-wal"), "x");
        Refused("identity is missing");
    }

    [Fact]
    public void An_identity_without_its_journal_is_refused()
    {
        Make();
        File.Delete(_folder.File("journal.db"));
        Refused("journal.db is missing", "Move the data directory");
    }

    [Theory]
    [InlineData("")]
    [InlineData("recoverkv-data 1\nnode node1\nincarnation 12\n")]
    [InlineData("recoverkv-data 1\nnode node1\n")]
    [InlineData("recoverkv-data 2\nnode node1\nincarnation 0f8fad5b-d9cb-469f-a165-70867728950e\n")]
    public void A_damaged_identity_beside_an_empty_journal_is_refused(string text)
    {
        Make();
        File.WriteAllText(_folder.File("identity"), text);
        Untouched(Node, "identity is damaged", "unknown which node", "Move the data directory");
    }

    [Theory]
    [InlineData(null, "identity is missing")]
    [InlineData("", "identity is damaged")]
    [InlineData("recoverkv-data 2\nnode node1\ninca\0\0\0", "identity is damaged")]
    public void R11_a_folder_without_a_whole_identity_goes_aside_if_its_journal_names_this_node(
        string? text, string says)
    {
        var (before, cluster) = MakeUsed();
        SetIdentity(text);
        using var folder = DataFolder.Open(_folder.Path, Node, setDamagedAside: true);
        Assert.Contains(says, folder.Notice, StringComparison.Ordinal);
        AssertSucceeds(folder, before, cluster, text);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void R11_a_crash_while_a_folder_with_a_damaged_identity_goes_aside_is_made_good(int stepsDone)
    {
        var (before, cluster) = MakeUsed();
        SetIdentity("noise");
        const string aside = "damaged-then";
        Action[] steps =
        [
            () => File.WriteAllText(_folder.File("aside"), aside),
            () => File.Move(_folder.File("identity"), _folder.File("identity.damaged")),
            () => File.WriteAllText(_folder.File("retiring"), new Identity(before, cluster).Text),
            () =>
            {
                Directory.CreateDirectory(_folder.File(aside));
                File.Move(_folder.File("journal.db"), _folder.File(aside, "journal.db"));
            },
            () =>
            {
                File.Move(_folder.File("identity.damaged"), _folder.File(aside, "identity.damaged"));
                File.Move(_folder.File("retiring"), _folder.File(aside, "identity"));
            },
        ];
        foreach (var step in steps[..stepsDone]) step();

        using var folder = DataFolder.Open(_folder.Path, Node, setDamagedAside: true);
        AssertSucceeds(folder, before, cluster, "noise");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("noise")]
    public void A_folder_without_a_whole_identity_is_refused_unless_its_journal_names_this_node(string? text)
    {
        MakeUsed();
        SetIdentity(text);
        Untouched(new NodeId("node2"), "belongs to node node1, not to node2");
        File.WriteAllText(_folder.File("journal.db"), new string('x', 8192));
        Untouched(Node, "identity is", "unknown which node", "Move the data directory");
    }

    [Fact]
    public void A_checkpoint_beside_an_empty_journal_is_no_folder_that_was_being_made()
    {
        MakeUsed();
        SetIdentity(null);
        File.WriteAllText(_folder.File("journal.db"), "");
        File.WriteAllText(_folder.File("store.db"), "whatever it has");
        Untouched(Node, "identity is missing", "unknown which node");
    }

    [Fact]
    public void An_identity_of_a_newer_build_is_no_damage()
    {
        MakeUsed();
        SetIdentity("recoverkv-data 4\nwhatever it has\n");
        Untouched(Node, "identity was written by a newer version");
    }

    [LinuxFact]
    public void An_identity_that_cannot_be_read_for_now_is_no_damage()
    {
        if (OperatingSystem.IsWindows()) return;
        MakeUsed();
        SetIdentity(null);
        File.CreateSymbolicLink(_folder.File("identity"), _folder.File("identity"));
        Untouched(Node, "Cannot use the data directory");
    }

    [Fact]
    public void A_restore_that_ended_before_the_identity_was_in_place_is_no_damage()
    {
        MakeUsed();
        Directory.CreateDirectory(_folder.File(Backup.Unfinished));
        File.Move(_folder.File("identity"), _folder.File(Backup.Unfinished, "identity"));
        Untouched(Node, "identity is missing", "restore");
    }

    [Fact]
    public async Task A_journal_of_another_replica_is_refused()
    {
        await JournalHarness.WriteAsync(_folder.Path, JournalHarness.Entries(1, 1));
        using var other = new TemporaryFolder();
        using (DataFolder.Open(other.Path, Node)) { }
        File.Copy(other.File("identity"), _folder.File("identity"), overwrite: true);
        Refused("does not belong to the replica", "Move the data directory");
    }

    [Fact]
    public void What_was_going_aside_when_the_process_ended_goes_there_as_a_whole()
    {
        Make();
        File.WriteAllText(_folder.File("aside"), "damaged-then");
        File.Move(_folder.File("identity"), _folder.File("retiring"));
        using (var folder = DataFolder.Open(_folder.Path, Node))
            Assert.True(folder is { IsNew: true, IsSuccessor: true });
        foreach (var file in new[] { "identity", "journal.db", "journal.count" })
            Assert.True(File.Exists(Path.Combine(_folder.Path, "damaged-then", file)), file);
        Assert.False(File.Exists(_folder.File("aside")));
        // One that had not begun is none.
        File.WriteAllText(_folder.File("aside"), "damaged-never");
        using (var folder = DataFolder.Open(_folder.Path, Node)) Assert.False(folder.IsNew);
        Assert.False(Directory.Exists(_folder.File("damaged-never")) || File.Exists(_folder.File("aside")));
    }

    [Fact]
    public void A_path_that_is_a_file_is_refused()
    {
        File.WriteAllText(_folder.File("file"), "");
        Assert.Contains(
            "is a file",
            Assert.ThrowsAny<NodeFailedException>(() => DataFolder.Open(_folder.File("file"), Node)).Message,
            StringComparison.Ordinal);
        var below = Assert.ThrowsAny<NodeFailedException>(() => DataFolder.Open(_folder.File("file", "below"), Node));
        Assert.Contains("Cannot use the data directory", below.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', below.Message);
    }

    [Fact]
    public void A_crash_while_the_folder_was_made_is_made_good()
    {
        // Before the journal had its name:
        File.WriteAllText(_folder.File("journal.db.new"), "half of it");
        File.WriteAllText(_folder.File("journal.db.new-journal"), "half of it");
        var first = Make();

        // Before the identity had its name:
        File.Move(_folder.File("identity"), _folder.File("identity.new"));
        var second = Make();
        Assert.NotEqual(first, second);

        Assert.Equal(second, Make());
    }

    [Fact]
    public async Task A_retired_folder_starts_over_under_a_new_incarnation()
    {
        await JournalHarness.WriteAsync(_folder.Path, JournalHarness.Entries(1, 1));
        var old = File.ReadAllText(_folder.File("identity"));
        MemberId before, after;
        using (var folder = DataFolder.Open(_folder.Path, Node))
        {
            before = folder.Member;
            folder.Retire();
            after = folder.Member;
            Assert.True(folder.IsNew);
            folder.Retire();
            Assert.NotEqual(after, folder.Member);
            after = folder.Member;
        }

        Assert.NotEqual(before, after);
        Assert.Equal(after, Make());
        Assert.Equal(old, File.ReadAllText(_folder.File("retired-1", "identity")));
        Assert.False(JournalFile.IsEmpty(_folder.File("retired-1", "journal.db")));
        Assert.True(File.Exists(_folder.File("retired-1", "journal.count")));
        Assert.True(File.Exists(_folder.File("retired-2", "identity")));
        await using var node = JournalHarness.Start(_folder.Path);
        Assert.Empty(await node.Recovered);
    }

    [Fact]
    public void Of_what_was_retired_only_the_newest_few_are_kept_and_the_replica_knows_that_it_succeeds_another()
    {
        using var folder = DataFolder.Open(_folder.Path, Node);
        Assert.False(folder.IsSuccessor);
        for (var i = 1; i <= 12; i++)
        {
            File.WriteAllText(_folder.File("journal.count"), "");
            folder.Retire();
            Assert.True(folder.IsSuccessor);
        }

        Assert.Equal(
            ["retired-10", "retired-11", "retired-12"],
            Directory.GetDirectories(_folder.Path, "retired-*").Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_crash_during_retirement_is_made_good(int stepsDone)
    {
        await JournalHarness.WriteAsync(_folder.Path, JournalHarness.Entries(1, 1));
        var old = Make();
        File.Move(_folder.File("identity"), _folder.File("retiring"));
        Directory.CreateDirectory(_folder.File("retired-1"));
        if (stepsDone >= 1) File.Move(_folder.File("journal.db"), _folder.File("retired-1", "journal.db"));
        if (stepsDone >= 2) File.Move(_folder.File("retiring"), _folder.File("retired-1", "identity"));

        Assert.NotEqual(old, Make());

        Assert.True(File.Exists(_folder.File("retired-1", "identity")));
        Assert.False(JournalFile.IsEmpty(_folder.File("retired-1", "journal.db")));
        Assert.False(File.Exists(_folder.File("retiring")));
        Assert.True(JournalFile.IsEmpty(_folder.File("journal.db")));
    }

    private MemberId Make()
    {
        using var folder = DataFolder.Open(_folder.Path, Node);
        return folder.Member;
    }

    // As a replica leaves it that has accepted a view.
    private (MemberId Member, Guid Cluster) MakeUsed()
    {
        var (member, cluster) = (Make(), Guid.NewGuid());
        var view = new View
        {
            Epoch = new Epoch(1),
            Sequencer = Node,
            Members = [member],
            InSync = [Node],
            FirstUid = new Uid(1),
            History = [new Tenure(new Epoch(1), new Uid(1))],
            Cluster = cluster,
        };
        using var table = new JournalTable(
            JournalFile.ConnectForWriting(_folder.File("journal.db"), Durability.Full, ""));
        var id = Identity.PersistenceIdOf(member);
        table.Append([new Persistent(new ViewAccepted(view, [], Uid.Zero), 1, id, "", false, null, "spec")]);
        return (member, cluster);
    }

    private void SetIdentity(string? text)
    {
        if (text is null) File.Delete(_folder.File("identity"));
        else File.WriteAllText(_folder.File("identity"), text);
    }

    private void AssertSucceeds(DataFolder folder, MemberId before, Guid cluster, string? damaged)
    {
        Assert.True(folder is { IsNew: true, IsSuccessor: true });
        Assert.NotEqual(before, folder.Member);
        Assert.Equal(cluster, folder.Cluster);
        var aside = Assert.Single(Directory.GetDirectories(_folder.Path, "damaged-*"));
        Assert.False(JournalFile.IsEmpty(Path.Combine(aside, "journal.db")));
        Assert.Equal(new Identity(before, cluster).Text, File.ReadAllText(Path.Combine(aside, "identity")));
        if (damaged is not null) Assert.Equal(damaged, File.ReadAllText(Path.Combine(aside, "identity.damaged")));
    }

    private void Untouched(NodeId node, params string[] because)
    {
        var before = Directory.GetFileSystemEntries(_folder.Path).Order().ToArray();
        var error = Assert.ThrowsAny<NodeFailedException>(
            () => DataFolder.Open(_folder.Path, node, setDamagedAside: true));
        Assert.All(because, b => Assert.Contains(b, error.Message, StringComparison.Ordinal));
        Assert.DoesNotContain('\n', error.Message);
        Assert.Equal(before, Directory.GetFileSystemEntries(_folder.Path).Order());
    }

    private void Refused(params string[] because)
    {
        var error = Assert.ThrowsAny<NodeFailedException>(() => DataFolder.Open(_folder.Path, Node));
        Assert.All(because, b => Assert.Contains(b, error.Message, StringComparison.Ordinal));
        Assert.DoesNotContain('\n', error.Message);
    }
}

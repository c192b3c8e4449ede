using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: a checkpoint in its file: of one uid, whenever the process dies; and never taken for good when it is
/// damaged.</summary>
public sealed class CheckpointFileSpec : CheckpointFileFixture
{
    [Fact]
    public void What_was_written_is_read_back_whole()
    {
        for (var i = 0; i < 50; i++) Do(Put($"k{i}", new string('v', 40 * i)), Put("empty", ""));
        Do(new WriteOperation(OperationKind.Delete, "k7", default));
        State.Apply(State.Applied.Next, Ask(1, 99, Put("k8", "again"), Put("new", "n")));
        Save();
        Do(Put("k1", "later"), new WriteOperation(OperationKind.Delete, "k2", default));
        Save();

        var (head, state) = Load();
        Assert.Equal(
            (State.Applied, State.Revision, State.Digest, State.Count,
                State.Sessions.Count, State.Sessions.Bytes),
            (state.Applied, state.Revision, state.Digest, state.Count, state.Sessions.Count, state.Sessions.Bytes));
        Assert.Equal("later", System.Text.Encoding.UTF8.GetString(state.Find("k1")!.Value.Span));
        Assert.Equal(0, state.Find("empty")!.Value.Length);
        // A retry gets its first answer.
        var retry = Ask(1, 99, Put("k8", "again"), Put("new", "n"));
        Assert.Equal(Protocol.Text.Of(State.Sessions.Find(retry)), Protocol.Text.Of(state.Sessions.Find(retry)));
        var expected = Head(State.Capture());
        Assert.Equal(Protocol.Text.Of(expected.Base with { Applied = state.Applied }), Protocol.Text.Of(head!.Base));
        Assert.Equal((expected.Replica, expected.Cluster), (head.Replica, head.Cluster));
    }

    [Fact]
    public void It_is_one_file_without_the_history_that_was_compacted()
    {
        Do(Put("k", "a secret"));
        Do(Put("k", "second"));
        Save();
        Assert.True(Contains("a secret"u8));
        Do(Put("k", "third"));
        Do(Put("k", "fourth"));
        State.Compact(State.Revision);
        Save();
        Assert.Equal((false, State.Digest), (Contains("a secret"u8), Load().State.Digest));
        Assert.Equal([Store], Directory.GetFiles(Folder.Path));

        bool Contains(ReadOnlySpan<byte> text) => File.ReadAllBytes(Store).AsSpan().IndexOf(text) >= 0;
    }

    [Fact]
    public void One_that_was_not_finished_is_refused()
    {
        Do(Put("k", "one"));
        StoredCheckpoint.Write(Store, State.Capture(), head: null);
        Assert.Contains("is incomplete", Assert.Throws<FormatException>(() => Load()).Message);
    }

    [Fact]
    public void One_whose_records_do_not_match_its_totals_is_not_finished()
    {
        var stale = Head(State.Capture());
        Do(Put("k", "one"));
        Assert.Throws<FormatException>(() => StoredCheckpoint.Write(Store, State.Capture(), stale));
        Assert.Throws<FormatException>(() => Load());
    }

    /// <summary>Release 0.7.0 therefore refuses the file as too new, and does not quarantine it.</summary>
    [Fact]
    public void SQLite_reads_its_format_version()
    {
        Do(Put("k", new string('v', 20_000)));
        Save();
        var bytes = File.ReadAllBytes(Store);

        Assert.Null(JournalFile.WrongHeader(Store));
        Assert.Equal(1L, Execute("SELECT COUNT(*) FROM sqlite_master"));
        Assert.Equal(7L, Execute("PRAGMA user_version"));
        Assert.Equal((long)CheckpointFile.ApplicationId, Execute("PRAGMA application_id"));
        Assert.Equal(bytes, File.ReadAllBytes(Store));
    }
}

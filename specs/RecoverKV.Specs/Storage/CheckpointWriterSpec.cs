using System.Buffers.Binary;
using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: what a checkpoint's writer does when its file fails it.</summary>
[Collection(nameof(ProcessWide))]
public sealed partial class CheckpointWriterSpec : TestKit
{
    private const int PageSize = 8192;
    private const string Replica = "replica-n1";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly TemporaryFolder _folder = new();
    private readonly KeyValueState _state = new();
    private readonly TestProbe _replica;
    private IActorRef _writer;
    private Uid _last;

    public CheckpointWriterSpec()
    {
        _replica = CreateTestProbe();
        _writer = Start();
        _state.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));
    }

    private string Store => _folder.File(CheckpointFile.Name);

    protected override void AfterAll()
    {
        base.AfterAll();
        _folder.Dispose();
    }

    private IActorRef Start() => _replica.ChildActorOf(Props.Create(() => new CheckpointWriter(Store, Replica)));

    private void Stop()
    {
        _replica.Watch(_writer);
        _replica.Send(_writer, PoisonPill.Instance);
        _replica.ExpectTerminated(_writer, Timeout);
    }

    private void Do(params WriteOperation[] operations) =>
        _state.Apply(_state.Applied.Next, Write(1, _state.Applied.Value, operations));

    private object Save(bool hurries = false, Action? beforeEnd = null, bool shrinks = false)
    {
        var capture = _state.Capture();
        _replica.Send(_writer, new CheckpointWriter.Begin(capture.IsAll ? null : _last, Shrinks: shrinks));
        while (capture.Next(100, 100_000) is { } part)
        {
            if (_replica.ExpectMsg<object>(Timeout) is CheckpointWriter.Failed failed) return failed;
            _replica.Send(_writer, new CheckpointWriter.Write(part));
        }

        if (_replica.ExpectMsg<object>(Timeout) is CheckpointWriter.Failed wrong) return wrong;
        beforeEnd?.Invoke();
        _replica.Send(_writer, new CheckpointWriter.Finish(new CheckpointHead(
            Replica, Guid.Empty, capture.Totals, LogBase.None with { Applied = capture.Uid }), hurries));
        var ended = _replica.ExpectMsg<object>(Timeout);
        if (ended is CheckpointWriter.Done) _last = capture.Uid;
        return ended;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_long_log_of_a_killed_writer_is_moved_by_the_next_one_and_not_by_the_start(bool isCommitted)
    {
        Assert.IsType<CheckpointWriter.Done>(Save());
        var expected = _state.Digest;
        for (var i = 0; i < 100; i++) Do(Put($"k{i}", new string('v', 100_000)));
        using var killed = new TemporaryFolder();
        var store = killed.File(CheckpointFile.Name);
        // Who reads keeps the log from being moved.
        using (var reader = CheckpointReader.OpenForReading(Store))
        using (reader.BeginTransaction(deferred: true))
        {
            Assert.Empty(CheckpointRows.Keys(reader, null));
            Assert.IsType<CheckpointWriter.Done>(Save());
            File.Copy(Store, store);
            File.WriteAllBytes(store + "-wal", File.ReadAllBytes(Store + "-wal")[..^(isCommitted ? 0 : PageSize)]);
            if (isCommitted) expected = _state.Digest;
        }

        var start = new CheckpointSetup(killed.File(JournalFile.Name), () => new KeyValueState());
        Assert.Equal(expected, start.Load().State.Digest);
        Assert.True(CheckpointWal.LengthOf(store) > PacedSync.ShortBytes);

        Stop();
        _writer = _replica.ChildActorOf(Props.Create(() => new CheckpointWriter(store, Replica)));
        _replica.Send(_writer, CheckpointWriter.MoveLog.Instance);
        AwaitCondition(() => CheckpointWal.LengthOf(store) == 0, Timeout);
        Stop();
        Assert.Equal(expected, start.Load().State.Digest);
    }

    [Fact]
    public void Nothing_counts_of_a_log_whose_room_is_kept_and_it_is_given_back_later()
    {
        void PutAll(char filling)
        {
            for (var i = 0; i < 30; i++) Do(Put($"k{i}", new string(filling, 100_000)));
        }

        Assert.IsType<CheckpointWriter.Done>(Save());
        // So that the log has two transactions.
        using (var reader = CheckpointReader.OpenForReading(Store))
        {
            JournalFile.Execute(reader, "BEGIN");
            Assert.Empty(CheckpointRows.Keys(reader, null));
            Do(Put("k0", "first"));
            Assert.IsType<CheckpointWriter.Done>(Save());
            PutAll('a');
            Assert.IsType<CheckpointWriter.Done>(Save(hurries: true, beforeEnd: reader.Close));
        }

        // Power fails while the next one is written: of that only a page amid the log has come to the disk.
        var log = File.ReadAllBytes(Store + "-wal");
        Assert.True(log.Length > PacedSync.ShortBytes);
        log.AsSpan(log.Length / 2, PageSize).Fill(0xFF);
        var copy = _folder.File("copy.db");
        File.Copy(Store, copy);
        File.WriteAllBytes(copy + "-wal", log);
        Assert.Equal(_state.Digest, CheckpointReader.Load(copy, new KeyValueState())!.Totals.Digest);

        PutAll('b');
        Assert.IsType<CheckpointWriter.Done>(Save(hurries: true));
        _replica.Send(_writer, CheckpointWriter.MoveLog.Instance);
        AwaitCondition(() => CheckpointWal.LengthOf(Store) == 0, Timeout);
        Stop();
        Assert.False(File.Exists(Store + "-wal"));
        Assert.Equal(_state.Digest, CheckpointReader.Load(Store, new KeyValueState())!.Totals.Digest);
    }

    /// <summary>The journal forgets what a checkpoint has: it must be where a start looks for it.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Where_somebody_has_deleted_or_replaced_the_file_the_next_one_has_all_keys(bool isOpen, bool isReplaced)
    {
        for (var i = 0; i < 300; i++) Do(Put($"k{i}", "value"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        var older = _folder.File("older");
        File.Copy(Store, older);
        _writer = Start();
        Do(Put("k1", "later"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        if (!isOpen)
        {
            Stop();
            _writer = Start();
        }

        if (isReplaced) File.Move(older, Store, overwrite: true);
        else File.Delete(Store);
        Do(Put("k2", "later"));
        Assert.IsType<CheckpointWriter.Failed>(Save());
        _state.AbandonCapture();
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        var loaded = new KeyValueState();
        Assert.NotNull(CheckpointReader.Load(Store, loaded));
        Assert.Equal((_state.Applied, _state.Digest, _state.Count), (loaded.Applied, loaded.Digest, loaded.Count));
    }

    [Fact]
    public void A_file_that_is_damaged_where_only_writing_looks_is_made_anew_from_memory()
    {
        for (var i = 0; i < 300; i++) Do(Put($"k{i}", new string('v', 2000)));
        Assert.IsType<CheckpointWriter.Done>(Save());
        for (var i = 10; i < 300; i++) Do(new WriteOperation(OperationKind.Delete, $"k{i}", default));
        Assert.IsType<CheckpointWriter.Done>(Save());
        // Their pages are history's now.
        _state.Compact(_state.Revision);
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        DamageFreePages();
        Assert.NotNull(CheckpointReader.Load(Store, new KeyValueState()));

        _writer = Start();
        for (var i = 0; i < 100; i++) Do(Put($"n{i}", new string('w', 2000)));
        var failed = Assert.IsType<CheckpointWriter.Failed>(Save());
        Assert.True(JournalFile.IsOfTheDisk(failed.Cause), failed.Cause.Message);
        Assert.NotNull(CheckpointReader.Load(Store, new KeyValueState()));
        _state.AbandonCapture();
        Assert.IsType<CheckpointWriter.Done>(Save());
        // From then on as before.
        Do(Put("last", "of all"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        var loaded = new KeyValueState();
        Assert.NotNull(CheckpointReader.Load(Store, loaded));
        Assert.Equal((_state.Applied, _state.Digest, _state.Count), (loaded.Applied, loaded.Digest, loaded.Count));
        Assert.Equal([Store], Directory.GetFiles(_folder.Path));
        using var connection = new SqliteConnection($"Data Source={Store};Pooling=False");
        connection.Open();
        Assert.Equal("ok", JournalFile.Scalar(connection, "PRAGMA integrity_check"));
    }

    /// <summary>With a checksum of its own it would be taken for good.</summary>
    [Fact]
    public void A_row_that_was_damaged_is_not_written_again_but_made_anew_from_memory()
    {
        for (var i = 0; i < 300; i++) Do(Put($"k{i}", "value"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        using (var connection = new SqliteConnection($"Data Source={Store};Pooling=False"))
        {
            connection.Open();
            JournalFile.Execute(connection, "UPDATE blocks SET records = CAST(replace(records, 'k7', 'kk') AS BLOB)");
        }

        _writer = Start();
        Do(Put("k8", "later"));
        var failed = Assert.IsType<CheckpointWriter.Failed>(Save());
        Assert.True(JournalFile.IsOfTheDisk(failed.Cause), failed.Cause.Message);
        _state.AbandonCapture();
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        var loaded = new KeyValueState();
        Assert.NotNull(CheckpointReader.Load(Store, loaded));
        Assert.Equal((_state.Digest, _state.Count), (loaded.Digest, loaded.Count));
    }

    [Fact]
    public void A_peers_state_takes_the_place_of_a_file_that_is_gone_whatever_log_that_has_left()
    {
        for (var i = 0; i < 300; i++) Do(Put($"k{i}", "value"));
        var head = Assert.IsType<CheckpointWriter.Done>(Save()).Head;
        Stop();
        var peer = _folder.File("peer.db");
        File.Move(Store, peer);
        File.WriteAllBytes(Store + "-wal", new byte[5000]);

        _writer = Start();
        StateCursor? after = null;
        do
        {
            var chunk = CheckpointReader.Part(peer, head.Base.Applied, after, 2000)!.Value.Chunk;
            _replica.Send(_writer, new CheckpointWriter.Take(head.Base.Applied, after is null, chunk));
            Assert.Null(_replica.ExpectMsg<CheckpointWriter.Taken>(Timeout).Failure);
            after = chunk.Next;
        }
        while (after is not null);

        _replica.Send(_writer, new CheckpointWriter.Install(head));
        Assert.Null(_replica.ExpectMsg<CheckpointWriter.Installed>(Timeout).Failure);
        Stop();
        var loaded = new KeyValueState();
        Assert.NotNull(CheckpointReader.Load(Store, loaded));
        Assert.Equal((_state.Applied, _state.Digest, _state.Count), (loaded.Applied, loaded.Digest, loaded.Count));
        Assert.Equal([peer, Store], Directory.GetFiles(_folder.Path).Order());
    }

    // The pages that are in no table: they are looked at only when one of them is needed.
    private void DamageFreePages()
    {
        using var file = File.Open(Store, FileMode.Open, FileAccess.ReadWrite);
        var header = new byte[100];
        file.ReadExactly(header);
        var first = BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(32));
        var count = BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(36));
        Assert.True(count > 10, $"{count} free pages");
        file.Position = (first - 1L) * PageSize;
        file.Write(Enumerable.Repeat((byte)0xFF, PageSize).ToArray());
    }
}

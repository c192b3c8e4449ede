using Akka.Actor;
using Akka.TestKit.Xunit2;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.State;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: a received state is loaded while it is written, or else read from its file.</summary>
public sealed class IncomingCheckpointSpec : TestKit
{
    private const long Lease = 7;
    private readonly TemporaryFolder _folder = new();
    private readonly StateKit _peer = new();
    private readonly CheckpointSetup _setup;
    private readonly CheckpointHead _head;
    private IActorRef _writer;
    private int _states;

    public IncomingCheckpointSpec()
    {
        _peer.Do(new GrantLease(Lease, 1000));
        for (var i = 0; i < 300; i++) _peer.Run(APut($"k{i % 120}", $"value {i}", i % 3 == 0 ? Lease : 0));
        for (var i = 0; i < 200; i++) _peer.Put($"long/{i}", new string('v', i == 100 ? 50_000 : 5 * i));
        _peer.Run(ADelete("k5"));
        _head = SavedState.Write(_folder.File("peer.db"), _peer.State);
        _setup = new CheckpointSetup(_folder.File(JournalFile.Name), () =>
        {
            _states++;
            return new KeyValueState();
        });
        _writer = Start();
    }

    private string Incoming => _setup.Store + CheckpointFile.Incoming;

    [Theory]
    [InlineData(1)]
    [InlineData(2000)]
    [InlineData(20_000)]
    [InlineData(10_000_000)]
    public void The_replica_restarts_without_reading_the_file(int bytes)
    {
        Assert.Null(Send(Chunks(bytes)));

        AssertInstalls(readsFile: false);
        AssertLoads(readsFile: true);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5000)]
    public void A_state_that_does_not_fit_beside_the_old_one_is_read_from_the_file(long memory)
    {
        Assert.Null(Send(Chunks(), memory: memory));

        AssertInstalls(readsFile: true);
    }

    [Fact]
    public void The_transfer_goes_on_when_the_replica_takes_the_memory_back()
    {
        Assert.Null(Send(Chunks()[..3]));
        _writer.Tell(new CheckpointWriter.Unload());
        Assert.Null(Send(Chunks()[3..], begins: false));

        AssertInstalls(readsFile: true);
    }

    [Fact]
    public void Senders_of_either_release_continue_each_other_in_the_middle_of_a_row()
    {
        var older = Chunks(20_000, inRows: false)[0];
        var newer = Chunks(20_000, older.Next)[0];
        Assert.Equal((0, 0), (older.Part.Rows.Count, newer.Part.Keys.Count));
        Assert.NotEmpty(newer.Part.Rows);

        Assert.Null(Send([older, newer, .. Chunks(20_000, newer.Next, inRows: false)]));

        AssertInstalls(readsFile: false);
        AssertLoads(readsFile: true);
    }

    [Fact]
    public void A_row_with_any_wrong_byte_is_refused()
    {
        var chunk = Assert.Single(Chunks(10_000_000));
        var records = chunk.Part.Rows[0].Records;
        for (var at = 0; at < 100; at++)
        {
            var damaged = records.ToArray();
            damaged[at] ^= 0x81;
            Assert.Throws<FormatException>(() =>
            {
                chunk.Part.Rows[0] = KeyRow.Of(damaged);
                var loader = new StateLoader(new KeyValueState());
                loader.Add(chunk);
                loader.Finish(_head.Base.Applied, chunk.Totals);
            });
        }
    }

    [Theory]
    [InlineData(2000)]
    [InlineData(10_000_000)]
    public void The_last_part_may_be_repeated(int bytes)
    {
        Assert.Null(Send([.. Chunks(bytes), Chunks(bytes)[^1]]));

        AssertInstalls(readsFile: true);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    public void Another_run_resumes_after_the_last_part_that_is_intact(int lostBytes)
    {
        Assert.Null(Send(Chunks()[..3]));
        Watch(_writer);
        Sys.Stop(_writer);
        ExpectTerminated(_writer, Poll.Limit);
        File.WriteAllBytes(Incoming, File.ReadAllBytes(Incoming)[..^lostBytes]);
        _writer = Start();

        Assert.Null(Send(Chunks(20_000, IncomingCheckpoint.Progress(Incoming)!.After), begins: false));

        AssertInstalls(readsFile: true);
    }

    [Theory]
    [InlineData("value", long.MaxValue)]
    [InlineData("value", 0)]
    [InlineData("key", long.MaxValue)]
    [InlineData("repeated", long.MaxValue)]
    [InlineData("lease", long.MaxValue)]
    [InlineData("history", long.MaxValue)]
    public void A_state_that_differs_is_deleted_and_the_next_attempt_succeeds(string fault, long memory)
    {
        var chunks = Chunks(inRows: false);
        var keys = chunks[1].Part.Keys;
        if (fault == "value") keys[0] = keys[0] with { Value = "other"u8.ToArray() };
        else if (fault == "key") keys.RemoveAt(0);
        else if (fault == "repeated") chunks.Insert(1, chunks[1]);
        else if (fault == "lease") chunks.ForEach(chunk => chunk.Part.Leases.Clear());
        else chunks.Last(chunk => chunk.Part.History.Count > 0).Part.History.Clear();

        Assert.Contains("does not match what the peer announced", Send(chunks, memory: memory)?.Message);

        Assert.Empty(JournalFile.Files(Incoming));
        Assert.Null(Send(Chunks()));
        AssertInstalls(readsFile: false);
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _folder.Dispose();
    }

    private IActorRef Start() => ChildActorOf(Props.Create(
        () => new CheckpointWriter(_setup.Store, new OpenCheckpoints(_setup.Store, TimeProvider.System), _setup)));

    private List<StateChunk> Chunks(int bytes = 2000, StateCursor? after = null, bool inRows = true)
    {
        using var file = CheckpointFile.Open(_folder.File("peer.db"));
        return [.. file.Chunks(after, bytes, inRows).Select(chunk => StateCodec.DecodeChunk(StateCodec.Encode(chunk)))];
    }

    private Exception? Send(List<StateChunk> chunks, bool begins = true, long memory = long.MaxValue)
    {
        foreach (var (i, chunk) in chunks.Index())
        {
            _writer.Tell(new CheckpointWriter.Take(_head.Base.Applied, begins && i == 0, chunk, true, memory));
            if (ExpectMsg<CheckpointWriter.Taken>(Poll.Limit).Failure is { } failure) return failure;
        }

        return null;
    }

    private void AssertInstalls(bool readsFile)
    {
        _writer.Tell(new CheckpointWriter.Install(_head));
        Assert.Null(ExpectMsg<CheckpointWriter.Installed>(Poll.Limit).Failure);
        Assert.Equal([_folder.File("peer.db"), _setup.Store], Directory.GetFiles(_folder.Path).Order());
        AssertLoads(readsFile);
    }

    private void AssertLoads(bool readsFile)
    {
        var before = _states;
        var state = _setup.Load().State;
        Assert.Equal(readsFile, _states > before);
        Assert.Equal((_peer.State.Applied, _peer.State.Totals), (state.Applied, state.Totals));
        Assert.Equal("value 5"u8.ToArray(), state.Keys.Find("k5", point: 100)!.Value.Value.ToArray());
        Assert.Equal("value 239"u8.ToArray(), state.Keys.Find("k119")!.Value.Value.ToArray());
        Assert.Equal(40, state.Leases.Find(Lease)!.Slots!.Count);
    }
}

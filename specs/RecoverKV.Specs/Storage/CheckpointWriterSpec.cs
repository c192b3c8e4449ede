using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: a checkpoint replaces the one before as a whole, or leaves it as it is.</summary>
[Collection(nameof(ProcessWide))]
public sealed partial class CheckpointWriterSpec : TestKit
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly TemporaryFolder _folder = new();
    private readonly ManualClock _clock = new();
    private readonly OpenCheckpoints _open;
    private readonly TestProbe _replica;
    private KeyValueState _state = new();
    private IActorRef _writer;
    private long _session;

    public CheckpointWriterSpec()
    {
        (_replica, _open) = (CreateTestProbe(), new OpenCheckpoints(Store, _clock));
        _writer = Start();
        OpenSession();
    }

    private string Store => _folder.File(CheckpointFile.Name);

    private string Draft => Store + CheckpointFile.Anew;

    [LinuxTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_failed_sync_leaves_the_old_checkpoint_and_nothing_else(bool isRange)
    {
        var old = SaveAndChange();
        var kind = isRange ? FileSync.Call.Range : FileSync.Call.File;
        using (new FailingSyncs((call, path) => call == kind && path == Draft, times: 1))
            Assert.IsType<SyncFailedException>(Assert.IsType<CheckpointWriter.Failed>(Save()).Cause);

        AssertOnlyFileIs(old);
        AssertSaves();
    }

    [LinuxFact]
    public void A_checkpoint_is_not_reported_as_durable_if_its_directory_cannot_be_synced()
    {
        SaveAndChange();
        using (new FailingSyncs((call, _) => call == FileSync.Call.Directory))
            Assert.IsType<SyncFailedException>(Assert.IsType<CheckpointWriter.Failed>(Save()).Cause);

        AssertFileHasTheState();
        AssertSaves();
    }

    [Fact]
    public void A_file_that_cannot_be_created_leaves_the_old_checkpoint()
    {
        var old = SaveAndChange();
        Directory.CreateDirectory(Draft);

        Assert.IsType<CheckpointWriter.Failed>(Save());

        AssertOnlyFileIs(old);
        Directory.Delete(Draft);
        AssertSaves();
    }

    [Fact]
    public void After_a_failed_write_the_commands_in_flight_are_ignored()
    {
        var (old, capture) = (SaveAndChange(), _state.Capture());
        var part = capture.Next(100, 100_000)!;
        Assert.IsType<CheckpointWriter.More>(Ask(new CheckpointWriter.Begin()));
        Assert.IsType<CheckpointWriter.More>(Ask(new CheckpointWriter.Write(part)));

        // Its keys do not ascend.
        Assert.IsType<CheckpointWriter.Failed>(Ask(new CheckpointWriter.Write(part)));
        _replica.Send(_writer, new CheckpointWriter.Write(part));
        _replica.Send(_writer, new CheckpointWriter.Finish(SavedState.HeadOf(capture)));

        Assert.IsType<ActorIdentity>(Ask(new Identify(0)));
        AssertOnlyFileIs(old);
        AssertSaves();
    }

    [Fact]
    public void A_checkpoint_that_lacks_records_does_not_replace_the_old_one()
    {
        var old = SaveAndChange();
        Assert.IsType<CheckpointWriter.More>(Ask(new CheckpointWriter.Begin()));

        var result = Ask(new CheckpointWriter.Finish(SavedState.HeadOf(_state.Capture())));

        Assert.IsType<FormatException>(Assert.IsType<CheckpointWriter.Failed>(result).Cause);
        AssertOnlyFileIs(old);
    }

    [Fact]
    public void A_checkpoint_that_begins_again_has_nothing_of_the_first_attempt()
    {
        SaveAndChange();
        Assert.IsType<CheckpointWriter.Finish>(WriteParts());
        Do(new WriteOperation(OperationKind.Delete, "k1", default));

        AssertSaves();
    }

    [Fact]
    public void The_next_writer_deletes_what_an_interrupted_one_has_left()
    {
        var old = SaveAndChange();
        Assert.IsType<CheckpointWriter.Finish>(WriteParts());
        Stop();
        Assert.True(File.Exists(Draft));
        foreach (var suffix in new[] { ".anew-wal", ".new", ".outgoing" }) File.WriteAllText(Store + suffix, "0.7.0");

        _writer = Start();

        Assert.IsType<ActorIdentity>(Ask(new Identify(0)));
        AssertOnlyFileIs(old);
    }

    [Fact]
    public void A_checkpoint_releases_the_space_of_deleted_keys()
    {
        for (var i = 0; i < 100; i++) Do(Put($"k{i}", new string('v', 50_000)));
        Assert.InRange(Assert.IsType<CheckpointWriter.Done>(Save()).Bytes, 5_000_000, 5_100_000);
        for (var i = 3; i < 100; i++) Do(new WriteOperation(OperationKind.Delete, $"k{i}", default));
        Do(Put("last", ""));
        _state.Compact(_state.Revision);

        var bytes = Assert.IsType<CheckpointWriter.Done>(Save()).Bytes;

        Assert.InRange(bytes, 150_000, 170_000);
        Assert.Equal(bytes, new FileInfo(Store).Length);
        AssertFileHasTheState();
    }

    [Theory]
    [InlineData("deleted")]
    [InlineData("older")]
    [InlineData("damaged")]
    public void A_checkpoint_does_not_depend_on_the_file_that_it_replaces(string fault)
    {
        var old = SaveAndChange();
        AssertSaves();
        if (fault == "deleted") File.Delete(Store);
        else File.WriteAllBytes(Store, fault == "older" ? old : new byte[old.Length]);
        Do(Put("k2", "later"));

        AssertSaves();
    }

    [Fact]
    public void The_state_of_a_peer_replaces_a_checkpoint_in_progress_and_a_stray_write_ahead_log()
    {
        SaveAndChange();
        using var peer = new TemporaryFolder();
        var head = SavedState.Write(peer.File("peer.db"), _state);
        Assert.IsType<CheckpointWriter.Finish>(WriteParts());
        File.Delete(Store);
        File.WriteAllBytes(Store + "-wal", new byte[5000]);

        using var file = CheckpointFile.Open(peer.File("peer.db"));
        foreach (var (i, chunk) in file.Chunks(null, 200_000).Index())
        {
            var taken = Ask(new CheckpointWriter.Take(head.Base.Applied, i == 0, chunk));
            Assert.Null(Assert.IsType<CheckpointWriter.Taken>(taken).Failure);
        }

        Assert.Null(Assert.IsType<CheckpointWriter.Installed>(Ask(new CheckpointWriter.Install(head))).Failure);
        AssertFileHasTheState();
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _open.Dispose();
        _folder.Dispose();
    }

    private IActorRef Start() => _replica.ChildActorOf(Props.Create(() => new CheckpointWriter(Store, _open, null)));

    private void Stop()
    {
        _replica.Watch(_writer);
        _replica.Send(_writer, PoisonPill.Instance);
        _replica.ExpectTerminated(_writer, Timeout);
    }

    private object Ask(object command)
    {
        _replica.Send(_writer, command);
        return _replica.ExpectMsg<object>(Timeout);
    }

    private void OpenSession()
    {
        _state.Apply(_state.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));
        _session = _state.Applied.Value;
    }

    private void Do(params WriteOperation[] operations) =>
        _state.Apply(_state.Applied.Next, Write(_session, _state.Applied.Value, operations));

    // Returns the command that completes the checkpoint, or the writer's failure.
    private object WriteParts()
    {
        var (capture, result) = (_state.Capture(), Ask(new CheckpointWriter.Begin()));
        while (result is CheckpointWriter.More && capture.Next(100, 100_000) is { } part)
            result = Ask(new CheckpointWriter.Write(part));
        return result is CheckpointWriter.More ? new CheckpointWriter.Finish(SavedState.HeadOf(capture)) : result;
    }

    private object Save() => WriteParts() is var next && next is CheckpointWriter.Finish ? Ask(next) : next;

    // Returns the file, which is large enough to be written back in several steps.
    private byte[] SaveAndChange()
    {
        for (var i = 0; i < 300; i++) Do(Put($"k{i}", new string('v', 5000)));
        AssertSaves();
        Do(Put("k1", "later"));
        return File.ReadAllBytes(Store);
    }

    private void AssertSaves()
    {
        Assert.IsType<CheckpointWriter.Done>(Save());
        AssertFileHasTheState();
    }

    private void AssertFileHasTheState()
    {
        var loaded = SavedState.Load(Store);
        Assert.Equal((_state.Applied, _state.Totals), (loaded.Applied, loaded.Totals));
        Assert.Equal([Store], Directory.GetFiles(_folder.Path));
    }

    private void AssertOnlyFileIs(byte[] bytes)
    {
        Assert.Equal(bytes, File.ReadAllBytes(Store));
        Assert.Equal([Store], Directory.GetFiles(_folder.Path));
    }
}

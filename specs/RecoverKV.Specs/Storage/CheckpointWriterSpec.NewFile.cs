using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

// Checkpoints that go to a new file, after a failed sync or to release space, and the lock on the file.
public sealed partial class CheckpointWriterSpec
{
    private void AssertFileHasTheState()
    {
        Stop();
        var loaded = new KeyValueState();
        Assert.NotNull(CheckpointReader.Load(Store, loaded));
        Assert.Equal((_state.Applied, _state.Digest), (loaded.Applied, loaded.Digest));
        Assert.Equal([Store], Directory.GetFiles(_folder.Path));
    }

    // Opening the file here would release the lock when it is closed again.
    private bool IsLocked() => Directory.GetFiles("/proc/self/fd").Any(descriptor =>
        new FileInfo(descriptor).LinkTarget == Store
        && File.ReadAllText($"/proc/self/fdinfo/{Path.GetFileName(descriptor)}")
            .Contains("WRITE", StringComparison.Ordinal));

    // The writer handles messages in order, so it has handled all earlier ones when it answers.
    private void AwaitWriter()
    {
        _replica.Send(_writer, new Akka.Actor.Identify(0));
        _replica.ExpectMsg<Akka.Actor.ActorIdentity>(Timeout);
    }

    [LinuxTheory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("-wal", false)]
    [InlineData("-wal", true)]
    public void After_one_failed_sync_the_next_checkpoint_goes_to_a_new_file(string suffix, bool isRange)
    {
        for (var i = 0; i < 300; i++) Do(Put($"k{i}", "value"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        Do(Put("k1", "later"));
        var kind = isRange ? FileSync.Call.Range : FileSync.Call.File;
        using (new FailingSyncs((call, path) => call == kind && path == Store + suffix, times: 1))
            Assert.IsType<SyncFailedException>(Assert.IsType<CheckpointWriter.Failed>(Save()).Cause);
        AwaitWriter();
        Assert.True(IsLocked());

        _state.AbandonCapture();
        Assert.IsType<CheckpointWriter.Done>(
            Save(beforeEnd: () => Assert.True(File.Exists(Store + CheckpointFile.Anew))));
        Assert.True(IsLocked());
        Do(Put("k2", "later"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        AssertFileHasTheState();
    }

    [LinuxFact]
    public void The_file_is_locked_after_a_restart_without_a_checkpoint()
    {
        Assert.IsType<CheckpointWriter.Done>(Save());
        Stop();
        Assert.False(IsLocked());
        _writer = Start();
        _replica.Send(_writer, CheckpointWriter.MoveLog.Instance);
        AwaitWriter();
        Assert.True(IsLocked());
        AssertFileHasTheState();
    }

    [Fact]
    public void A_shrinking_checkpoint_releases_the_space_of_deleted_keys()
    {
        for (var i = 0; i < 100; i++) Do(Put($"k{i}", new string('v', 50_000)));
        Assert.IsType<CheckpointWriter.Done>(Save());
        for (var i = 3; i < 100; i++) Do(new WriteOperation(OperationKind.Delete, $"k{i}", default));
        _state.Compact(_state.Revision);
        Assert.InRange(Assert.IsType<CheckpointWriter.Done>(Save()).Bytes, 5_000_000, long.MaxValue);

        _state.AbandonCapture();
        Assert.InRange(Assert.IsType<CheckpointWriter.Done>(Save(shrinks: true)).Bytes, 150_000, 500_000);
        Do(Put("k1", "later"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        AssertFileHasTheState();
    }

    [Fact]
    public void A_shrinking_checkpoint_that_fails_leaves_the_old_file_and_nothing_else()
    {
        Do(Put("key", "value"));
        Assert.IsType<CheckpointWriter.Done>(Save());
        _state.AbandonCapture();
        using (new FailingSyncs((call, path) => call == FileSync.Call.File && path == Store + CheckpointFile.Anew))
            Assert.IsType<CheckpointWriter.Failed>(Save(shrinks: true));
        AssertFileHasTheState();
    }
}

using Akka.Event;
using Akka.TestKit.Xunit2;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Protocol;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Replica;

/// <summary>R10: when the checkpoint file is replaced by a smaller one.</summary>
public sealed class ShrinkPolicySpec : TestKit
{
    private const long Large = 10 * ShrinkPolicy.MinUnusedBytes;
    private readonly ShrinkPolicy _policy = new();
    private readonly KeyValueState _state = new();

    [Fact]
    public void A_file_is_replaced_only_if_most_of_it_is_unused_and_that_is_worth_it()
    {
        Assert.False(_policy.IsDue(Ms(0), ShrinkPolicy.MinUnusedBytes, _state));
        Assert.True(_policy.IsDue(Ms(0), Large, _state));
        _state.Apply(U(1), R(1));
        for (var i = 2; _state.FileBytes < Large / 2; i++)
            _state.Apply(U(i), Write(1, i, Put($"k{i}", new string('v', 500_000))));
        Assert.False(_policy.IsDue(Ms(0), Large, _state));
    }

    [Fact]
    public void A_new_file_that_is_larger_than_estimated_is_not_replaced_again()
    {
        Assert.True(_policy.Begin(Ms(0), Large, _state));
        _policy.Done(Large);
        Assert.False(_policy.IsDue(TimeSpan.FromDays(1), Large, _state));
    }

    [Fact]
    public void After_a_failure_the_existing_file_is_used_for_a_while()
    {
        Assert.True(_policy.Begin(Ms(0), Large, _state));
        _policy.Failed();
        Assert.False(_policy.Begin(Ms(10_000), Large, _state));
        _policy.Done(Large);
        Assert.True(_policy.Begin(Ms(60_000), Large, _state));
    }

    [Fact]
    public void An_idle_replica_replaces_an_oversized_file_without_being_asked()
    {
        using var directory = new TemporaryFolder();
        using var folder = DataFolder.Open(directory.Path, Node(2));
        using (var file = File.Create(folder.Store)) file.SetLength(Large);
        var (writer, kit) = (CreateTestProbe(), CoreKit.Start(2, 3, Journal(View1(1, 2), Batch(1, 1, 3))));
        kit.Receive(1, Beat(1, kit.Now, 3));
        var checkpointer = new Checkpointer(
            kit.Core, folder, new CheckpointSettings(1_000_000, 1_000_000), writer, TestActor,
            Logging.GetLogger(Sys, this), Uid.Zero, 0);
        checkpointer.Tick(kit.Now);
        kit.Later(1000);
        checkpointer.Tick(kit.Now);
        Assert.Equal(
            new CheckpointWriter.Begin(After: null, Shrinks: true), writer.ExpectMsg<CheckpointWriter.Begin>());
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(10, true)]
    public void Only_a_large_deletion_that_is_the_last_write_is_compacted_by_adding_a_revision(int keys, bool isLarge)
    {
        var kit = Roles.Sequencer(log: 1, options: o => o with { HistoryBytes = 0 });
        var state = kit.Core.State;
        void Run(int milliseconds)
        {
            for (var passed = 0; passed < milliseconds; passed += 50)
            {
                kit.Run(50, state.Applied.Value, 2, 3);
                kit.AllAcknowledge(kit.Journal.OfType<EntriesAppended>().Last().Batch.Last.Value);
            }
        }

        var names = Enumerable.Range(0, keys).Select(i => $"k{i}").ToArray();
        for (var i = 0; i < keys; i++)
        {
            kit.Submit(Ann, Write(1, 2 + i, Put(names[i], new string('v', 500_000))));
            Run(50);
        }

        kit.Submit(Ann, Write(1, 100, [.. names.Select(k => new WriteOperation(OperationKind.Delete, k, default))]));
        Run(9000);
        var revision = keys + 2L;
        // Even without a history, the revision before a large deletion stays readable for ten seconds.
        Assert.Equal((revision, isLarge ? revision - 1 : revision), (state.Revision, state.Compacted));
        Assert.InRange(state.History.KeptBytes, keys * 500_000, long.MaxValue);

        Run(25_000);
        if (isLarge) revision++;
        Assert.Equal((revision, revision, 0L), (state.Revision, state.Compacted, (long)state.Count));
        Assert.Equal(isLarge, state.History.KeptBytes < 1000);
    }
}

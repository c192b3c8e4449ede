using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Storage;

/// <summary>What a restore does to leases and their keys.</summary>
public sealed class RestoredLeasesSpec : IDisposable
{
    private const int Lease = 7, Waiters = 3000;

    private readonly TemporaryFolder _folder = new();
    private readonly KeyValueState _source = new();

    // The waiters arrive against the order of their keys, and need several parts.
    public RestoredLeasesSpec()
    {
        _source.Apply(_source.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));
        Run(new GrantLease(Lease, 60_000));
        Put(new("plain", new byte[1]));
        Put(new("cached", new byte[2]) { TimeToLive = 30_000 });
        for (var i = Waiters; i > 0; i--) Put(new($"job/{i:D4}", new byte[500]) { Lease = Lease });
        Backup.Write(_folder.File("b"), _source, new(Guid.NewGuid(), _source.Applied, _source.Totals, 8 << 20));
    }

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(1_000_000_000_000)]
    public void No_number_of_a_leased_key_or_a_lease_survives_and_the_waiters_keep_their_order(long bump)
    {
        var state = Restore(bump);

        var (before, after) = (Records(_source), Records(state));
        Assert.Equal(before.Select(key => key.Value.Length), after.Select(key => key.Value.Length));
        Assert.Equal(before[^1].Fields, after[^1].Fields);
        Assert.All(after[..^1], key =>
        {
            Assert.InRange(key.Fields.Created, _source.Revision + 1, state.Revision);
            Assert.InRange(key.Fields.Modified, key.Fields.Created, state.Revision);
            Assert.InRange(key.Fields.Uid, _source.Applied.Value + 1, state.Applied.Value);
        });
        var queue = after[1..^1].ConvertAll(key => key.Fields.Created);
        Assert.Equal(queue.Distinct().OrderDescending(), queue);
        Assert.All(_source.Leases.All, lease => Assert.Null(state.Leases.Find(lease.Record.Id)));
        Assert.Equal(
            [(-1, 30_000, 1), (1, 60_000, Waiters)],
            state.Leases.All.Select(l => (Math.Sign(l.Record.Id), l.Record.TimeToLive, l.Slots!.Count)).Order());
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void A_look_into_a_backup_and_an_import_keep_them(long bump, bool keepsLeases)
    {
        var state = Restore(new(bump, keepsLeases));

        Assert.Equal((_source.Revision + bump, _source.Digest), (state.Revision, state.Digest));
        Assert.NotNull(state.Leases.Find(Lease));
    }

    private static List<KeyRecord> Records(KeyValueState state) =>
        [.. state.Keys.Within(KeyRange.All, false, KeySpace.Newest).Select(key => key.Record!.Value)];

    private void Put(TransactionOperation.Put put) => Run(new Transaction([], [put], []));

    private void Run(Command command) => Assert.Equal(
        WriteStatus.Done,
        _source.Apply(_source.Applied.Next, WriteRequestCodec.Create(1, _source.Applied.Value, 0, [], false, command))
            .Status);

    private KeyValueState Restore(RestoreEdit edit)
    {
        Backup.Restore(_folder.File("b"), _folder.File("new"), ["a", "b"], edit);
        var state = StoredCheckpoint.Load(_folder.File("new", "a", CheckpointFile.Name)).State;
        var other = StoredCheckpoint.Load(_folder.File("new", "b", CheckpointFile.Name)).State;
        Assert.Equal(state.Totals, other.Totals);
        return state;
    }
}

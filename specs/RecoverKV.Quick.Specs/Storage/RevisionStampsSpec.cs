using System.Globalization;
using System.IO.Hashing;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Protocol;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R13: the time, author and cause of revisions, in memory, the log and checkpoints.</summary>
public sealed class RevisionStampsSpec : CheckpointFileFixture
{
    private static readonly RevisionStamp[] Filled =
    [
        new(100, StampAuthor.NoLogin, null, StampCause.Write),
        new(100, StampAuthor.User, "änn", StampCause.Write),
        new(0, StampAuthor.User, "bob", StampCause.Write),
        new(90, StampAuthor.User, "änn", StampCause.Revocation),
        new(uint.MaxValue, StampAuthor.Node, null, StampCause.Expiry),
    ];

    [Fact]
    public void Revisions_have_their_stamps_in_a_new_checkpoint_and_in_the_committed_one()
    {
        Fill();
        Assert.Equal(Filled, StampsOf(State));
        Save();
        Assert.Equal(Filled, StampsOf(Load().State));

        UseSample("store-stamps.db");
        Assert.Equal(Filled, StampsOf(Load().State));
    }

    [Fact]
    public void A_transfer_carries_them_in_parts_of_bounded_size()
    {
        for (var i = 0; i < 300; i++) PutAt((uint)i / 7, $"{i / 2}{new string('u', 120)}");
        Save();
        var loader = new StateLoader(new KeyValueState());
        using var file = CheckpointFile.Open(Store);
        foreach (var chunk in file.Chunks(null, 2000, inRows: false))
        {
            var bytes = StateCodec.Encode(chunk);
            Assert.InRange(bytes.Length, 1, 2000);
            loader.Add(StateCodec.DecodeChunk(bytes));
        }

        Assert.Equal(StampsOf(State), StampsOf(loader.Finish(State.Applied, State.Totals)));
    }

    [Theory]
    [InlineData("DELETE FROM stamps")]
    [InlineData("UPDATE stamps SET history_checksum = 1, checksum = {0}")]
    [InlineData("DROP TABLE stamps")]
    public void Rows_that_an_older_release_wrote_are_unknown(string change)
    {
        Fill();
        UseSample("store-stamps.db");
        var checksum = (long)XxHash3.HashToUInt64((byte[])Execute("SELECT runs FROM stamps")!, seed: 1);
        Execute(string.Format(CultureInfo.InvariantCulture, change, checksum));
        var state = Load().State;
        Assert.Equal(new RevisionStamp[Filled.Length], StampsOf(state));
        Assert.Equal(State.Digest, state.Digest);
    }

    [Fact]
    public void Damaged_stamps_of_an_earlier_format_are_detected()
    {
        UseSample("store-stamps.db");
        Execute("UPDATE stamps SET runs = substr(runs, 2)");
        Assert.Throws<FormatException>(() => Load());
    }

    [Fact]
    public void They_are_kept_in_runs_and_compacted_with_the_history()
    {
        for (var i = 0; i < 30; i++) PutAt(1 + (uint)i / 10);
        Assert.Equal(3 * StampRun.Bytes, State.Keys.HistoryBytes - State.History.Bytes);
        Run(9, null, new Compact(25));
        Save();
        Assert.Equal((StampRun.Bytes, 3u), (State.History.Stamps.Bytes, State.StampOf(25).Time));
        using var file = CheckpointFile.Open(Store);
        Assert.Single(file.History().SelectMany(row => row.Stamps));
        Assert.Equal(0, State.RevisionAt(2).Low);
    }

    [Theory]
    [InlineData(9, 1, 1)]
    [InlineData(10, 3, 3)]
    [InlineData(25, 3, 5)]
    [InlineData(30, 5, 5)]
    [InlineData(45, 6, 7)]
    [InlineData(50, 8, 8)]
    public void A_time_has_one_revision_unless_clocks_stepped_back_or_are_unknown(long time, long low, long high)
    {
        foreach (var at in new uint[] { 10, 10, 30, 20, 40, 0, 50 }) PutAt(at);
        Assert.Equal((low, high), State.RevisionAt(time));
    }

    [Fact]
    public void A_replay_has_the_time_of_the_sequencer_and_not_its_own_or_the_clients()
    {
        var kit = Roles.Sequencer(log: 1, options: o => o with { WallClock = () => 1000 });
        kit.Submit(new Caller("ann"), WriteRequestCodec.Decode((byte[])[.. R(2).Encoded.Span, 0x3D, 7, 0, 0, 0]));
        kit.AllAcknowledge(2);
        kit.Submit(new Caller("ann"), R(3));
        Fact[] journal = [.. kit.Journal.Select(f => FactCodec.Decode(FactCodec.Manifest(f), FactCodec.Encode(f)))];

        var again = CoreKit.Start(1, 3, journal, o => o with { WallClock = () => 2000 });

        Assert.Equal((1000u, 1000u), (kit.Core.State.StampOf(2).Time, again.Core.State.StampOf(2).Time));
    }

    [Theory]
    [InlineData("080110023DE8030000", 1000, 4)]
    [InlineData("08011002", 0, 4)]
    [InlineData("080110023A053DE8030000", 0, 11)]
    [InlineData("3DE803000008011002", 0, 9)]
    public void The_time_of_an_entry_is_its_last_field_and_its_bytes_are_passed_on(string hex, uint time, int request)
    {
        var entry = new LogEntry(E(1), WriteRequestCodec.DecodeEntry(Convert.FromHexString(hex))) { Decoded = null };
        var bytes = new byte[entry.Length];
        entry.CopyTo(bytes);
        Assert.Equal((hex, time, request), (Convert.ToHexString(bytes), entry.Request.Time, entry.Encoded.Length));
    }

    private static RevisionStamp[] StampsOf(KeyValueState state) =>
        [.. Enumerable.Range(2, (int)state.Revision - 1).Select(revision => state.StampOf(revision))];

    private void Fill()
    {
        Run(1, null, new GrantLease(7, 5000));
        Run(1, null, new GrantLease(8, 5000));
        PutAt(100);
        PutAt(100, "änn", lease: 7);
        PutAt(0, "bob", lease: 8);
        Run(90, "änn", new RevokeLease(7));
        State.Apply(State.Applied.Next, new OwnRequests().Of(new EndLeases([(8, 3)])).At(uint.MaxValue));
    }

    private void PutAt(uint time, string? user = null, long lease = 0) =>
        Run(time, user, new Transaction([], [new TransactionOperation.Put($"k{lease}", default, lease)], []));

    private void Run(uint time, string? user, Command command)
    {
        var request = WriteRequestCodec.Create(1, State.Applied.Value, State.Applied.Value, [], command: command);
        if (user is not null) request = WriteRequestCodec.Stamp(request, Principal.Named(user));
        State.Apply(State.Applied.Next, request.At(time));
    }
}

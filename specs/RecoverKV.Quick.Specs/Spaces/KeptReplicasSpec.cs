using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>Which directories of deleted spaces a node removes, and when.</summary>
public sealed class KeptReplicasSpec : TimeProvider, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<LogEventType> _logged = [];
    private readonly Guid _cluster = Guid.NewGuid();
    private readonly LocalCatalogue _catalogue;
    private readonly KeptReplicas _kept;
    private Guid _running;
    private int _hour;

    public KeptReplicasSpec()
    {
        var settings = NodeSettings.FromText("""recoverkv { node = a, members = ["a@127.0.0.1:1"], data = a }""");
        _catalogue = new LocalCatalogue(settings with { Data = _folder.Path }, _ => { });
        _kept = new KeptReplicas(() => _catalogue, id => id == _running, this, logged => _logged.Add(logged.Type));
    }

    private string Left =>
        string.Concat(Directory.GetDirectories(_catalogue.Root).Select(path => Path.GetFileName(path)[0]).Order());

    public override DateTimeOffset GetUtcNow() => At(_hour);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Each_expires_at_its_time_and_an_interrupted_deletion_is_completed_at_once()
    {
        await KeepAsync("a", 0, 24);
        await KeepAsync("b", 1, 2);
        var interrupted = _catalogue.DirectoryOf(await KeepAsync("c", 0, 24));
        Directory.Move(interrupted, $"{interrupted}.partial");

        Assert.Equal((true, "ab", 200), (_kept.Expire(), Left, _kept.Bytes));
        _hour = 2;
        Assert.Equal((true, "a", 100), (_kept.Expire(), Left, _kept.Bytes));
        _hour = 24;
        Assert.Equal((false, "", 0), (_kept.Expire(), Left, _kept.Bytes));
        Assert.Equal(Enumerable.Repeat(LogEvents.SpaceDataDeleted, 3), _logged);
    }

    [Fact]
    public async Task The_oldest_give_way_and_no_more_than_needed()
    {
        foreach (var (name, since) in new[] { ("a", 2), ("b", 3), ("c", 1) }) await KeepAsync(name, since, 24);

        _kept.GiveWay(() => [101]);

        Assert.Equal(("b", 100), (Left, _kept.Bytes));
        Assert.Equal([LogEvents.KeptDataEvicted, LogEvents.KeptDataEvicted], _logged);
    }

    [Fact]
    public async Task A_replica_stays_while_it_runs_has_no_expiry_or_is_the_source_of_an_undo()
    {
        _running = (await KeepAsync("a", 0, 1)).Id;
        await KeepAsync("b", 0, null);
        var source = await KeepAsync("c", 0, 1);
        _kept.Expire();
        await CommitAsync(new SpaceRecord(Guid.NewGuid(), "c", SpacePhase.Restoring, 0, []) { Source = source.Id });
        _hour = 2;

        _kept.GiveWay(() => [100, 1000], isStuck: true);

        Assert.Equal(("abc", 0), (Left, _kept.Bytes));
        _running = Guid.Empty;
        Assert.Equal((false, "bc"), (_kept.Expire(), Left));
    }

    [Fact]
    public async Task Nothing_gives_way_to_the_copy_of_a_failed_undo()
    {
        await KeepAsync("a", 0, 24);
        var copy = await KeepAsync("b", 0, 24);
        _running = copy.Id;
        await CommitAsync(copy.Delete());

        _kept.GiveWay(() => [100]);
        Assert.Equal("ab", Left);
        _kept.GiveWay(() => [101]);
        Assert.Equal("b", Left);
    }

    [Fact]
    public async Task Nothing_gives_way_during_an_undo_or_to_its_source_that_is_about_to_be_erased()
    {
        await KeepAsync("a", 0, 24);
        var source = await KeepAsync("b", 1, 24);
        var copy = new SpaceRecord(Guid.NewGuid(), "b", SpacePhase.Restoring, 0, ["a"]) { Source = source.Id };
        await CommitAsync(copy);
        _kept.GiveWay(() => [100]);
        await CommitAsync(source.Delete());
        await CommitAsync(copy with { Phase = SpacePhase.Open });
        _kept.GiveWay(() => [100]);

        Assert.Equal("ab", Left);
        _kept.GiveWay(() => [100], isStuck: true);
        Assert.Equal("b", Left);
    }

    private static DateTimeOffset At(int hour) => DateTimeOffset.UnixEpoch.AddHours(hour);

    private Task CommitAsync(SpaceRecord space) =>
        _catalogue.MergeAsync(_catalogue.Current.Next(_cluster, [space]), _cluster);

    private async Task<SpaceRecord> KeepAsync(string name, int since, int? until)
    {
        var space = new SpaceRecord(Guid.NewGuid(), name, SpacePhase.Open, 0, []);
        var data = Directory.CreateDirectory(_catalogue.DirectoryOf(space)).FullName;
        await File.WriteAllBytesAsync(Path.Combine(data, "store.db"), new byte[100]);
        var kept = new KeptStore(space, StoreState.Deleted, At(since), until is { } hour ? At(hour) : null);
        await CommitAsync(space with { Phase = SpacePhase.Deleted, Kept = kept });
        return space;
    }
}

using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using static RecoverKV.Client.RevertTarget;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Reverts;

public sealed class RevertSpec : IAsyncLifetime
{
    private const int LargestValue = 2_055_680;
    private static readonly KeyRange All = KeyRange.All;
    private RecoverKvTestCluster _cluster = null!;

    private RecoverKvClient Client => _cluster.Client;

    public async Task InitializeAsync() => _cluster = await RecoverKvTestCluster.StartAsync(
        1, $"recoverkv {{ etcd.enabled = off, quota.memory = 16MiB, limits.value = {LargestValue}B }}");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task An_undo_leaves_what_has_changed_since_and_can_itself_be_undone()
    {
        await WriteAsync("a=1 b=1 c=1 d=1 e=");
        var wrong = await WriteAsync("a b c d=2 e f=2");
        await WriteAsync("b=3 c=3");
        await WriteAsync("c");

        var result = await Client.RevertAsync(All, Undo(wrong));

        Assert.Equal("a=1 b=3 d=1 e=", await KeysAsync());
        Assert.Equal(["b", "c"], result.Skipped.Select(step => $"{step.Key}"));
        Assert.Equal((new RevertCounts(3, 1, 2, 0), result.FirstRevision), (result.Counts, result.LastRevision));
        Assert.Equal(new RevertCounts(0, 0, 2, 0), (await Client.RevertAsync(All, Undo(wrong))).Counts);
        await Client.RevertAsync(All, Undo(result.LastRevision));
        Assert.Equal("b=3 d=2 f=2", await KeysAsync());
    }

    [Fact]
    public async Task Two_wrong_puts_are_taken_back_in_turn_unless_the_preview_came_before()
    {
        await WriteAsync("a=good");
        var (first, second) = (await WriteAsync("a=bad"), await WriteAsync("a=worse"));
        await Client.RevertAsync(All, Undo(second));

        var previewed = await Client.RevertAsync(All, Undo(first) with { UnchangedSince = second });
        await Client.RevertAsync(All, Undo(first));

        Assert.Equal((new RevertCounts(0, 0, 1, 0), "a=good"), (previewed.Counts, await KeysAsync()));
    }

    [Fact]
    public async Task An_undo_of_several_revisions_leaves_what_has_changed_after_the_last()
    {
        await WriteAsync("a=1 b=1 c=1 d=1");
        var first = await WriteAsync("a=2 b");
        var last = await WriteAsync("a=3 c=3 new=3");
        var later = await WriteAsync("c=4 d=4");

        var result = await Client.RevertAsync(All, Undo(first, last));

        Assert.Equal((new RevertCounts(2, 1, 1, 0), "a=1 b=1 c=4 d=4"), (result.Counts, await KeysAsync()));
        await Assert.ThrowsAsync<RevisionUnknownException>(() => Client.RevertAsync(All, Undo(first, later + 2)));
        Assert.Throws<ArgumentOutOfRangeException>(() => Undo(last, first));
    }

    [Fact]
    public async Task A_time_before_the_first_write_is_refused()
    {
        await WriteAsync("a=1");

        var refusal = await Assert.ThrowsAsync<RevisionUnknownException>(
            () => Client.RevertAsync(All, ToTime(DateTimeOffset.UtcNow.AddYears(-1))));

        Assert.Contains("before the first write", refusal.Message);
        Assert.Equal("a=1", await KeysAsync());
    }

    [Theory]
    [InlineData("preview")]
    [InlineData("plan")]
    [InlineData("check")]
    public async Task Writes_stay_that_come_after_the(string moment)
    {
        var good = await WriteAsync("a=1 b=1 c=1 d=1 z=1");
        var seen = await WriteAsync("a b c=2 d=2 e=2 z=2");
        if (moment == "preview") await RaceAsync();
        using var plan = await Client.PlanRevertAsync(All, ToRevision(good) with { UnchangedSince = seen });
        if (moment == "plan") await RaceAsync();
        if (moment == "check") BeforeWrite(plan, 1, RaceAsync);

        var result = await plan.CommitAsync();

        Assert.Equal("a=3 c=3 e=3 new=3 z=1", await KeysAsync());
        Assert.Equal(new RevertCounts(1, 0, moment == "preview" ? 6 : 5, 0), result.Counts);

        async Task RaceAsync()
        {
            await WriteAsync("a=3 b=3 c=3 d e=3 new=3");
            await WriteAsync("b");
        }
    }

    [Fact]
    public async Task A_put_and_a_delete_that_no_condition_sees_leave_the_key_deleted()
    {
        await WriteAsync("a=1 b=1");
        using var plan = await Client.PlanRevertAsync(All, Undo(await WriteAsync("a b")));
        BeforeWrite(plan, 1, async () =>
        {
            await WriteAsync("a=2");
            await WriteAsync("a");
        });

        Assert.Equal("a", $"{Assert.Single((await plan.CommitAsync()).Raced)}");
        Assert.Equal("b=1", await KeysAsync());
    }

    [Fact]
    public async Task A_racing_write_stays_although_it_is_compacted()
    {
        await WriteAsync("a=1 b=1 c=1");
        using var plan = await Client.PlanRevertAsync(All, Undo(await WriteAsync("a b=2 c")));
        await Client.CompactAsync(await WriteAsync("a=3 b"));

        Assert.Equal(new RevertCounts(1, 0, 2, 0), (await plan.CommitAsync()).Counts);
        Assert.Equal("a=3 c=1", await KeysAsync());
    }

    [Fact]
    public async Task Leased_keys_are_neither_restored_nor_taken_from_their_holders()
    {
        var hour = TimeSpan.FromHours(1);
        await using var lease = await Client.GrantLeaseAsync(hour);
        await using var first = await Client.LockAsync("job", new() { TimeToLive = hour });
        await Client.PutAsync("session", "1", new PutOptions { TimeToLive = hour });
        var good = await WriteAsync("config=1 owner=nobody");
        await Client.DeleteAsync(All);
        await using var second = await Client.LockAsync("job", new() { TimeToLive = hour });
        await Client.PutAsync("owner", "me", new PutOptions { Lease = lease.Id });
        await Client.PutAsync($"etcd/{lease.Id:x}", "", new PutOptions { Lease = lease.Id });
        await WriteAsync($"etcd/{lease.Id:x}=detached user/{lease.Id:x}=1");
        await WriteAsync($"user/{lease.Id:x}=2");

        Assert.Equal(new RevertCounts(1, 1, 0, 5), (await Client.RevertAsync(All, ToRevision(good))).Counts);
        Assert.Matches("^config=1 etcd/[0-9a-f]+=detached job/[0-9a-f]+= owner=me$", await KeysAsync());
        Assert.True((await Client.Transaction().If(second.IsOwner).CommitAsync()).Succeeded);
    }

    [Theory]
    [InlineData(1024, 10, true)]
    [InlineData(1025, 10, false)]
    [InlineData(1, LargestValue, true)]
    [InlineData(3, LargestValue, false)]
    public async Task A_plan_says_whether_it_is_atomic_and_holds_the_largest_values(int keys, int bytes, bool isAtomic)
    {
        await FillAsync("k", keys, bytes);
        var before = await KeysAsync();
        using var plan = await Client.PlanRevertAsync(All, Undo((await Client.DeleteAsync(All)).Revision));
        Assert.Equal(("", keys), (await KeysAsync(), plan.Steps.Count()));

        var result = await plan.CommitAsync();

        Assert.Equal((isAtomic, isAtomic), (plan.IsAtomic, result.FirstRevision == result.LastRevision));
        Assert.Equal(before, await KeysAsync());
    }

    [Fact]
    public async Task An_interrupted_run_is_completed_from_its_file_after_the_history_is_gone()
    {
        using var folder = new TemporaryFolder();
        await FillAsync("k", 3000, 1);
        var target = Undo((await Client.DeleteAsync(All)).Revision) with { ResumeDirectory = folder.File("plans") };
        using var first = await Client.PlanRevertAsync(All, target);
        BeforeWrite(first, 2, () => throw new NotDoneException("interrupted"));
        await Assert.ThrowsAsync<NotDoneException>(() => first.CommitAsync());
        var (path, rest) = (first.SavedPath!, 3000 - first.Progress.Counts.Restored);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        using var fromHistory = await Client.PlanRevertAsync(All, Undo(first.Revision));
        Assert.Equal(new RevertCounts(rest, 0, 0, 0), fromHistory.Counts);
        await Client.CompactAsync(await WriteAsync($"{fromHistory.Steps.First().Key}=corrected"));
        var saved = await File.ReadAllBytesAsync(path);
        await File.WriteAllBytesAsync(path, saved[..^1]);
        var damaged = await Assert.ThrowsAsync<NotDoneException>(() => Client.RevertAsync(All, target));
        Assert.Contains(path, damaged.Message);
        await File.WriteAllBytesAsync(path, saved);

        Assert.Equal(new RevertCounts(rest - 1, 0, 1, 0), (await Client.RevertAsync(All, target)).Counts);

        Assert.Equal(3000, (await Client.RangeAsync(All)).Items.Count);
        Assert.Empty(Directory.GetFiles(folder.File("plans")));
        await Assert.ThrowsAsync<CompactedException>(() => Client.RevertAsync(All, target));
    }

    [Fact]
    public async Task A_resumed_run_lists_the_later_changes_of_keys_outside_its_plan()
    {
        using var folder = new TemporaryFolder();
        var target = ToRevision(await WriteAsync("a=1 b=1 c=1 z=1")) with { ResumeDirectory = folder.File("plans") };
        await FillAsync("k", 1025, 1);
        using var first = await Client.PlanRevertAsync(All, target);
        BeforeWrite(first, 1, () => throw new NotDoneException("interrupted"));
        await Assert.ThrowsAsync<NotDoneException>(() => first.CommitAsync());
        await WriteAsync("a=2 b=1 brief=2 new=2 z");
        await WriteAsync("brief");

        var resumed = await Client.RevertAsync(All, target);

        Assert.Equal(["a", "new", "z"], resumed.Skipped.Select(step => $"{step.Key}"));
        Assert.Equal("a=2 b=1 c=1 new=2", await KeysAsync());
        await Client.RevertAsync(All, target);
        Assert.Equal("a=1 b=1 c=1 z=1", await KeysAsync());
    }

    [Fact]
    public async Task The_summary_for_a_time_names_the_revision_that_completes_the_run()
    {
        var good = await WriteAsync("a=1");
        var time = (await Client.GetHistoryAsync(new() { Limit = 1 })).Entries[0].Time!.Value;
        await Poll.UntilAsync(() => DateTimeOffset.UtcNow > time.AddSeconds(1.1));
        await FillAsync("k", 1025, 1);

        var run = await CommandRun.OfAsync(
            $"revert k --prefix --to-time {time.UtcDateTime:s}Z --dry-run -c {_cluster.Endpoints}".Split(' '));

        Assert.Contains($"the same command with --to-revision {good} for --to-time completes", run.Output);
    }

    [Fact]
    public async Task A_full_cluster_is_reverted_by_deleting_first()
    {
        await FillAsync("a", 30, 100_000);
        var deleted = await Client.DeleteAsync(All);
        await Assert.ThrowsAsync<StoreFullException>(() => FillAsync("z", 200, 100_000));
        await Assert.ThrowsAsync<StoreFullException>(() => Client.RevertAsync(All, Undo(deleted.Revision)));

        await Client.RevertAsync(All, ToRevision(deleted.Revision - 1));

        Assert.Equal(Enumerable.Repeat('a', 30), (await Client.RangeAsync(All)).Items.Select(i => $"{i.Key}"[0]));
    }

    [Fact]
    public async Task A_plan_needs_the_right_to_write_the_whole_range()
    {
        var wrong = await WriteAsync("a=1 b=1");
        await AddUserAsync(Client, "ann", KeyRange.Only("a"));
        await Client.GrantPermissionAsync("ann", PermissionType.Read, All);
        await EnableAsync(Client);
        await using var ann = await RecoverKvClient.ConnectAsync(
            _cluster.Endpoints, new RecoverKvClientOptions { User = "ann", Password = Password });

        await Assert.ThrowsAsync<PermissionDeniedException>(() => ann.PlanRevertAsync(All, Undo(wrong)));
        Assert.Equal(new RevertCounts(0, 1, 0, 0), (await ann.RevertAsync(KeyRange.Only("a"), Undo(wrong))).Counts);
    }

    [Fact]
    public async Task A_time_selects_its_revision_and_a_future_revision_is_refused()
    {
        await WriteAsync("a=1");
        var time = DateTimeOffset.UtcNow;
        await Poll.UntilAsync(async () =>
        {
            await WriteAsync("a=2");
            return (await Client.GetHistoryAsync(new() { Limit = 1 })).Entries[0].Time > time;
        });
        var last = await WriteAsync("a=3");
        using var plan = await Client.PlanRevertAsync(All, ToTime(time));

        Assert.Equal((last - 2, new RevertCounts(1, 0, 0, 0)), (plan.Revision, plan.Counts));
        await Assert.ThrowsAsync<RevisionUnknownException>(() => Client.RevertAsync(All, ToRevision(last + 1)));
    }

    [Theory]
    [InlineData(true, "a=1 b=3 d=1 new=3")]
    [InlineData(false, "a=1 b=1 c=1 d=1")]
    public async Task Another_source_may_end_before_the_present(bool isUndo, string expected)
    {
        await WriteAsync("a=1 b=1 c=1 d=1");
        var wrong = await WriteAsync("a b c d=2");
        var source = new Recorded(await Client.GetChangesAsync(All, wrong).ToListAsync());
        await Client.CompactAsync(await WriteAsync("b=3 c=3 new=3"));
        await WriteAsync("c");

        await Client.RevertAsync(All, (isUndo ? Undo(wrong) : ToRevision(wrong - 1)) with { Source = source });

        Assert.Equal(expected, await KeysAsync());
    }

    private static void BeforeWrite(RevertPlan plan, int number, Func<Task> action)
    {
        var write = plan.Run!.Write;
        plan.Run.Write = async operations =>
        {
            if (Interlocked.Decrement(ref number) == 0) await action();
            return await write(operations);
        };
    }

    /// <summary>Puts each KEY=VALUE and deletes each KEY, in one revision.</summary>
    private async Task<long> WriteAsync(string changes) => (await Client.Transaction()
        .Then([.. changes.Split(' ').Select(OperationOf)]).CommitAsync()).Revision;

    private static TransactionOperation OperationOf(string change) =>
        change.Split('=') is [var key, var value] ? Operation.Put(key, value) : Operation.Delete(change);

    private Task<WriteResult[]> FillAsync(string prefix, int keys, int bytes) => Task.WhenAll(
        from i in Enumerable.Range(0, keys)
        select Client.PutAsync($"{prefix}{i}", new string((char)('a' + i % 26), bytes)));

    private async Task<string> KeysAsync() =>
        string.Join(' ', (await Client.RangeAsync(All)).Items.Select(item => $"{item.Key}={item.Text}"));

    private sealed class Recorded(List<KeyChange> changes) : IRevertSource
    {
        public Task<long> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public IAsyncEnumerable<KeyValue> RecordsAsync(KeyRange range, long revision, CancellationToken cancellation) =>
            changes.Select(each => each.Before!).ToAsyncEnumerable();

        public IAsyncEnumerable<PastChange> ChangesAsync(
            KeyRange range, long revision, CancellationToken cancellation) =>
            changes.Select(each => new PastChange(each.Key, each.Before, each.After)).ToAsyncEnumerable();
    }
}

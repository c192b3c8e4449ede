using CsCheck;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Memory;

/// <summary>The sum of a node's account, when every use takes all that it is granted.</summary>
public sealed class MemoryAccountSpec
{
    private const long MiB = 1024 * 1024;

    [Fact]
    public void The_default_quota_fits_at_every_limit_and_frame_size() =>
        Gen.Select(Gen.Int[256, 1024].Select(n => n * MiB), Gen.Int[0, 6], Gen.Int[16, 26]).Sample(
            (limit, doublings, frameBits) =>
            {
                var limits = new MemoryBudget(limit << doublings, 1 << frameBits).Limits;
                Assert.InRange(MemoryLimits.DataIn(limits.DataCap), limits.Quota, limits.Heap);
            },
            iter: 1000);

    [Fact]
    public void Greedy_spaces_and_clients_stay_within_the_heap_in_any_order() =>
        Gen.Select(Gen.Int[0, 3].Select(n => 256 << n), Gen.Int[0, 12].Array[200], Gen.Double[1.1, 1.6]).Sample(
            (limit, steps, overhead) =>
            {
                var (settings, account) = Node(limit);
                var all = settings.Memory.Pool!;
                ByteBudget[] uses =
                    [.. Enum.GetValues<Use>().Where(use => use >= Use.Requests).Select(use => all[use])];
                MemoryClaim[] spaces = [account.OpenDefault(), account.Open(), account.Open(), account.Open()];
                foreach (var step in steps)
                {
                    if (step < spaces.Length) Grow(spaces[step], overhead, limit * MiB / 128);
                    else while (uses[step - spaces.Length].TryTake(MiB / 16)) continue;
                    Assert.InRange(account.Figures.Used, 0, settings.Memory.Heap);
                }
            },
            iter: 100);

    [Theory]
    [InlineData(256)]
    [InlineData(512)]
    [InlineData(2048)]
    [InlineData(32 * 1024)]
    public void The_most_spaces_fit_with_the_most_vanished_sessions_in_each(int limit)
    {
        var sessions = new SessionTable(SessionLimits.Standard) { MemoryLimit = 0 };
        for (var uid = 1L; uid <= 4 * SessionLimits.Standard.Sessions; uid += 4)
        {
            sessions.Open(new Uid(uid));
            for (var n = 1; n < 4; n++) sessions.Keep(new WriteAnswer(uid, n, WriteStatus.Done, uid + n, []));
        }

        var (settings, account) = Node(limit);
        var use = new MemoryUse(0, 2 * MiB, MiB) { Compactable = 2 * MiB, IsInSync = true };
        List<MemoryClaim> spaces = [account.OpenDefault()];
        while (account.SharedFree >= settings.Memory.Limits.BusyReplica)
        {
            spaces.Add(account.Open());
            spaces[^1].Hold(new(0) { IsInSync = true }, MiB, hasServed: true);
        }

        use = use with { Results = sessions.HeldBytes };
        foreach (var space in spaces) space.Hold(use, MiB, hasServed: true);

        foreach (var space in spaces)
        {
            for (var held = use; space.Hold(held, MiB, hasServed: true).HasExcessHistory;)
                held = held with { History = held.History / 2, Compactable = held.History / 2 };
        }

        Assert.InRange(account.Figures.Used, 0, account.Figures.Limit);
    }

    [Fact]
    public void Buffers_get_what_the_data_leaves_and_never_less_than_their_floors()
    {
        var (settings, account) = Node(512);
        var (all, claim) = (settings.Memory.Pool!, account.OpenDefault());
        claim.Hold(new(0) { IsInSync = true }, 150 * MiB, hasServed: true);
        Assert.Equal(48 * MiB, all[Use.Responses].Free);

        claim.Hold(new(280 * MiB) { IsInSync = true }, 150 * MiB, hasServed: true);

        Assert.True(all[Use.Responses].TryTake(4 * MiB));
        Assert.False(all[Use.Responses].TryTake(1));
        Assert.True(all[Use.Requests].TryTake(8 * MiB));
    }

    [Fact]
    public async Task A_request_that_waits_for_the_pool_continues_when_data_is_freed()
    {
        var (settings, account) = Node(512);
        var (all, claim) = (settings.Memory.Pool!, account.OpenDefault());
        var ofSpace = new ByteBudget(32 * MiB, all[Use.Responses]);
        claim.Hold(new(220 * MiB) { IsInSync = true }, 150 * MiB, hasServed: true);
        Assert.True(all[Use.Requests].TryTake(16 * MiB) && ofSpace.TryTake(MiB));
        var waiting = ofSpace.TakeAsync(20 * MiB, TimeSpan.FromMinutes(1), default).AsTask();
        Assert.False(waiting.IsCompleted);

        claim.Hold(new(100 * MiB) { IsInSync = true }, 150 * MiB, hasServed: true);

        Assert.True(await waiting);
        Assert.Equal(37 * MiB, account.Figures.Buffers);
        ofSpace.Return(20 * MiB);
        Assert.Equal(17 * MiB, account.Figures.Buffers);
    }

    [Fact]
    public async Task With_an_empty_pool_large_requests_are_served_one_at_a_time()
    {
        var (settings, account) = Node(512);
        var requests = settings.Memory.Pool![Use.Requests];
        account.OpenDefault().Hold(new(280 * MiB) { IsInSync = true }, 150 * MiB, hasServed: true);
        Assert.True(await requests.TakeAsync(10 * MiB, TimeSpan.Zero, default));
        var second = requests.TakeAsync(10 * MiB, TimeSpan.FromMinutes(1), default).AsTask();
        Assert.Equal(
            (false, 1, 0), (second.IsCompleted, requests.Waiting, settings.Memory.Pool[Use.Responses].Waiting));

        requests.Return(10 * MiB);

        Assert.True(await second);
        Assert.Equal(10 * MiB, account.Figures.Buffers);
    }

    [Fact]
    public void Connections_that_came_first_make_the_store_full_and_never_make_writes_wait()
    {
        var (settings, account) = Node(256);
        var claim = account.OpenDefault();
        settings.Memory.Pool![Use.Connections].Add(60 * MiB);

        Grow(claim, overhead: 1.25, step: MiB);

        var grant = claim.Hold(claim.Use, 51 * MiB, hasServed: true);
        Assert.False(grant.HasExcessHistory);
        Assert.InRange(grant.Allowed!.Value, 20 * MiB, 25 * MiB);
    }

    [Fact]
    public void Nodes_that_share_a_very_small_machine_keep_their_quota()
    {
        var limits = new MemoryBudget(100 * MiB, 4 << 20).Limits;
        Assert.Equal(16 * MiB, MemoryLimits.DataIn(limits.DataCap));
    }

    [Fact]
    public void A_single_space_gets_less_than_its_quota_only_if_its_keys_need_more_memory()
    {
        var claim = Node(512).Account.OpenDefault();
        MemoryGrant Hold(long needed) =>
            claim.Hold(new(100 * MiB) { NeededData = needed * MiB, IsInSync = true }, 150 * MiB, hasServed: true);

        Assert.Null(Hold(125).Allowed);
        Assert.Equal(102 * MiB, Hold(250).Allowed);
    }

    [Fact]
    public void Above_the_total_the_history_and_the_results_give_way()
    {
        var (settings, account) = Node(512);
        var claim = account.OpenDefault();
        var use = new MemoryUse(150 * MiB, 20 * MiB) { Compactable = 20 * MiB, IsInSync = true };
        Assert.True(claim.Hold(use, 150 * MiB, hasServed: true) is { IsShort: false, HasExcessHistory: false });

        settings.Memory.Pool!.Budget.Add(150 * MiB);

        Assert.True(claim.Hold(use, 150 * MiB, hasServed: true) is { IsShort: true, HasExcessHistory: true });
    }

    // Each space writes a little at a time, as between two ticks, until it is refused or must wait.
    private static void Grow(MemoryClaim claim, double overhead, long step)
    {
        for (var data = claim.Use.Data; ; data += Math.Min(step, MiB))
        {
            var held = (long)(data * overhead);
            var use = new MemoryUse(data, Log: MiB / 2) { HeldData = held, NeededData = held, IsInSync = true };
            var grant = claim.Hold(use, long.MaxValue / 4, hasServed: true);
            if (grant.HasExcessHistory || data + MiB > (grant.Allowed ?? grant.Quota)) return;
        }
    }

    private static (NodeSettings Settings, MemoryAccount Account) Node(int limit)
    {
        var settings = NodeSettings.LoadOn(64 * 1024 * MiB, NodeSettings.Parse($$"""
            recoverkv { node = a, members = ["a@127.0.0.1:1"], data = a, memory-limit = {{limit}}MiB }
            """));
        return (settings, settings.NewAccount(settings.Memory.Heap));
    }
}

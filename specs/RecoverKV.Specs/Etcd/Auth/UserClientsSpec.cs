using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Server.Store;

namespace RecoverKV.Specs.Etcd.Auth;

/// <summary>The clients of a front's users are bounded in number, and no call notices that.</summary>
public sealed class UserClientsSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private NodeStore Own => shared.Node.Own;

    [Fact]
    public async Task More_users_than_places_all_succeed_and_leave_nothing_behind()
    {
        await using var clients = new UserClients(Own, capacity: 8);

        var used = await Task.WhenAll(Enumerable.Range(0, 100).Select(user => Task.Run(async () =>
        {
            using var client = await clients.BorrowAsync(Principal.Named($"user{user}"), default);
            return await client.CallAsync(
                async native =>
                {
                    await native.PutAsync($"k{user}", "v");
                    Assert.InRange(clients.Count, 0, 8);
                    return new WeakReference(native);
                },
                default);
        })));

        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        for (GC.Collect(); used.Count(client => client.IsAlive) > 10; GC.Collect())
            await Task.Delay(500, timeout.Token);
    }

    [Fact]
    public async Task Users_take_turns_and_a_user_that_has_one_may_make_any_number_of_calls()
    {
        await using var clients = new UserClients(Own);
        var end = new TaskCompletionSource<bool>();
        var users = Enumerable.Range(0, 32).Select(user => $"user{user}").ToList();
        await Task.WhenAll(users.Select(user => CallAsync(user, Task.FromResult(true))));
        var busy = users.ConvertAll(user => CallAsync(user, end.Task));
        using var cancel = new CancellationTokenSource();
        var canceled = CallAsync("late", end.Task, cancel.Token);
        var waiting = CallAsync("late", Task.FromResult(true));

        await CallAsync("user0", Task.FromResult(true));
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        Assert.False(waiting.IsCompleted);
        end.SetResult(true);
        await Task.WhenAll([waiting, .. busy]);

        async Task CallAsync(string user, Task<bool> work, CancellationToken cancellation = default)
        {
            using var client = await clients.BorrowAsync(Principal.Named(user), cancellation);
            await client.CallAsync(_ => work, cancellation);
        }
    }

    [Fact]
    public async Task A_client_that_is_in_use_stays_open_when_its_place_is_needed()
    {
        await using var clients = new UserClients(Own, capacity: 1);
        var first = await clients.BorrowAsync(Principal.Named("first"), default);
        var native = await first.GetAsync(default);

        var second = clients.BorrowAsync(Principal.Named("second"), default).AsTask();
        await native.PutAsync("k", "v");
        Assert.False(second.IsCompleted);
        first.Dispose();

        (await second).Dispose();
        Assert.True(native.IsDisposed);
    }

    [Fact]
    public async Task Only_idle_clients_of_users_are_closed()
    {
        await using var clients = new UserClients(Own) { IdleTime = TimeSpan.FromMilliseconds(20) };
        using var busy = await clients.BorrowAsync(Principal.Named("busy"), default);
        var used = await busy.GetAsync(default);
        var (anonymous, idle) = (await UseAsync(Principal.Anonymous), await UseAsync(Principal.Named("idle")));

        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!idle.IsDisposed) await Task.Delay(10, timeout.Token);

        Assert.False(used.IsDisposed || anonymous.IsDisposed);

        async Task<RecoverKvClient> UseAsync(Principal principal)
        {
            using var client = await clients.BorrowAsync(principal, default);
            return await client.GetAsync(default);
        }
    }
}

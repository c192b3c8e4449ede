using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Chaos.Heap;

/// <summary>What clients make a node hold beside keys and leases: watches, users, and the stored results of
/// sessions.</summary>
/// <param name="contacts">The nodes.</param>
/// <param name="plan">How much of each.</param>
/// <param name="cancellation">Ends all calls. It must be cancelled before the disposal.</param>
internal sealed class HeapClients(string[] contacts, HeapPlan plan, CancellationToken cancellation) : IAsyncDisposable
{
    private const int JobKeys = 120, JobValueBytes = 4000;

    private readonly List<RecoverKvClient> _clients = [];
    private readonly List<RecoverKvClient> _vanishing = [];
    private readonly List<Task> _watches = [];

    /// <summary>A client that lasts for the run.</summary>
    public async Task<RecoverKvClient> ConnectAsync(string? space)
    {
        _clients.Add(await RecoverKvClient.ConnectAsync(contacts, Patience.Client(space), cancellation));
        return _clients[^1];
    }

    public async Task WatchAsync(string? space, int idle)
    {
        var client = await ConnectAsync(space);
        for (var i = 0; i < idle; i++) _watches.Add(ReadAsync(client, KeyRange.Prefix($"idle/{i}/")));
        if (plan.WatchesData) _watches.Add(ReadAsync(client, FilledSpace.Data));
    }

    /// <summary>Every ten users share a role with ten permissions.</summary>
    public Task AddUsersAsync(RecoverKvClient client) => Patience.ForAsync(
        plan.Users / 10,
        async role =>
        {
            await client.AddRoleAsync($"role{role}", cancellation);
            foreach (var user in Enumerable.Range(10 * role, 10).Select(i => $"user{i}"))
            {
                await client.GrantPermissionAsync(
                    $"role{role}", PermissionType.ReadWrite, KeyRange.Prefix($"{user}/"), cancellation);
                await client.AddUserAsync(user, password: null, cancellation);
                await client.GrantRoleAsync(user, $"role{role}", cancellation);
            }
        },
        cancellation);

    /// <summary>Each put returns the previous value, which its session stores. The data does not grow, so a refusal
    /// is a failure.</summary>
    public async Task RunJobsAsync()
    {
        for (var run = 0; run < plan.Sessions; run++)
        {
            var client = await RecoverKvClient.ConnectAsync(contacts, Patience.Client(null), cancellation);
            _vanishing.Add(client);
            var value = JobValue(run);
            await Task.WhenAll(
                Enumerable.Range(0, JobKeys).Select(i => client.PutAsync($"job/{i}", value, cancellation)));
            if (!plan.SessionsVanish) await EndJobsAsync();
        }
    }

    /// <summary>Disposes the jobs' clients. To the nodes, they vanish if no node runs.</summary>
    public async Task EndJobsAsync()
    {
        await Task.WhenAll(_vanishing.Select(client => client.DisposeAsync().AsTask()));
        _vanishing.Clear();
    }

    public async Task VerifyAsync(RecoverKvClient client)
    {
        if (_watches.Find(watch => watch.IsCompleted) is { } ended) await ended;
        var users = (await client.ListUsersAsync(cancellation)).Count;
        if (users != plan.Users) throw new InvalidDataException($"{users} of {plan.Users} users exist");
        if (plan.Sessions == 0) return;
        var last = JobValue(plan.Sessions - 1);
        var jobs = new ScanOptions { Range = KeyRange.Prefix("job/"), AllowMixedRevisions = true };
        var right = await client.ScanAsync(jobs, cancellation).CountAsync(item => item.Text == last, cancellation);
        if (right != JobKeys) throw new InvalidDataException($"{right} of {JobKeys} keys have the last job's value");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_watches).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()).Append(EndJobsAsync()));
    }

    private static string JobValue(int run) => $"{run}".PadRight(JobValueBytes);

    private async Task ReadAsync(RecoverKvClient client, KeyRange range)
    {
        while (true)
        {
            try
            {
                await foreach (var _ in client.WatchAsync(range, new() { Previous = true }, cancellation)) { }
            }
            catch (CompactedException)
            {
                // It has fallen behind the key history, and starts anew.
            }
        }
    }
}

using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Logins;

/// <summary>Three nodes with authentication enabled, shared by the specs of a class.</summary>
public sealed class SecuredCluster : IAsyncLifetime
{
    internal TestCluster Cluster { get; private set; } = null!;

    internal RecoverKvClient Root { get; private set; } = null!;

    /// <summary>The password that these specs give a user.</summary>
    internal static string PasswordOf(string user) => $"s3cret: of {user} é";

    public async Task InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync(3, "recoverkv.chaos = on", tls: false);
        Root = await EnableAsync(Cluster);
    }

    public async Task DisposeAsync()
    {
        await Root.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    /// <summary>Enables authentication, and returns root's client.</summary>
    internal static async Task<RecoverKvClient> EnableAsync(TestCluster cluster)
    {
        await using (var setup = await ConnectAsync(cluster, null))
        {
            await SetAsync(setup, AccessAction.AddUser, "root", PasswordOf("root"));
            await setup.GrantRoleAsync("root", "root");
            await setup.EnableAuthAsync();
        }

        return await ConnectAsync(cluster, "root");
    }

    internal static RecoverKvClientOptions Options(TestCluster cluster, string? user, string? password = null) => new()
    {
        Deadline = TestCluster.Timeout,
        ConnectTimeout = TestCluster.Timeout,
        Tls = cluster.Tls?.Client,
        User = user,
        Password = user is null ? null : password ?? PasswordOf(user),
    };

    internal static Task<RecoverKvClient> ConnectAsync(TestCluster cluster, string? user, string? password = null) =>
        RecoverKvClient.ConnectAsync(cluster.Endpoints, Options(cluster, user, password));

    /// <summary>Sets a password with a hash that is cheap to verify.</summary>
    internal static Task SetAsync(RecoverKvClient admin, AccessAction action, string user, string password) =>
        admin.ExecuteAsync(
            new ChangeAccess(action) { User = user, Hash = PasswordHash.Create(password, PasswordHash.MinIterations) },
            default);

    /// <summary>Adds a user and a role of the same name, which has a permission on the prefix "NAME/".</summary>
    internal static async Task AddAsync(
        RecoverKvClient admin, string name, PermissionType type = PermissionType.ReadWrite)
    {
        await SetAsync(admin, AccessAction.AddUser, name, PasswordOf(name));
        await admin.AddRoleAsync(name);
        await admin.GrantPermissionAsync(name, type, KeyRange.Prefix($"{name}/"));
        await admin.GrantRoleAsync(name, name);
    }

    /// <summary>Adds such a user, and returns its client.</summary>
    internal async Task<RecoverKvClient> NewUserAsync(string name, PermissionType type = PermissionType.ReadWrite)
    {
        await AddAsync(Root, name, type);
        return await ConnectAsync(Cluster, name);
    }

    /// <summary>Starts a watch, and returns when a node has confirmed it.</summary>
    internal static async Task<IAsyncEnumerator<WatchEvent>> StartWatchAsync(RecoverKvClient client, string prefix)
    {
        var watch = client.WatchAsync(KeyRange.Prefix(prefix), new() { Progress = true }).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        return watch;
    }

    /// <summary>The next change that such a watch reports.</summary>
    internal static async Task<WatchEvent> NextAsync(IAsyncEnumerator<WatchEvent> watch)
    {
        do Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(TestCluster.Timeout));
        while (watch.Current.Kind == WatchEventKind.Progress);
        return watch.Current;
    }
}

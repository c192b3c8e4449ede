using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Etcd.Auth;

/// <summary>An <see cref="EtcdNode"/> with authentication enabled, which the specs of one class share. Each user has
/// its name as its password, and a role of that name.</summary>
public sealed class SecuredEtcdNode : IAsyncLifetime
{
    internal EtcdNode Node { get; private set; } = null!;

    internal EtcdClient Root { get; private set; } = null!;

    internal string Settings { get; init; } = "";

    public async Task InitializeAsync()
    {
        Node = await EtcdNode.StartAsync(Settings);
        await AddUserAsync("root");
        await ChangeAsync(new(AccessAction.Enable));
        Root = await LoginAsync("root");
    }

    public async Task DisposeAsync() => await Node.DisposeAsync();

    internal static Permission Read(string prefix) => new(PermissionType.Read, KeyRange.Prefix(prefix));

    internal static Permission Write(string prefix) => new(PermissionType.Write, KeyRange.Prefix(prefix));

    internal static Permission Both(string prefix) => new(PermissionType.ReadWrite, KeyRange.Prefix(prefix));

    internal static async Task AssertDeniedAsync(Func<Task> call) => Assert.Equal(
        (StatusCode.PermissionDenied, "etcdserver: permission denied"), await ErrorAsync(call));

    internal static async Task<(StatusCode, string)> ErrorAsync(Func<Task> call)
    {
        var error = await Assert.ThrowsAsync<RpcException>(call);
        return (error.StatusCode, error.Status.Detail);
    }

    /// <summary>Adds a user with these permissions, and logs in.</summary>
    internal async Task<EtcdClient> UserAsync(string name, params Permission[] permissions)
    {
        await AddUserAsync(name, permissions);
        return await LoginAsync(name);
    }

    internal async Task<EtcdClient> LoginAsync(string name) =>
        Node.Client.With(await Node.Client.LoginAsync(name, name));

    internal async Task ChangeAsync(ChangeAccess change) =>
        await Node.Own.WriterOf(Principal.Node).ExecuteAsync(change, default);

    internal Task RevokeAsync(string name, Permission permission) =>
        ChangeAsync(new(AccessAction.RevokePermission) { Role = name, Permission = permission });

    private async Task AddUserAsync(string name, params Permission[] permissions)
    {
        var hash = PasswordHash.Create(name, PasswordHash.MinIterations);
        await ChangeAsync(new(AccessAction.AddUser) { User = name, Hash = hash });
        await ChangeAsync(new(AccessAction.AddRole) { Role = name });
        await ChangeAsync(new(AccessAction.GrantRole) { User = name, Role = name });
        foreach (var permission in permissions)
            await ChangeAsync(new(AccessAction.GrantPermission) { Role = name, Permission = permission });
    }
}

using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.Auth.SecuredEtcdNode;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd.Auth;

/// <summary>Passwords and tokens on etcd's port. The differential test covers the administration of users.</summary>
public sealed class EtcdLoginSpec(SecuredEtcdNode secured) : IClassFixture<SecuredEtcdNode>
{
    private const string Service = "etcdserverpb.Auth";

    private static readonly (StatusCode, string) BadToken =
        (StatusCode.Unauthenticated, "etcdserver: invalid auth token");

    private static readonly (StatusCode, string) Failed =
        (StatusCode.InvalidArgument, "etcdserver: authentication failed, invalid user ID or password");

    private EtcdClient Anonymous => secured.Node.Client;

    [Theory]
    [InlineData("token", "")]
    [InlineData("authorization", "")]
    [InlineData("authorization", "Bearer ")]
    public async Task A_token_comes_in_either_header(string header, string scheme)
    {
        var token = await Anonymous.LoginAsync("root", "root");
        Assert.True(await Anonymous.With(scheme + token, header).PutAsync("k") > 1);
    }

    [Fact]
    public void Of_a_repeated_header_the_first_counts()
    {
        var http = new DefaultHttpContext { Request = { Headers = { ["token"] = new(["one", "two"]) } } };
        Assert.Equal("one", new CallerCredentials(http).Token);
    }

    [Fact]
    public async Task A_new_password_ends_tokens_and_streams()
    {
        var user = await secured.UserAsync("changed", Both("c"));
        var renewal = new LeaseKeepAliveRequest { ID = await user.GrantAsync(600) };
        using var renewals = user.Stream<LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
        using var watch = user.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await renewals.AskAsync(renewal);
        await watch.AskAsync(new RecoverKV.Server.Etcd.Api.WatchRequest { CreateRequest = new() { Key = B("c") } });

        await secured.Root.CallAsync<AuthUserChangePasswordResponse>(
            $"{Service}/UserChangePassword", new AuthUserChangePasswordRequest { Name = "changed", Password = "new" });

        Assert.Equal(BadToken, await ErrorAsync(() => user.PutAsync("c")));
        Assert.Equal(BadToken, await ErrorAsync(() => renewals.AskAsync(renewal)));
        Assert.Equal(StatusCode.Unavailable, (await ErrorAsync(watch.NextAsync)).Item1);
        await user.With(await user.LoginAsync("changed", "new")).PutAsync("c");
    }

    [Fact]
    public async Task An_empty_password_is_none_and_the_hash_of_another_server_is_refused()
    {
        await secured.Root.CallAsync<AuthUserAddResponse>($"{Service}/UserAdd", new AuthUserAddRequest { Name = "e" });

        Assert.Equal(Failed, await ErrorAsync(() => Anonymous.LoginAsync("e", "")));
        var (code, text) = await ErrorAsync(() => secured.Root.CallAsync<AuthUserChangePasswordResponse>(
            $"{Service}/UserChangePassword", new AuthUserChangePasswordRequest { Name = "e", HashedPassword = "x" }));
        Assert.Equal(StatusCode.InvalidArgument, code);
        Assert.Contains("hashedPassword", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Passwords_from_beyond_loopback_need_tls()
    {
        var backend = new Backend(secured.Node.Own);
        var http = new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse("192.0.2.1") } };
        var origin = new CallerCredentials(http).Origin;

        foreach (var call in new Func<Task>[]
        {
            () => backend.Logins.LoginAsync("root", "root", origin, default),
            () => backend.Logins.HashAsync("new", origin, default),
        })
            Assert.Contains("passwords-without-tls", (await ErrorAsync(call)).Item2, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_permission_on_all_keys_is_the_same_in_both_apis()
    {
        await secured.UserAsync("all", new RecoverKV.Client.Permission(PermissionType.Write, KeyRange.All));

        var role = await secured.Root.CallAsync<AuthRoleGetResponse>(
            $"{Service}/RoleGet", new AuthRoleGetRequest { Role = "all" });

        Assert.Equal((B("\0"), B("\0")), (role.Perm.Single().Key, role.Perm.Single().RangeEnd));
        await secured.Root.CallAsync<AuthRoleRevokePermissionResponse>(
            $"{Service}/RoleRevokePermission",
            new AuthRoleRevokePermissionRequest { Role = "all", Key = B("\0"), RangeEnd = B("\0") });
    }

    [Fact]
    public async Task Credentials_are_ignored_while_authentication_is_disabled_and_callers_go_on_when_it_is_enabled()
    {
        var own = new SecuredEtcdNode();
        await own.InitializeAsync();
        try
        {
            await own.ChangeAsync(new(AccessAction.Disable));
            await own.Node.Client.With("made-up").PutAsync("k");
            using var watch = own.Node.Client.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
            await watch.AskAsync(new RecoverKV.Server.Etcd.Api.WatchRequest { CreateRequest = new() { Key = B("w") } });
            await own.Root.PutAsync("k");

            var writers = Enumerable.Range(0, 16).Select(async _ =>
            {
                for (var i = 0; i < 50; i++) await own.Root.PutAsync("k");
            }).ToList();
            await own.ChangeAsync(new(AccessAction.Enable));
            await Task.WhenAll(writers);

            Assert.Equal(802, (await own.Root.RangeAsync(new() { Key = B("k") })).Kvs.Single().Version);
            Assert.Equal(StatusCode.Unavailable, (await ErrorAsync(watch.NextAsync)).Item1);
        }
        finally
        {
            await own.DisposeAsync();
        }
    }
}

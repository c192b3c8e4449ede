using System.Diagnostics;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Spaces;

[Trait(Tier.Name, Tier.Slow)]
public sealed class SpaceIsolationSpec
{
    private static readonly string Large = new('v', 1_000_000);

    [Fact]
    public async Task A_space_that_is_flooded_full_damaged_and_without_a_quorum_leaves_another_undisturbed()
    {
        // All nodes and clients share this process and its garbage collector.
        await using var pool = await TestPool.StartAsync(3, 0, "lease = 2s, silence-limit = 2s");
        var (noisy, quiet) = (await pool.CreateAsync("noisy"), await pool.CreateAsync("quiet"));
        var lease = await quiet.GrantLeaseAsync(TimeSpan.FromSeconds(4));
        var epoch = await EpochAsync();

        var clock = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async caller =>
        {
            var (client, value) = (caller == 0 ? quiet : noisy, caller % 100 == 1 ? Large : "v");
            while (clock.Elapsed.TotalSeconds < 5) await client.PutAsync($"{caller}", value);
        }));
        await Assert.ThrowsAsync<StoreFullException>(async () =>
        {
            for (var i = 0; i < 20; i++) await noisy.PutAsync($"large{i}", Large);
        });
        await quiet.PutAsync("large", Large);
        await pool.Admin.UpdateSpaceAsync("noisy", new SpaceOptions { QuotaBytes = 32 * TestPool.MiB });
        await Poll.UntilAsync(() => Record.ExceptionAsync(() => noisy.PutAsync("more", Large)), e => e is null);

        foreach (var node in pool.Nodes[..2])
        {
            var host = node.Server.Spaces.Host;
            var replica = host.Find(host.Catalogue.Current.Spaces["noisy"].Id)!;
            var identity = Path.Combine(replica.Store.Settings.Data, "identity");
            File.Delete(identity);
            Directory.CreateDirectory(identity);
            await replica.Node.DisposeAsync();
        }

        await Poll.UntilAsync(() => pool.RunAsync("space show noisy"), run => run.Output.Contains("unavailable"));
        await quiet.PutAsync("leased", "v", new PutOptions { Lease = lease.Id });
        Assert.Equal((epoch, false), (await EpochAsync(), lease.Lost.IsCancellationRequested));

        async Task<long> EpochAsync() => (await quiet.GetStatusAsync()).Nodes.Max(node => node.Epoch);
    }

    [Fact]
    public async Task A_rate_limit_delays_writes_and_loses_none()
    {
        await using var pool = await TestPool.StartAsync(1);
        var client = await pool.CreateAsync("a");
        await pool.Admin.UpdateSpaceAsync("a", new SpaceOptions { RateLimit = 100 });

        var clock = Stopwatch.StartNew();
        var counts = await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => client.IncrementAsync("n")));

        // One second's worth is a burst.
        Assert.True(clock.Elapsed.TotalSeconds > 1.8, $"{clock.Elapsed}");
        Assert.Equal(Enumerable.Range(1, 300), counts.Order().Select(count => (int)count));
    }

    [Fact]
    public async Task The_root_of_a_space_has_no_rights_elsewhere_and_its_token_fits_not_even_a_copy()
    {
        using var folder = new TemporaryFolder();
        await using var pool = await TestPool.StartAsync(1);
        var (port, quota) = (Ports.Next(2), 16 * TestPool.MiB);
        await pool.Admin.AddUserAsync("root", "of the pool");
        await pool.Admin.GrantRoleAsync("root", "root");
        await pool.Admin.EnableAuthAsync();
        var admin = await pool.ConnectAsync(null, null, pool.Options with { User = "root", Password = "of the pool" });
        var open =
            await Assert.ThrowsAsync<SpaceException>(() => admin.CreateSpaceAsync("a", new() { QuotaBytes = quota }));
        Assert.Contains("needs an administrator", open.Message);
        await admin.CreateSpaceAsync("a", new() { QuotaBytes = quota, EtcdPort = port }, new("root", "of the tenant"));
        var login = pool.Options with { User = "root", Password = "of the tenant" };
        var tenant = await pool.ConnectAsync("a", null, login);

        await tenant.PutAsync("k", "v");
        await Assert.ThrowsAnyAsync<AccessDeniedException>(() => pool.ConnectAsync(null, null, login));
        await Assert.ThrowsAnyAsync<AccessDeniedException>(() => pool.Admin.DeleteSpaceAsync("a", "a"));
        await Assert.ThrowsAnyAsync<AccessDeniedException>(
            async () => await (await pool.ConnectAsync("a")).GetAsync("k"));
        await Assert.ThrowsAsync<SpaceException>(() => tenant.ListSpacesAsync());
        await Assert.ThrowsAsync<MembershipException>(() => tenant.AddObserverAsync("x", "127.0.0.1:1"));

        await File.WriteAllTextAsync(folder.File("password"), "of the tenant");
        await pool.RunAsync(
            $"backup {folder.File("a.rkv")} --space a --user root --password-file {folder.File("password")}");
        await using var backup = File.OpenRead(folder.File("a.rkv"));
        await admin.RestoreSpaceAsync("copy", backup, 0, new() { QuotaBytes = quota, EtcdPort = port + 1 });
        using EtcdClient first = new(port), second = new(port + 1);
        var token = await first.LoginAsync("root", "of the tenant");
        await first.With(token).PutAsync("k");
        var refusal = await Assert.ThrowsAsync<RpcException>(
            () => second.With(token).RangeAsync(new RangeRequest { Key = EtcdClient.B("k") }));
        Assert.Equal(StatusCode.Unauthenticated, refusal.StatusCode);
    }

    [Fact]
    public async Task A_forwarded_call_has_the_rights_of_its_clients_certificate()
    {
        using var certificates = new TestCertificates("node1", "node2");
        await using var pool = await TestPool.StartAsync(
            2, 0, node => $"{certificates.Settings(node, "optional")}\netcd.tls = on, auth.initial-root = client",
            certificates.Own.ClientOptions("client"));
        var port = Ports.Next(10);
        await (await pool.CreateAsync("a", 1, port)).PutAsync("k", "v");

        foreach (var node in new[] { port, port + 1 })
        {
            Assert.Contains("dg==", await GetAsync(node, "client"));
            Assert.Contains("user name is empty", await GetAsync(node, null));
        }

        async Task<string> GetAsync(int at, string? name)
        {
            using var handler = new SocketsHttpHandler { UseProxy = false };
            handler.SslOptions.ClientCertificates = name is null ? null : [certificates[name]];
            handler.SslOptions.CertificateChainPolicy = new()
            {
                TrustMode = System.Security.Cryptography.X509Certificates.X509ChainTrustMode.CustomRootTrust,
                RevocationMode = System.Security.Cryptography.X509Certificates.X509RevocationMode.NoCheck,
            };
            handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile(pool.Options.Tls!.Authority);
            using var http = new HttpClient(handler);
            http.DefaultRequestHeaders.Add("recoverkv-forwarded", "a client's own header is dropped");
            using var response = await http.PostAsync(
                $"https://127.0.0.1:{at}/v3/kv/range", new StringContent("""{"key": "aw=="}"""));
            return await response.Content.ReadAsStringAsync();
        }
    }
}

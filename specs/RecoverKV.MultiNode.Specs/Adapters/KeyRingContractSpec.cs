using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Extensions;

namespace RecoverKV.MultiNode.Specs.Adapters;

/// <summary>The key ring keeps the contracts of Data Protection's repository and key manager.</summary>
[Collection(nameof(SharedNode))]
public sealed class KeyRingContractSpec(OneNode node) : IAsyncLifetime
{
    private const string Skipped = "Warning KeyNotLoaded";

    private readonly string _prefix = $"{Guid.NewGuid()}/";
    private readonly RecordedLog _log = new();
    private readonly ManualTimers _timers = new();
    private readonly List<IHost> _hosts = [];

    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public async Task A_key_that_is_encrypted_for_another_application_causes_no_reload(int daysUntilActive)
    {
        using X509Certificate2 own = NewCertificate(), foreign = NewCertificate();
        var (app, _) = await StartWithTwinAsync(ring => ring.ProtectKeysWithCertificate(own));
        var cache = KeysOf(app).GetCacheExpirationToken();

        var other = KeysOf(Build(ring => ring.ProtectKeysWithCertificate(foreign)));
        var key = other.CreateNewKey(Now.AddDays(daysUntilActive), Now.AddDays(90));

        await Poll.UntilAsync(() => cache.IsCancellationRequested || _log.Has(Skipped, $"{key.KeyId}"));
        Assert.False(cache.IsCancellationRequested);
    }

    [Fact]
    public async Task A_revocation_with_a_future_date_causes_one_new_key_and_nine_more_at_growing_intervals()
    {
        var (app, twin) = await StartWithTwinAsync();

        twin.RevokeAllKeys(Now.AddHours(1));

        for (var i = 0; i < 9; i++)
        {
            await AssertOneMoreKeyAsync(twin, 2 + i, skipped: i + 1);
            Assert.True(_timers.Pending.TryDequeue(out var timer));
            Assert.Equal(TimeSpan.FromSeconds(1 << i), timer.Delay);
            // The watch can report the key before the load that created it has ended, which would absorb the expiry.
            await UsesAsync(app, twin.GetAllKeys().MaxBy(key => key.CreationDate)!);
            await Task.Run(timer.Fire);
        }

        await AssertOneMoreKeyAsync(twin, 11, skipped: 10);
        Assert.Empty(_timers.Pending);
    }

    [Fact]
    public async Task A_revoked_key_that_is_about_to_become_active_causes_one_new_key()
    {
        var (app, twin) = await StartWithTwinAsync();
        // Data Protection prefers such a key to all that it creates in the meantime, to allow for clock skew.
        var early = twin.CreateNewKey(Now.AddMinutes(4), Now.AddDays(90));
        await UsesAsync(app, early);

        twin.RevokeKey(early.KeyId);

        await AssertOneMoreKeyAsync(twin, 3);
    }

    [Fact]
    public async Task An_instance_that_creates_no_keys_loads_a_key_while_a_later_one_is_revoked()
    {
        var (app, twin) = await StartWithTwinAsync(ring => ring.DisableAutomaticKeyGeneration());
        var early = twin.CreateNewKey(Now.AddMinutes(4), Now.AddDays(90));
        await UsesAsync(app, early);
        twin.RevokeKey(early.KeyId);
        await Poll.UntilAsync(() => KeyInUse(app) != early.KeyId);
        var cache = KeysOf(app).GetCacheExpirationToken();

        twin.CreateNewKey(Now, Now.AddDays(90));

        await Poll.UntilAsync(() => cache.IsCancellationRequested || _log.Has(Skipped));
        Assert.True(cache.IsCancellationRequested);
    }

    [Fact]
    public async Task A_change_of_a_ring_under_a_longer_prefix_causes_no_reload()
    {
        var (app, twin) = await StartWithTwinAsync();
        var cache = KeysOf(app).GetCacheExpirationToken();

        await node.Client.PutAsync($"{_prefix}blog/{Guid.NewGuid()}", "<revocation />");

        // The watch reports this key, which has expired, after that change.
        twin.CreateNewKey(Now.AddDays(-2), Now.AddDays(-3));
        await Poll.UntilAsync(() => cache.IsCancellationRequested || _log.Has(Skipped));
        Assert.False(cache.IsCancellationRequested);
    }

    [Fact]
    public void The_cache_token_expires_with_each_own_change_and_a_new_one_follows()
    {
        var keys = KeysOf(Build());
        Action[] changes =
        [
            () => keys.CreateNewKey(Now, Now.AddDays(90)),
            () => keys.RevokeKey(keys.GetAllKeys().Single().KeyId),
            () => keys.RevokeAllKeys(Now),
        ];
        foreach (var change in changes)
        {
            var cache = keys.GetCacheExpirationToken();
            Assert.False(cache.IsCancellationRequested);
            change();
            Assert.True(cache.IsCancellationRequested);
        }

        Assert.True(keys.GetAllKeys().Single().IsRevoked);
    }

    [Fact]
    public void Elements_are_kept_whatever_their_friendly_names_and_each_read_returns_copies()
    {
        var repository = RepositoryOf(Build());
        Assert.Empty(repository.GetAllElements());
        var element = XElement.Parse("<a xmlns='urn:x' b='&lt;é'><!-- c --><d> e </d></a>");

        string[] names = ["same", "same", "../other", "", null!];
        foreach (var name in names) repository.StoreElement(element, name);
        repository.GetAllElements().First().RemoveAll();

        Assert.Equal(names.Select(_ => $"{element}"), repository.GetAllElements().Select(each => $"{each}"));
        Assert.Throws<ArgumentNullException>("element", () => repository.StoreElement(null!, "name"));
    }

    [Fact]
    public async Task The_chosen_elements_are_deleted_in_their_order_and_later_ones_stay()
    {
        var repository = RepositoryOf(Build());
        foreach (var order in new int?[] { 3, null, 1, 4, 2 }) repository.StoreElement(new("e", order), "");
        var from = (await node.Client.RangeAsync(KeyRange.Prefix(_prefix))).Revision + 1;

        Assert.True(repository.DeleteElements(all =>
        {
            foreach (var each in all.Where(e => !e.Element.IsEmpty)) each.DeletionOrder = (int)each.Element;
            repository.StoreElement(new("e", 5), "");
        }));

        var deletions = node.Client.WatchAsync(
            KeyRange.Prefix(_prefix), new() { FromRevision = from, WithoutPuts = true, Previous = true });
        Assert.Equal(
            [1, 2, 3, 4], await deletions.Take(4).Select(e => (int)XElement.Parse(e.Previous!.Text)).ToListAsync());
        Assert.Equal(["", "5"], repository.GetAllElements().Select(each => each.Value).Order());
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    private static X509Certificate2 NewCertificate()
    {
        using var key = RSA.Create(2048);
        return new CertificateRequest("CN=ring", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(Now.AddDays(-1), Now.AddDays(1));
    }

    private static IKeyManager KeysOf(IHost host) => host.Services.GetRequiredService<IKeyManager>();

    private static IDeletableXmlRepository RepositoryOf(IHost host) => (IDeletableXmlRepository)
        host.Services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

    // A protected payload has the id of its key after a header of four bytes.
    private static Guid KeyInUse(IHost host) => new(host.Services.GetDataProtector("spec").Protect([]).AsSpan(4, 16));

    private static Task UsesAsync(IHost host, IKey key) => Poll.UntilAsync(() => KeyInUse(host) == key.KeyId);

    private async Task AssertOneMoreKeyAsync(IKeyManager keys, int before, int skipped = 1)
    {
        await Poll.UntilAsync(() => _log.Count(Skipped) >= skipped || keys.GetAllKeys().Count > before + 1);
        Assert.Equal(before + 1, keys.GetAllKeys().Count);
    }

    /// <summary>Starts an application with a ring of two keys, and returns when it has no reload left to do. The twin
    /// is the key manager of another instance, which does not run.</summary>
    private async Task<(IHost App, IKeyManager Twin)> StartWithTwinAsync(Action<IDataProtectionBuilder>? more = null)
    {
        var (app, twin) = (Build(more), KeysOf(Build(more)));
        await UsesAsync(app, twin.CreateNewKey(Now.AddDays(-1), Now.AddDays(90)));
        var second = twin.CreateNewKey(Now, Now.AddDays(90));
        await app.StartAsync();
        await UsesAsync(app, second);
        return (app, twin);
    }

    private IHost Build(Action<IDataProtectionBuilder>? more = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton<ILoggerFactory>(_log).AddSingleton<IRecoverKvClient>(node.Client);
        builder.Services.AddSingleton<TimeProvider>(_timers);
        var ring = builder.Services.AddDataProtection().PersistKeysToRecoverKv(_prefix);
        more?.Invoke(ring);
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }

    private sealed class ManualTimers : TimeProvider
    {
        public ConcurrentQueue<(TimeSpan Delay, Action Fire)> Pending { get; } = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Pending.Enqueue((dueTime, () => callback(state)));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}

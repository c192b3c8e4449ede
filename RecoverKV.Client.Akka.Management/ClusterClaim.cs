using System.Diagnostics;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Event;
using RecoverKV.Client.Akka.Discovery;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Akka.Management;

/// <summary>
/// This instance's share of a service's claim. Each member of the service's Akka cluster has a key under one prefix. A
/// key is created only while there is none, or beside that of a fellow member, so all keys are of one cluster.
/// Thread-safe.
/// </summary>
internal sealed class ClusterClaim : IExtension
{
    private readonly Lock _gate = new();
    private readonly ExtendedActorSystem _system;
    private readonly Cluster _cluster;
    private readonly RecoverKvDiscovery _discovery;
    private readonly string _prefix;
    private volatile Run? _run;
    private volatile bool _isMember, _hasEnded;

    // Since when each read has found only the keys of another cluster; 0 if the last one has not.
    private long _displacedAt;

    private ClusterClaim(ExtendedActorSystem system)
    {
        (_system, _cluster, _discovery) = (system, Cluster.Get(system), RecoverKvDiscovery.Of(system));
        _prefix = $"akka/clusters/{Uri.EscapeDataString(system.Settings.Setup.Get<ServiceSetup>().Value.Name)}/";
        _cluster.RegisterOnMemberUp(() =>
        {
            _isMember = true;
            Seek(true);
        });
        // The key outlasts the membership, so that no founder overlaps with this member.
        _cluster.RegisterOnMemberRemoved(() => _ = EndAsync());
        _discovery.EndIn(CoordinatedShutdown.PhaseClusterShutdown, EndAsync);
    }

    /// <summary>Whether this instance certainly has its key, by its own clock.</summary>
    internal bool IsHeld => _run is { Stop.IsCancellationRequested: false, Recipe.IsHeld: true };

    internal static ClusterClaim Of(ActorSystem system) => system.WithExtension<ClusterClaim, Provider>();

    /// <summary>Tries to get and keep a key, or gives it up unless this instance is a member.</summary>
    internal void Seek(bool isWanted)
    {
        lock (_gate)
        {
            if (_hasEnded || !isWanted && !_isMember)
            {
                _ = _run?.Stop.CancelAsync();
            }
            else if (_run is not { Stop.IsCancellationRequested: false })
            {
                var stop = new CancellationTokenSource();
                var recipe = _discovery.NewRegistration(
                    "claim", KeyOf(_cluster.SelfUniqueAddress), $"{_cluster.SelfAddress}", GuardAsync);
                _run = new Run(recipe, stop, Task.Run(() => recipe.RunAsync(stop.Token)));
            }
        }
    }

    private Task EndAsync()
    {
        _hasEnded = true;
        Seek(false);
        return _run?.Ended ?? Task.CompletedTask;
    }

    // A restarted instance has another uid, and waits for the key of its predecessor.
    private string KeyOf(UniqueAddress member) =>
        FormattableString.Invariant($"{_prefix}{member.Address.Host}:{member.Address.Port}/{member.Uid}");

    private async Task<Condition> GuardAsync(IRecoverKvClient client, CancellationToken stop)
    {
        var (range, displacedAt) = (KeyRange.Prefix(_prefix), Interlocked.Exchange(ref _displacedAt, 0));
        var keys = (await client.RangeAsync(range, stop).ConfigureAwait(false)).Items;
        if (keys.Count == 0) return new Condition(range, ConditionTarget.Version, Comparison.Equal);
        var fellows = _cluster.State.Members.Select(member => member.UniqueAddress).Append(_cluster.SelfUniqueAddress)
            .Select(member => new Key(KeyOf(member))).ToHashSet();
        if (keys.FirstOrDefault(key => fellows.Contains(key.Key)) is { } fellow) return Condition.Exists(fellow.Key);
        if (_isMember) GiveWayIfDue(_displacedAt = displacedAt == 0 ? Stopwatch.GetTimestamp() : displacedAt);
        throw new TakenException("The claim is held by another Akka cluster, or by a member that has just died.");
    }

    // The key of a dead member, or one from a backup, would have expired by then.
    private void GiveWayIfDue(long displacedAt)
    {
        if (Stopwatch.GetElapsedTime(displacedAt) < 3 * RecoverKvDiscovery.TimeToLive) return;
        Logging.GetLogger(_system, nameof(RecoverKvDiscovery)).Error(
            "This member downs itself: its cluster has lost the claim {0}, and another cluster holds it.", _prefix);
        _cluster.Down(_cluster.SelfAddress);
    }

    /// <summary>Passes the name of the service.</summary>
    internal sealed class ServiceSetup(string name) : Setup
    {
        public string Name => name;
    }

    private sealed record Run(RegistrationRecipe Recipe, CancellationTokenSource Stop, Task Ended);

    private sealed class Provider : ExtensionIdProvider<ClusterClaim>
    {
        public override ClusterClaim CreateExtension(ExtendedActorSystem system) => new(system);
    }
}

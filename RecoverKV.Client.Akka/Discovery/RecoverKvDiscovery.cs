using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Discovery;
using Akka.Event;
using RecoverKV.Client.Akka.Coordination;

namespace RecoverKV.Client.Akka.Discovery;

/// <summary>Passes the cluster's addresses to <see cref="RecoverKvDiscovery"/>.</summary>
internal sealed class DiscoverySetup(string[] contactPoints, RecoverKvClientOptions options) : Setup
{
    public ClientSource ClientOf(ActorSystem system) => SharedClients.Of(system).Get(contactPoints, options);
}

/// <summary>A method of Akka.Discovery. Each instance of a service is a key on a lease, whose value is its address.
/// Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class RecoverKvDiscovery(ExtendedActorSystem system) : ServiceDiscovery
{
    public const string Method = "recoverkv";

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(15), RetryDelay = TimeSpan.FromSeconds(2);

    private readonly ClientSource _client = system.Settings.Setup.Get<DiscoverySetup>().Value.ClientOf(system);
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, nameof(RecoverKvDiscovery));
    private readonly CancellationTokenSource _end = new();

    /// <inheritdoc/>
    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        using var limit = new CancellationTokenSource(resolveTimeout);
        try
        {
            var client = await _client.Current.WaitAsync(limit.Token).ConfigureAwait(false);
            var found = await client.RangeAsync(KeyRange.Prefix(PrefixOf(lookup.ServiceName)), limit.Token)
                .ConfigureAwait(false);
            return new Resolved(lookup.ServiceName, found.Items.SelectMany(item => Parse(item.Text)));
        }
        catch (OperationCanceledException e)
        {
            throw new TimeoutException($"RecoverKV did not resolve \"{lookup.ServiceName}\" in {resolveTimeout}.", e);
        }
    }

    /// <summary>Keeps an instance registered until the actor system shuts down.</summary>
    public void Register(string service, string host, int port)
    {
        var address = FormattableString.Invariant($"{host}:{port}");
        var running = StayRegisteredAsync(PrefixOf(service) + address, address);
        system.RegisterOnTermination(_end.Cancel);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterExiting, Method, async () =>
        {
            await _end.CancelAsync().ConfigureAwait(false);
            // Without the cluster, the key expires.
            await running.WaitAsync(RetryDelay).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Done.Instance;
        });
    }

    private static string PrefixOf(string service) => $"akka/services/{Uri.EscapeDataString(service)}/";

    // Other programs may write these keys too, and one bad value must not hide the other instances.
    private static ResolvedTarget[] Parse(string address) => address.LastIndexOf(':') is > 0 and var colon
        && ushort.TryParse(address.AsSpan(colon + 1), CultureInfo.InvariantCulture, out var port) && port > 0
        && Uri.CheckHostName(address[..colon]) != UriHostNameType.Unknown
        ? [TargetOf(address[..colon], port)]
        : [];

    // Akka.Management puts a target's IP address into a URI without brackets, and uses the host if there is none.
    private static ResolvedTarget TargetOf(string host, int port) =>
        IPAddress.TryParse(host, out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6
            ? new($"[{ip}]", port)
            : new(host, port, ip);

    private async Task StayRegisteredAsync(string key, string address)
    {
        string? reported = null;
        for (var end = _end.Token; !end.IsCancellationRequested;)
        {
            try
            {
                var client = await _client.Current.WaitAsync(end).ConfigureAwait(false);
                var lease = await client.GrantLeaseAsync(TimeToLive, cancellationToken: end).ConfigureAwait(false);
                await using var revoke = lease.ConfigureAwait(false);
                await client.PutAsync(key, address, new PutOptions { Lease = lease.Id }, end).ConfigureAwait(false);
                reported = null;
                using var lost = CancellationTokenSource.CreateLinkedTokenSource(end, lease.Lost);
                await client.WaitForAbsenceAsync(key, lost.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                var reason = e is OperationCanceledException ? "Its lease was lost." : e.Message;
                if (!end.IsCancellationRequested && reason != reported)
                    _log.Warning("{0} is not registered, and will be retried. {1}", key, reported = reason);
            }

            await Task.Delay(RetryDelay, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

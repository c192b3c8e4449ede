using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Discovery;
using Akka.Event;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Health;
using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Akka.Discovery;

/// <summary>Passes the cluster's addresses to <see cref="RecoverKvDiscovery"/>.</summary>
internal sealed class DiscoverySetup(string[] contactPoints, RecoverKvClientOptions options) : Setup
{
    public ClientSource ClientOf(ActorSystem system) => SharedClients.Of(system).Get(contactPoints, options);
}

/// <summary>A method of Akka.Discovery. Each instance of a service is a key on a lease, whose value is its address.
/// Thread-safe.</summary>
internal sealed class RecoverKvDiscovery(ExtendedActorSystem system) : ServiceDiscovery
{
    public const string Method = "recoverkv";

    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(15);

    private readonly ClientSource _client = system.Settings.Setup.Get<DiscoverySetup>().Value.ClientOf(system);

    private PartState State => SharedClients.Of(system).StateOf("Akka discovery", _client);

    public static RecoverKvDiscovery Of(ActorSystem system) =>
        (RecoverKvDiscovery)global::Akka.Discovery.Discovery.Get(system).LoadServiceDiscovery(Method);

    /// <inheritdoc/>
    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        using var limit = new CancellationTokenSource(resolveTimeout);
        var state = State;
        try
        {
            var client = await _client.Current.WaitAsync(limit.Token).ConfigureAwait(false);
            var found = await client.RangeAsync(KeyRange.Prefix(PrefixOf(lookup.ServiceName)), limit.Token)
                .ConfigureAwait(false);
            state.Report(null);
            return new Resolved(lookup.ServiceName, found.Items.SelectMany(item => Parse(item.Text)));
        }
        catch (OperationCanceledException e)
        {
            var text = $"RecoverKV did not resolve \"{lookup.ServiceName}\" in {resolveTimeout}.";
            state.Report(text);
            throw new TimeoutException(text, e);
        }
        catch (RecoverKvException e)
        {
            state.Report(e.Message);
            throw;
        }
    }

    /// <summary>Keeps an instance registered until the actor system shuts down.</summary>
    public void Register(string service, string host, int port)
    {
        var address = FormattableString.Invariant($"{host}:{port}");
        var end = new CancellationTokenSource();
        var running = NewRegistration("registration", PrefixOf(service) + address, address).RunAsync(end.Token);
        EndIn(CoordinatedShutdown.PhaseClusterExiting, () =>
        {
            end.Cancel();
            return running;
        });
    }

    public RegistrationRecipe NewRegistration(
        string kind, string key, string value, Func<IRecoverKvClient, CancellationToken, Task<Condition>>? guard = null)
    {
        var log = new AkkaLog(Logging.GetLogger(system, nameof(RecoverKvDiscovery)));
        return new(new LazyClient(_client), kind, key, Encoding.UTF8.GetBytes(value), TimeToLive, log)
        {
            Parts = SharedClients.Of(system).Parts,
            Guard = guard,
        };
    }

    /// <summary>Ends a registration in a phase of the shutdown, or else when the actor system terminates.</summary>
    public void EndIn(string phase, Func<Task> end)
    {
        _ = system.WhenTerminated.ContinueWith(_ => end(), TaskScheduler.Default);
        CoordinatedShutdown.Get(system).AddTask(phase, Method, async () =>
        {
            // Without the cluster, the key expires.
            await end().WaitAsync(TimeSpan.FromSeconds(2)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
}

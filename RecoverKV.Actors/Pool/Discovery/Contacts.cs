using Akka.Actor;
using Akka.Discovery;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>The outcome of probing some addresses.</summary>
/// <param name="Nodes">The nodes that answered and authenticated, each once.</param>
/// <param name="Failures">Why the other addresses yielded no node.</param>
internal sealed record Probed(IReadOnlyList<NodeIdentity> Nodes, IReadOnlyList<string> Failures);

/// <summary>Finds addresses through Akka.Discovery, and finds out which nodes are there. Thread-safe.</summary>
/// <param name="system">The node's actor system, which holds the discovery methods.</param>
/// <param name="log">The node's log.</param>
internal sealed class Contacts(ActorSystem system, Action<LoggedEvent> log)
{
    /// <summary>A lookup that matches far too much must not use up the node's file descriptors.</summary>
    private const int MaxDiscovered = 64;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2), LookupTimeout = TimeSpan.FromSeconds(5);
    private readonly ListenerContext _context = ListenerContext.Of(system)!;
    private readonly RepeatedProblem _failures = new(LogEvents.DiscoveryFailed, log);

    /// <summary>Probes the discovered and the configured addresses, and these.</summary>
    public async Task<Probed> FindAsync(IEnumerable<ContactPoint> known, CancellationToken stop)
    {
        var (discovered, failure) = await DiscoverAsync().WaitAsync(stop).ConfigureAwait(false);
        var found = await ProbeAsync([.. known, .. discovered, .. _context.Settings.Pool.Contacts], stop)
            .ConfigureAwait(false);
        return failure is null ? found : found with { Failures = [failure, .. found.Failures] };
    }

    /// <summary>Probes all addresses at the same time. This node itself is left out of the result.</summary>
    public async Task<Probed> ProbeAsync(IEnumerable<ContactPoint> addresses, CancellationToken stop)
    {
        var self = _context.Settings.Self;
        var connector = new PeerConnector(_context, Timeout, static _ => { });
        var others = addresses.Distinct().Where(address => !self.IsAt(address.Host, address.Port));
        var outcomes = await Task.WhenAll(others.Select(address => ProbeAsync(connector, address))).WaitAsync(stop)
            .ConfigureAwait(false);
        var nodes = outcomes.Select(o => o.Node).OfType<NodeIdentity>().Where(node => node.Member != self);
        return new Probed(
            [.. nodes.DistinctBy(node => node.Member)], [.. outcomes.Select(o => o.Failure).OfType<string>()]);
    }

    private async Task<(ContactPoint[] Addresses, string? Failure)> DiscoverAsync()
    {
        var settings = _context.Settings.Pool.Discovery;
        try
        {
            var service = settings.Service.Length > 0 ? settings.Service : settings.Method;
            var found = await Discovery.Get(system).LoadServiceDiscovery(settings.Method)
                .Lookup(service, LookupTimeout).WaitAsync(2 * LookupTimeout).ConfigureAwait(false);
            var addresses = found.Addresses.Select(target => Hosts.Normalize(target.Host, bare: true) is { } host
                ? ContactPoint.TryParse($"{host}:{target.Port ?? settings.Port}")
                : null);
            return ([.. addresses.OfType<ContactPoint>().Take(MaxDiscovered)], null);
        }
#pragma warning disable CA1031 // A discovery method may be anybody's, and may throw anything.
        catch (Exception e)
#pragma warning restore CA1031
        {
            var cause = e is OperationCanceledException or TimeoutException ? "the lookup timed out"
                : e.GetBaseException().Message.TrimEnd('.');
            var failure = $"discovery by {settings.Method} failed for {settings.Service}: {cause}";
            _failures.Report(failure);
            return ([], failure);
        }
    }

    private static async Task<(NodeIdentity? Node, string? Failure)> ProbeAsync(
        PeerConnector connector, ContactPoint address)
    {
        try
        {
            return (await connector.ProbeAsync(address).ConfigureAwait(false), null);
        }
        catch (Exception e) when (PeerConnector.IsFailure(e))
        {
            return (null, e switch
            {
                OperationCanceledException => $"cannot reach {address}: the connection attempt timed out",
                InvalidDataException => $"{address} is not the node port of a RecoverKV node",
                _ => PeerConnector.IsRejection(e) ? e.Message : $"cannot reach {address}: {e.Message.TrimEnd('.')}",
            });
        }
    }
}

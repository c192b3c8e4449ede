using System.Net;
using System.Net.Sockets;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Network;

/// <summary>Finds the IP addresses of a host. Results are not cached, so a name may move. Thread-safe.</summary>
/// <remarks>The system's lookup cannot be cancelled, and it can take longer than a connection attempt, for example
/// while the first name server is down. The next attempt therefore waits for the lookup that is already in flight
/// instead of starting another one.</remarks>
/// <param name="lookUp">Looks up a name, and throws <see cref="SocketException"/> if that fails.</param>
internal sealed class NameResolver(Func<string, Task<IPAddress[]>> lookUp)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task<IPAddress[]>> _lookups = [];

    /// <summary>The resolver of the operating system. Its lookups do not need the thread pool.</summary>
    internal static NameResolver System { get; } =
        new(host => WorkerThreads.RunAsync(() => Dns.GetHostAddresses(host)));

    /// <summary>Returns at least one address, without duplicates, in the system's order of preference.</summary>
    /// <param name="host">A name or an IP address. An address is not looked up, because <see cref="Dns"/> rejects
    /// <c>0.0.0.0</c> and <c>::</c>.</param>
    /// <param name="timeLimit">Ends the wait, which counts as a failure to resolve the name.</param>
    /// <exception cref="UnresolvedHostException">The name has no address, or the lookup failed.</exception>
    internal Task<IPAddress[]> ResolveAsync(string host, CancellationToken timeLimit = default) =>
        ResolveAsync(host, null, timeLimit);

    /// <summary>Resolves a host, and continues on a client's event loop if one is given.</summary>
    internal async Task<IPAddress[]> ResolveAsync(string host, EventLoop? loop, CancellationToken timeLimit)
    {
        if (IPAddress.TryParse(Hosts.Bare(host), out var address)) return [address];
        IPAddress[] found;
        try
        {
            var lookup = LookupOf(host).WaitAsync(timeLimit);
            found = await (loop?.ResumeAfterAsync(lookup) ?? lookup).ConfigureAwait(false);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.TryAgain)
        {
            // The system's own text for this is "Resource temporarily unavailable".
            throw new UnresolvedHostException(host, "the name server failed or did not respond");
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new UnresolvedHostException(host, e.Message.TrimEnd('.'));
        }
        catch (OperationCanceledException)
        {
            throw TimedOut(host);
        }

        return found.Length > 0 ? [.. found.Distinct()] : throw new UnresolvedHostException(host, "it has no address");
    }

    /// <summary>Describes the delay if a lookup of this host is still in flight; otherwise null.</summary>
    internal string? Delay(string host)
    {
        lock (_gate) return _lookups.GetValueOrDefault(host) is { IsCompleted: false } ? TimedOut(host).Message : null;
    }

    private static UnresolvedHostException TimedOut(string host) => new(host, "the lookup timed out");

    private Task<IPAddress[]> LookupOf(string host)
    {
        lock (_gate)
        {
            foreach (var (name, earlier) in _lookups)
            {
                if (earlier.IsCompleted) _lookups.Remove(name);
            }

            if (!_lookups.TryGetValue(host, out var lookup)) _lookups[host] = lookup = lookUp(host);
            return lookup;
        }
    }
}

/// <summary>A host name could not be resolved. The message names the host and the cause.</summary>
internal sealed class UnresolvedHostException(string host, string cause)
    : SocketException((int)SocketError.HostNotFound, $"cannot resolve {host} ({cause})");

using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

// The client as the forwarder of a node, which makes the calls of all its fronts and users.
public sealed partial class RecoverKvClient
{
    private Principal? _principal;

    private PendingRequests Requests =>
        _principal is null ? _core.PendingRequests : _core.PendingRequests.For(_principal);

    private bool WritesReservedKeys =>
        (_principal ?? _options.Delegation?.Principal)?.Kind is PrincipalKind.GrpcEndpoint or PrincipalKind.Node;

    /// <summary>This forwarder, making its calls for a principal. The result shares the thread, the connections and the
    /// batches, and holds no state, so it needs no disposal. It does not keep leases alive automatically.</summary>
    /// <param name="principal">The caller.</param>
    /// <param name="options">The deadline and the other options of calls; null for those of the forwarder.</param>
    internal RecoverKvClient ActingFor(Principal principal, RecoverKvClientOptions? options = null)
    {
        var copy = (RecoverKvClient)MemberwiseClone();
        (copy._principal, copy._options) = (principal, options ?? _options);
        return copy;
    }
}

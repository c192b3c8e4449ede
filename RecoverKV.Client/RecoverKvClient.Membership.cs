using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// The members, the sequencer and the limits of the cluster.
public sealed partial class RecoverKvClient
{
    private MembershipRequests MembershipRequests => new(Map, _core.PendingRequests, _clock, _options.Deadline);

    /// <summary>Lists the members and learners of the cluster.</summary>
    /// <param name="consistency"><see cref="ReadConsistency.Linearizable"/> asks the sequencer. The other levels return
    /// the newest list that this client has received, and need no quorum.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task<ClusterMembership> ListMembersAsync(
        ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        RunAsync("member_list", async () =>
            ClusterMembership.Of(await ReadViewAsync(consistency, cancellationToken).ConfigureAwait(false)));

    /// <summary>
    /// Adds a node as a learner. The cluster promotes it to a voting member when it has caught up. The node may be
    /// started before or after this call. Adding a node again with the same address has no effect.
    /// </summary>
    /// <param name="name">The id of the new node.</param>
    /// <param name="address">Its address, as <c>host:port</c>.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> AddMemberAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(address);
        return ChangeAsync(
            "member_add", new(0, MembershipAction.Add) { Node = name, Address = address }, expectedVersion,
            cancellationToken);
    }

    /// <summary>
    /// Adds a node as an observer: a replica that serves clients and never votes. Only its state transfer can slow
    /// writes. The node may be started before or after this call. Adding an observer again with the same address has no
    /// effect.
    /// </summary>
    /// <param name="name">The id of the new node.</param>
    /// <param name="address">Its address, as <c>host:port</c>.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> AddObserverAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(address);
        return ChangeAsync(
            "observer_add", new(0, MembershipAction.AddObserver) { Node = name, Address = address }, expectedVersion,
            cancellationToken);
    }

    /// <summary>
    /// Makes an observer a learner, which the cluster promotes to a voting member when it has caught up. Promoting a
    /// member or a learner has no effect.
    /// </summary>
    /// <param name="name">The id of the observer.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> PromoteObserverAsync(
        string name, long? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return ChangeAsync(
            "observer_promote", new(0, MembershipAction.Promote) { Node = name }, expectedVersion, cancellationToken);
    }

    /// <summary>
    /// Removes a member or a learner, unless the in-sync members that remain would not be a majority. A sequencer hands
    /// over first. Removing a node that is not in the cluster has no effect.
    /// </summary>
    /// <param name="name">The id of the node.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> RemoveMemberAsync(
        string name, long? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return ChangeAsync(
            "member_remove", new(0, MembershipAction.Remove) { Node = name }, expectedVersion, cancellationToken);
    }

    /// <summary>
    /// Adds a learner that replaces a member. The call returns once the learner has been added. When it has caught up,
    /// the cluster promotes it and removes the member in one step.
    /// </summary>
    /// <param name="oldName">The id of the member to replace.</param>
    /// <param name="newName">The id of the new node, which must differ from it.</param>
    /// <param name="address">The address of the new node, as <c>host:port</c>.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> ReplaceMemberAsync(
        string oldName, string newName, string address, long? expectedVersion = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(oldName);
        ArgumentException.ThrowIfNullOrEmpty(newName);
        ArgumentException.ThrowIfNullOrEmpty(address);
        return ChangeAsync(
            "member_replace",
            new(0, MembershipAction.Replace) { Node = newName, Address = address, Replaces = oldName },
            expectedVersion, cancellationToken);
    }

    /// <summary>
    /// Changes the address of a node. This is refused while the node is in-sync at its old address, so stop it or
    /// restart it at the new address first.
    /// </summary>
    /// <param name="name">The id of the node.</param>
    /// <param name="address">Its new address, as <c>host:port</c>.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> UpdateMemberAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(address);
        return ChangeAsync(
            "member_update", new(0, MembershipAction.Update) { Node = name, Address = address }, expectedVersion,
            cancellationToken);
    }

    /// <summary>Makes an in-sync member the sequencer (leader), and returns when it has taken over.</summary>
    /// <param name="name">The id of the member.</param>
    /// <param name="cancellationToken">Cancels the wait. A move that has been sent may still take effect.</param>
    /// <exception cref="MembershipException">The cluster refused the move.</exception>
    /// <exception cref="OutcomeUnknownException">The move timed out. It is safe to repeat the call.</exception>
    public Task MoveSequencerAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return ChangeAsync(
            "sequencer_move", new(0, MembershipAction.MoveSequencer) { Node = name }, expectedVersion: 0,
            cancellationToken);
    }

    /// <summary>Gets the largest key and value that the cluster accepts.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task<ClusterLimits> GetLimitsAsync(CancellationToken cancellationToken = default) =>
        RunAsync("limits_get", async () =>
            ClusterMembership.Of(await MembershipRequests.ListAsync(cancellationToken).ConfigureAwait(false)).Limits);

    /// <summary>Raises the size limit of keys, of values, or both. A limit cannot be lowered.</summary>
    /// <param name="maxKeyBytes">The new limit of keys, or null to keep it.</param>
    /// <param name="maxValueBytes">The new limit of values, or null to keep it.</param>
    /// <param name="expectedVersion">The <see cref="ClusterMembership.Version"/> that the cluster must have, or null
    /// for the version that it has when the call begins.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still take effect.</param>
    /// <returns>The membership after the change, with the new limits.</returns>
    /// <exception cref="MembershipException">The cluster refused the change.</exception>
    /// <exception cref="OutcomeUnknownException">The change timed out. It is safe to repeat the call.</exception>
    public Task<ClusterMembership> RaiseLimitsAsync(
        int? maxKeyBytes = null, int? maxValueBytes = null, long? expectedVersion = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxKeyBytes ?? 1, nameof(maxKeyBytes));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxValueBytes ?? 1, nameof(maxValueBytes));
        return ChangeAsync(
            "limits_raise",
            new(0, MembershipAction.RaiseLimits) { MaxKeyBytes = maxKeyBytes ?? 0, MaxValueBytes = maxValueBytes ?? 0 },
            expectedVersion, cancellationToken);
    }

    /// <inheritdoc cref="MembershipRequests.SendAsync"/>
    internal Task<MembershipReply> SendMembershipAsync(MembershipRequest request, CancellationToken cancellation) =>
        ClientCall.Run(() => MembershipRequests.SendAsync(request, cancellation));

    /// <summary>The sequencer's view or, without linearizable consistency, the newest that the client has.</summary>
    internal Task<ClusterView> ReadViewAsync(ReadConsistency consistency, CancellationToken cancellation)
    {
        _core.PendingRequests.ThrowIfClosed();
        return consistency == ReadConsistency.Linearizable
            ? ClientCall.Run(() => MembershipRequests.ListAsync(cancellation))
            : Task.FromResult(View);
    }

    /// <summary>The status of the node at this address; null if it does not respond.</summary>
    internal Task<NodeStatus?> NodeStatusAsync(NodeAddress node) => ClientCall.Run(() => Admin.AskStatusAsync(
        Map.Find(new ContactPoint(node.Host, node.Port)) ?? new NodeRoute(node.Node, node.Host, node.Port),
        CancellationToken.None));

    private Task<ClusterMembership> ChangeAsync(
        string operation, MembershipRequest request, long? expectedVersion, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(expectedVersion ?? 0, nameof(expectedVersion));
        return RunAsync(operation, async () => ClusterMembership.Of(
            await MembershipRequests.ChangeAsync(request, expectedVersion, cancellation).ConfigureAwait(false)));
    }
}

using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's Cluster service, and MoveLeader. Thread-safe.</summary>
/// <remarks>A node keeps the id that <c>member add</c> gave it, and other ids are hashes of the nodes' names. A learner
/// serves only Status, Snapshot and serializable reads.</remarks>
internal sealed class MemberService(Backend backend)
{
    // Within the 5 s after which etcdctl gives up, so that it shows the reason.
    private static readonly TimeSpan PromoteTimeout = TimeSpan.FromSeconds(3);

    private readonly ClientUrls _clientUrls = new(backend);

    public async Task<Api.MemberListResponse> ListAsync(
        Caller caller, Api.MemberListRequest request, CancellationToken cancellation)
    {
        var view = request.Linearizable ? await CurrentAsync(cancellation) : await LocalAsync(cancellation);
        var revision = (await backend.RecentStatusAsync(cancellation)).Revision;
        return new() { Header = backend.Header(revision), Members = { await MembersAsync(view) } };
    }

    /// <summary>Reserves an address for the node that joins from it. That node is a learner at first, whatever the
    /// request says.</summary>
    public async Task<Api.MemberAddResponse> AddAsync(
        Caller caller, Api.MemberAddRequest request, CancellationToken cancellation)
    {
        var address = AddressOf(request.PeerURLs);
        var before = await CurrentAsync(cancellation);
        if (before.AllNodes.Any(node => node.Endpoint.Equals(address, StringComparison.OrdinalIgnoreCase)))
            throw EtcdErrors.PeerUrlExists;
        var after = await ChangeAsync(caller, new(0, MembershipAction.Add) { Address = address }, before, cancellation);
        var members = await MembersAsync(after);
        return new()
        {
            Header = await backend.HeaderAsync(cancellation),
            Member = members.Find(member => before.AllNodes.All(node => Backend.MemberId(node) != member.ID))
                ?? throw EtcdErrors.MemberNotFound,
            Members = { members },
        };
    }

    public async Task<Api.MemberRemoveResponse> RemoveAsync(
        Caller caller, Api.MemberRemoveRequest request, CancellationToken cancellation)
    {
        var before = await CurrentAsync(cancellation);
        var remove = new MembershipRequest(0, MembershipAction.Remove) { Node = Find(before, request.ID).Node };
        var after = await ChangeAsync(caller, remove, before, cancellation);
        return new() { Header = await backend.HeaderAsync(cancellation), Members = { await MembersAsync(after) } };
    }

    public async Task<Api.MemberUpdateResponse> UpdateAsync(
        Caller caller, Api.MemberUpdateRequest request, CancellationToken cancellation)
    {
        var address = AddressOf(request.PeerURLs);
        var before = await CurrentAsync(cancellation);
        var node = Find(before, request.ID).Node;
        var after = await ChangeAsync(
            caller, new(0, MembershipAction.Update) { Node = node, Address = address }, before, cancellation);
        return new() { Header = await backend.HeaderAsync(cancellation), Members = { await MembersAsync(after) } };
    }

    /// <summary>Waits briefly for the sequencer to promote a learner, after making an observer one. It succeeds for a
    /// member too, because the promotion usually comes before this request.</summary>
    public async Task<Api.MemberPromoteResponse> PromoteAsync(
        Caller caller, Api.MemberPromoteRequest request, CancellationToken cancellation)
    {
        var end = Environment.TickCount64 + (long)PromoteTimeout.TotalMilliseconds;
        var view = await CurrentAsync(cancellation);
        if (Find(view, request.ID) is { IsObserver: true, Node: var observer })
            view = await ChangeAsync(caller, new(0, MembershipAction.Promote) { Node = observer }, view, cancellation);
        while (Find(view, request.ID) is var node && view.Learners.Contains(node))
        {
            if (node.IsUnnamed || Environment.TickCount64 > end) throw EtcdErrors.LearnerNotReady;
            await Task.Delay(5 * Backend.RetryPause, cancellation);
            view = await CurrentAsync(cancellation);
        }

        return new() { Header = await backend.HeaderAsync(cancellation), Members = { await MembersAsync(view) } };
    }

    /// <summary>Hands over to another node, and returns once this node follows it.</summary>
    public async Task<Api.MoveLeaderResponse> MoveLeaderAsync(
        Caller caller, Api.MoveLeaderRequest request, CancellationToken cancellation)
    {
        // A sequencer that is changing its view does not report IsSequencer, but it is still the leader.
        if (await backend.StatusAsync(cancellation) is var own && own.Sequencer != own.Node) throw EtcdErrors.NotLeader;
        var view = await LocalAsync(cancellation);
        var target = view.Nodes.FirstOrDefault(node => Backend.MemberId(node) == request.TargetID)?.Node
            ?? throw EtcdErrors.BadTransferee;
        await ChangeAsync(caller, new(0, MembershipAction.MoveSequencer) { Node = target }, view, cancellation);
        var end = Environment.TickCount64 + (long)Backend.ReadTimeout.TotalMilliseconds;
        while (Environment.TickCount64 < end
            && await backend.StatusAsync(cancellation) is var status
            && (status.Sequencer != target || !status.IsServing))
            await Task.Delay(Backend.RetryPause, cancellation);
        return new() { Header = await backend.HeaderAsync(cancellation) };
    }

    private static NodeAddress Find(ClusterView view, ulong id) =>
        view.AllNodes.FirstOrDefault(node => Backend.MemberId(node) == id) ?? throw EtcdErrors.MemberNotFound;

    // A node has one address.
    private static string AddressOf(IReadOnlyList<string> urls) =>
        urls is [var url] && url.Split("://", 2) is ["http" or "https", var address]
            ? address
            : throw EtcdErrors.BadMemberUrls;

    private ValueTask<ClusterView> CurrentAsync(CancellationToken cancellation) => backend.CallAsync(
        Principal.Anonymous, client => client.ReadViewAsync(ReadConsistency.Linearizable, cancellation), cancellation);

    // Clients replace their endpoints with this list, so a node that knows no cluster yet must not give one.
    private async Task<ClusterView> LocalAsync(CancellationToken cancellation)
    {
        var end = Environment.TickCount64 + (long)Backend.ReadTimeout.TotalMilliseconds;
        while (backend.View is null && Environment.TickCount64 < end)
            await Task.Delay(Backend.RetryPause, cancellation);
        var status = await backend.RecentStatusAsync(cancellation);
        if (status.Figures is { Standing: NodeStanding.Waiting }) status = await backend.StatusAsync(cancellation);
        return backend.View is { } view && status.Figures is not { Standing: NodeStanding.Waiting }
            ? view
            : throw backend.Unavailable;
    }

    private async Task<ClusterView> ChangeAsync(
        Caller caller, MembershipRequest request, ClusterView before, CancellationToken cancellation)
    {
        request = request with { Version = before.MembershipVersion };
        var reply = await caller.CallAsync(client => client.SendMembershipAsync(request, cancellation), cancellation);
        if (reply.Error != AccessError.None) throw EtcdErrors.Of(reply.Error, reply.Reason);
        return reply.Status switch
        {
            MembershipStatus.Done => reply.View ?? await CurrentAsync(cancellation),
            MembershipStatus.UnknownNode => throw EtcdErrors.MemberNotFound,
            MembershipStatus.InUse => throw EtcdErrors.PeerUrlExists,
            MembershipStatus.Unsafe when request.Action == MembershipAction.Remove =>
                throw EtcdErrors.NotEnoughStartedMembers,
            _ => throw EtcdErrors.Other(
                reply.Status == MembershipStatus.Invalid ? StatusCode.InvalidArgument : StatusCode.FailedPrecondition,
                reply.Reason ?? "the change was refused"),
        };
    }

    private async Task<List<Api.Member>> MembersAsync(ClusterView view) =>
    [
        .. await Task.WhenAll(view.AllNodes.Select(async node => new Api.Member
        {
            ID = Backend.MemberId(node),
            // etcd's clients take a member without a name as one that has not started.
            Name = node.IsUnnamed ? "" : node.Node,
            PeerURLs = { $"{(backend.Settings.Tls.On ? "https" : "http")}://{node.Endpoint}" },
            ClientURLs = { await _clientUrls.OfAsync(node, view) },
            IsLearner = view.Learners.Contains(node),
        })),
    ];
}

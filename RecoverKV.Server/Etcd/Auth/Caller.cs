using Grpc.Core;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>The client of one call. Requests that are made through it are that client's own, so the node checks them.
/// It reserves the memory for each page of keys, leases or names before it reads it. Only its other requests may be
/// concurrent.</summary>
/// <remarks>While authentication is disabled, its credentials are ignored and all callers share the anonymous
/// session. A request that is refused because authentication has just been enabled has changed nothing, so it is
/// repeated with the credentials.</remarks>
/// <param name="backend">The cluster.</param>
/// <param name="credentials">What the client has presented.</param>
/// <param name="known">The principal, if the credentials do not decide it.</param>
internal sealed class Caller(Backend backend, CallerCredentials credentials, Principal? known = null)
{
    // No key is in it, so its only result is the revision.
    private static readonly KeyRange NoKeys = KeyRange.OfBounds(new byte[1], new byte[1]);

    // A lease or a name in a list takes this much less memory than a key.
    private const int ListedPerKey = 4;

    private volatile Principal? _principal = known;

    /// <summary>Its call; null for the node itself.</summary>
    public RpcCall? Call { get; init; }

    /// <summary>What its connection holds; null for the node itself.</summary>
    public ClientShare? Share => Call?.Share;

    /// <summary>The memory of the pages that it has read.</summary>
    public ResponseMemory Response =>
        Call?.Response ?? throw new InvalidOperationException("Only a call has memory for a response.");

    /// <summary>The same call with the node's own rights.</summary>
    public Caller AsNode => new(backend, default, Principal.Node) { Call = Call };

    /// <summary>Where it is.</summary>
    public Origin Origin => credentials.Origin;

    /// <summary>The principal of its latest request.</summary>
    public Principal Principal => _principal ?? Principal.Anonymous;

    /// <summary>Fails unless it meets a requirement.</summary>
    /// <param name="requirement">Anything but permissions on keys.</param>
    /// <param name="action">What it asks for, as a verb phrase for the audit log.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task RequireAsync(Requirement requirement, string action, CancellationToken cancellation) =>
        await RunAsync(
            async (backend, principal, action, cancellation) =>
            {
                await backend.Logins.RequireAsync(principal, requirement, action, Origin, cancellation);
                return principal;
            },
            action, cancellation);

    /// <summary>One page of a scan on this node. It may be smaller while memory is short.</summary>
    /// <exception cref="RpcException">The scan is refused, its revision is not available, the node has no read lease,
    /// or there is no memory for the page.</exception>
    public async ValueTask<ScanReply> ScanAsync(ScanRequest request, CancellationToken cancellation)
    {
        if (request.Query is { CountOnly: true }) return await PageAsync(request, cancellation);
        var most = Response.ReservePage(request.Range.Single is null ? request.MaxItems : 1);
        var page = await PageAsync(request with { MaxItems = most }, cancellation);
        Response.Add(page.Items.Count, page.ItemBytes());
        return page;
    }

    /// <summary>The revision that a read of this consistency would see now.</summary>
    public Task<long> RevisionAsync(ReadConsistency consistency, CancellationToken cancellation) =>
        RevisionAsync(NoKeys, consistency, cancellation);

    /// <summary>The same, unless the caller may not read this range.</summary>
    public async Task<long> RevisionAsync(
        KeyRange range, ReadConsistency consistency, CancellationToken cancellation) =>
        (await PageAsync(new ScanRequest(0, consistency, default, 1, Range: range), cancellation)).Revision;

    /// <summary>The revision after which a watch of a range begins. Beginning too early loses no event, so a node that
    /// serves asks the others whether it is still in-sync only before it refuses the watch.</summary>
    public async Task<long> WatchedRevisionAsync(KeyRange range, CancellationToken cancellation)
    {
        var request = new ScanRequest(0, ReadConsistency.Linearizable, default, 1, Range: range);
        try
        {
            return (await PageAsync(request with { IsUnconfirmed = true }, cancellation)).Revision;
        }
        catch (RpcException e) when (e.Is(EtcdErrors.PermissionDenied))
        {
            return (await PageAsync(request, cancellation)).Revision;
        }
    }

    /// <summary>Fails unless the caller may read these ranges, which its own requests may not have touched.</summary>
    public async Task CheckReadsAsync(IEnumerable<KeyRange> ranges, CancellationToken cancellation)
    {
        if (!backend.IsAuthEnabled) return;
        foreach (var range in ranges) await RevisionAsync(range, ReadConsistency.Stale, cancellation);
    }

    /// <summary>A lease without its keys, which any user may see; null if there is none. The native request includes
    /// the keys, so it would need the permission to read them.</summary>
    public async Task<LeaseState?> LeaseWithoutKeysAsync(long id, CancellationToken cancellation)
    {
        var isChecked = backend.IsAuthEnabled;
        if (isChecked) await RequireAsync(Requirement.User, "show a lease", cancellation);
        var leases = await (isChecked ? AsNode : this).AskAsync(LeaseQuestion.Show, id, cancellation);
        return leases is [var lease] ? lease with { Keys = [], MoreKeys = false } : null;
    }

    /// <summary>Renews a lease; null if there is none.</summary>
    public async ValueTask<LeaseState?> RenewAsync(long id, CancellationToken cancellation) =>
        (await AskAsync(LeaseQuestion.KeepAlive, id, cancellation)).FirstOrDefault();

    /// <summary>A lease with its keys, or a page of the leases from an id on.</summary>
    public async ValueTask<LeaseState[]> LeasesAsync(LeaseQuestion question, long id, CancellationToken cancellation)
    {
        if (question == LeaseQuestion.List) Response.Reserve(2 * ClientLimits.BatchItems / ListedPerKey);
        var leases = await AskAsync(question, id, cancellation);
        // The number of a lease's keys is only known now.
        Response.Add(leases.Length / ListedPerKey + leases.Sum(lease => lease.Keys.Count), 0);
        Response.Reserve(0);
        return leases;
    }

    /// <summary>Reads users or roles.</summary>
    public async ValueTask<AccessReply> AskAsync(AccessQuestion question, string name, CancellationToken cancellation)
    {
        var isPage = question is AccessQuestion.Users or AccessQuestion.Roles;
        if (isPage) Response.Reserve(AccessQueries.PageNames);
        var reply = await RunAsync(
            static (backend, principal, request, cancellation) => backend.AskAsync(principal, request, cancellation),
            new AccessRequest(0, question, name), cancellation);
        if (isPage) Response.Add(reply.Names.Count / ListedPerKey, 0);
        return reply;
    }

    /// <summary>Executes a command exactly once, or fails with the error that etcd would report.</summary>
    public ValueTask<WriteResult> WriteAsync(Client.Contracts.Command command, CancellationToken cancellation) =>
        WriteAsync(new Write(command), cancellation);

    /// <summary>Changes users or roles in the caller's name, even while authentication is disabled, because the audit
    /// log records it.</summary>
    public ValueTask<WriteResult> ChangeAccessAsync(ChangeAccess change, CancellationToken cancellation)
    {
        _principal ??= credentials.Token is { } token
            ? backend.Node?.Access.TryResume(token, Origin)?.Principal
            : credentials.Subject;
        return WriteAsync(change, cancellation);
    }

    /// <inheritdoc cref="Backend.WriteAsync"/>
    public async ValueTask<WriteResult> WriteAsync(Write write, CancellationToken cancellation)
    {
        // The response takes its own reservation without a pause in between.
        using var result = new ResultMemory(backend.Budget.Responses);
        return await RunAsync(
            static (backend, principal, write, cancellation) => backend.WriteAsync(principal, write, cancellation),
            write with { Result = result }, cancellation);
    }

    /// <summary>The outcome that a transaction has after a revision of this node, without the keys that it
    /// reads.</summary>
    public ValueTask<TransactionOutcome> RunOnHistoryAsync(
        Transaction transaction, long revision, CancellationToken cancellation) => RunAsync(
        static (backend, principal, query, _) => backend.AskAsync(principal, query),
        new TransactionQuery(0, transaction, revision, cancellation), cancellation);

    /// <summary>Makes an administrative call through a client, and translates its failure.</summary>
    public ValueTask<T> CallAsync<T>(Func<RecoverKvClient, Task<T>> call, CancellationToken cancellation) => RunAsync(
        static (backend, principal, call, cancellation) => backend.CallAsync(principal, call, cancellation),
        call, cancellation);

    private ValueTask<ScanReply> PageAsync(ScanRequest request, CancellationToken cancellation) => RunAsync(
        static (backend, principal, request, cancellation) => backend.ScanAsync(principal, request, cancellation),
        request, cancellation);

    private async ValueTask<LeaseState[]> AskAsync(LeaseQuestion question, long id, CancellationToken cancellation)
    {
        if (Share is not null) await Share.LeaseRequests.WaitAsync(cancellation);
        try
        {
            return await RunAsync(
                (backend, principal, id, end) => backend.AskAsync(principal, question, id, end), id, cancellation);
        }
        finally
        {
            Share?.LeaseRequests.Release();
        }
    }

    private async ValueTask<Principal> VerifyAsync(CancellationToken cancellation) =>
        _principal = await backend.Logins.PrincipalAsync(credentials, cancellation);

    private async ValueTask<TReply> RunAsync<TRequest, TReply>(
        Func<Backend, Principal, TRequest, CancellationToken, ValueTask<TReply>> send, TRequest request,
        CancellationToken cancellation)
    {
        var principal = _principal ?? (backend.IsAuthEnabled ? await VerifyAsync(cancellation) : Principal.Anonymous);
        try
        {
            return await send(backend, principal, request, cancellation);
        }
        catch (RpcException e) when (principal == Principal.Anonymous && credentials.NamesUser
            && e.Is(EtcdErrors.UserEmpty))
        {
            return await send(backend, await VerifyAsync(cancellation), request, cancellation);
        }
    }
}

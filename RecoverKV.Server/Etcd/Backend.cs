using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Grpc.Core;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// The node's store, with etcd's headers and errors. As an etcd member does, it answers a write only when its own
/// replica has applied it, and makes calls wait while it is starting or busy. Services make their requests through a
/// <see cref="Caller"/>. Thread-safe.
/// </summary>
internal sealed class Backend(NodeStore own)
{
    /// <summary>For how long a read waits for this node to serve, which covers an election. After that the client
    /// is better served by another node.</summary>
    public static readonly TimeSpan ReadTimeout = GatewayLink.Timeout;

    /// <summary>For how long a call waits for a node that is starting or busy, as with etcd's defaults.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(7);

    /// <summary>The pause before a request that this node has refused is sent again.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(20);

    private const long StatusMaxAgeMilliseconds = 200;

    private readonly RequestLimits _limits = LimitsOf(own.Settings);
    private volatile CachedStatus? _status;
    private volatile ViewFacts? _facts;

    private sealed record CachedStatus(NodeStatus Status, long Until);

    // What every call needs from the node's view.
    private sealed record ViewFacts(ClusterView? View, RequestLimits Limits, ulong MemberId, NodeAddress? AsLearner);

    /// <summary>The settings of the node.</summary>
    public NodeSettings Settings => own.Settings;

    /// <summary>Cancelled when the calls that wait should go to another node.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>Counts the calls and connections.</summary>
    public NodeMetrics Metrics => own.Metrics;

    /// <inheritdoc cref="ReplicaProgress.CutOff"/>
    public CancellationToken CutOff => own.Progress?.CutOff ?? default;

    /// <summary>Whether this node follows the log: its replica runs, and is not cut off.</summary>
    public bool IsFollowing => own.Progress is { IsStarting: false, CutOff.IsCancellationRequested: false };

    /// <summary>The error for a call that this node could not serve in time. <c>no leader</c> ends the watches of
    /// etcd's Go client for good, so it is said only when it is true.</summary>
    public RpcException Unavailable =>
        own.Progress is { LacksSequencer: true } ? EtcdErrors.NoLeader : EtcdErrors.TimedOut;

    /// <summary>Whether the node waits for its disk.</summary>
    public bool WaitsForDisk => own.Progress?.DiskWait > TimeSpan.FromSeconds(1);

    /// <summary>Checks passwords, tokens and access rules.</summary>
    public Logins Logins => LazyInitializer.EnsureInitialized(ref field, () => new Logins(this));

    /// <summary>The node as a caller, for its revision and its own writes. It has no memory for pages.</summary>
    public Caller Itself => field ??= new Caller(this, default, Principal.Node);

    /// <summary>Whether authentication is enabled, as far as this node knows.</summary>
    public bool IsAuthEnabled => Node is { Access.State.IsEnabled: true };

    /// <summary>The memory that calls may hold.</summary>
    public CallBudget Budget => own.Budget;

    /// <inheritdoc cref="NodeStore.View"/>
    public ClusterView? View => own.View;

    /// <inheritdoc cref="NodeStore.Removed"/>
    public CancellationToken Removed => own.Removed;

    /// <summary>Whether this is the replica of a key space that has moved to another node.</summary>
    public bool HasMoved => Removed.IsCancellationRequested && own.Current!.Runtime.IsPlacedByPool;

    /// <summary>Whether this node is a learner, which includes an observer.</summary>
    public bool IsLearner => Facts.AsLearner is not null;

    /// <summary>Whether this node is a learner that waits for its promotion, and so does not serve.</summary>
    public bool AwaitsPromotion => Facts.AsLearner is { IsObserver: false };

    /// <summary>The cluster's current limits of requests.</summary>
    public RequestLimits Limits => Facts.Limits;

    /// <summary>Larger than any valid request, so that one that is slightly too large gets etcd's own error.</summary>
    public int MaxMessageBytes => Limits.Request + 512 * 1024;

    /// <summary>The current run of the node; null before the first.</summary>
    public RecoverKvNode? Node => own.Current;

    /// <summary>Completes when the replica next begins to serve in a view; null before the first run.</summary>
    public Task? Resumption => Node?.Network.Membership.Resumption;

    private ViewFacts Facts
    {
        get
        {
            var view = own.View;
            return _facts is { } facts && ReferenceEquals(facts.View, view) ? facts : _facts = FactsOf(view);
        }
    }

    /// <summary>Waits before a refused request is sent again, but not beyond a <see cref="Resumption"/>.</summary>
    public static Task PauseAsync(TimeSpan pause, Task? resumption, CancellationToken cancellation)
    {
        var delay = Task.Delay(pause, cancellation);
        return Task.WhenAny(delay, resumption ?? delay).Unwrap();
    }

    /// <summary>The id that etcd's clients know a node by, unless they reserved its address.</summary>
    public static ulong MemberId(string node) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(node));

    /// <summary>The id that etcd's clients know a node by.</summary>
    public static ulong MemberId(NodeAddress node) =>
        node.ReservedId != 0 ? (ulong)node.ReservedId : MemberId(node.Node);

    /// <summary>The id of the node that has this name in this node's view.</summary>
    public ulong MemberIdOf(string name) =>
        View?.AllNodes.FirstOrDefault(node => node.Node == name) is { } listed ? MemberId(listed) : MemberId(name);

    /// <summary>The status of this node now.</summary>
    public async Task<NodeStatus> StatusAsync(CancellationToken cancellation)
    {
        // The port opens before the node has started.
        await own.Started.WaitAsync(RequestTimeout, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await LearnClusterAsync() ?? throw Unavailable;
    }

    /// <summary>The status of this node a moment ago.</summary>
    public ValueTask<NodeStatus> RecentStatusAsync(CancellationToken cancellation)
    {
        var now = Environment.TickCount64;
        if (_status is not { } cached || now >= cached.Until + StatusMaxAgeMilliseconds)
            return new(StatusAsync(cancellation));
        if (now < cached.Until) return new(cached.Status);
        // Under load one call refreshes it, and the others go on meanwhile.
        _status = cached with { Until = now + StatusMaxAgeMilliseconds };
        return new(StatusAsync(cancellation));
    }

    /// <summary>
    /// The header of a response. It never fails or waits, because the response may be that of a write.
    /// </summary>
    public Api.ResponseHeader Header(long revision)
    {
        var status = _status?.Status;
        return new Api.ResponseHeader
        {
            ClusterId = status is null ? 0 : BinaryPrimitives.ReadUInt64BigEndian(status.Cluster.ToByteArray(true)),
            MemberId = Facts.MemberId,
            Revision = revision,
            RaftTerm = (ulong)Math.Max(status?.Epoch ?? 0, View?.Epoch ?? 0),
        };
    }

    /// <summary>The header of a response that has no revision of its own.</summary>
    public async Task<Api.ResponseHeader> HeaderAsync(CancellationToken cancellation) =>
        Header((await StatusAsync(cancellation)).Revision);

    /// <summary>Waits while the node is starting, because its replica may lack writes that it has answered.</summary>
    public async ValueTask StartedAsync(CancellationToken cancellation)
    {
        var since = Environment.TickCount64;
        while (own.Progress is not { IsStarting: false }) await PauseAsync(since, RequestTimeout, cancellation);
    }

    /// <inheritdoc cref="Caller.ScanAsync"/>
    public async ValueTask<ScanReply> ScanAsync(
        Principal principal, ScanRequest request, CancellationToken cancellation)
    {
        // The health checks report at once that the node is starting.
        if (principal != Principal.Node) await StartedAsync(cancellation);
        for (var since = Environment.TickCount64; ;)
        {
            cancellation.ThrowIfCancellationRequested();
            // Its last writes were answered without being applied here.
            if (own.Progress is { HasLeft: true }) throw EtcdErrors.Stopped;
            if (own.Progress is { MayLag: true } && principal != Principal.Node)
            {
                await PauseAsync(since, ReadTimeout, cancellation);
                continue;
            }

            var resumption = Resumption;
            var page = await own.Gateway.ScanAsync(principal, request);
            switch (page?.Status)
            {
                case ReadStatus.Done:
                    if (_status is null) await LearnClusterAsync();
                    return page;
                case ReadStatus.Compacted: throw EtcdErrors.Compacted;
                case ReadStatus.RevisionUnknown: throw EtcdErrors.Future;
                case ReadStatus.Invalid: throw EtcdErrors.Of(page.Error, page.Text);
            }

            await PauseAsync(since, TimeoutAfter(page?.Status), cancellation, resumption);
        }
    }

    /// <summary>Reads users or roles.</summary>
    public async ValueTask<AccessReply> AskAsync(
        Principal principal, AccessRequest request, CancellationToken cancellation)
    {
        await StartedAsync(cancellation);
        for (var since = Environment.TickCount64; ;)
        {
            var resumption = Resumption;
            var reply = await own.Gateway.AskAsync(principal, request);
            if (reply is { Status: ReadStatus.Done }) return reply;
            if (reply is { Status: ReadStatus.Invalid }) throw EtcdErrors.Of(reply.Error, reply.Text);
            await PauseAsync(since, TimeoutAfter(reply?.Status), cancellation, resumption);
        }
    }

    /// <inheritdoc cref="Caller.RunOnHistoryAsync"/>
    public async ValueTask<TransactionOutcome> AskAsync(Principal principal, TransactionQuery query) =>
        await own.Gateway.AskAsync(principal, query) switch
        {
            null => throw Unavailable,
            { Transaction: { } outcome } => outcome,
            { Status: WriteStatus.Compacted } => throw EtcdErrors.Compacted,
            { Status: WriteStatus.RevisionUnknown } => throw EtcdErrors.Future,
            var refusal => throw EtcdErrors.Of(refusal.Error, refusal.Text),
        };

    /// <summary>Makes a write, and waits until this node has applied it.</summary>
    public async ValueTask<WriteResult> WriteAsync(Principal principal, Write write, CancellationToken cancellation)
    {
        // A node that cannot apply a write could only report an unknown outcome, so it does not forward one.
        var since = Environment.TickCount64;
        while (!IsFollowing) await PauseAsync(since, RequestTimeout, cancellation);
        return await TranslateAsync(own.WriterOf(principal, WritePromise.AppliedHere).WriteAsync(write, cancellation));
    }

    /// <inheritdoc cref="NodeWriter.AskAsync"/>
    public ValueTask<LeaseState[]> AskAsync(
        Principal principal, LeaseQuestion question, long lease, CancellationToken cancellation) =>
        TranslateAsync(own.WriterOf(principal).AskAsync(question, lease, cancellation));

    /// <inheritdoc cref="Caller.CallAsync"/>
    public ValueTask<T> CallAsync<T>(
        Principal principal, Func<RecoverKvClient, Task<T>> call, CancellationToken cancellation)
    {
        return TranslateAsync(RunAsync());

        async Task<T> RunAsync()
        {
            if (principal == Principal.Anonymous) return await call(await own.Anonymous.GetAsync(cancellation));
            await using var client = await own.ConnectAsync(principal, cancellation);
            return await call(client);
        }
    }

    private async ValueTask<T> TranslateAsync<T>(Task<T> call)
    {
        try
        {
            var result = await call;
            if (_status is null) await LearnClusterAsync();
            return result;
        }
        catch (RecoverKvException e)
        {
            throw EtcdErrors.Of(e) ?? (own.Progress is { HasLeft: true } ? EtcdErrors.Stopped : Unavailable);
        }
        catch (ObjectDisposedException)
        {
            throw EtcdErrors.Stopped;
        }
    }

    private static TimeSpan TimeoutAfter(ReadStatus? status) =>
        status == ReadStatus.NotAlive ? ReadTimeout : RequestTimeout;

    private Task PauseAsync(long since, TimeSpan timeout, CancellationToken cancellation, Task? resumption = null)
    {
        var waited = TimeSpan.FromMilliseconds(Environment.TickCount64 - since);
        if (waited >= timeout) throw Unavailable;
        return PauseAsync(RetryPause, resumption ?? Resumption, cancellation);
    }

    // Headers take the cluster id from the status. A call that began before the node had a view must ask again.
    private async Task<NodeStatus?> LearnClusterAsync()
    {
        var status = await own.Gateway.StatusAsync();
        if (status is { Epoch: > 0 })
            _status = new CachedStatus(status, Environment.TickCount64 + StatusMaxAgeMilliseconds);
        return status;
    }

    private ViewFacts FactsOf(ClusterView? view)
    {
        var self = Settings.Self.Node.Name;
        var limits = view is null
            ? _limits
            : _limits with { Request = view.MaxWriteBytes, Key = view.MaxKeyBytes, Value = view.MaxValueBytes };
        return new ViewFacts(view, limits, MemberIdOf(self), view?.Learners.FirstOrDefault(node => node.Node == self));
    }

    private static RequestLimits LimitsOf(NodeSettings settings) =>
        settings.ProtocolOptions(Guid.Empty, 1, 0).RequestLimits;
}

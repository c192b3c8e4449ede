using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's Lease service, whose times are in whole seconds. Thread-safe.</summary>
internal sealed class LeaseService(Backend backend)
{
    // As in etcd with its default election timeout, a shorter lease could expire during a fail-over.
    private const long MinSeconds = 2;

    public async Task<Api.LeaseGrantResponse> GrantAsync(
        Caller caller, Api.LeaseGrantRequest request, CancellationToken cancellation)
    {
        if (request.TTL > ClientLimits.TimeToLive / 1000) throw EtcdErrors.LeaseTooLong;
        if (request.ID < 0) throw EtcdErrors.Other(StatusCode.InvalidArgument, "a lease id must not be negative");
        var seconds = Math.Max(MinSeconds, request.TTL);
        while (true)
        {
            try
            {
                var id = request.ID == 0 ? NewId() : request.ID;
                var result = await caller.WriteAsync(new GrantLease(id, 1000 * seconds), cancellation);
                return new Api.LeaseGrantResponse { Header = backend.Header(result.Revision), ID = id, TTL = seconds };
            }
            catch (RpcException e) when (request.ID == 0 && e.StatusCode == StatusCode.FailedPrecondition)
            {
                // The id is in use. The next attempt has another.
            }
        }

        // It has 16 hexadecimal digits, because native clients of 0.3.0 recognize only such keys of a lock. It has 15
        // significant decimal digits, so that it survives JSON parsers that read numbers as doubles.
        static long NewId() => 10_000 * Random.Shared.NextInt64((1L << 60) / 10_000 + 1, long.MaxValue / 10_000);
    }

    public async Task<Api.LeaseRevokeResponse> RevokeAsync(
        Caller caller, Api.LeaseRevokeRequest request, CancellationToken cancellation)
    {
        if (request.ID <= 0) throw EtcdErrors.LeaseNotFound;
        var result = await caller.WriteAsync(new RevokeLease(request.ID), cancellation);
        return new Api.LeaseRevokeResponse { Header = backend.Header(result.Revision) };
    }

    /// <summary>A lease that is gone has the TTL 0.</summary>
    public async Task<Api.LeaseKeepAliveResponse> KeepAliveAsync(
        Caller caller, Api.LeaseKeepAliveRequest request, CancellationToken cancellation)
    {
        var lease = await caller.RenewAsync(request.ID, cancellation);
        var status = await backend.RecentStatusAsync(cancellation);
        return new() { Header = backend.Header(status.Revision), ID = request.ID, TTL = Seconds(lease) };
    }

    /// <summary>A lease that is gone has the TTL -1.</summary>
    public async Task<Api.LeaseTimeToLiveResponse> TimeToLiveAsync(
        Caller caller, Api.LeaseTimeToLiveRequest request, CancellationToken cancellation)
    {
        var lease = request.Keys
            ? await caller.Response.CollectAsync(() => WithKeysAsync(caller, request.ID, cancellation), cancellation)
            : await caller.LeaseWithoutKeysAsync(request.ID, cancellation);
        return new Api.LeaseTimeToLiveResponse
        {
            Header = await HeaderAsync(cancellation),
            ID = request.ID,
            TTL = lease?.Left / 1000 ?? -1,
            GrantedTTL = Seconds(lease),
            Keys = { (lease?.Keys ?? []).Select(key => Responses.Bytes(key.Bytes)) },
        };
    }

    public Task<Api.LeaseLeasesResponse> LeasesAsync(
        Caller caller, Api.LeaseLeasesRequest _, CancellationToken cancellation) => caller.Response.CollectAsync(
        async () =>
        {
            var response = new Api.LeaseLeasesResponse();
            for (var last = 0L; last < long.MaxValue; last = response.Leases[^1].ID)
            {
                if (await caller.LeasesAsync(LeaseQuestion.List, last + 1, cancellation) is not [_, ..] page) break;
                response.Leases.AddRange(page.Select(lease => new Api.LeaseStatus { ID = lease.Lease }));
            }

            response.Header = await HeaderAsync(cancellation);
            return response;
        },
        cancellation);

    // A lease of the native API may be shorter than a second, and 0 would mean that it is gone.
    private static long Seconds(LeaseState? lease) => lease is null ? 0 : Math.Max(1, lease.TimeToLive / 1000);

    private static async Task<LeaseState?> WithKeysAsync(Caller caller, long id, CancellationToken cancellation)
    {
        var lease = (await caller.LeasesAsync(LeaseQuestion.Show, id, cancellation)).FirstOrDefault();
        if (lease is not { MoreKeys: true }) return lease;
        // Its keys do not fit into one native message. The search needs all keys, and the caller only the right to
        // those that it finds.
        var (node, keys) = (caller.AsNode, new List<Key>());
        (lease, caller.Response.Size) = (lease with { Keys = keys }, default);
        var revision = await node.RevisionAsync(ReadConsistency.Linearizable, cancellation);
        await foreach (var page in RangeReader.PagesAsync(node, KeyRange.All, revision, cancellation))
        {
            foreach (var item in page.Where(item => item.Numbers.Lease == id))
            {
                caller.Response.Add(1, item.Key.Length);
                keys.Add(item.Key);
            }
        }

        await caller.CheckReadsAsync(keys.Select(KeyRange.Only), cancellation);
        return lease;
    }

    // As in etcd, it has the revision of this node.
    private async Task<Api.ResponseHeader> HeaderAsync(CancellationToken cancellation) =>
        backend.Header(await backend.Itself.RevisionAsync(ReadConsistency.Stale, cancellation));
}

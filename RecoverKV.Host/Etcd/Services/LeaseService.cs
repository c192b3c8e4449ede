using System.Threading.Channels;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Etcd;

/// <summary>etcd's Lease service, whose times are in whole seconds. Thread-safe.</summary>
internal sealed class LeaseService(Backend backend, RangeReader reader)
{
    // As in etcd with its default election timeout, a shorter lease could expire during a fail-over.
    private const long MinSeconds = 2;

    // Keep-alives of one stream that may be in flight. The first one of a lease waits for a log entry.
    private const int KeepAlivesInFlight = 256;

    public async Task<Api.LeaseGrantResponse> GrantAsync(Api.LeaseGrantRequest request, CancellationToken cancellation)
    {
        if (request.TTL > ClientLimits.TimeToLive / 1000) throw EtcdErrors.LeaseTooLong;
        if (request.ID < 0) throw EtcdErrors.Other(StatusCode.InvalidArgument, "a lease id must not be negative");
        var seconds = Math.Max(MinSeconds, request.TTL);
        while (true)
        {
            try
            {
                var result = await backend.WriteAsync(new GrantLease(request.ID, 1000 * seconds), cancellation);
                var id = request.ID == 0 ? result.Uid : request.ID;
                return new Api.LeaseGrantResponse { Header = backend.Header(result.Revision), ID = id, TTL = seconds };
            }
            catch (RpcException e) when (request.ID == 0 && e.StatusCode == StatusCode.FailedPrecondition)
            {
                // Another client chose the id that this write's uid would have given. The next attempt has another.
            }
        }
    }

    public async Task<Api.LeaseRevokeResponse> RevokeAsync(
        Api.LeaseRevokeRequest request, CancellationToken cancellation)
    {
        if (request.ID <= 0) throw EtcdErrors.LeaseNotFound;
        var result = await backend.WriteAsync(new RevokeLease(request.ID), cancellation);
        return new Api.LeaseRevokeResponse { Header = backend.Header(result.Revision) };
    }

    /// <summary>Answers the keep-alives of a stream in order. A lease that is gone has the TTL 0.</summary>
    public async Task KeepAliveAsync(
        IAsyncEnumerable<Api.LeaseKeepAliveRequest> requests, Func<Api.LeaseKeepAliveResponse, Task> send,
        CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var responses = Channel.CreateBounded<Task<Api.LeaseKeepAliveResponse>>(KeepAlivesInFlight);
        var reading = ReadAsync();
        try
        {
            await foreach (var response in responses.Reader.ReadAllAsync(cancellation)) await send(await response);
        }
        finally
        {
            await end.CancelAsync();
            await reading;
        }

        async Task ReadAsync()
        {
            try
            {
                await foreach (var request in requests.WithCancellation(end.Token))
                    await responses.Writer.WriteAsync(RenewAsync(request.ID, end.Token), end.Token);
                responses.Writer.Complete();
            }
            catch (Exception e)
            {
                responses.Writer.Complete(e);
            }
        }
    }

    /// <summary>A lease that is gone has the TTL -1.</summary>
    public async Task<Api.LeaseTimeToLiveResponse> TimeToLiveAsync(
        Api.LeaseTimeToLiveRequest request, CancellationToken cancellation)
    {
        var lease = await backend.CallAsync(client => client.GetLeaseAsync(request.ID, cancellation), cancellation);
        var keys = !request.Keys || lease is null ? []
            : lease.MoreKeys ? await ScanKeysAsync(request.ID, cancellation)
            : lease.Keys;
        return new Api.LeaseTimeToLiveResponse
        {
            Header = await HeaderAsync(cancellation),
            ID = request.ID,
            TTL = lease?.Left / 1000 ?? -1,
            GrantedTTL = Seconds(lease),
            Keys = { keys.Select(key => Responses.Bytes(key.Bytes)) },
        };
    }

    public async Task<Api.LeaseLeasesResponse> LeasesAsync(Api.LeaseLeasesRequest _, CancellationToken cancellation)
    {
        var leases = await backend.CallAsync(client => client.ListLeasesAsync(cancellation), cancellation);
        return new Api.LeaseLeasesResponse
        {
            Header = await HeaderAsync(cancellation),
            Leases = { leases.Select(lease => new Api.LeaseStatus { ID = lease.Lease }) },
        };
    }

    // A lease of the native API may be shorter than a second, and 0 would mean that it is gone.
    private static long Seconds(LeaseState? lease) => lease is null ? 0 : Math.Max(1, lease.TimeToLive / 1000);

    private async Task<Api.LeaseKeepAliveResponse> RenewAsync(long id, CancellationToken cancellation)
    {
        var lease = await backend.CallAsync(client => client.KeepAliveAsync(id, cancellation), cancellation);
        var status = await backend.RecentStatusAsync(cancellation);
        return new Api.LeaseKeepAliveResponse
        {
            Header = backend.Header(status.Revision),
            ID = id,
            TTL = Seconds(lease)
        };
    }

    // For a lease whose keys do not fit into one native message.
    private async Task<IReadOnlyList<Key>> ScanKeysAsync(long lease, CancellationToken cancellation)
    {
        var revision = await backend.RevisionAsync(ReadConsistency.Linearizable, cancellation);
        using var size = new ResultSize(backend.Budget);
        var keys = new List<Key>();
        await foreach (var item in reader.ScanAsync(KeyRange.All, revision, cancellation))
        {
            if (item.Lease != lease) continue;
            size.Add(item with { Value = default });
            keys.Add(item.Key);
        }

        return keys;
    }

    private async Task<Api.ResponseHeader> HeaderAsync(CancellationToken cancellation) =>
        backend.Header(await backend.RevisionAsync(ReadConsistency.Linearizable, cancellation));
}

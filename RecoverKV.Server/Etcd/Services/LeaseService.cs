using System.Threading.Channels;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's Lease service, whose times are in whole seconds. Thread-safe.</summary>
internal sealed class LeaseService(Backend backend)
{
    // As in etcd with its default election timeout, a shorter lease could expire during a fail-over.
    private const long MinSeconds = 2;

    // Keep-alives of one stream that may be in flight. The first one of a lease waits for a log entry.
    private const int KeepAlivesInFlight = 256;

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

    /// <summary>Answers the keep-alives of a stream in order. A lease that is gone has the TTL 0.</summary>
    public async Task KeepAliveAsync(
        Caller caller, IAsyncEnumerable<Api.LeaseKeepAliveRequest> requests,
        Func<Api.LeaseKeepAliveResponse, Task> send, CancellationToken cancellation)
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
                    await responses.Writer.WriteAsync(RenewAsync(caller, request.ID, end.Token), end.Token);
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
        Caller caller, Api.LeaseTimeToLiveRequest request, CancellationToken cancellation)
    {
        var lease = request.Keys
            ? (await caller.LeasesAsync(LeaseQuestion.Show, request.ID, cancellation)).FirstOrDefault()
            : await caller.LeaseWithoutKeysAsync(request.ID, cancellation);
        var keys = lease is null ? []
            : lease.MoreKeys ? await ScanKeysAsync(caller, request.ID, cancellation)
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

    public async Task<Api.LeaseLeasesResponse> LeasesAsync(
        Caller caller, Api.LeaseLeasesRequest _, CancellationToken cancellation)
    {
        var leases = new List<LeaseState>();
        for (var last = 0L; last < long.MaxValue; last = leases[^1].Lease)
        {
            if (await caller.LeasesAsync(LeaseQuestion.List, last + 1, cancellation) is not [_, ..] page) break;
            leases.AddRange(page);
        }

        return new Api.LeaseLeasesResponse
        {
            Header = await HeaderAsync(cancellation),
            Leases = { leases.Select(lease => new Api.LeaseStatus { ID = lease.Lease }) },
        };
    }

    // A lease of the native API may be shorter than a second, and 0 would mean that it is gone.
    private static long Seconds(LeaseState? lease) => lease is null ? 0 : Math.Max(1, lease.TimeToLive / 1000);

    private async Task<Api.LeaseKeepAliveResponse> RenewAsync(Caller caller, long id, CancellationToken cancellation)
    {
        var lease = (await caller.LeasesAsync(LeaseQuestion.KeepAlive, id, cancellation)).FirstOrDefault();
        var status = await backend.RecentStatusAsync(cancellation);
        return new Api.LeaseKeepAliveResponse
        {
            Header = backend.Header(status.Revision),
            ID = id,
            TTL = Seconds(lease)
        };
    }

    // For a lease whose keys do not fit into one native message. The search needs all keys, and the caller only the
    // right to those that it finds.
    private async Task<IReadOnlyList<Key>> ScanKeysAsync(Caller caller, long lease, CancellationToken cancellation)
    {
        var revision = await backend.Itself.RevisionAsync(ReadConsistency.Linearizable, cancellation);
        using var size = new ResultSize(backend.Budget);
        var keys = new List<Key>();
        await foreach (var item in RangeReader.ScanAsync(backend.Itself, KeyRange.All, revision, cancellation))
        {
            if (item.Lease != lease) continue;
            size.Add(item with { Value = default });
            keys.Add(item.Key);
        }

        await caller.CheckReadsAsync(keys.Select(KeyRange.Only), cancellation);
        return keys;
    }

    private async Task<Api.ResponseHeader> HeaderAsync(CancellationToken cancellation) =>
        backend.Header(await backend.Itself.RevisionAsync(ReadConsistency.Linearizable, cancellation));
}

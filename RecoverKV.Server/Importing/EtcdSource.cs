using System.Runtime.CompilerServices;
using Google.Protobuf;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Server.Importing;

/// <summary>The reads that an import makes of etcd.</summary>
internal sealed class EtcdSource(IEtcdConnection etcd)
{
    private const string Range = "KV/Range";
    private const int LeaseRequestsInFlight = 64;

    // etcd counts the whole rest of the range for every page, so pages must be large. Their size in bytes can only be
    // estimated from the page before.
    private const int FirstPageKeys = 16, MaxPageKeys = 10_000, PageGrowth = 8;
    private const long PageBytes = 8 * 1024 * 1024;

    // As a key, it is the lowest. As the end of a range, it means no end.
    private static readonly ByteString Nul = ByteString.CopyFrom(0);

    /// <summary>The current revision, and the number of keys in it.</summary>
    public async Task<(long Revision, long Keys)> HeadAsync(CancellationToken cancellation)
    {
        var response = await etcd.CallAsync<RangeResponse>(
            Range, new RangeRequest { Key = Nul, RangeEnd = Nul, CountOnly = true }, cancellation);
        return response.Header is { Revision: > 0 } header ? (header.Revision, response.Count)
            : throw new ImportException("etcd's response has no revision");
    }

    /// <summary>All keys at a revision, in ascending order.</summary>
    public async IAsyncEnumerable<IReadOnlyList<KeyValue>> PagesAsync(
        long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var request = new RangeRequest { Key = Nul, RangeEnd = Nul, Revision = revision, Limit = FirstPageKeys };
        while (true)
        {
            var page = await PageAsync(request, cancellation);
            Check(page, request);
            yield return page.Kvs;
            if (!page.More) yield break;
            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
            request.Limit = Math.Clamp(
                PageBytes * page.Kvs.Count / page.CalculateSize(), 1,
                Math.Min(PageGrowth * request.Limit, MaxPageKeys));
        }
    }

    /// <summary>The ids of the leases that exist now.</summary>
    public async Task<IEnumerable<long>> LeaseIdsAsync(CancellationToken cancellation) =>
        (await etcd.CallAsync<LeaseLeasesResponse>("Lease/LeaseLeases", new LeaseLeasesRequest(), cancellation))
        .Leases.Select(lease => lease.ID);

    /// <summary>The granted TTL of each lease, in seconds; 0 if it no longer exists.</summary>
    public async IAsyncEnumerable<(long Id, long Seconds)> GrantedAsync(
        IEnumerable<long> ids, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var some in ids.Chunk(LeaseRequestsInFlight))
        {
            var responses = await Task.WhenAll(some.Select(id => etcd.CallAsync<LeaseTimeToLiveResponse>(
                "Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = id }, cancellation)));
            foreach (var (id, response) in some.Zip(responses)) yield return (id, Math.Max(0, response.GrantedTTL));
        }
    }

    // The checkpoint's format relies on all of this, and not every server of this API is etcd.
    private static void Check(RangeResponse page, RangeRequest request)
    {
        if (page is { More: true, Kvs.Count: 0 }) throw new ImportException("etcd sent an empty page before the end");
        for (var i = 0; i < page.Kvs.Count; i++)
        {
            var item = page.Kvs[i];
            if (i == 0 ? item.Key.Span.SequenceCompareTo(request.Key.Span) < 0
                : item.Key.Span.SequenceCompareTo(page.Kvs[i - 1].Key.Span) <= 0)
                throw new ImportException($"etcd sent the key {Printable.Quote(item.Key.Span)} out of order");
            if (item.Version < 1 || item.CreateRevision < 1 || item.CreateRevision > item.ModRevision
                || item.ModRevision > request.Revision)
                throw new ImportException(
                    $"etcd sent the key {Printable.Quote(item.Key.Span)} with an impossible version or revision");
        }
    }

    private async Task<RangeResponse> PageAsync(RangeRequest request, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await etcd.CallAsync<RangeResponse>(Range, request, cancellation);
            }
            catch (ImportException e) when (e.IsTooLarge && request.Limit > 1)
            {
                request.Limit = Math.Max(1, request.Limit / PageGrowth);
            }
        }
    }
}

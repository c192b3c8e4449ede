using System.Buffers;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Coordination;

/// <summary>A <see cref="LockQueue"/> as a client reads it. Other keys may have its prefix, such as those of a name
/// that goes on after a slash.</summary>
internal sealed class NativeLockQueue(RecoverKvClient client, string name, bool outlastsOutages)
    : LockQueue($"{name}/", remembered: int.MaxValue)
{
    private const int Digits = 16;
    private static readonly SearchValues<byte> Hexadecimal = SearchValues.Create("0123456789abcdef"u8);

    private readonly int _prefixLength = new Key($"{name}/").Length;

    public string KeyOf(long lease) => $"{name}/{lease:x16}";

    /// <summary>The leaders of an election, in the batches of a <see cref="BatchedEnumerable{T}"/>.</summary>
    public async IAsyncEnumerable<KeyValue[]> LeadersAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        KeyValue? last = null;
        await foreach (var (leader, _) in ObserveAsync(cancellation).ConfigureAwait(false))
        {
            // A plain put takes the lease from the leader's key, and the leader gives it back. That is no news.
            if (last?.CreateRevision != leader.CreateRevision || last.Lease == leader.Lease
                || !last.Value.Span.SequenceEqual(leader.Value.Span))
                yield return [leader];
            last = leader;
        }
    }

    protected override async Task<(IReadOnlyList<KeyValue> Found, long Revision)> ReadAsync(
        RangeQuery query, CancellationToken cancellation)
    {
        var found = await (outlastsOutages ? client.PersistAsync(Read, cancellation) : Read()).ConfigureAwait(false);
        return ([.. found.Items.Where(IsContender).Take((int)query.Limit)], found.Revision);

        Task<RangeResult> Read() => client.RangeAsync(query with { Limit = 0 }, cancellationToken: cancellation);
    }

    protected override IAsyncEnumerable<WatchEvent> WatchAsync(
        KeyRange range, long revision, bool withoutPuts, CancellationToken cancellation) =>
        client.WatchAsync(range, new() { FromRevision = revision + 1, WithoutPuts = withoutPuts }, cancellation);

    // A key also counts while somebody has put it without its lease. etcd's clients write no leading zeros.
    protected override bool IsContender(KeyValue item) => item.Key.Length == _prefixLength + Digits
        ? !item.Key.Bytes.Span[_prefixLength..].ContainsAnyExcept(Hexadecimal)
        : item.Lease > 0 && item.Key == $"{name}/{item.Lease:x}";
}

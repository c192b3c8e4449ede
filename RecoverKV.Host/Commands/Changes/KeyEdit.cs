using RecoverKV.Client;
using RecoverKV.Client.Reverts;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>What a command does to keys: the key or prefix that covers them, and either the size of its plan or the
/// revisions that it has written. The default has no keys.</summary>
/// <param name="Key">The key or prefix of the <c>revert</c> that takes it back; null if there is no key.</param>
/// <param name="IsPrefix">Whether it is a prefix.</param>
internal readonly record struct KeyEdit(Key? Key, bool IsPrefix = false)
{
    /// <summary>The estimate of a plan.</summary>
    public ChangeSize Size { get; init; }

    /// <summary>Whether the plan gives a lease or a TTL to a permanent key.</summary>
    public bool LeasesPermanentKey { get; init; }

    /// <summary>The lowest revision that it has written; 0 for a plan.</summary>
    public long First { get; init; }

    public long Last { get; init; }

    /// <summary>How many revisions it has written. Other clients wrote the rest up to <see cref="Last"/>.</summary>
    public long Revisions { get; init; }

    /// <summary>Whether a write had an unknown outcome, so that it may go on after <see cref="Last"/>.</summary>
    public bool IsUncertain { get; init; }

    /// <summary>Whether the user has been refused a read of its keys.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>When it began, if that was not just now.</summary>
    public DateTimeOffset? Started { get; init; }

    public KeyRange Range => IsPrefix ? KeyRange.Prefix(Key!.Value) : KeyRange.Only(Key!.Value);

    public KeyEdit At(long revision) => this with
    {
        First = First == 0 ? revision : Math.Min(First, revision),
        Last = Math.Max(Last, revision),
        Revisions = Revisions + 1,
    };

    /// <summary>Widens the prefix to cover a key or another prefix.</summary>
    public KeyEdit Including(Key key, bool isPrefix = false) => Key is not { } own
        ? this with { Key = key, IsPrefix = isPrefix }
        : this with { Key = Common(own.Bytes, key.Bytes), IsPrefix = IsPrefix || isPrefix || own != key };

    public KeyEdit Including(KeyRange range) => range.Single is { } key ? Including(key)
        : Including(range.IsPrefix ? new Key(range.From) : Common(range.From, range.To ?? default), isPrefix: true);

    /// <summary>Adds a planned put of a value of this length, or else a delete, by reading the present
    /// keys.</summary>
    public async Task<KeyEdit> PlanAsync(
        RecoverKvClient client, KeyRange range, int? length, bool isLeased, CancellationToken cancellation)
    {
        var (size, leases) = (Size, LeasesPermanentKey);
        try
        {
            await foreach (var now in client.RecordsAsync(range, 0, cancellation))
            {
                size = size.Add(now.Key, now.Value.Length, length, isLeased || now.Lease != 0);
                leases |= isLeased && now.Lease == 0;
            }
        }
        catch (PermissionDeniedException)
        {
            return Including(range) with { IsUnreadable = true };
        }

        if (size == Size && length is not null) size = size.Add(new Key(range.From), null, length, isLeased);
        return size == Size ? this : Including(range) with { Size = size, LeasesPermanentKey = leases };
    }

    private static Key Common(ReadOnlyMemory<byte> a, ReadOnlyMemory<byte> b) =>
        new(a[..a.Span.CommonPrefixLength(b.Span)]);
}

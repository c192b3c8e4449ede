using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Extensions;

/// <summary>
/// The expiry of a cache entry, stored before its data: the magic bytes, the two numbers in big-endian order, and a
/// zero byte.
/// </summary>
/// <param name="ExpiresAt">The absolute expiry in Unix milliseconds, or <see cref="Never"/>.</param>
/// <param name="Sliding">The sliding expiry in milliseconds, or <see cref="Never"/>.</param>
internal readonly record struct CacheHeader(long ExpiresAt, long Sliding)
{
    internal const int Length = 21;
    private const long Never = long.MaxValue;

    internal bool IsSliding => Sliding != Never;

    // The last byte is the version of the format.
    private static ReadOnlySpan<byte> Magic => "RKC1"u8;

    /// <summary>The header of a new entry. Of two absolute expiries, the earlier one counts.</summary>
    internal static CacheHeader Of(DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        if (options.AbsoluteExpiration <= now)
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), options.AbsoluteExpiration, "The absolute expiration must be in the future.");
        }

        var start = now.ToUnixTimeMilliseconds();
        var absolute = start + Milliseconds(options.AbsoluteExpiration - now) ?? Never;
        var relative = start + Milliseconds(options.AbsoluteExpirationRelativeToNow) ?? Never;
        return new CacheHeader(Math.Min(absolute, relative), Milliseconds(options.SlidingExpiration) ?? Never);
    }

    /// <summary>The header of a stored value, or null if the value is not a cache entry.</summary>
    internal static CacheHeader? Read(ReadOnlySpan<byte> value) => value.Length >= Length && value.StartsWith(Magic)
        ? new(BinaryPrimitives.ReadInt64BigEndian(value[4..]), BinaryPrimitives.ReadInt64BigEndian(value[12..]))
        : null;

    /// <summary>A value that starts with this header and has space for the data.</summary>
    internal byte[] NewValue(long dataLength)
    {
        var value = new byte[Length + dataLength];
        Magic.CopyTo(value);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(4), ExpiresAt);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(12), Sliding);
        return value;
    }

    internal bool IsExpired(DateTimeOffset now) => now.ToUnixTimeMilliseconds() >= ExpiresAt;

    /// <summary>How long the key should live from now, in milliseconds, or 0 if it does not expire.</summary>
    internal long TimeToLive(DateTimeOffset now) => ExpiresAt == Never && !IsSliding
        ? 0
        : Math.Clamp(Math.Min(Sliding, ExpiresAt - now.ToUnixTimeMilliseconds()), 1, ClientLimits.TimeToLive);

    /// <summary>
    /// The conditions that the value of a key starts with this header. In byte order, such a value lies between the
    /// header without its final zero and the header with a one in that place.
    /// </summary>
    internal Condition[] StartsValueOf(Key key)
    {
        var above = NewValue(0);
        above[^1] = 1;
        return
        [
            new(KeyRange.Only(key), ConditionTarget.Value, Comparison.Greater, Value: above.AsMemory(..^1)),
            new(KeyRange.Only(key), ConditionTarget.Value, Comparison.Less, Value: above),
        ];
    }

    private static long? Milliseconds(TimeSpan? time) => time is null ? null : Operation.MillisecondsOf(time);
}

using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.State;

/// <summary>Variable-length integers: seven bits per byte, least significant first (LEB128).</summary>
internal static class Varint
{
    /// <summary>The maximum encoded length.</summary>
    public const int MaxBytes = 10;

    /// <summary>Writes a number and returns the number of bytes written.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> to, long number)
    {
        var (rest, at) = ((ulong)number, 0);
        for (; rest >= 0x80; rest >>= 7) to[at++] = (byte)(rest | 0x80);
        to[at] = (byte)rest;
        return at + 1;
    }

    /// <summary>Reads a number and advances the span past it.</summary>
    /// <exception cref="FormatException">The varint is not terminated.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static long Next(ref ReadOnlySpan<byte> from)
    {
        ulong number = 0;
        for (var at = 0; at < from.Length && at < MaxBytes; at++)
        {
            number |= (ulong)(from[at] & 0x7F) << (7 * at);
            if (from[at] >= 0x80) continue;
            from = from[(at + 1)..];
            return (long)number;
        }

        throw Unterminated();
    }

    private static FormatException Unterminated() => new("a varint is not terminated");
}

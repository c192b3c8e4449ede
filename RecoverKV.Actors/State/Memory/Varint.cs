using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.State;

/// <summary>Numbers in few bytes: seven bits a byte, the lowest first (LEB128). Stateless.</summary>
internal static class Varint
{
    /// <summary>The most bytes of one.</summary>
    public const int MaxBytes = 10;

    /// <summary>Writes a number, and says in how many bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> to, long number)
    {
        var (rest, at) = ((ulong)number, 0);
        for (; rest >= 0x80; rest >>= 7) to[at++] = (byte)(rest | 0x80);
        to[at] = (byte)rest;
        return at + 1;
    }

    /// <summary>Reads a number, and goes on behind it.</summary>
    /// <exception cref="FormatException">The bytes end within it.</exception>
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

        throw Endless();
    }

    private static FormatException Endless() => new("a varint is not terminated");
}

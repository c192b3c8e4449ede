using System.Buffers.Text;

namespace RecoverKV.Actors.State;

/// <summary>Values that hold a 64-bit integer as decimal text.</summary>
internal static class Counter
{
    /// <summary>The maximum length of such a value.</summary>
    public const int MaxBytes = 20;

    /// <summary>Parses a value; null if it is not a number.</summary>
    public static long? Read(ReadOnlySpan<byte> value) =>
        Utf8Parser.TryParse(value, out long number, out var length) && length == value.Length ? number : null;

    /// <summary>The encoded sum; null if an operand is not a number or the sum overflows.</summary>
    public static byte[]? Add(ReadOnlySpan<byte> value, ReadOnlySpan<byte> more)
    {
        if (Read(value) is not { } number || Read(more) is not { } summand) return null;
        var sum = unchecked(number + summand);
        // The sum has overflowed if its sign differs from that of both operands.
        if (((number ^ sum) & (summand ^ sum)) < 0) return null;
        Span<byte> digits = stackalloc byte[MaxBytes];
        Utf8Formatter.TryFormat(sum, digits, out var length);
        return digits[..length].ToArray();
    }
}

using System.Buffers.Text;

namespace RecoverKV.Actors.State;

/// <summary>Numbers as values: decimal, of 64 bits. Stateless.</summary>
internal static class Counter
{
    /// <summary>The most bytes that one has.</summary>
    public const int MaxBytes = 20;

    /// <summary>The number; null if it is none.</summary>
    public static long? Read(ReadOnlySpan<byte> value) =>
        Utf8Parser.TryParse(value, out long number, out var length) && length == value.Length ? number : null;

    /// <summary>The sum of both as a value; null if one is no number, or the sum is beyond 64 bits.</summary>
    public static byte[]? Add(ReadOnlySpan<byte> value, ReadOnlySpan<byte> more)
    {
        if (Read(value) is not { } number || Read(more) is not { } summand) return null;
        var sum = unchecked(number + summand);
        // It has another sign than both.
        if (((number ^ sum) & (summand ^ sum)) < 0) return null;
        Span<byte> digits = stackalloc byte[MaxBytes];
        Utf8Formatter.TryFormat(sum, digits, out var length);
        return digits[..length].ToArray();
    }
}

using System.Globalization;

namespace RecoverKV.Client;

/// <summary>Writes sizes as settings and options take them, such as <c>16MiB</c>.</summary>
internal static class ByteSize
{
    private const long KiB = 1 << 10, MiB = 1 << 20, GiB = 1 << 30;

    /// <summary>Without rounding. Nodes compare their settings in this format.</summary>
    public static string Exact(long bytes) =>
        bytes >= MiB && bytes % MiB == 0 ? Down(bytes)
        : bytes >= KiB && bytes % KiB == 0 ? $"{bytes / KiB}KiB"
        : $"{bytes}B";

    /// <summary>Rounded down to whole MiB, for what is available. A deficit is 0.</summary>
    public static string Down(long bytes) => $"{Math.Max(bytes, 0) / MiB}MiB";

    /// <summary>Rounded up to whole MiB, for what is needed.</summary>
    public static string Up(long bytes) => Down(bytes + MiB - 1);

    /// <summary>Rounded to one decimal, for tables.</summary>
    public static string Short(long bytes) => bytes >= GiB
        ? string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)GiB:0.#}GiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)MiB:0.#}MiB");
}

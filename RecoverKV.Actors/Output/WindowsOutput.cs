using System.Runtime.InteropServices;
using System.Text;

namespace RecoverKV.Actors.Output;

/// <summary>
/// Writes standard output or error on Windows. Pipes and files get the bytes. A console gets UTF-16, so that its code
/// page, which it shares with other programs, neither matters nor changes.
/// </summary>
internal sealed class WindowsOutput(int descriptor)
{
    private const int ProcessedOutput = 1, EscapeSequences = 4, NoReturnAtNewline = 8;
    private const int MaxChars = 4096;

    private static readonly Lock ConsoleLock = new();

    private readonly nint _handle = GetStdHandle(-10 - descriptor);

    // It keeps the start of a character that is split between two writes.
    private readonly Decoder _decoder = Encoding.UTF8.GetDecoder();

    /// <summary>Whether an error is ERROR_BROKEN_PIPE, ERROR_NO_DATA or ERROR_PIPE_NOT_CONNECTED.</summary>
    public static bool IsBrokenPipe(int error) => error is 109 or 232 or 233;

    /// <summary>Like write(2): returns how many bytes were written, or -1 with the last error set.</summary>
    public int Write(ReadOnlySpan<byte> bytes)
    {
        if (GetConsoleMode(_handle, out _)) return WriteToConsole(bytes);
        return WriteFile(_handle, in bytes[0], bytes.Length, out var written, 0) ? written : -1;
    }

    private int WriteToConsole(ReadOnlySpan<byte> bytes)
    {
        Span<char> text = stackalloc char[MaxChars];
        lock (ConsoleLock)
        {
            _decoder.Convert(bytes, text, flush: false, out var used, out var length, out _);
            // For this write only, the console treats LF and escape sequences as a Unix terminal does.
            GetConsoleMode(_handle, out var mode);
            SetConsoleMode(_handle, (mode | ProcessedOutput | EscapeSequences) & ~NoReturnAtNewline);
            var isWritten = WriteConsoleW(_handle, in MemoryMarshal.AsBytes(text)[0], length, out _, 0);
            SetConsoleMode(_handle, mode);
            return isWritten ? used : -1;
        }
    }

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern nint GetStdHandle(int stream);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool GetConsoleMode(nint console, out int mode);

    // It leaves the last error of the write as it is.
    [DllImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool SetConsoleMode(nint console, int mode);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool WriteConsoleW(nint console, in byte first, int chars, out int written, nint reserved);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool WriteFile(nint file, in byte first, int count, out int written, nint overlapped);
}

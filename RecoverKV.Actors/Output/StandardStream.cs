using System.Runtime.InteropServices;
using System.Text;

namespace RecoverKV.Actors.Output;

/// <summary>
/// Standard output or error as bytes. Other than .NET's own stream of it, it says when the reader of a pipe is gone,
/// opens no file for its first write, and knows when the program was started without it: its number then belongs to
/// some file of the runtime, and nothing may be written there. Thread-safe as far as one write is one call.
/// </summary>
internal sealed class StandardStream : WriteOnlyStream
{
    private const int Interrupted = 4, BrokenPipe = 32;
    private const short Writable = 4;
    private readonly int _descriptor;
    private readonly string _name;
    private readonly bool _mayFail;
    private readonly bool _wasOpen;
    private readonly WindowsOutput? _windows;
    private volatile bool _isBroken;
    private bool _endsMidLine;

    private StandardStream(int descriptor, string name, bool mayFail)
    {
        (_descriptor, _name, _mayFail) = (descriptor, name, mayFail);
        _wasOpen = WasOpen(descriptor);
        if (OperatingSystem.IsWindows()) _windows = new WindowsOutput(descriptor);
    }

    /// <summary>Standard output; a write that fails throws an <see cref="IOException"/> that says what.</summary>
    public static StandardStream Output { get; } = new(1, "standard output", mayFail: false);

    /// <summary>Standard error; a write that fails is passed over, for there is nowhere left to tell it.</summary>
    public static StandardStream Error { get; } = new(2, "standard error", mayFail: true);

    private static StandardStream Log { get; } = new(2, "standard error", mayFail: false);

    /// <summary>Whether the program was started with this stream (0, 1 or 2) open. What a program inherits is never
    /// marked to be closed when it starts another one; what the runtime opens for itself always is.</summary>
    public static bool WasOpen(int descriptor) =>
        OperatingSystem.IsWindows() || Native.FileControl(descriptor, 1) == 0;

    /// <summary>Writes a line to standard error by the least code there is, for when little works any more.</summary>
    public static void WriteError(string line) => Error.Write(Encoding.UTF8.GetBytes(line + "\n"));

    /// <summary>Writes the last line of a process, without allocating. It gives up if a pipe stays full for a second,
    /// except on Windows.</summary>
    public void WriteLast(ReadOnlySpan<byte> line)
    {
        var wanted = new Native.Poll { Descriptor = _descriptor, Events = Writable };
        if (OperatingSystem.IsWindows() || Native.Wait(ref wanted, 1, 1000) != 0) Write(line);
    }

    /// <summary>Writes a line of a log to standard error. If a full disk took only a part of the previous line, this
    /// one still begins a new line.</summary>
    /// <exception cref="IOException">The line was not written completely.</exception>
    public static void WriteLogLine(string line) =>
        Log.Write(Encoding.UTF8.GetBytes($"{(Log._endsMidLine ? "\n" : "")}{line}\n"));

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (!_wasOpen)
        {
            if (!_mayFail) throw new IOException($"cannot write to {_name}: it is closed");
            return;
        }

        while (!buffer.IsEmpty)
        {
            var written = OperatingSystem.IsWindows()
                ? _windows!.Write(buffer)
                : Native.Write(_descriptor, ref MemoryMarshal.GetReference(buffer), buffer.Length);
            if (written > 0) _endsMidLine = buffer[(int)written - 1] != '\n';
            if (written >= 0) buffer = buffer[(int)written..];
            else if (!TryAgain(Marshal.GetLastPInvokeError())) return;
        }
    }

    /// <summary>Whether standard output is a pipe that has lost its reader. On Windows, only a write shows that.
    /// </summary>
    public static bool IsReaderGone()
    {
        const short error = 8, hungUp = 16;
        if (Output._isBroken) return true;
        // macOS reports nothing unless an event is asked for.
        var output = new Native.Poll { Descriptor = 1, Events = Writable };
        return !OperatingSystem.IsWindows() && Native.Wait(ref output, 1, 0) > 0
            && (output.Happened & (error | hungUp)) != 0;
    }

    private bool TryAgain(int error)
    {
        if (OperatingSystem.IsWindows()) return Fail(error, WindowsOutput.IsBrokenPipe(error));
        var wouldBlock = OperatingSystem.IsLinux() ? 11 : 35;
        if (error == Interrupted) return true;
        if (error == wouldBlock)
        {
            // Somebody who shares the output made it non-blocking.
            var wanted = new Native.Poll { Descriptor = _descriptor, Events = Writable };
            _ = Native.Wait(ref wanted, 1, -1);
            return true;
        }

        return Fail(error, error == BrokenPipe);
    }

    private bool Fail(int error, bool isBrokenPipe)
    {
        _isBroken = isBrokenPipe;
        return _mayFail ? false
            : throw new IOException($"cannot write to {_name}: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    private static class Native
    {
        [StructLayout(LayoutKind.Sequential)]
        internal struct Poll
        {
            public int Descriptor;
            public short Events;
            public short Happened;
        }

        [DllImport("libc", EntryPoint = "write", SetLastError = true)]
        [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
        internal static extern nint Write(int descriptor, ref byte first, nint count);

        [DllImport("libc", EntryPoint = "poll", SetLastError = true)]
        [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
        internal static extern int Wait(ref Poll wanted, nuint count, int milliseconds);

        [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
        [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
        internal static extern int FileControl(int descriptor, int command);
    }
}

using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace RecoverKV.Host.Commands.Programs;

/// <summary>
/// A program in a job object. The job contains all its descendants, even those whose parent has exited, and Windows
/// kills them if this process dies.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsJob : IRunningProgram
{
    private const int Suspended = 0x4, UnicodeEnvironment = 0x400, UseStandardHandles = 0x100, KillOnClose = 0x2000;
    private const int StandardInput = -10, StandardOutput = -11, StandardError = -12;
    private const int AccountingClass = 1, LimitsClass = 9;

    private readonly SafeWaitHandle _job = CreateJobObjectW(0, 0);
    private readonly AnonymousPipeServerStream? _input;

    /// <summary>Starts the program, with its arguments as one line.</summary>
    /// <exception cref="Win32Exception">The system does not run it.</exception>
    public WindowsJob(ProcessStartInfo start)
    {
        try
        {
            Check(!_job.IsInvalid && SetLimits(KillOnClose));
            if (start.RedirectStandardInput) _input = new(PipeDirection.Out, HandleInheritability.Inheritable);
            Process = Start(start);
            _input?.DisposeLocalCopyOfClientHandle();
        }
        catch
        {
            _input?.DisposeLocalCopyOfClientHandle();
            _input?.Dispose();
            _job.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public Process Process { get; }

    /// <inheritdoc/>
    public Stream Input => _input ?? throw new InvalidOperationException("The program takes no input.");

    /// <summary>Kills all processes, because Windows has no SIGTERM.</summary>
    public void AskToEnd() => Kill();

    /// <inheritdoc/>
    public void Kill() => Check(TerminateJobObject(_job, 128 + Signals.Kill));

    /// <inheritdoc/>
    public async Task EndedAsync()
    {
        await Process.WaitForExitAsync(CancellationToken.None);
        while (true)
        {
            Check(QueryInformationJobObject(_job, AccountingClass, out var job, Marshal.SizeOf<Accounting>(), 0));
            if (job.ActiveProcesses == 0) return;
            await Task.Delay(20);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        SetLimits(0);
        _job.Dispose();
        _input?.Dispose();
        Process.Dispose();
    }

    // Process.Start cannot create a suspended process, so the program could start a child before it is in the job.
    private Process Start(ProcessStartInfo start)
    {
        var startup = new Startup
        {
            Size = Marshal.SizeOf<Startup>(),
            Flags = UseStandardHandles,
            Input = _input?.ClientSafePipeHandle.DangerousGetHandle() ?? GetStdHandle(StandardInput),
            Output = GetStdHandle(StandardOutput),
            Error = GetStdHandle(StandardError),
        };
        var environment = string.Concat(start.Environment
            .OrderBy(v => v.Key, StringComparer.OrdinalIgnoreCase).Select(v => $"{v.Key}={v.Value}\0"));
        Check(CreateProcessW(
            start.FileName, [.. $"\"{start.FileName}\" {start.Arguments}\0"], 0, 0, inheritsHandles: true,
            Suspended | UnicodeEnvironment, environment, 0, in startup, out var created));
        using SafeWaitHandle handle = new(created.Process, true), thread = new(created.Thread, true);
        var process = Process.GetProcessById(created.ProcessId);
        // Once its SafeHandle has been read, a Process keeps it, and with it the exit code.
        if (AssignProcessToJobObject(_job, process.SafeHandle) && ResumeThread(thread) >= 0) return process;
        var failure = new Win32Exception();
        using (process) process.Kill();
        throw failure;
    }

    private bool SetLimits(int flags) => SetInformationJobObject(
        _job, LimitsClass, new Limits { Flags = flags }, Environment.Is64BitProcess ? 144 : 112);

    private static void Check(bool succeeded)
    {
        if (!succeeded) throw new Win32Exception();
    }

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern SafeWaitHandle CreateJobObjectW(nint attributes, nint name);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool SetInformationJobObject(SafeHandle job, int kind, in Limits limits, int size);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool QueryInformationJobObject(
        SafeHandle job, int kind, out Accounting accounting, int size, nint returned);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool AssignProcessToJobObject(SafeHandle job, SafeHandle process);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool TerminateJobObject(SafeHandle job, int exitCode);

    [DllImport("kernel32", CharSet = CharSet.Unicode, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool CreateProcessW(
        string file, char[] line, nint processAttributes, nint threadAttributes, bool inheritsHandles, int flags,
        string environment, nint directory, in Startup startup, out Created created);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int ResumeThread(SafeHandle thread);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern nint GetStdHandle(int stream);

    // JOBOBJECT_EXTENDED_LIMIT_INFORMATION
    [StructLayout(LayoutKind.Explicit, Size = 144)]
    private struct Limits
    {
        [FieldOffset(16)]
        public int Flags;
    }

    // JOBOBJECT_BASIC_ACCOUNTING_INFORMATION
    [StructLayout(LayoutKind.Explicit, Size = 48)]
    private struct Accounting
    {
        [FieldOffset(40)]
        public int ActiveProcesses;
    }

    // STARTUPINFOW
    [StructLayout(LayoutKind.Sequential)]
    private struct Startup
    {
        public int Size;
        public nint Reserved, Desktop, Title;
        public int X, Y, Width, Height, Columns, Rows, Colors, Flags;
        public short ShowWindow, ReservedLength;
        public nint ReservedBytes, Input, Output, Error;
    }

    // PROCESS_INFORMATION
    [StructLayout(LayoutKind.Sequential)]
    private struct Created
    {
        public nint Process, Thread;
        public int ProcessId, ThreadId;
    }
}

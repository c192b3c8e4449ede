using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: does work for another thread, which waits for it, and lets others go first where processors are short. It is a
/// thread apart because on Linux one that has given way can never take that back, and passes it on to each that it
/// starts: so the work must not tell actors anything, or use the pool. Used by one thread.
/// </summary>
internal sealed class GentleThread : IDisposable
{
    /// <summary>Linux's measure: a third of the share of others. With less it keeps them waiting, for a tenth of a
    /// second and more on a busy machine, whenever it is put aside with a lock of SQLite's or before a collection.
    /// </summary>
    internal const int Niceness = 5;

    private readonly object _turn = new();
    private Action? _work;
    private ExceptionDispatchInfo? _failure;
    private bool _isOver;

    /// <summary>Starts it.</summary>
    public GentleThread(string name) => new Thread(Serve) { IsBackground = true, Name = name }.Start();

    /// <summary>Returns when the work is done, and throws what that has thrown.</summary>
    public void Run(Action work)
    {
        lock (_turn)
        {
            ObjectDisposedException.ThrowIf(_isOver, this);
            (_work, _failure) = (work, null);
            Monitor.Pulse(_turn);
            while (_work is not null) Monitor.Wait(_turn);
            _failure?.Throw();
        }
    }

    /// <summary>Ends it.</summary>
    public void Dispose()
    {
        lock (_turn)
        {
            _isOver = true;
            Monitor.Pulse(_turn);
        }
    }

    private void Serve()
    {
        // Elsewhere that call is of the whole process. Where it fails all goes as without it.
        if (OperatingSystem.IsLinux()) _ = Nice(Niceness);
        else Thread.CurrentThread.Priority = ThreadPriority.BelowNormal;
        lock (_turn)
        {
            for (; !_isOver; Monitor.Wait(_turn))
            {
                try
                {
                    _work?.Invoke();
                }
#pragma warning disable CA1031 // Whatever it was: it is thrown again for who waits.
                catch (Exception e)
#pragma warning restore CA1031
                {
                    _failure = ExceptionDispatchInfo.Capture(e);
                }

                _work = null;
                Monitor.Pulse(_turn);
            }
        }
    }

    [DllImport("libc", EntryPoint = "nice")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Nice(int more);
}

using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Akka.Dispatch;
using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Gives a dispatcher a dedicated thread, for actors that block on the disk. The configuration names this type. The
/// thread sleeps as soon as it is idle, whereas Akka's pools spin first, which under light load costs more than the
/// work. With <c>borrows-thread</c>, the dispatcher has a thread only while it has work, because a node may have
/// hundreds of key spaces that write now and then.
/// </summary>
internal sealed class DiskThreadConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new DiskThread(id, Config.GetBoolean("borrows-thread"));

    [SuppressMessage("Design", "CA1001", Justification = "Another thread may set the event after the shutdown.")]
    private sealed class DiskThread(string id, bool borrows) : ExecutorService(id)
    {
        // The thread ends after this time without work.
        private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);
        private static readonly SpareThreads Shared = new("RecoverKV disk", maxSpare: 32, IdleTime);

        private readonly Queue<IRunnable> _work = new();

        // Set outside the lock, which the woken thread would otherwise have to wait for.
        private readonly AutoResetEvent _wake = new(false);
        private bool _isShutDown, _isWaiting, _hasThread;

        public override void Execute(IRunnable run)
        {
            lock (_work)
            {
                if (_isShutDown) throw new RejectedExecutionException($"{Id} is shut down");
                if (!_hasThread && borrows) Shared.Run(Work);
                else if (!_hasThread) new Thread(Work) { IsBackground = true, Name = Id }.UnsafeStart();
                _hasThread = true;
                _work.Enqueue(run);
                if (!_isWaiting) return;
            }

            _wake.Set();
        }

        /// <inheritdoc/>
        public override void Shutdown()
        {
            lock (_work) _isShutDown = true;
            _wake.Set();
        }

        private void Work()
        {
            while (Next() is { } run) run.Run();
        }

        // Null when the thread should end.
        private IRunnable? Next()
        {
            for (var mayWait = !borrows; ; mayWait = _wake.WaitOne(IdleTime))
            {
                lock (_work)
                {
                    _isWaiting = _work.Count == 0 && mayWait && !_isShutDown;
                    if (_isWaiting) continue;
                    _hasThread = _work.TryDequeue(out var run);
                    return run;
                }
            }
        }
    }
}

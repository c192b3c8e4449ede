using Akka.Configuration;
using Akka.Dispatch;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Gives a dispatcher a thread of its own, for actors whose calls wait for the disk; named in the configuration. It
/// sleeps while there is nothing to do. The threads of Akka's own pools look for work again and again before they do
/// so, which under light load costs more than the work.
/// </summary>
internal sealed class DiskThreadConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc/>
    public override ExecutorService Produce(string id) => new DiskThread(id);

    private sealed class DiskThread : ExecutorService
    {
        private readonly Queue<IRunnable> _work = new();
        private bool _isShutDown;

        public DiskThread(string id)
            : base(id) => new Thread(Work) { IsBackground = true, Name = id }.Start();

        public override void Execute(IRunnable run)
        {
            lock (_work)
            {
                if (_isShutDown) throw new RejectedExecutionException($"{Id} is shut down");
                _work.Enqueue(run);
                Monitor.Pulse(_work);
            }
        }

        /// <inheritdoc/>
        public override void Shutdown()
        {
            lock (_work)
            {
                _isShutDown = true;
                Monitor.Pulse(_work);
            }
        }

        private void Work()
        {
            while (Next() is { } run) run.Run();
        }

        // Null at the end, when all is done.
        private IRunnable? Next()
        {
            lock (_work)
            {
                while (_work.Count == 0 && !_isShutDown) Monitor.Wait(_work);
                return _work.TryDequeue(out var run) ? run : null;
            }
        }
    }
}

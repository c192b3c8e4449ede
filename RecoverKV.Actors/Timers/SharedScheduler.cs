using Akka.Configuration;
using Akka.Event;

namespace RecoverKV.Actors.Timers;

/// <summary>The scheduler of a key space. All spaces share one thread, so their heartbeats are due together and travel
/// together. Actors cancel their timers when they stop, so nothing remains of a stopped space.</summary>
internal sealed class SharedScheduler(Config config, ILoggingAdapter log) : OnDemandScheduler(config, log)
{
    private static readonly OnDemandScheduler Shared = new(Config.Empty, NoLogger.Instance);

    internal override void Add(TimeSpan delay, Entry entry) => Shared.Add(delay, entry);
}

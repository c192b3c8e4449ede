using Akka.Actor;
using Akka.Streams.Dsl;

namespace RecoverKV.Client.Akka.Streams;

/// <summary>Akka.Streams sources of RecoverKV.</summary>
public static class RecoverKvSource
{
    /// <summary>
    /// Creates a source of the changes to a range of keys, each once and in revision order. Every materialization
    /// starts a watch, which ends when the stream is cancelled or fails. A slow stream loses nothing: further events
    /// wait in the nodes' key history.
    /// </summary>
    /// <param name="store">A store actor. Over the local one, the stream continues when nodes fail. Over that of a
    /// node, it fails when the connection to that node is lost.</param>
    /// <param name="range">The keys to watch. Use <see cref="KeyRange.Only"/> for a single key.</param>
    /// <param name="options">The first revision and the kinds of events. By default, puts and deletions from now
    /// on.</param>
    /// <returns>The source. Its materialized task completes when the watch is established, with the revision after
    /// which every change is reported.</returns>
    /// <remarks>
    /// The stream fails with <see cref="CompactedException"/> if the next revision has been compacted, with
    /// <see cref="InvalidRequestException"/> if the range or the revision is invalid, and with
    /// <see cref="NotDoneException"/> if the store actor refuses the watch or terminates.
    /// </remarks>
    public static Source<WatchEvent, Task<long>> Watch(IActorRef store, KeyRange range, WatchOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        return Source.FromGraph(new WatchStage(store, new Watch(range) { Options = options ?? new() }));
    }
}

using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// R13 Last revision: compaction keeps the changes of the revision that it compacts to. If a large deletion is the last
// write, the deleted values would stay in memory and in every checkpoint until the next write. The sequencer therefore
// adds a revision that leaves all keys as they are, and compacts to that one.
public sealed partial class ReplicaCore
{
    // A smaller last revision is kept, so that an idle cluster normally stays at its revision.
    private const long LargeRevisionBytes = 4 * 1024 * 1024;

    // Time for watchers to receive the revision.
    private static readonly TimeSpan LargeRevisionGrace = TimeSpan.FromSeconds(10);

    private (long Revision, TimeSpan Since) _largeRevision;

    private void CompactLargeLastRevision(Leading leading)
    {
        var revision = _state.Revision;
        if (IsPaused || _state.Compacted != revision || _state.History.KeptBytes < LargeRevisionBytes) return;
        if (_largeRevision.Revision != revision) _largeRevision = (revision, _now);
        if (_now - _largeRevision.Since < LargeRevisionGrace) return;
        _largeRevision.Since = _now;
        Enqueue(leading, EmptyRevision.Request(++_upkeeps));
        Propose(leading, new Compact(revision + 1));
    }
}

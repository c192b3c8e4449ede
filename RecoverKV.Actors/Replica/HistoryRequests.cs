using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>R13: completes a page of the key history from the history files. The core has authorized the request, and
/// has answered it from memory. Only the replica's actor uses it, and hands back each <see cref="Step"/>.</summary>
internal sealed class HistoryRequests(
    ReplicaCore core, DiskHistory history, IActorRef self, Action<ICaller, ScanReply> send, CancellationToken stop)
{
    // Each holds a page from memory.
    private const int MaxWaiting = 16;

    private readonly HashSet<(ICaller Caller, long Id)> _waiting = [];

    /// <summary>What follows a read of the disk.</summary>
    public sealed record Step(Action Run);

    public void Serve(ICaller caller, ScanRequest request, ScanReply reply)
    {
        var (query, page) = (request.History!, reply.History!);
        if (!history.IsInUse) Send(caller, query, reply, page);
        else if (!OlderPage.IsNeeded(query, page) && history.Figures is var reach)
            Send(caller, query, reply, page.Reaching(reach.Revision, reach.Time));
        else if (_waiting.Count == MaxWaiting) send(caller, Busy(request.Id));
        // A client repeats a request that takes long.
        else if (_waiting.Add((caller, request.Id)))
        {
            var older = new OlderPage(request.Range.Detach(), query, page, reply.Revision, core.Options.AnswerBytes);
            Read(older.Read, () =>
            {
                if (older.ReadMemory(core.State)) Read(older.ReadLater, Finish);
                else Finish();
            });

            void Read(Action<IReadOnlyList<HistoryFile>, CancellationToken> read, Action then) =>
                ReadAsync(read).PipeTo(self, success: () => new Step(then), failure: e => new Step(() => Fail(e)));

            void Finish()
            {
                _waiting.Remove((caller, request.Id));
                if (older.Lost is { } lost) history.Lose(lost);
                if (older.Result() is { } result) Send(caller, query, reply, result);
                else send(caller, Busy(request.Id));
            }

            void Fail(Exception cause)
            {
                _waiting.Remove((caller, request.Id));
                if (cause.GetBaseException() is not OperationCanceledException) history.Lose(LossIn(cause));
                send(caller, Busy(request.Id));
            }
        }
    }

    private static HistoryLostException LossIn(Exception cause) =>
        cause as HistoryLostException ?? cause.InnerException as HistoryLostException
        ?? throw new InvalidOperationException("reading the history files has failed", cause);

    private static ScanReply Busy(long id) => new(id, ReadStatus.Busy, [], default);

    private async Task ReadAsync(Action<IReadOnlyList<HistoryFile>, CancellationToken> read)
    {
        await history.Fit().ConfigureAwait(false);
        await history.Disk.Readers.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            await OwnThread.Run(() => read(history.Files, stop)).ConfigureAwait(false);
        }
        finally
        {
            history.Disk.Readers.Release();
        }
    }

    private void Send(ICaller caller, HistoryQuery query, ScanReply reply, HistoryPage page)
    {
        var (state, options) = (core.State, core.Options);
        // A compaction leaves three quarters of the history in memory, and an eviction all files but one.
        var bytes = Math.Max(
            core.IsDiskFull ? 0 : options.HistoryBytes / 3, history.Limit / 4 * 3 - HistoryBlocks.BlockBytes);
        var since = state.History.BytesAfter(query.After)
            + (query.After < state.Compacted ? history.BytesAfter(query.After) + history.HeldBytes : 0);
        var time = options.HistoryTime;
        var seconds = time == TimeSpan.MaxValue ? 0 : (long)Math.Ceiling(time.TotalSeconds);
        var room = new UndoRoom(bytes, seconds) { IsOutgrown = since > bytes, FreeBytes = core.Space.FreeBytes };
        send(caller, reply with { History = page with { Room = room } });
    }
}

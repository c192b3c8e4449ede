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

    private readonly Dictionary<(ICaller Caller, long Id), CancellationTokenSource> _waiting = [];

    /// <summary>What follows a read of the disk.</summary>
    public sealed record Step(Action Run);

    public void Serve(ICaller caller, ScanRequest request, ScanReply reply)
    {
        var (query, page) = (request.History!, reply.History!);
        if (!history.IsInUse) Send(caller, query, reply, page);
        else if (!OlderPage.IsNeeded(query, page)) SendAsItIs(caller, query, reply);
        else if (query.Question == HistoryQuestion.Window)
            history.Fit().PipeTo(self, success: () => new Step(() => SendAsItIs(caller, query, reply)));
        // A client repeats a request that takes long.
        else if (!_waiting.ContainsKey((caller, request.Id))) Read(caller, request, reply);
    }

    /// <summary>Stops the reads of a client that has disconnected.</summary>
    public void Cancel(ICaller caller)
    {
        foreach (var (request, reading) in _waiting)
            if (request.Caller == caller) reading.Cancel();
    }

    private static ScanReply Busy(long id) => new(id, ReadStatus.Busy, [], default);

    private void SendAsItIs(ICaller caller, HistoryQuery query, ScanReply reply)
    {
        var reach = history.Figures;
        Send(caller, query, reply, reply.History!.Reaching(reach.Revision, reach.Time));
    }

    private void Read(ICaller caller, ScanRequest request, ScanReply reply)
    {
        if (_waiting.Count == MaxWaiting)
        {
            send(caller, Busy(request.Id));
            return;
        }

        var reading = _waiting[(caller, request.Id)] = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var older = new OlderPage(
            request.Range.Detach(), request.History!, reply.History!, reply.Revision, core.Options.AnswerBytes);
        Run(older.Read, () =>
        {
            if (older.ReadMemory(core.State)) Run(older.ReadLater, () => End(older.Result(), older.Lost));
            else End(older.Result(), older.Lost);
        });

        void Run(Action<IReadOnlyList<HistoryFile>, CancellationToken> read, Action then) =>
            ReadAsync(read, reading.Token).PipeTo(
                self, success: () => new Step(then),
                failure: e => new Step(() => End(null, (e as AggregateException)?.InnerException ?? e)));

        void End(HistoryPage? page, Exception? failure)
        {
            _waiting.Remove((caller, request.Id));
            reading.Dispose();
            if (failure is not (null or OperationCanceledException)) history.ReadFailed(failure);
            if (page is null) send(caller, Busy(request.Id));
            else Send(caller, request.History!, reply, page);
        }
    }

    private async Task ReadAsync(Action<IReadOnlyList<HistoryFile>, CancellationToken> read, CancellationToken end)
    {
        await history.Fit().ConfigureAwait(false);
        await history.Disk.Readers.WaitAsync(end).ConfigureAwait(false);
        try
        {
            await OwnThread.Run(() => read(history.Files, end)).ConfigureAwait(false);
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

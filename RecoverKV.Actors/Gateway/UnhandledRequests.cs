using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>Counts the requests that a port has read and that wait in mailboxes, and stops the reading while they take
/// too much. A marker follows them through those mailboxes. Only the port's strand uses it.</summary>
/// <param name="budget">The memory for requests.</param>
/// <param name="markAsync">Sends a marker, and completes when all earlier requests have been taken.</param>
internal sealed class UnhandledRequests(ByteBudget budget, Func<Task> markAsync)
{
    // Less than this needs no marker and no budget.
    private const int MarkedBytes = 512 * 1024;

    // Other clients' requests wait behind these.
    private const int MaxBytes = 4 * 1024 * 1024;

    // Each resumed connection passes on a request, however large it is.
    private const int ResumedAtOnce = 32;

    private readonly Queue<TaskCompletionSource> _paused = new();
    private bool _isResuming;
    private Task _handled = Task.CompletedTask;

    // The weights also count the pages that the requests ask for, which take time to build.
    private (long Bytes, long Weight) _unmarked;
    private long _marked;

    /// <summary>What a connection must wait for before its next request; null if it need not wait.</summary>
    public Task? Pause
    {
        get
        {
            if (_handled.IsCompleted || Volatile.Read(ref _marked) <= MaxBytes && budget.Free > 0) return null;
            var turn = new TaskCompletionSource();
            lock (_paused)
            {
                _paused.Enqueue(turn);
                if (_isResuming) return turn.Task;
                _isResuming = true;
            }

            _ = ResumeAsync(_handled);
            return turn.Task;
        }
    }

    /// <summary>Counts a request that has been passed on.</summary>
    /// <param name="length">The length of its frame.</param>
    /// <param name="items">The size of the page that it asks for.</param>
    public void Add(int length, int items = 0)
    {
        var bytes = 512 + 4L * length;
        _unmarked = (_unmarked.Bytes + bytes, _unmarked.Weight + bytes + 32 * items);
        if (_unmarked.Weight < MarkedBytes) return;
        (_handled, _unmarked) = (HoldAsync(_unmarked.Bytes, _unmarked.Weight), default);
    }

    // A few at a time, in their order, so that the requests of the fronts wait behind few of theirs.
    private async Task ResumeAsync(Task handled)
    {
        for (; ; handled = markAsync())
        {
            await handled.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var turns = new List<TaskCompletionSource>();
            bool hasMore;
            lock (_paused)
            {
                while (turns.Count < ResumedAtOnce && _paused.TryDequeue(out var turn)) turns.Add(turn);
                hasMore = _isResuming = _paused.Count > 0;
            }

            foreach (var turn in turns) turn.SetResult();
            if (!hasMore) return;
        }
    }

    private async Task HoldAsync(long bytes, long weight)
    {
        budget.Add(bytes);
        Interlocked.Add(ref _marked, weight);
        await markAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _marked, -weight);
        budget.Return(bytes);
    }
}

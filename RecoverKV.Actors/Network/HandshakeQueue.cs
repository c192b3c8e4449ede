using RecoverKV.Actors.Threading;

namespace RecoverKV.Actors.Network;

/// <summary>
/// Starts TLS handshakes one at a time, each after the work that is already queued on the thread pool. A crowd of
/// reconnecting clients would otherwise delay heartbeats and each other, time out together, and try again. The newest
/// goes first, because its client is still waiting. A slow client holds nobody up. Thread-safe.
/// </summary>
/// <param name="schedule">Runs an action after the work that is already queued.</param>
internal sealed class HandshakeQueue(Action<Action> schedule)
{
    private static readonly HandshakeQueue OfPool =
        new(static next => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), next, preferLocal: false));

    private readonly LinkedList<TaskCompletionSource> _waiting = [];
    private bool _isScheduled;

    /// <summary>A node with threads of its own does not wait for the thread pool.</summary>
    public static Task WaitForPoolAsync(CancellationToken cancellation) =>
        NodeThreads.Loop is null ? OfPool.WaitAsync(cancellation) : Task.CompletedTask;

    /// <summary>The turn lasts until the caller next waits for something.</summary>
    public async Task WaitAsync(CancellationToken cancellation)
    {
        var turn = new LinkedListNode<TaskCompletionSource>(new());
        lock (_waiting)
        {
            _waiting.AddLast(turn);
            if (!_isScheduled) schedule(StartNext);
            _isScheduled = true;
        }

        try
        {
            await turn.Value.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            lock (_waiting) turn.List?.Remove(turn);
        }
    }

    private void StartNext()
    {
        TaskCompletionSource? turn;
        lock (_waiting)
        {
            turn = _waiting.Last?.Value;
            _isScheduled = turn is not null;
            if (turn is null) return;
            _waiting.RemoveLast();
        }

        turn.SetResult();
        schedule(StartNext);
    }
}

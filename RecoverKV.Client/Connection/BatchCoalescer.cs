namespace RecoverKV.Client.Connection;

/// <summary>
/// Keeps callers that were answered together in one batch. They return with their next calls within microseconds, and
/// the first would otherwise be sent alone while the others wait for its response. Sending is deferred until as many
/// calls have arrived as were answered, or no more arrive. It uses no timer: the check runs after the work that is
/// already queued in the thread pool.
/// </summary>
/// <param name="gate">The lock of the pipeline.</param>
/// <param name="waiting">Returns the number of calls that wait to be sent.</param>
/// <param name="send">Sends them. It is called without the lock.</param>
/// <param name="later">Queues an item in the thread pool.</param>
internal sealed class BatchCoalescer(Lock gate, Func<int> waiting, Action send, Action<IThreadPoolWorkItem> later)
    : IThreadPoolWorkItem
{
    private int _expected;
    private int _seen;

    /// <summary>Whether calls that come now are sent later, together. Under the lock.</summary>
    internal bool Holds => _expected > 0 && waiting() < _expected;

    /// <summary>So many calls are about to be answered: if more than one, what comes is held. Under the lock.</summary>
    /// <returns>Whether <see cref="Begin"/> must follow, once they are answered.</returns>
    internal bool Expect(int calls)
    {
        if (calls <= 1) return false;
        var begun = _expected > 0;
        _expected = waiting() + calls;
        _seen = -1;
        return !begun;
    }

    /// <summary>The calls are answered; from now on it is looked who comes back, and in the end all are sent.</summary>
    internal void Begin() => later(this);

    /// <inheritdoc/>
    public void Execute()
    {
        lock (gate)
        {
            var now = waiting();
            if (now > _seen && now < _expected)
            {
                _seen = now;
                later(this);
                return;
            }

            _expected = 0;
        }

        send();
    }
}

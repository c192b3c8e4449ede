namespace RecoverKV.Client.Threading;

/// <summary>
/// Hands the items of an asynchronous iterator of the client to its caller. The iterator yields batches, so that only
/// the step from one batch to the next is a <see cref="ClientCall"/>.
/// </summary>
/// <param name="batches">The iterator.</param>
/// <param name="cancellation">The token that the iterator was created with.</param>
internal sealed class BatchedEnumerable<T>(IAsyncEnumerable<IEnumerable<T>> batches, CancellationToken cancellation)
    : IAsyncEnumerable<T>
{
    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        new Enumerator(batches.GetAsyncEnumerator(cancellationToken), cancellation, cancellationToken);

    private sealed class Enumerator(
        IAsyncEnumerator<IEnumerable<T>> batches, CancellationToken first, CancellationToken second)
        : IAsyncEnumerator<T>
    {
        private IEnumerator<T>? _items;

        public T Current { get; private set; } = default!;

        private bool IsCancelled => first.IsCancellationRequested || second.IsCancellationRequested;

        public ValueTask<bool> MoveNextAsync()
        {
            if (!NextItem()) return EnumeratorStep.ToValueTaskOfBool(ClientCall.Start(NextBatchAsync));
            return IsCancelled ? EnumeratorStep.ToValueTaskOfBool(ClientCall.Start(CancelAsync)) : new(true);
        }

        public ValueTask DisposeAsync() => EnumeratorStep.ToValueTask(ClientCall.Start(EndAsync));

        private bool NextItem()
        {
            if (_items?.MoveNext() is not true) return false;
            Current = _items.Current;
            return true;
        }

        private async Task<bool> NextBatchAsync()
        {
            _items = null;
            while (await batches.MoveNextAsync().ConfigureAwait(false))
            {
                _items = batches.Current.GetEnumerator();
                if (NextItem()) return !IsCancelled || await CancelAsync().ConfigureAwait(false);
            }

            return false;
        }

        private async Task<bool> CancelAsync()
        {
            await EndAsync().ConfigureAwait(false);
            throw new OperationCanceledException(first.IsCancellationRequested ? first : second);
        }

        private async Task<bool> EndAsync()
        {
            _items = null;
            await batches.DisposeAsync().ConfigureAwait(false);
            return true;
        }
    }
}

namespace RecoverKV.Client;

// Watches: notifications of changes.
public sealed partial class RecoverKvClient
{
    /// <summary>
    /// Watches a range of keys. Yields every change exactly once and in revision order, even when nodes fail or
    /// restart. The watch runs until the enumeration ends.
    /// </summary>
    /// <param name="range">The keys to watch. Use <see cref="KeyRange.Only"/> for a single key.</param>
    /// <param name="options">The first revision and the kinds of events. By default, the watch reports puts and
    /// deletions from now on.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <exception cref="CompactedException">Thrown by the enumeration: the revision at which the watch should start or
    /// resume has been compacted. Read the range again and watch from there.</exception>
    /// <exception cref="NotDoneException">Thrown by the enumeration: the client was closed, or the nodes now belong to
    /// a different cluster.</exception>
    /// <exception cref="AccessDeniedException">Thrown by the enumeration: the user may not read the range, or may no
    /// longer do so.</exception>
    /// <exception cref="InvalidRequestException">The range or the revision is invalid.</exception>
    /// <remarks>
    /// <para>The watch starts when the enumeration starts. To read a range and then follow its changes, start at the
    /// revision after that of the read. To know when a watch without a start revision is established, set
    /// <see cref="WatchOptions.Progress"/>.</para>
    /// <para>The events of one revision are delivered together. A watch has no deadline: while no node can serve it, it
    /// yields nothing. Events that the application has not consumed are buffered in the client up to a few MiB; the
    /// rest stay in the nodes' key history.</para>
    /// </remarks>
    public IAsyncEnumerable<WatchEvent> WatchAsync(
        KeyRange range, WatchOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new WatchOptions();
        if (options.FromRevision < 0) throw Limits.NoRevision(options.FromRevision);
        if (Limits.Broken(range, View) is { } broken) throw Refuse(broken);
        return _core.Watches.EventsAsync(range, options, cancellationToken);
    }
}

using System.Runtime.CompilerServices;
using System.Text;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reads;
using RecoverKV.Client.Threading;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client;

/// <summary>
/// A client of a RecoverKV cluster. One instance is enough for a whole process: it is thread-safe, batches concurrent
/// calls into few messages, discovers all nodes from any one of them, and fails over and reconnects automatically.
/// </summary>
/// <remarks>
/// <para>Every call completes within <see cref="RecoverKvClientOptions.Deadline"/>. It returns its result or throws
/// <see cref="NotDoneException"/> (not applied: nothing was changed), <see cref="OutcomeUnknownException"/> (the write
/// may or may not have been applied) or <see cref="InvalidRequestException"/> (the request exceeds a limit). The client
/// retries a write until it gets a response, and the write still takes effect at most once. Only calls that wait for
/// other clients have no deadline: watches, locks, elections and barriers.</para>
/// <para>A client stays bound to the cluster that it first connected to. If a majority of the nodes later belongs to a
/// different cluster, for example after a cluster was recreated at the same addresses, calls throw a
/// <see cref="NotDoneException"/> that says so, and you must create a new client.</para>
/// <para>Calls make progress and meet their deadlines even if the application's thread pool is exhausted. The client
/// has one background thread, which ends when the client is disposed. Your continuations never run on it.</para>
/// <para>Cancelling a call stops the wait. It does not stop a write that is already in flight, which may still be
/// applied.</para>
/// <para>Concurrent calls are not ordered relative to each other. Do not modify the memory of keys, values and lists
/// until the call has completed.</para>
/// </remarks>
public sealed partial class RecoverKvClient : IRecoverKvClient, IAsyncDisposable
{
    /// <summary>Discovers the cluster and connects to it.</summary>
    /// <param name="contactPoints">One or more nodes, each as <c>host:port</c>. One running node is enough.</param>
    /// <param name="options">Timeouts, TLS settings and credentials, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the attempt to connect.</param>
    /// <returns>The connected client.</returns>
    /// <exception cref="ArgumentException">A contact point or an option is invalid.</exception>
    /// <exception cref="NotDoneException">No node answered within
    /// <see cref="RecoverKvClientOptions.ConnectTimeout"/>.</exception>
    /// <exception cref="AuthenticationFailedException">A node refused the user or the password.</exception>
    public static Task<RecoverKvClient> ConnectAsync(
        IEnumerable<string> contactPoints, RecoverKvClientOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        options ??= new RecoverKvClientOptions();
        var points = ContactPoint.ParseAll(contactPoints);
        options.Validate(points);
        return ClientCall.Run(() => FindClusterAsync(points, options, cancellationToken));
    }

    /// <summary>Discovers the cluster and connects to it.</summary>
    /// <param name="endpoints">One or more nodes, separated by commas, each as <c>host:port</c> or as a host with the
    /// default port 4051. One running node is enough. Settings may follow, which makes it a connection string:
    /// <c>kv1,kv2;Space=shop;User=app;Password=secret;Tls.Authority=ca.pem</c>.</param>
    /// <param name="options">Timeouts, TLS settings and credentials, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the attempt to connect.</param>
    /// <returns>The connected client.</returns>
    /// <exception cref="ArgumentException">The string or an option is invalid, or they contradict.</exception>
    /// <exception cref="NotDoneException">No node answered within
    /// <see cref="RecoverKvClientOptions.ConnectTimeout"/>.</exception>
    /// <exception cref="AuthenticationFailedException">A node refused the user or the password.</exception>
    [OverloadResolutionPriority(-1)]
    public static Task<RecoverKvClient> ConnectAsync(
        string endpoints, RecoverKvClientOptions? options = null, CancellationToken cancellationToken = default)
    {
        var (points, all) = ConnectionStrings.Parse(endpoints, options);
        return ConnectAsync(points, all, cancellationToken);
    }

    /// <summary>Stores a value and returns the previous version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Previous"/> has the version that was
    /// replaced.</returns>
    public Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        WriteWithPreviousAsync([new(OperationKind.Put, key, value)], cancellationToken);

    /// <summary>Stores a value and optionally returns the previous version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    public Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, bool returnPrevious, CancellationToken cancellationToken = default) =>
        WriteAllAsync([new(OperationKind.Put, key, value)], returnPrevious, cancellationToken);

    /// <summary>Stores a string and returns the previous version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Previous"/> has the version that was
    /// replaced.</returns>
    public Task<WriteResult> PutAsync(Key key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>Stores a string and optionally returns the previous version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    public Task<WriteResult> PutAsync(
        Key key, string value, bool returnPrevious, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), returnPrevious, cancellationToken);

    /// <summary>Stores a value if the key does not exist.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was stored. In
    /// either case, <see cref="WriteResult.Previous"/> has the version that the key had.</returns>
    public Task<WriteResult> PutIfAbsentAsync(
        Key key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, value, 0, cancellationToken);

    /// <summary>Stores a string if the key does not exist.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was stored. In
    /// either case, <see cref="WriteResult.Previous"/> has the version that the key had.</returns>
    public Task<WriteResult> PutIfAbsentAsync(Key key, string value, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, value, 0, cancellationToken);

    /// <summary>Stores a value if the key does not exist, and optionally returns the existing version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was
    /// stored.</returns>
    public Task<WriteResult> PutIfAbsentAsync(
        Key key, ReadOnlyMemory<byte> value, bool returnPrevious, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, value, 0, returnPrevious, cancellationToken);

    /// <summary>Stores a string if the key does not exist, and optionally returns the existing version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was
    /// stored.</returns>
    public Task<WriteResult> PutIfAbsentAsync(
        Key key, string value, bool returnPrevious, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, value, 0, returnPrevious, cancellationToken);

    /// <summary>Deletes a key and returns its last version. Deleting an absent key has no effect.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Previous"/> has the deleted version, or null if the key
    /// was absent.</returns>
    public Task<WriteResult> DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        WriteWithPreviousAsync([new(OperationKind.Delete, key, default)], cancellationToken);

    /// <summary>Deletes a key and optionally returns its last version. Deleting an absent key has no effect.</summary>
    /// <param name="key">The key.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    public Task<WriteResult> DeleteAsync(
        Key key, bool returnPrevious, CancellationToken cancellationToken = default) =>
        WriteAllAsync([new(OperationKind.Delete, key, default)], returnPrevious, cancellationToken);

    /// <summary>Stores a value if the key still has the expected version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="expectedUid">The uid of the version that the key must have, or 0 if the key must be absent.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was stored. In
    /// either case, <see cref="WriteResult.Previous"/> has the version that the key had.</returns>
    public Task<WriteResult> CompareAndSetAsync(
        Key key, ReadOnlyMemory<byte> value, long expectedUid, CancellationToken cancellationToken = default) =>
        WriteWithPreviousAsync([new(OperationKind.Put, key, value, expectedUid)], cancellationToken);

    /// <summary>
    /// Stores a value if the key still has the expected version. Optionally returns the version that the key had,
    /// whether or not it was the expected one.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="expectedUid">The uid of the version that the key must have, or 0 if the key must be absent.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was
    /// stored.</returns>
    public Task<WriteResult> CompareAndSetAsync(
        Key key, ReadOnlyMemory<byte> value, long expectedUid, bool returnPrevious,
        CancellationToken cancellationToken = default) =>
        WriteAllAsync([new(OperationKind.Put, key, value, expectedUid)], returnPrevious, cancellationToken);

    /// <summary>
    /// Stores a string if the key still has the expected version. Optionally returns the version that the key had,
    /// whether or not it was the expected one.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="expectedUid">The uid of the version that the key must have, or 0 if the key must be absent.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was
    /// stored.</returns>
    public Task<WriteResult> CompareAndSetAsync(
        Key key, string value, long expectedUid, bool returnPrevious, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, Encoding.UTF8.GetBytes(value), expectedUid, returnPrevious, cancellationToken);

    /// <summary>Stores a string if the key still has the expected version.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="expectedUid">The uid of the version that the key must have, or 0 if the key must be absent.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Applied"/> tells whether the value was stored. In
    /// either case, <see cref="WriteResult.Previous"/> has the version that the key had.</returns>
    public Task<WriteResult> CompareAndSetAsync(
        Key key, string value, long expectedUid, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, Encoding.UTF8.GetBytes(value), expectedUid, cancellationToken);

    /// <summary>
    /// Applies several operations as one atomic write. Either all of them take effect at the same point in the order of
    /// writes or, if a condition fails, none does.
    /// </summary>
    /// <param name="operations">At most <see cref="ClientLimits.Operations"/> operations. Together they may take up to
    /// half of the nodes' <c>recoverkv.frame-size</c>.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    /// <returns>The result of the write. <see cref="WriteResult.Previous"/> has the version that each key had before
    /// it.</returns>
    public Task<WriteResult> WriteAsync(
        IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(operations);
        return WriteWithPreviousAsync([.. operations], cancellationToken);
    }

    /// <summary>
    /// Applies several operations as one atomic write. Either all of them take effect at the same point in the order of
    /// writes or, if a condition fails, none does. Optionally returns the version that each key had before the write.
    /// </summary>
    /// <param name="operations">At most <see cref="ClientLimits.Operations"/> operations. Together they may take up to
    /// half of the nodes' <c>recoverkv.frame-size</c>.</param>
    /// <param name="returnPrevious">Whether to fill <see cref="WriteResult.Previous"/>. False saves the nodes a look-up
    /// and the network the transfer of the previous value.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that has been sent may still be applied.</param>
    public Task<WriteResult> WriteAsync(
        IReadOnlyList<WriteOperation> operations, bool returnPrevious, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(operations);
        return WriteAllAsync([.. operations], returnPrevious, cancellationToken);
    }

    private Task<WriteResult> WriteAllAsync(
        WriteOperation[] operations, bool returnPrevious, CancellationToken cancellationToken,
        Func<WriteResult, Task<WriteResult>>? fillPrevious = null) =>
        _telemetry.Start(operations).Track(
            SubmitAsync(new Write(operations, returnPrevious), Deadline, cancellationToken, fillPrevious));

    // The pipeline's task is made for the application. If the client itself awaits it, it must continue on the loop.
    private Task<WriteResult> ForCaller(Task<WriteResult> write) =>
        ClientCall.IsNested ? Loop.ResumeAfterAsync(write) : write;

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="consistency">The consistency level of the read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The result of the read. Its <see cref="GetResult.Version"/> is null if the key does not
    /// exist.</returns>
    public Task<GetResult> GetAsync(
        Key key, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        _telemetry.Start("get").Track(
            ReadAsync([key], consistency, static answer => Result(answer, 0), cancellationToken));

    /// <summary>Reads a key with linearizable consistency.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The result of the read. <see cref="GetResult.Exists"/> tells whether the key exists.</returns>
    // Without the lower priority, GetAsync(key, default) would be ambiguous.
    [OverloadResolutionPriority(-1)]
    public Task<GetResult> GetAsync(Key key, CancellationToken cancellationToken) =>
        GetAsync(key, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>
    /// Reads a key from any node, also without a quorum. <see cref="GetResult.Age"/> is an upper bound on the age of
    /// the result.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task<GetResult> GetStaleAsync(Key key, CancellationToken cancellationToken = default) =>
        GetAsync(key, ReadConsistency.Stale, cancellationToken);

    /// <summary>Reads several keys as a consistent snapshot, at one point in the order of writes.</summary>
    /// <param name="keys">At most <see cref="ClientLimits.KeysOfRead"/> keys. Their values together must fit into one
    /// message.</param>
    /// <param name="consistency">The consistency level of the read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>One result for each key, in the same order.</returns>
    public Task<IReadOnlyList<GetResult>> GetManyAsync(
        IReadOnlyList<Key> keys, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (keys.Count == 0) return Task.FromResult<IReadOnlyList<GetResult>>([]);
        // The list is its caller's again when the wait is cancelled, though the question may be asked again.
        return _telemetry.Start("get_many").Track(ReadAsync([.. keys], consistency, Results, cancellationToken));
    }

    /// <summary>Enumerates the keys of a range with their versions, in ascending or descending byte order.</summary>
    /// <param name="options">The range, direction and consistency level. By default, all keys are read in ascending
    /// order with linearizable consistency.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <exception cref="ArgumentOutOfRangeException">The consistency level is <see cref="ReadConsistency.Available"/>,
    /// or the limit or the revision is negative.</exception>
    /// <exception cref="ArgumentException"><see cref="ScanOptions.Node"/> is set for a scan that is not
    /// stale.</exception>
    /// <remarks>
    /// The scan reads page by page, and all pages show one revision. If that revision is compacted before the last page
    /// is read, the enumeration throws <see cref="CompactedException"/>. See
    /// <see cref="ScanOptions.AllowMixedRevisions"/>.
    /// </remarks>
    public IAsyncEnumerable<ScanItem> ScanAsync(
        ScanOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new ScanOptions();
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            (int)options.Consistency, (int)ReadConsistency.Stale, nameof(options));
        if (options.Limit is { } limit) ArgumentOutOfRangeException.ThrowIfNegative(limit, nameof(options));
        ArgumentOutOfRangeException.ThrowIfNegative(options.Revision, nameof(options));
        if (options.Node is not null && options.Consistency != ReadConsistency.Stale)
            throw new ArgumentException("ScanOptions.Node requires ReadConsistency.Stale.", nameof(options));
        var scan = new Scan(() => NewPages(options.Node), options, Loop);
        return new BatchedEnumerable<ScanItem>(
            _telemetry.Track("scan", scan.PagesAsync(cancellationToken)), cancellationToken);
    }

    /// <summary>
    /// Enumerates the keys of a range with their values, in ascending byte order and with linearizable consistency.
    /// </summary>
    /// <param name="range">The keys to read, such as <c>KeyRange.Prefix("user/")</c>.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <remarks><inheritdoc cref="ScanAsync(ScanOptions, CancellationToken)" path="/remarks/node()"/></remarks>
    [OverloadResolutionPriority(-1)]
    public IAsyncEnumerable<ScanItem> ScanAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        ScanAsync(new ScanOptions { Range = range }, cancellationToken);

    /// <summary>Enumerates all keys with their versions, in ascending byte order.</summary>
    /// <param name="consistency">The consistency level of each page.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <exception cref="ArgumentOutOfRangeException">The consistency level is
    /// <see cref="ReadConsistency.Available"/>.</exception>
    /// <remarks>
    /// The scan reads page by page, and all pages show one revision. If that revision is compacted before the last page
    /// is read, the enumeration throws <see cref="CompactedException"/>. See
    /// <see cref="ScanOptions.AllowMixedRevisions"/>.
    /// </remarks>
    // Without the lower priority, ScanAsync(default) and ScanAsync(new() { ... }) would be ambiguous.
    [OverloadResolutionPriority(-1)]
    public IAsyncEnumerable<ScanItem> ScanAsync(
        ReadConsistency consistency, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            (int)consistency, (int)ReadConsistency.Stale, nameof(consistency));
        return ScanAsync(new ScanOptions { Consistency = consistency }, cancellationToken);
    }

    /// <summary>
    /// Gets the status that each node reports: first the members, then the learners. A node that does not respond is
    /// listed as <see cref="NodeMode.Dead"/>.
    /// </summary>
    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        RunAsync("status", () => Admin.StatusAsync(cancellationToken));

    /// <summary>
    /// Makes a node write a checkpoint (snapshot) of its current state, so that its next start replays little of the
    /// journal. Nodes also write checkpoints automatically.
    /// </summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the checkpoint.</param>
    /// <returns>A human-readable description of the checkpoint.</returns>
    /// <exception cref="NotDoneException">The node cannot write a checkpoint, or did not finish within 30 times
    /// <see cref="RecoverKvClientOptions.Deadline"/>.</exception>
    public Task<string> CheckpointAsync(string node, CancellationToken cancellationToken = default) =>
        CheckpointAsync(node, CheckpointPurpose.Save, cancellationToken);

    internal Task<string> CheckpointAsync(string node, CheckpointPurpose purpose, CancellationToken cancellation) =>
        RunAsync("checkpoint", () => Admin.CheckpointAsync(node, purpose, cancellation));

    /// <inheritdoc cref="Connection.Administration.StatusAtOtherContactsAsync"/>
    internal Task<IEnumerable<NodeStatus>> StatusAtOtherContactsAsync(CancellationToken cancellation) =>
        ClientCall.Run(() => Admin.StatusAtOtherContactsAsync(cancellation));

    /// <inheritdoc cref="Connection.Administration.StatusAtAsync"/>
    internal Task<NodeStatus?> StatusAtAsync(string address, CancellationToken cancellation) =>
        ClientCall.Run(() => Admin.StatusAtAsync(address, cancellation));

    /// <inheritdoc cref="Connection.Administration.StatusOfMembersAsync"/>
    internal Task<ClusterStatus> StatusOfMembersAsync(CancellationToken cancellation) =>
        ClientCall.Run(() => Admin.StatusOfMembersAsync(cancellation));

    /// <inheritdoc cref="Connection.Administration.LedStatusAsync"/>
    internal Task<ClusterStatus> LedStatusAsync(CancellationToken cancellation) =>
        ClientCall.Run(() => Admin.LedStatusAsync(cancellation));

    /// <summary>A part of a node's checkpoint, for a backup; null if it does not answer.</summary>
    internal Task<BackupPart?> BackupPartAsync(
        string node, long at, ReadOnlyMemory<byte> after, CancellationToken cancellation, int maxBytes = 0) =>
        ClientCall.Run(() => Admin.BackupPartAsync(node, at, after, maxBytes, cancellation));

    /// <summary>
    /// Stops a node. Intended for tests: the node refuses unless it runs with <c>recoverkv.chaos = on</c>.
    /// </summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="clean">If true, the node shuts down gracefully. If false, its process exits at once, as with
    /// <c>kill -9</c>, and the call completes when the node no longer responds or has restarted.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task StopNodeAsync(string node, bool clean = true, CancellationToken cancellationToken = default) =>
        ClientCall.Run(() => Admin.StopAsync(node, clean, cancellationToken));

    /// <summary>
    /// Partitions a node from other nodes. Intended for tests: the node refuses unless it runs with <c>recoverkv.chaos
    /// = on</c>.
    /// </summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="reachable">The nodes that it can still reach, or null to restore all links.</param>
    /// <param name="healingOnly">If true, only the repair of gaps is restricted, and all other messages pass.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task PartitionAsync(
        string node, IReadOnlyList<string>? reachable, bool healingOnly = false,
        CancellationToken cancellationToken = default) =>
        ClientCall.Run(() => Admin.PartitionAsync(node, reachable, healingOnly, cancellationToken));

    /// <summary>Runs an asynchronous method of the client, with a span and a measurement of this name.</summary>
    private Task<T> RunAsync<T>(string operation, Func<Task<T>> method) =>
        _telemetry.Start(operation).Track(ClientCall.Run(method));

    private Task<T> ReadAsync<T>(
        Key[] keys, ReadConsistency consistency, Func<ReadAnswer, T> result, CancellationToken cancellation)
    {
        if (Limits.Broken(keys, consistency, View) is { } broken) return Task.FromException<T>(Refuse(broken));
        var read = new PendingRead<T>(keys, consistency, Deadline, result);
        read.CancelWith(cancellation);
        if (_core.Reads.Submit(read)) return read.Task;
        // Nobody gets the task.
        _ = read.Task.Exception;
        throw new ObjectDisposedException(typeof(RecoverKvClient).FullName);
    }

    /// <summary>A get whose value is a slice of its message, or of the replica in this process.</summary>
    internal Task<GetResult> GetSliceAsync(Key key, ReadConsistency consistency) => _telemetry.Start("get").Track(
        ReadAsync([key], consistency, static answer => Result(answer, answer.Versions[0]), default));

    private static GetResult Result(ReadAnswer answer, int index) => Result(answer, Detach.Of(answer.Versions[index]));

    private static GetResult Result(ReadAnswer answer, Contracts.Version? version) => new(
        version,
        answer.AgeMilliseconds < 0 ? null : TimeSpan.FromMilliseconds(answer.AgeMilliseconds));

    private static readonly Func<ReadAnswer, IReadOnlyList<GetResult>> Results = static answer =>
        [.. Enumerable.Range(0, answer.Versions.Length).Select(i => Result(answer, i))];
}

using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Health;
using AkkaLease = Akka.Coordination.Lease;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>
/// An Akka.Coordination lease that is stored in RecoverKV, for cluster singletons, cluster sharding and the split-brain
/// resolver. It is one key whose value is the name of the owner. Get an instance from <see cref="LeaseProvider"/>. This
/// class is thread-safe, and runs its operations in the order of the calls.
/// </summary>
/// <remarks>
/// <para>The lease belongs to this instance and not to the owner's name. A restarted process with the same name waits
/// until its predecessor's lease is released or expires, because the predecessor may still be running.</para>
/// <para>A holder that cannot renew the lease loses it after 90% of <c>heartbeat-timeout</c>. The nodes give it to
/// another owner only after the whole <c>heartbeat-timeout</c>.</para>
/// </remarks>
public sealed class RecoverKvLease : AkkaLease
{
    /// <summary>The path of the lease's section in <see cref="DefaultConfig"/>.</summary>
    public const string ConfigPath = "akka.coordination.lease.recoverkv";

    private readonly LeaseStoreSettings _store;
    private readonly SharedClients _shared;
    private readonly ClientSource _client;
    private readonly PartState _state;
    private readonly ILoggingAdapter _log;

    // Completes when the latest operation has ended. The fields below are written by one operation at a time.
    private Task _latest = Task.CompletedTask;

    // The claim that may own the key in the store. It is kept until its revocation is confirmed.
    private LeaseClaim? _claim;

    // The claim that is known to have acquired the key, until it is released.
    private volatile LeaseClaim? _held;
    private Action<Exception>? _callback;
    private CancellationTokenRegistration _onLost;

    /// <summary>Creates the lease, which connects in the background. <see cref="LeaseProvider"/> calls this.</summary>
    /// <exception cref="ConfigurationException">A setting is missing or invalid.</exception>
    public RecoverKvLease(LeaseSettings settings, ExtendedActorSystem system) : base(settings)
    {
        _store = LeaseStoreSettings.Read(settings, system.Settings.Setup.Get<LeaseSecrets>().GetOrElse(new()));
        _shared = SharedClients.Of(system);
        _client = _shared.Get(_store.Endpoints, _store.Options);
        _state = _shared.StateOf("Akka lease", _client);
        _log = Logging.GetLogger(system, nameof(RecoverKvLease));
    }

    /// <summary>The section at <see cref="ConfigPath"/>, with <c>lease-class</c> and the default settings.</summary>
    public static Config DefaultConfig { get; } =
        ConfigurationFactory.FromResource<RecoverKvLease>("RecoverKV.Client.Akka.Coordination.lease.conf");

    /// <summary>Acquires the lease if it is free. Only a singleton manager waits briefly for a holder.</summary>
    /// <returns>True if this instance holds the lease, also if it already did. False if another one does.</returns>
    /// <exception cref="LeaseException">The outcome is unknown. Whatever the attempt has left in the store is removed
    /// as soon as the cluster responds.</exception>
    public override Task<bool> Acquire() => Acquire(null);

    /// <inheritdoc cref="Acquire()"/>
    /// <param name="leaseLostCallback">Called once if the lease is lost, but not if it is released. It replaces the
    /// callback of an earlier call.</param>
    public override Task<bool> Acquire(Action<Exception>? leaseLostCallback)
    {
        // In a hand-over, the previous release is still in flight, and Akka would ask again only seconds later.
        var wait = SingletonManager.IsCalling ? Settings.TimeoutSettings.OperationTimeout / 5 : TimeSpan.Zero;
        return Enqueue(
            "acquire", timeout => AcquireAsync(wait, timeout), afterwards: () => NotifyOfLoss(leaseLostCallback));
    }

    /// <summary>Releases the lease. If a singleton manager calls this, the lease is renewed until its singleton has
    /// stopped, and released then. With <c>expire-on-release</c>, other owners get it only when it expires.</summary>
    /// <returns>True, also if this instance did not hold the lease. Another holder is never affected.</returns>
    /// <exception cref="LeaseException">The outcome is unknown. The lease is no longer renewed, and is released as soon
    /// as the cluster responds.</exception>
    public override Task<bool> Release()
    {
        var release = Enqueue("release", ReleaseAsync, after: SingletonManager.SingletonStopped());
        _shared.KeepOpenFor(release, Settings.TimeoutSettings.OperationTimeout);
        return release;
    }

    /// <summary>Returns whether this instance certainly holds the lease. It does not contact the nodes.</summary>
    public override bool CheckLease() => _held is { IsValid: true };

    private async Task<bool> AcquireAsync(TimeSpan wait, CancellationToken timeout)
    {
        if (CheckLease()) return true;
        // The callback of a lost claim stays registered, because it may not have run yet.
        (_held, _callback, _onLost) = (null, null, default);
        await RevokeAsync(timeout).ConfigureAwait(false);

        // Owners that wait for the lease ask again and again. A read costs the cluster no write.
        var client = await _client.Current.WaitAsync(timeout).ConfigureAwait(false);
        var query = new RangeQuery { Range = KeyRange.Only(_store.Key), KeysOnly = true };
        var found = await client.RangeAsync(query, cancellationToken: timeout).ConfigureAwait(false);
        if (found.Items.Count > 0 && !await IsFreedAsync(client, wait, timeout).ConfigureAwait(false)) return false;

        var lease = await client.GrantLeaseAsync(Settings.TimeoutSettings.HeartbeatTimeout, cancellationToken: timeout)
            .ConfigureAwait(false);
        lease.RenewEvery(Settings.TimeoutSettings.HeartbeatInterval);
        var claim = _claim = new LeaseClaim(client, lease, _store.Key);
        try
        {
            if (!await claim.TryTakeAsync(Settings.OwnerName, timeout).ConfigureAwait(false)) return false;
            if (!claim.IsValid) throw new NotDoneException("The response arrived after heartbeat-timeout.");
            _held = claim;
            return true;
        }
        finally
        {
            if (_held is null) claim.Discard();
        }
    }

    private async Task<bool> IsFreedAsync(RecoverKvClient client, TimeSpan wait, CancellationToken timeout)
    {
        if (wait == TimeSpan.Zero) return false;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout);
        limit.CancelAfter(wait);
        try
        {
            await client.WaitForAbsenceAsync(_store.Key, limit.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task<bool> ReleaseAsync(CancellationToken timeout)
    {
        if (CheckLease()) _onLost.Unregister();
        (_held, _callback, _onLost) = (null, null, default);
        if (_store.ExpireOnRelease) _claim?.Abandon();
        else await RevokeAsync(timeout).ConfigureAwait(false);
        return true;
    }

    private async Task RevokeAsync(CancellationToken timeout)
    {
        if (_claim is null) return;
        _claim.Abandon();
        await _claim.RevokeAsync(timeout).ConfigureAwait(false);
        _claim = null;
    }

    private void NotifyOfLoss(Action<Exception>? newCallback)
    {
        if (_held is not { } held) return;
        // If the earlier callback has already run, only a new one remains to be called.
        if (_onLost != default && !_onLost.Unregister() && newCallback is null) return;
        var callback = _callback = newCallback ?? _callback;
        _onLost = held.Lost.UnsafeRegister(_ => ReportLoss(callback), null);
    }

    private void ReportLoss(Action<Exception>? callback)
    {
        var reason = new LeaseException(
            $"{Settings.OwnerName} has lost the lease \"{Settings.LeaseName}\": it could not be renewed in time, its "
            + "key was changed, or the actor system has terminated.");
        _state.Report(reason.Message);
        try
        {
            callback?.Invoke(reason);
            _log.Warning("{0}", reason.Message);
        }
        catch (Exception e)
        {
            _log.Error(e, "The callback for the loss of the lease \"{0}\" failed.", Settings.LeaseName);
        }
    }

    /// <summary>Runs an operation after all earlier ones, and within the operation timeout from now.</summary>
    /// <param name="verb">Names the operation in errors.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="afterwards">Runs once the returned task has its result, and before the next operation.</param>
    /// <param name="after">What the operation and its timeout wait for first.</param>
    private Task<bool> Enqueue(
        string verb, Func<CancellationToken, Task<bool>> operation, Action? afterwards = null, Task? after = null)
    {
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = RunAsync(Interlocked.Exchange(ref _latest, ended.Task));
        return result.Task;

        async Task RunAsync(Task previous)
        {
            if (after is not null) await after.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            using var timeout = new CancellationTokenSource(Settings.TimeoutSettings.OperationTimeout);
            try
            {
                // Earlier operations time out earlier, or wait for a singleton that no new one may overlap.
                await previous.ConfigureAwait(false);
                var outcome = await operation(timeout.Token).ConfigureAwait(false);
                _state.Report(null);
                result.SetResult(outcome);
                afterwards?.Invoke();
            }
            catch (Exception e)
            {
                var failure = FailureOf(verb, e);
                _state.Report(failure.Message);
                result.TrySetException(failure);
            }
            finally
            {
                ended.SetResult();
            }
        }
    }

    private LeaseException FailureOf(string verb, Exception cause)
    {
        var failed = $"Failed to {verb} the lease \"{Settings.LeaseName}\".";
        if (cause is OperationCanceledException)
        {
            return new LeaseTimeoutException(
                $"{failed} RecoverKV at {string.Join(", ", _store.Endpoints)} did not respond within "
                + $"lease-operation-timeout ({Settings.TimeoutSettings.OperationTimeout.TotalSeconds:0.###} s).",
                cause);
        }

        return cause is RecoverKvException { IsUnanswered: true }
            ? new LeaseTimeoutException($"{failed} {cause.Message}", cause)
            : new LeaseException($"{failed} {cause.Message}", cause);
    }
}

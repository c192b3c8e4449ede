using Akka.Actor;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Replica;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Archive.Uploading;

/// <summary>
/// Runs a <see cref="ChainWriter"/> while this node is the sequencer. A node that has lost its quorum runs one too, so
/// that the last writes reach the archive. Two writers do no harm, because both upload committed entries. No failure of
/// the archive ends the node.
/// </summary>
internal sealed class Archiver : IAsyncDisposable
{
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(1), FlushLimit = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly NodeStore _node;
    private readonly ArchiveSettings _settings;
    private readonly ArchiveHealth _health;
    private readonly Task _running;
    private IObjectStore? _store;
    private ChainWriter? _writer;

    public Archiver(NodeStore node, ArchiveSettings settings, Action<LoggedEvent> log)
    {
        (_node, _settings, _health) = (node, settings, new ArchiveHealth(log));
        WarnOfKeyFile(settings, log);
        _running = Task.Run(RunAsync);
    }

    public ArchiveFigures Figures => _health.Figures;

    public static void WarnOfKeyFile(ArchiveSettings settings, Action<LoggedEvent> log)
    {
        try
        {
            KeyRing.Load(settings.KeyFile);
        }
        catch (ArchiveException e)
        {
            // A follower would otherwise show this only when it becomes the sequencer.
            log(new LoggedEvent(LogEvents.SettingWarning, $"recoverkv.archive.key-file: {e.Message}"));
        }
    }

    /// <summary>Uploads the last writes before a graceful stop, unless that takes long.</summary>
    public async Task FlushAsync()
    {
        using var limit = new CancellationTokenSource(FlushLimit);
        await ((Task)StepAsync(isLast: true, limit.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Uploads until the archive can restore every write. Returns what it lacks when the time is over, or
    /// null.</summary>
    public async Task<string?> CompleteAsync(TimeSpan time)
    {
        using var limit = new CancellationTokenSource(time);
        for (NodeStatus? status = null; ; await Task.Delay(100))
        {
            var start = ArchiveHealth.Now;
            // A last step would not start the first snapshot.
            await ((Task)StepAsync(isLast: Figures.Age is not null, limit.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var (archive, earlier) = (Figures, status);
            status = await _node.Gateway.StatusAsync();
            if (archive.Age <= ArchiveHealth.Now - start && archive.Revision == status?.Revision
                && status.Uid == status.AppliedUid && status.Revision == earlier?.Revision)
                return null;
            if (!limit.IsCancellationRequested) continue;
            return (archive.Revision > 0 ? $"it ends at revision {archive.Revision}" : "it has no restorable point")
                + $", and the space is at revision {status?.Revision}: {archive.Problem ?? "the upload is too slow"}";
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await EndWriterAsync();
        _store?.Dispose();
        _stop.Dispose();
        _turn.Dispose();
    }

    private async Task RunAsync()
    {
        await _node.Started.WaitAsync(_stop.Token);
        while (true) await Task.Delay(await StepAsync(isLast: false, _stop.Token), _stop.Token);
    }

    // Returns the time until the next step.
    private async Task<TimeSpan> StepAsync(bool isLast, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            var node = _node.Current!;
            var head = await node.AskAsync<ArchiveFeed.Head>(new ArchiveFeed.GetHead(), cancellation);
            var uploads = head.Cluster != Guid.Empty && (head.IsSequencer
                || head.LacksSequencer && (_writer is not null || node.Progress.CutOff.IsCancellationRequested));
            if (!uploads || _writer?.Cluster != head.Cluster) await EndWriterAsync();
            _health.SetRole(head.IsSequencer);
            if (!uploads) return head.LacksSequencer || head.Cluster == Guid.Empty ? Poll / 4 : Poll;

            _store ??= IObjectStore.Open(_settings.Location);
            _writer ??= new ChainWriter(
                new ClusterArchive(
                    _store, _node.Settings.Space.Name, head.Cluster, () => KeyRing.Load(_settings.KeyFile)),
                _node, _settings, _health);
            var pause = await _writer.StepAsync(head, isLast, cancellation);
            _health.Succeeded(ArchiveTask.Log);
            return pause;
        }
        catch (AskTimeoutException)
        {
            // The replica is starting.
            return TimeSpan.Zero;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            return _health.Failed(ArchiveTask.Log, e);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task EndWriterAsync()
    {
        if (_writer is not { } writer) return;
        _writer = null;
        await writer.DisposeAsync();
        _health.Reset();
    }
}

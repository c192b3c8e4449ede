using System.Diagnostics.CodeAnalysis;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Writes;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// What the fronts need to know about their node's replica without asking it: how far it has applied the log, whether
/// it is still starting, and whether it has lost its cluster. It also holds the forwarder that the replica gives
/// results to. The replica's actor updates it, and any thread may read it.
/// </summary>
/// <remarks>Time counts only from a tick at which the replica knew no sequencer. A node that was merely busy or paused
/// therefore handles the waiting heartbeats before it can count as cut off.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class ReplicaProgress
{
    // In lease times, after the one that it takes to miss a sequencer. A starting node has yet to connect to its peers.
    private const int CutOffAfter = 2, CutOffAfterStart = 5;
    private static readonly TimeSpan MinLease = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly PriorityQueue<TaskCompletionSource, long> _waiting = new();
    private volatile CancellationTokenSource _cutOff = new();
    private volatile bool _isStarting = true;
    private volatile bool _lacksSequencer;
    private volatile bool _hasLeft;
    private WritePipeline? _forwarder;
    private long _applied;
    private Uid _storedAtStart;
    private TimeSpan? _lackingSince;

    /// <summary>Whether the replica may not yet have applied all that it had applied before its restart. That ends when
    /// it has, or when it is cut off.</summary>
    public bool IsStarting => _isStarting;

    /// <summary>Whether the replica has started and knows no sequencer, as during an election.</summary>
    public bool LacksSequencer => _lacksSequencer && !_isStarting;

    /// <summary>Cancelled when it has lacked a sequencer for longer than an election takes. There is a new token once
    /// it has one again.</summary>
    public CancellationToken CutOff => _cutOff.Token;

    /// <summary>Whether the replica has left its cluster gracefully, and so gets no more writes.</summary>
    public bool HasLeft => _hasLeft;

    /// <summary>The writes of the node's forwarder, which get their results from the replica; null while the node has
    /// no forwarder.</summary>
    public WritePipeline? Forwarder => _forwarder;

    /// <summary>Sets <see cref="Forwarder"/>, unless there is one. A further one gets its results from the
    /// sequencer.</summary>
    public void ReportTo(WritePipeline forwarder) => Interlocked.CompareExchange(ref _forwarder, forwarder, null);

    /// <summary>Completes when the replica has applied a uid, or <see cref="HasLeft"/>.</summary>
    public Task AppliedAsync(long uid)
    {
        if (Volatile.Read(ref _applied) >= uid) return Task.CompletedTask;
        var applied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_applied >= uid || _hasLeft) return Task.CompletedTask;
            _waiting.Enqueue(applied, uid);
        }

        return applied.Task;
    }

    /// <summary>The replica has replayed its journal.</summary>
    public void Started(ReplicaCore core) => _storedAtStart = core.Contiguous;

    /// <summary>The replica has handled an input.</summary>
    public void Advance(ReplicaCore core, TimeSpan now)
    {
        if (_isStarting && core.KnownSequencer(now) is not null
            && core.Applied >= Uid.Min(_storedAtStart, core.Contiguous))
            (_lackingSince, _lacksSequencer, _isStarting) = (null, false, false);
        if (core.Applied.Value == _applied) return;
        lock (_gate)
        {
            Volatile.Write(ref _applied, core.Applied.Value);
            while (_waiting.TryPeek(out _, out var uid) && uid <= _applied) _waiting.Dequeue().SetResult();
        }
    }

    /// <summary>Time has passed.</summary>
    public void Tick(ReplicaCore core, TimeSpan now)
    {
        // The only member of a cluster cannot lose it.
        var isAlone = core.View.Members is [var only] && only == core.Options.Self;
        _lacksSequencer = !_hasLeft && !isAlone && core.KnownSequencer(now) is null;
        if (!_lacksSequencer)
        {
            _lackingSince = null;
            if (_cutOff.IsCancellationRequested) _cutOff = new CancellationTokenSource();
            return;
        }

        var limit = Times.Max(core.Options.Lease, MinLease) * (_isStarting ? CutOffAfterStart : CutOffAfter);
        if (now - (_lackingSince ??= now) < limit || _cutOff.IsCancellationRequested) return;
        // Asynchronously, because this runs on the replica's executor.
        _ = _cutOff.CancelAsync();
        _isStarting = false;
    }

    /// <summary>The replica has stopped, and will start again from its disk.</summary>
    public void Stopped()
    {
        (_isStarting, _lacksSequencer, _lackingSince) = (true, false, null);
        if (_cutOff.IsCancellationRequested) _cutOff = new CancellationTokenSource();
        Volatile.Write(ref _applied, 0);
    }

    /// <summary>The replica has left its cluster gracefully, and its process is about to end.</summary>
    public void Left()
    {
        lock (_gate)
        {
            _hasLeft = true;
            while (_waiting.TryDequeue(out var applied, out _)) applied.SetResult();
        }
    }
}

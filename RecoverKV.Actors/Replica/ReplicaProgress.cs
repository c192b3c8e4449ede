using System.Diagnostics.CodeAnalysis;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// What the fronts need to know about their node's replica without asking it: whether it is still starting, whether it
/// has lost its cluster, and where it takes their calls. The replica's actor updates it, and any thread may read it.
/// </summary>
/// <remarks>Time counts only from a tick at which the replica knew no sequencer. A node that was merely busy or paused
/// therefore handles the waiting heartbeats before it can count as cut off.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class ReplicaProgress
{
    // In lease times, after the one that it takes to miss a sequencer. A starting node has yet to connect to its peers.
    private const int CutOffAfter = 2, CutOffAfterStart = 5;
    private static readonly TimeSpan MinLease = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _served = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile CancellationTokenSource _cutOff = new();
    private volatile bool _isStarting = true;
    private volatile bool _lacksSequencer;
    private volatile bool _leads;
    private volatile bool _hasLeft;
    private volatile bool _mayLag = true;
    private volatile bool _hasServed;
    private long _diskWait;
    private volatile FrontInbox? _inbox;
    private TimeSpan _lease;
    private Uid _storedAtStart;
    private TimeSpan? _lackingSince;

    /// <summary>Whether its state may be older than one that it has served before its restart.</summary>
    public bool MayLag => _mayLag;

    /// <summary>Whether it has been able to answer linearizable reads since its start.</summary>
    public bool HasServed => _hasServed;

    /// <summary>Completes when <see cref="HasServed"/> is first set.</summary>
    public Task Served => _served.Task;

    /// <summary>The keys that it has put and deleted since its start.</summary>
    public (long Puts, long Deletes) Changes { get; private set; }

    /// <summary>For how long its journal has been waiting for the disk, as of the last tick.</summary>
    public TimeSpan DiskWait => new(Volatile.Read(ref _diskWait));

    /// <summary>Whether the replica has yet to find a sequencer and to apply what is on its disk. That also ends when
    /// it is cut off.</summary>
    public bool IsStarting => _isStarting;

    /// <summary>Whether the replica has started and knows no sequencer, and its disk is not the reason.</summary>
    public bool LacksSequencer => _lacksSequencer && !_isStarting && DiskWait < MinLease;

    /// <summary>Cancelled when it has lacked a sequencer for longer than an election takes. There is a new token once
    /// it has one again.</summary>
    public CancellationToken CutOff => _cutOff.Token;

    /// <summary>Whether this node was the sequencer at the last tick.</summary>
    public bool Leads => _leads;

    /// <summary>Whether the replica has left its cluster gracefully, and so gets no more writes.</summary>
    public bool HasLeft => _hasLeft;

    /// <summary>Takes the calls that need the sequencer; null before the first start.</summary>
    public FrontInbox? Inbox => _inbox;

    /// <summary>For how long it is worth waiting for a sequencer.</summary>
    public TimeSpan Patience => _cutOff.IsCancellationRequested ? TimeSpan.Zero : (1 + CutOffAfter) * _lease;

    /// <summary>The replica has replayed its journal.</summary>
    public void Started(ReplicaCore core, FrontInbox inbox) =>
        (_storedAtStart, _lease, _inbox) = (core.Contiguous, Times.Max(core.Options.Lease, MinLease), inbox);

    /// <summary>The replica has handled an input.</summary>
    public void Advance(ReplicaCore core, TimeSpan now)
    {
        Changes = (core.State.Keys.Puts, core.State.Keys.Deletes);
        if (_hasServed || core.Applied < Uid.Min(_storedAtStart, core.Contiguous)) return;
        // A new data directory says nothing about what an earlier one has served.
        var knowsCommitted = core.LastHeartbeat != default || core.View.HasMember(core.Options.Self);
        var serves = core.Serves(now);
        if (serves || (knowsCommitted && core.Applied >= core.Committed && !core.HasLostData)) _mayLag = false;
        if (_isStarting && (serves || core.KnownSequencer(now) is not null))
            (_lackingSince, _lacksSequencer, _isStarting) = (null, false, false);
        _hasServed = serves;
        if (serves) _served.TrySetResult();
    }

    /// <summary>Time has passed.</summary>
    public void Tick(ReplicaCore core, TimeSpan now)
    {
        _leads = core.IsSequencer;
        // The only member of a cluster cannot lose it.
        var isAlone = core.View.Members is [var only] && only == core.Options.Self;
        // R18: a replica that may rest learns it from its node, which has waited already.
        var isCutOff = core.IsCutOff(now);
        _lacksSequencer = !_hasLeft && !isAlone
            && (isCutOff || (core.KnownSequencer(now) is null && !core.HasLiveCandidate(now)));
        var hadStalled = DiskWait >= MinLease;
        Volatile.Write(ref _diskWait, core.DiskWait(now).Ticks);
        // When a stalled disk recovers, the election has yet to take place.
        if (!_lacksSequencer || (hadStalled && DiskWait < MinLease))
        {
            _lackingSince = null;
            if (_cutOff.IsCancellationRequested) _cutOff = new CancellationTokenSource();
            return;
        }

        var limit = _lease * (isCutOff ? 0 : _isStarting ? CutOffAfterStart : CutOffAfter);
        if (now - (_lackingSince ??= now) < limit || _cutOff.IsCancellationRequested) return;
        // Asynchronously, because this runs on the replica's executor.
        _ = _cutOff.CancelAsync();
        _isStarting = false;
    }

    /// <summary>The replica has stopped, and will start again from its disk.</summary>
    public void Stopped()
    {
        (_isStarting, _lacksSequencer, _lackingSince) = (true, false, null);
        (_mayLag, _hasServed) = (true, false);
        if (_cutOff.IsCancellationRequested) _cutOff = new CancellationTokenSource();
    }

    /// <summary>The replica has left its cluster gracefully, and its process is about to end.</summary>
    public void Left() => _hasLeft = true;
}

using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Accounting;

/// <summary>One replica's part of a <see cref="MemoryAccount"/>, which alone sets its properties.</summary>
internal sealed class MemoryClaim(MemoryAccount account) : IDisposable
{
    private (long Given, long Effective, bool HasServed) _quota;

    public bool IsDefault { get; init; }

    /// <summary>Whether its data counts toward <see cref="MemoryAccount.SharedLimit"/>.</summary>
    public bool IsShared { get; init; } = true;

    public Action? Evicted { get; init; }

    /// <summary>Its last report.</summary>
    public MemoryUse Use { get; set; }

    /// <summary>What is kept for it until it has caught up.</summary>
    public long Reserved { get; set; }

    /// <summary>What it had stored when it was opened, or last in-sync.</summary>
    public long StoredInSync { get; set; }

    /// <summary>Whether what it loads from now on counts as growth.</summary>
    public bool IsOpened { get; set; }

    /// <summary>Whether it has reported from a tick.</summary>
    public bool IsRunning { get; set; }

    public bool IsStopped { get; set; }

    public Baseline Baseline { get; } = new();

    /// <summary>What it has stored, or will have when it has caught up.</summary>
    public long Stored => Math.Max(Use.Stored, Reserved);

    /// <summary>Reports what has been read from the disk so far.</summary>
    /// <exception cref="MemoryShortageException">The replica must stop.</exception>
    public void Loaded(MemoryUse use) => account.Loaded(this, use);

    /// <summary>Reports what the running replica holds, and returns what it may hold.</summary>
    /// <param name="use">What it holds.</param>
    /// <param name="quota">The quota of its key space.</param>
    /// <param name="hasServed">Whether it has caught up since its start.</param>
    /// <exception cref="MemoryShortageException">The replica must stop.</exception>
    public MemoryGrant Hold(MemoryUse use, long quota, bool hasServed) => account.Hold(this, use, quota, hasServed);

    /// <summary>The quota of the default space. A repair may reserve memory that this space uses already, which must
    /// not make it full.</summary>
    public long KeepWritable(long quota, long extra, bool hasServed)
    {
        if (quota != _quota.Given || !_quota.HasServed)
            _quota = (quota, Use.Data > quota ? Use.Data + extra : quota, hasServed);
        return _quota.Effective;
    }

    public void Dispose() => account.Close(this);
}

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R5: what a replica knows by the readings of its own clock that a sequencer has echoed: until when it may answer
/// linearizable reads, and how old its state is at most. Not thread-safe.
/// </summary>
internal sealed class ReadLease
{
    // The part of the lease time that a reader may use; the rest covers clocks that run at different rates.
    private const double UsablePart = 0.9;

    private TimeSpan? _until;

    // The applied state has everything that was committed at _freshAt; the other is the next such instant, once the uid
    // is applied.
    private TimeSpan? _freshAt;
    private (TimeSpan At, Uid Committed)? _freshWhenApplied;

    /// <summary>Whether it still runs.</summary>
    public bool Runs(TimeSpan now) => now < _until;

    /// <summary>It runs from an instant on, for most of the lease time; an older echo takes nothing from it.</summary>
    public void Extend(TimeSpan from, TimeSpan lease)
    {
        var until = from + lease * UsablePart;
        if (_until is null || until > _until) _until = until;
    }

    /// <summary>It ends at once.</summary>
    public void End() => _until = null;

    /// <summary>At an instant nothing beyond this uid was committed.</summary>
    public void Knows(TimeSpan at, Uid committed) => _freshWhenApplied ??= (at, committed);

    /// <summary>The state has come up to this uid.</summary>
    public void Applied(Uid applied)
    {
        if (_freshWhenApplied is not { } fresh || fresh.Committed > applied) return;
        if (_freshAt is null || fresh.At > _freshAt) _freshAt = fresh.At;
        _freshWhenApplied = null;
    }

    /// <summary>How old the state is at most, in milliseconds; -1 if that is not known.</summary>
    public long Age(TimeSpan now) => _freshAt is { } at ? (long)Math.Ceiling((now - at).TotalMilliseconds) : -1;
}

namespace RecoverKV.Client.Connection;

/// <summary>A batch that was sent. It counts as complete as soon as any of its calls is answered.</summary>
internal sealed class InFlightBatch(long departed, int calls)
{
    internal long Departed { get; } = departed;

    internal int Calls { get; } = calls;

    internal bool Landed { get; set; }
}

/// <summary>
/// Batches calls without a timer. An idle client sends at once. While a batch is in flight, the next one is sent when
/// as many calls wait as the last one had. Batches thus grow with the load, and sending, storing and responding
/// overlap. A batch that is lost or blocked delays the others by at most <see cref="Timing.MaxFlight"/>. Not
/// thread-safe.
/// </summary>
internal sealed class InFlightBatches
{
    private readonly Queue<InFlightBatch> _inFlight = new();
    private int _inAir;
    private int _last;

    /// <summary>Calls in messages that have not landed.</summary>
    internal int Calls { get; private set; }

    internal bool MayDepart(int waiting) => _inAir == 0 || _inAir < Timing.MaxInFlightBatches && waiting >= _last;

    internal InFlightBatch Depart(long now, int calls)
    {
        var flight = new InFlightBatch(now, calls);
        _inFlight.Enqueue(flight);
        _inAir++;
        Calls += calls;
        _last = calls;
        return flight;
    }

    internal void Land(InFlightBatch? flight)
    {
        if (flight is null || flight.Landed) return;
        flight.Landed = true;
        _inAir--;
        Calls -= flight.Calls;
        while (_inFlight.TryPeek(out var first) && first.Landed) _inFlight.Dequeue();
    }

    internal void Sweep(long now)
    {
        while (_inFlight.TryPeek(out var first) && now - first.Departed >= Timing.MaxFlight) Land(first);
    }
}

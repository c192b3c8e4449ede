namespace RecoverKV.Client.Connection;

/// <summary>A message that was sent; it has landed when any call in it was answered.</summary>
internal sealed class InFlightBatch(long departed, int calls)
{
    internal long Departed { get; } = departed;

    internal int Calls { get; } = calls;

    internal bool Landed { get; set; }
}

/// <summary>
/// How calls are gathered without delaying any of them by a timer: an idle client sends at once; while a message is on
/// its way, the next one departs when as many calls wait as the last one took. So messages grow with the load, and
/// sending, storing and answering overlap. A lost message, or one whose calls all wait, holds the others back for
/// <see cref="Timing.MaxFlight"/> only. Not thread-safe.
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

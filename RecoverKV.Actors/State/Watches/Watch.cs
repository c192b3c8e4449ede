using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R14: one watch of a client.</summary>
/// <param name="caller">The client.</param>
/// <param name="request">The request, detached from the buffer of its message.</param>
internal sealed class Watch(ICaller caller, WatchRequest request)
{
    public ICaller Caller { get; } = caller;
    public Principal Principal { get; } = caller.Share.Principal;
    public long Id { get; } = request.Id;
    public KeyRange Range { get; } = request.Range;

    /// <summary>The first revision to report.</summary>
    public required long From { get; init; }

    /// <summary>While the watch is late, the first change that it has not received.</summary>
    public long Next { get; set; }

    /// <summary>Whether the watch is catching up from the key history.</summary>
    public bool IsLate { get; set; }

    /// <summary>
    /// Whether a late watch takes part in the current catch-up step. This is decided before the first change is read;
    /// otherwise a client that stalls or resumes during the step would miss changes.
    /// </summary>
    public bool IsReading { get; set; }

    /// <summary>The changes collected for the next response.</summary>
    public List<WatchChange> Changes { get; set; } = [];

    public bool Wants(bool isPut) => isPut ? !request.WithoutPuts : !request.WithoutDeletes;

    public bool WantsPrevious => request.Previous;
}

using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>One request of a <see cref="SimulatedUser"/>, on a connection of its own.</summary>
/// <param name="principal">The principal of its connection.</param>
/// <param name="request">A write, read, scan, watch or request about leases.</param>
internal sealed class UserCall(Principal principal, object request) : ICaller
{
    public Share Share { get; } = new() { Principal = principal };

    public Principal Principal => principal;

    public object Request => request;

    /// <summary>Whether it is a read or a scan that must be linearizable.</summary>
    public bool IsLinearizable { get; init; } = true;

    /// <summary>Everything up to this uid had been committed when it first reached a node; null before.</summary>
    public long? Floor { get; set; }

    /// <summary>The uid that its node had applied then.</summary>
    public long AppliedAtArrival { get; set; }

    /// <summary>Receives the responses to a write.</summary>
    public Action<WriteAnswer>? Answered { get; init; }

    /// <summary>The call that an effect of a replica answers; null if it answers none.</summary>
    public static UserCall? Of(Effect effect) => effect switch
    {
        Effect.AnswerRead read => read.Caller,
        Effect.AnswerScan scan => scan.Caller,
        Effect.AnswerWatch watch => watch.Caller,
        Effect.AnswerLeases leases => leases.Caller,
        _ => null,
    } as UserCall;
}

using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Actors.Protocol.Forwards;

/// <summary>A call of one of this node's fronts that needs the sequencer. It ends with exactly one
/// <see cref="Effect.CallEnded"/>.</summary>
internal interface IFrontCall
{
    /// <summary>Whose rights apply.</summary>
    Principal Principal { get; }

    TimeSpan Timeout { get; }

    /// <summary>Whether nobody waits for it any more.</summary>
    bool IsAbandoned { get; }
}

/// <summary>A keep-alive, or another request about a client lease.</summary>
internal interface IFrontQuestion : IFrontCall
{
    LeaseQuestion Question { get; }

    long Lease { get; }
}

/// <summary>A write within the limits of requests.</summary>
internal interface IFrontWrite : IFrontCall
{
    /// <summary>An upper bound on its size.</summary>
    int Bytes { get; }

    WritePromise Promise { get; }

    /// <summary>Null unless its caller has numbered it.</summary>
    CallerNumber? Number { get; }

    /// <summary>Gives its wire form. It must not throw.</summary>
    WriteRequest Encode(long session, long number, long lowWater);
}

/// <summary>What a front promises its clients about a write, besides that it takes effect at most once.</summary>
internal enum WritePromise
{
    None,

    /// <summary>This replica has applied it before the response, or has left its cluster.</summary>
    AppliedHere,

    /// <summary>It takes effect after its principal's earlier writes of this kind, unless one is sent again.</summary>
    InOrder,
}

using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>Where an answer goes: a client's address, opaque to the protocol.</summary>
internal interface ICaller
{
    /// <summary>What it has waiting at the replica that it asks.</summary>
    Share Share { get; }

    /// <summary>R14: whether it takes more changes now: so many may be on their way to it.</summary>
    bool TakesMore => true;
}

/// <summary>What one client has waiting at a replica: of the room for all of them one takes three quarters at most.
/// Kept by the core.</summary>
internal sealed class Share
{
    /// <summary>R16: the client's principal. The host sets it before each of its requests.</summary>
    internal Principal Principal { get; set; } = Principal.Anonymous;

    internal int Writes { get; set; }

    internal long WriteBytes { get; set; }

    /// <summary>The last write that the sequencer admitted. A later one of the same session is no retry.</summary>
    internal (long Session, long Number) LastWrite { get; set; }

    /// <summary>How many groups of its writes wait for a lookup in the state machine.</summary>
    internal int Lookups { get; set; }

    internal int HeldLeases { get; set; }

    internal int Reads { get; set; }

    internal long ReadBytes { get; set; }

    internal long WatchBytes { get; set; }

    /// <summary>How many of its watches cover neither one key nor a prefix.</summary>
    internal int RangeWatches { get; set; }

    internal int Watches { get; set; }

    internal static long Of(long room) => room - room / 4;
}

using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Why a cluster refused a change of its members, its sequencer or its limits.</summary>
public enum MembershipError
{
    /// <summary>A name, an address or a limit is not valid.</summary>
    Invalid = 0,

    /// <summary>Another change came first. List the members again, and decide whether the change still makes
    /// sense.</summary>
    Conflict = 1,

    /// <summary>The cluster has no node of this name.</summary>
    UnknownNode = 2,

    /// <summary>The name or the address belongs to another node.</summary>
    InUse = 3,

    /// <summary>The change could cost the quorum, or a node is not in the state that the change needs.</summary>
    Unsafe = 4,

    /// <summary>A node runs a release that does not support the change.</summary>
    NeedsUpgrade = 5,
}

/// <summary>The cluster refused a change of its members, its sequencer or its limits. Nothing was changed.</summary>
public sealed class MembershipException : NotDoneException
{
    /// <summary>Creates the exception with a reason code, a one-line message and an optional cause.</summary>
    public MembershipException(MembershipError reason, string message, Exception? inner = null) : base(message, inner)
    {
        Reason = reason;
        Refused = true;
    }

    /// <summary>Why the change was refused.</summary>
    public MembershipError Reason { get; }

    internal static MembershipException Of(MembershipReply refusal) => new(
        refusal.Status switch
        {
            MembershipStatus.Conflict => MembershipError.Conflict,
            MembershipStatus.UnknownNode => MembershipError.UnknownNode,
            MembershipStatus.InUse => MembershipError.InUse,
            MembershipStatus.Unsafe => MembershipError.Unsafe,
            MembershipStatus.NeedsUpgrade => MembershipError.NeedsUpgrade,
            _ => MembershipError.Invalid,
        },
        $"The request was not applied: {refusal.Reason?.TrimEnd('.') ?? "no reason given"}.");
}

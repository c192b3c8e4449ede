using System.Runtime.CompilerServices;

namespace RecoverKV.Client.Contracts;

/// <summary>Values that have no form of their own on the wire, and their checks.</summary>
internal static class WireEnums
{
    /// <summary>The value of an enum field. Values that this version does not know are refused.</summary>
    internal static OperationKind OperationKind(ref this WireReader reader) =>
        (OperationKind)Within(reader.Int(), (int)Contracts.OperationKind.ChangeAccess);

    internal static WriteStatus WriteStatus(ref this WireReader reader) =>
        (WriteStatus)Within(reader.Int(), (int)Contracts.WriteStatus.KeyUnknown);

    internal static ReadStatus ReadStatus(ref this WireReader reader) =>
        (ReadStatus)Within(reader.Int(), (int)Contracts.ReadStatus.RevisionUnknown);

    internal static ReadConsistency ReadConsistency(ref this WireReader reader) =>
        (ReadConsistency)Within(reader.Int(), (int)Contracts.ReadConsistency.Available);

    internal static SortTarget SortTarget(ref this WireReader reader) =>
        (SortTarget)Within(reader.Int(), (int)Contracts.SortTarget.Value);

    internal static ConditionTarget ConditionTarget(ref this WireReader reader) =>
        (ConditionTarget)Within(reader.Int(), (int)Contracts.ConditionTarget.Lease);

    internal static Comparison Comparison(ref this WireReader reader) =>
        (Comparison)Within(reader.Int(), (int)Contracts.Comparison.NotEqual);

    internal static WatchStatus WatchStatus(ref this WireReader reader) =>
        (WatchStatus)Within(reader.Int(), (int)Contracts.WatchStatus.OtherStore);

    internal static LeaseQuestion LeaseQuestion(ref this WireReader reader) =>
        (LeaseQuestion)Within(reader.Int(), (int)Contracts.LeaseQuestion.List);

    internal static NodeMode NodeMode(ref this WireReader reader) =>
        (NodeMode)Within(reader.Int(), (int)Contracts.NodeMode.Alive);

    internal static MembershipAction MembershipAction(ref this WireReader reader) =>
        (MembershipAction)Within(reader.Int(), (int)Contracts.MembershipAction.Promote);

    internal static MembershipStatus MembershipStatus(ref this WireReader reader) =>
        (MembershipStatus)Within(reader.Int(), (int)Contracts.MembershipStatus.NeedsUpgrade);

    internal static NodeStanding NodeStanding(ref this WireReader reader) =>
        (NodeStanding)Within(reader.Int(), (int)Contracts.NodeStanding.Removed);

    internal static OutsideReason OutsideReason(ref this WireReader reader) =>
        (OutsideReason)Within(reader.Int(), (int)Contracts.OutsideReason.Observer);

    internal static AccessError AccessError(ref this WireReader reader) =>
        reader.Member(Contracts.AccessError.TooLarge);

    /// <summary>A value of an enum whose members are numbered from 0 to the given one.</summary>
    internal static T Member<T>(ref this WireReader reader, T last) where T : struct, Enum =>
        Unsafe.BitCast<int, T>(Within(reader.Int(), Unsafe.BitCast<T, int>(last)));

    /// <summary>A string field whose empty form stands for null.</summary>
    internal static string? OptionalString(ref this WireReader reader) =>
        reader.String() is { Length: > 0 } s ? s : null;

    private static int Within(long value, int last) => value >= 0 && value <= last
        ? (int)value
        : throw new FormatException("The message is malformed: bad enum value.");
}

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

    internal static ConditionTarget ConditionTarget(ref this WireReader reader) =>
        (ConditionTarget)Within(reader.Int(), (int)Contracts.ConditionTarget.Lease);

    internal static Comparison Comparison(ref this WireReader reader) =>
        (Comparison)Within(reader.Int(), (int)Contracts.Comparison.NotEqual);

    internal static WatchStatus WatchStatus(ref this WireReader reader) =>
        (WatchStatus)Within(reader.Int(), (int)Contracts.WatchStatus.OtherStore);

    internal static AccessError AccessError(ref this WireReader reader) =>
        (AccessError)Within(reader.Int(), (int)Contracts.AccessError.TooLarge);

    /// <summary>A member of any enum. The methods above are faster.</summary>
    internal static T Defined<T>(ref WireReader reader) where T : struct, Enum
    {
        var value = Unsafe.BitCast<int, T>(Within(reader.Int(), int.MaxValue));
        return Enum.IsDefined(value) ? value : throw BadValue();
    }

    /// <summary>A string field whose empty form stands for null.</summary>
    internal static string? OptionalString(ref this WireReader reader) =>
        reader.String() is { Length: > 0 } s ? s : null;

    private static int Within(long value, int last) => value >= 0 && value <= last ? (int)value : throw BadValue();

    private static FormatException BadValue() => new("The message is malformed: bad enum value.");
}

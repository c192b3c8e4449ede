using System.ComponentModel;

namespace RecoverKV.Client.Contracts;

/// <summary>What a <see cref="WriteOperation"/> does to its key.</summary>
public enum OperationKind
{
    /// <summary>Stores the value.</summary>
    Put = 0,

    /// <summary>Deletes the key. Deleting an absent key has no effect.</summary>
    Delete = 1,

    /// <summary>Changes nothing and only checks the condition of the operation.</summary>
    Check = 2,

    /// <summary>
    /// Adds the operation's value to the key's value. Both are decimal 64-bit integers, and an absent key counts as 0.
    /// If either is not such a number or the sum overflows, the write fails as if a condition had failed.
    /// </summary>
    Increment = 3,

    // From here on a write has this operation alone, without a key: its value is a command. (An older build refuses
    // these, where it would pass over an unknown field.)

    /// <summary>A <see cref="Contracts.Transaction"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Transaction = 4,

    /// <summary>A <see cref="Contracts.GrantLease"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    GrantLease = 5,

    /// <summary>A <see cref="Contracts.RevokeLease"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    RevokeLease = 6,

    /// <summary>A <see cref="Contracts.Compact"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Compact = 7,

    /// <summary>A <see cref="Contracts.EndLeases"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    EndLeases = 8,

    /// <summary>The sequencer records how much time has passed for leases.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    AdvanceLeaseClock = 9,

    /// <summary>A <see cref="Contracts.Transaction"/> whose conditions may cover any number of keys.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    UnboundedTransaction = 10,

    /// <summary>A change of the users and roles.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    ChangeAccess = 11,
}

/// <summary>One operation of an atomic write.</summary>
/// <param name="Kind">What the operation does.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value to store or to add. It must be empty for a deletion or a check.</param>
/// <param name="ExpectedUid">The condition: the uid of the version that the key must have, 0 if the key must be absent,
/// or null for no condition. If the condition of any operation fails, the whole write changes nothing.</param>
public readonly record struct WriteOperation(
    OperationKind Kind, Key Key, ReadOnlyMemory<byte> Value, long? ExpectedUid = null);

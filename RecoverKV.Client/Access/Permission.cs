using System.Diagnostics.CodeAnalysis;

namespace RecoverKV.Client;

/// <summary>What a <see cref="Permission"/> allows on its keys.</summary>
public enum PermissionType
{
    /// <summary>Reading, comparing and watching.</summary>
    Read = 0,

    /// <summary>Putting and deleting.</summary>
    Write = 1,

    /// <summary>Both.</summary>
    ReadWrite = 2,
}

/// <summary>A permission of a role on a range of keys. Two permissions are equal if their bytes are.</summary>
/// <param name="Type">What it allows.</param>
/// <param name="Range">The keys: one key, a prefix, or any other range.</param>
[SuppressMessage("Naming", "CA1711", Justification = "It is the standard term, and no code access permission.")]
public sealed record Permission(PermissionType Type, KeyRange Range)
{
    /// <inheritdoc/>
    public bool Equals(Permission? other) => other is not null && Type == other.Type && Range.HasBoundsOf(other.Range);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Type, new Key(Range.From));
}

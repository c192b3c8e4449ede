using System.Text;

namespace RecoverKV.Client.Contracts;

/// <summary>
/// A version of a key with its metadata, as returned by ranges, transactions and watches. It is immutable.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value. It is empty if only keys were requested.</param>
/// <param name="CreateRevision">The revision at which the key was created.</param>
/// <param name="ModRevision">The revision at which the key was last put.</param>
/// <param name="Version">The number of puts since the key was created, starting at 1. It is 0 for a deleted
/// key.</param>
/// <param name="Lease">The id of the lease that the key is attached to, or 0 for none.</param>
/// <param name="Uid">The position of the key's last put in the order of all writes.</param>
/// <remarks>
/// Revisions count the writes that changed a key. An empty cluster is at revision 1, and one write creates one
/// revision, however many keys it changes.
/// </remarks>
public sealed record KeyValue(
    Key Key, ReadOnlyMemory<byte> Value, long CreateRevision, long ModRevision, long Version, long Lease, long Uid)
{
    /// <summary>The value decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);
}

/// <summary>The metadata of a key: its revisions, its version counter and its lease.</summary>
/// <param name="CreateRevision">The revision at which the key was created.</param>
/// <param name="ModRevision">The revision at which the key was last put.</param>
/// <param name="Version">The number of puts since the key was created, starting at 1. It is 0 for a deleted
/// key.</param>
/// <param name="Lease">The id of the lease that the key is attached to, or 0 for none.</param>
public readonly record struct KeyNumbers(long CreateRevision, long ModRevision, long Version, long Lease);

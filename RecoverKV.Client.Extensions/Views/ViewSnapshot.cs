namespace RecoverKV.Client.Extensions;

/// <summary>The keys of a <see cref="LiveView{T}"/> at one revision. It never changes.</summary>
/// <typeparam name="T">The type of the values. Snapshots and threads share them, so do not modify them.</typeparam>
public sealed class ViewSnapshot<T>
{
    internal ViewSnapshot(
        long revision, IReadOnlyDictionary<string, T> items, IReadOnlyDictionary<Key, Exception> errors) =>
        (Revision, Items, Errors) = (revision, items, errors);

    /// <summary>The revision at which the store had exactly these keys under the prefix.</summary>
    public long Revision { get; }

    /// <summary>The values by their keys without the prefix, in ordinal order.</summary>
    public IReadOnlyDictionary<string, T> Items { get; }

    /// <summary>The whole keys that are left out of <see cref="Items"/>, because they are not UTF-8, or their value
    /// does not parse or is null. An exception's message may quote the value.</summary>
    public IReadOnlyDictionary<Key, Exception> Errors { get; }
}

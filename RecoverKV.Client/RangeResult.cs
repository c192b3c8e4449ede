using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>The contents of a range at one revision.</summary>
/// <param name="Revision">The revision that was read. To follow later changes, start a watch at the next
/// revision.</param>
/// <param name="Items">The keys in the requested order. The list is empty with
/// <see cref="RangeQuery.CountOnly"/>.</param>
/// <param name="Count">With <see cref="RangeQuery.CountOnly"/>, the number of keys, regardless of the limit. Otherwise,
/// the length of <paramref name="Items"/>.</param>
/// <param name="More">Whether the limit left out further keys.</param>
public sealed record RangeResult(long Revision, IReadOnlyList<KeyValue> Items, long Count, bool More);

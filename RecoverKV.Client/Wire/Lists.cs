using System.Runtime.InteropServices;

namespace RecoverKV.Client.Contracts;

/// <summary>The lists of messages. Stateless.</summary>
internal static class Lists
{
    /// <summary>The items, to go through them without two calls of an interface for each. The list must not change
    /// meanwhile.</summary>
    internal static ReadOnlySpan<T> Items<T>(this IReadOnlyList<T> list) =>
        list is List<T> items ? CollectionsMarshal.AsSpan(items) : new ReadOnlySpan<T>(list as T[] ?? [.. list]);
}

using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.Logging;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Extensions.Views;

/// <summary>Builds snapshots that share all unchanged keys, so a change takes O(log n). Not thread-safe.</summary>
internal sealed class SnapshotBuilder<T>(Key prefix, Func<KeyValue, T?> parse, ILogger logger)
{
    private readonly ImmutableSortedDictionary<string, T>.Builder _items =
        ImmutableSortedDictionary.CreateBuilder<string, T>(StringComparer.Ordinal);

    private readonly ImmutableSortedDictionary<Key, Exception>.Builder _errors =
        ImmutableSortedDictionary.CreateBuilder<Key, Exception>();

    // With replacement characters, two keys could get the same name.
    private readonly UTF8Encoding _strict = new(false, throwOnInvalidBytes: true);
    private (int Count, Key Key, string Error) _skipped;

    internal void Apply(KeyValue item, bool exists)
    {
        _errors.Remove(item.Key);
        try
        {
            var name = _strict.GetString(item.Key.Bytes.Span[prefix.Length..]);
            _items.Remove(name);
            if (exists) _items.Add(name, parse(item) ?? throw new InvalidDataException("The value is null."));
        }
#pragma warning disable CA1031 // The application's parser may throw anything.
        catch (Exception e)
#pragma warning restore CA1031
        {
            if (!exists) return;
            _errors.Add(item.Key, e);
            // The exception's message may quote a secret value.
            _skipped = (_skipped.Count + 1, item.Key, e.GetType().Name);
        }
    }

    internal ViewSnapshot<T> Build(long revision)
    {
        var (count, key, error) = _skipped;
        if (count > 0)
            ClusterLog.ViewKeysSkipped(logger, count, revision, Printable.Excerpt(key.ToString(), 200), error);
        _skipped = default;
        return new(revision, _items.ToImmutable(), _errors.ToImmutable());
    }
}

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace RecoverKV.Client.Health;

/// <summary>The parts that one health check reports. Thread-safe.</summary>
internal sealed class PartRegistry
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private static readonly ConditionalWeakTable<object, PartRegistry> s_byOwner = [];

    private readonly ConcurrentDictionary<PartState, bool> _parts = [];

    /// <summary>The parts that use a client, or that belong to another owner.</summary>
    internal static PartRegistry Of(object owner) => s_byOwner.GetValue(owner, static _ => new());

    /// <summary>Describes the parts that do not work, or null, and all parts by name.</summary>
    /// <param name="registries">The parts.</param>
    /// <param name="limit">Ends the wait for a part that may only be starting or failing over.</param>
    internal static async Task<(string? Problems, Dictionary<string, object> All)> CheckAsync(
        IReadOnlyList<PartRegistry> registries, CancellationToken limit)
    {
        while (true)
        {
            var all = registries.SelectMany(registry => registry._parts.Keys).Select(part => part.Read())
                .OrderBy(part => part.Problem is null).ThenBy(part => part.Name, StringComparer.Ordinal).ToList();
            var failing = all.FindAll(part => part.Problem is not null);
            if (failing.Count == 0 || failing.Exists(part => part.Age >= Patience) || limit.IsCancellationRequested)
            {
                return (failing.Count == 0 ? null : string.Join(' ', failing),
                    all.DistinctBy(part => part.Name).ToDictionary(part => part.Name, object (part) => $"{part}"));
            }

            await Task.Delay(20, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    internal void Add(PartState part) => _parts[part] = true;

    internal void Remove(PartState part) => _parts.TryRemove(part, out _);
}

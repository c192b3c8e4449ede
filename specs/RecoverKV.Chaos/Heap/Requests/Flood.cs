using System.Collections.Concurrent;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>A method of a front.</summary>
/// <param name="Name">The front and the method.</param>
/// <param name="CallAsync">Calls it on the connection with the given number, until the flood ends.</param>
internal sealed record FloodedMethod(string Name, Func<Flood, int, Task> CallAsync)
{
    /// <summary>The methods in the fronts' own tables.</summary>
    /// <exception cref="ChaosException">The check has no request for one of them.</exception>
    public static IReadOnlyList<FloodedMethod> All() =>
        [.. HttpFloods.Methods(), .. NativeFloods.Methods(), .. ActorFloods.Methods()];
}

/// <summary>The ports of a node, which follow each other.</summary>
internal sealed record FloodPorts(int Native)
{
    public const int Count = 5;

    public int Etcd => Native + 1;

    public int Original => Native + 2;

    public int Actors => Native + 3;

    public int Http => Native + 4;

    public string Settings => $$"""
        etcd { enabled = on, host = 127.0.0.1, port = {{Etcd}} }
        grpc { enabled = on, host = 127.0.0.1, port = {{Original}} }
        actors { enabled = on, port = {{Actors}} }
        http { enabled = on, port = {{Http}}, console = read-write }
        """;
}

/// <summary>What the clients of one flood share. Thread-safe.</summary>
/// <param name="Plan">The number of clients.</param>
/// <param name="Ports">The node.</param>
/// <param name="Leases">Its number of leases.</param>
/// <param name="Revision">Its revision when the flood began.</param>
/// <param name="End">Ends the flood.</param>
internal sealed record Flood(FloodPlan Plan, FloodPorts Ports, int Leases, long Revision, CancellationToken End)
{
    /// <summary>The pause of a client that was refused.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<string, int> _outcomes = [];
    private readonly ConcurrentDictionary<int, Lazy<byte[]>> _bodies = [];

    public string Outcomes => string.Join(", ", _outcomes.OrderBy(it => it.Key).Select(it => $"{it.Value} x {it.Key}"));

    /// <summary>Every other client reads no responses.</summary>
    public static bool IsSlow(int connection) => connection % 2 == 1;

    /// <summary>Each message of each caller has a lease of its own, as far as there are enough.</summary>
    public long LeaseOf(int caller, int message) => 1 + (caller * FloodPlan.Messages + message) % Leases;

    /// <summary>Encodes a large body only once for all its callers.</summary>
    public byte[] Shared(int key, Func<byte[]> encode) => _bodies.GetOrAdd(key, new Lazy<byte[]>(encode)).Value;

    public void Count(string outcome) => _outcomes.AddOrUpdate(outcome, 1, static (_, count) => count + 1);
}

using System.Diagnostics;
using System.Text;
using System.Text.Json;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Faults;
using RecoverKV.Client;
using RecoverKV.Client.Network;
using RecoverKV.Host;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Reaches the pool of a run through clients and commands. What fails or takes too long throws a
/// <see cref="ChaosException"/>.</summary>
internal sealed class ChaosPool(ChaosCluster cluster, TextWriter commandLog, CancellationToken abort) : IAsyncDisposable
{
    public const int Replicas = 3;

    // A tenant's call may meet several faults in a row.
    private static readonly TimeSpan Patience = 2 * Nemesis.Timeout;

    private RecoverKvClient? _admin;

    public ChaosCluster Cluster => cluster;

    /// <summary>A client of the default space, from <see cref="ConnectAdminAsync"/>.</summary>
    public RecoverKvClient Admin => _admin ?? throw new InvalidOperationException("not connected");

    /// <summary>The directories of a node's replicas, by the name of their space.</summary>
    public static ILookup<string, string> ReplicasOn(ChaosNode node) =>
        (Path.Combine(node.Data, "spaces") is var root && Directory.Exists(root) ? Directory.GetDirectories(root) : [])
        .ToLookup(path => Path.GetFileName(path).Split('.')[0]);

    public async Task ConnectAdminAsync()
    {
        await DisposeAsync();
        _admin = await ConnectAsync("default");
    }

    /// <summary>Connects through one node, or through all.</summary>
    public Task<RecoverKvClient> ConnectAsync(string space, ChaosNode? at = null) => RetryAsync(
        $"connect to {space}", () => RecoverKvClient.ConnectAsync(
            ContactsOf(at), new RecoverKvClientOptions { Space = space, Tls = ChaosTls.Inherited }, abort));

    /// <summary>Runs a command that must succeed at the first attempt.</summary>
    public async Task RunAsync(string[] command, ChaosNode? at = null)
    {
        if (await TryAsync(command, at) is { } failure) throw new ChaosException(failure);
    }

    /// <summary>Repeats a command until it exits with 0.</summary>
    public Task RepeatAsync(string[] command, ChaosNode? at = null) => UntilAsync(() => TryAsync(command, at));

    /// <summary>Waits, while there is no fault, until a check returns no problem.</summary>
    public async Task UntilAsync(Func<Task<string?>> check)
    {
        for (var clock = Stopwatch.StartNew(); await check() is { } problem; await Task.Delay(500, abort))
        {
            if (clock.Elapsed > Nemesis.Timeout) throw new ChaosException($"after {Nemesis.Timeout}, {problem}");
            if (cluster.Nodes.FirstOrDefault(node => node.OwnExit is not null) is { } ended)
                throw new ChaosException($"{ended.Name} exited with {ended.OwnExit}: {ended.LastError}");
        }
    }

    /// <summary>Waits until exactly these spaces are listed and ready, and each node has only its replicas.</summary>
    public Task SettleAsync(IEnumerable<string> names) => UntilAsync(async () =>
    {
        var spaces = await RetryAsync("list the spaces", () => Admin.ListSpacesAsync(abort));
        if (!spaces.All(IsReady) || !spaces.Select(space => space.Name).Order().SequenceEqual(names.Order()))
            return $"the spaces are {JsonSerializer.Serialize(spaces)}";
        var placed = spaces.SelectMany(space => space.Replicas.Select(replica => $"{replica.Node}/{space.Name}"));
        var stored = cluster.Nodes.SelectMany(
            node => ReplicasOn(node).SelectMany(paths => paths.Select(_ => $"{node.Name}/{paths.Key}")));
        var (expected, found) = (string.Join(' ', placed.Order()), string.Join(' ', stored.Order()));
        return expected == found ? null : $"the replicas are {expected}, but the directories are {found}";
    });

    /// <summary>Waits until a space is ready, and returns its nodes.</summary>
    public Task<ChaosNode[]> NodesOfAsync(string name, ChaosNode? without = null) => RetryAsync(
        $"see {name} ready", async () =>
        {
            var space = await Admin.GetSpaceAsync(name, abort);
            var nodes = cluster.All.Where(node => space.Replicas.Any(replica => replica.Node == node.Name)).ToArray();
            return IsReady(space) && nodes.All(node => node != without)
                ? nodes
                : throw new SpaceException(SpaceError.Unavailable, JsonSerializer.Serialize(space));
        });

    public async Task<T> RetryAsync<T>(string what, Func<Task<T>> call)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(300, abort))
        {
            try
            {
                return await call();
            }
            // A new client may read its certificate and its key in the middle of a rotation.
            catch (Exception e) when (e is RecoverKvException || e.InnerException is BadCredentialsException)
            {
                if (clock.Elapsed > Patience) throw new ChaosException($"could not {what} in {Patience}: {e.Message}");
            }
        }
    }

    public ValueTask DisposeAsync() => _admin?.DisposeAsync() ?? default;

    private static bool IsReady(SpaceInfo space) => space is { State: SpaceState.Ready, Replicas.Count: Replicas };

    private string ContactsOf(ChaosNode? node) => node?.Address ?? string.Join(',', cluster.Contacts);

    // The start of a managed process would hide a wait that ends too early.
    private async Task<string?> TryAsync(string[] command, ChaosNode? at)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var run = Task.Run(() => TestedCli.RunAsync(
            [.. command, "--timeout", "30", "--contact", ContactsOf(at)],
            new Terminal(Stream.Null, output, TextWriter.Synchronized(error))));
        var line = string.Join(' ', command);
        // Commands that wait for moves have no limit of their own.
        if (await Task.WhenAny(run, Task.Delay(Nemesis.Timeout, abort)) != run)
            throw new ChaosException($"`{line}` did not end in {Nemesis.Timeout}: {error}");
        var code = await run;
        var result = $"`{line}` ended with {code}: {error}{Encoding.UTF8.GetString(output.ToArray())}".Trim();
        await commandLog.WriteLineAsync($"{DateTime.UtcNow:HH:mm:ss} {result}");
        return code == 0 ? null : result;
    }
}

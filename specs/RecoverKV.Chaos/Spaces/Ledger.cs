using RecoverKV.Chaos.Cluster;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Spaces;

/// <summary>A space with a single writer, so that its exact contents are known after a restore or a rescue.</summary>
internal sealed class Ledger(ChaosPool pool, string name)
{
    private const string Prefix = "ledger/";

    private readonly List<string> _values = [];

    public string Name => name;

    /// <summary>Compares the contents, and adds an entry.</summary>
    public async Task CheckAsync() => _values.Add(await WriteAsync(null));

    /// <summary>The same with an entry that the next check must not find, as it follows a backup or goes to a
    /// copy.</summary>
    public Task DivergeAsync(ChaosNode? copy = null) => WriteAsync(copy);

    private async Task<string> WriteAsync(ChaosNode? at)
    {
        await using var client = await pool.ConnectAsync(name, at);
        var range = await pool.RetryAsync($"read {name}", () => client.RangeAsync(KeyRange.Prefix(Prefix)));
        var found = range.Items.Select(item => item.Text).ToList();
        if (!found.SequenceEqual(_values))
            throw new ChaosException($"{name} has [{string.Join(' ', found)}], not [{string.Join(' ', _values)}]");
        var value = $"{Guid.NewGuid():N}"[..8];
        await pool.RetryAsync($"write to {name}", () => client.PutAsync($"{Prefix}{_values.Count:D6}", value));
        return value;
    }
}

using Microsoft.Data.Sqlite;

namespace RecoverKV.Specs.Spaces;

/// <summary>Damage in a write-ahead log discards all later commits, which can return a replica to its first
/// view.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class LostFoundingSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replica_whose_journal_ends_at_the_first_view_is_rebuilt(bool hasCount)
    {
        await using var pool = await TestPool.StartAsync(3);
        var tenants = await Tenants.CreateAsync(pool, "a:node1,node2,node3");
        await pool["node3"].KillAsync();
        var data = pool.DirectoriesOn("node3").Single();
        CutAfterFirstView(Path.Combine(data, "journal.db"));
        // The file is never synced, so a power cut can lose it.
        if (!hasCount) File.Delete(Path.Combine(data, "journal.count"));

        await pool["node3"].StartAsync();

        await tenants.UntilReadyAsync("node3");
        await tenants.UntilReadyAsync();
        await pool["node2"].KillAsync();
        await tenants.CheckAsync();
    }

    private static void CutAfterFirstView(string path)
    {
        using var journal = new SqliteConnection($"Data Source={path};Pooling=False");
        journal.Open();
        using var command = journal.CreateCommand();
        command.CommandText = "DELETE FROM journal WHERE sequence_number > "
            + "(SELECT min(sequence_number) FROM journal WHERE manifest = 'V')";
        Assert.NotEqual(0, command.ExecuteNonQuery());
    }
}

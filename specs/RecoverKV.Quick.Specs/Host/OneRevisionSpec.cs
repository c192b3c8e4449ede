using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>A transaction moves 100 from the first key to the last one, between the two pages of a read.</summary>
public sealed class OneRevisionSpec : IAsyncLifetime
{
    private readonly FakeCluster _cluster = new();
    private RecoverKvClient _writer = null!;
    private RecoverKvClient _reader = null!;
    private Task? _move;
    private bool _compacts;

    public async Task InitializeAsync()
    {
        (_writer, _reader) = (await _cluster.ConnectAsync(), await _cluster.ConnectAsync());
        await Task.WhenAll(Enumerable.Range(0, 600).Select(i => _writer.PutAsync($"bank/m{i}", "v")));
        await SetAsync("100", "0");
        _cluster.Intercept = (node, message, reply) =>
        {
            if (message is not ScanRequest { Cursor.IsEmpty: false } request) return false;
            _ = AnswerAsync(_move ??= MoveAsync());
            return true;

            async Task AnswerAsync(Task move)
            {
                await move;
                reply(_cluster.Scan(request));
            }
        };
    }

    public async Task DisposeAsync()
    {
        await _reader.DisposeAsync();
        await _writer.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData("dump", "", "0")]
    [InlineData("dump --stale", "", "0")]
    [InlineData("scan bank/", "", "0")]
    [InlineData("get bank/ --prefix", "", "0")]
    [InlineData("get bank/ --from-key", "", "0")]
    [InlineData("shell", "scan bank/\n", "0")]
    [InlineData("dump --mixed-revisions", "", "100")]
    [InlineData("scan bank/ --mixed-revisions", "", "100")]
    [InlineData("get bank/ --prefix --mixed-revisions", "", "100")]
    public async Task A_command_shows_one_revision_unless_asked_otherwise(string line, string input, string last)
    {
        var run = await CommandRun.OfAsync(_cluster, line, input);

        Assert.NotNull(_move);
        Assert.Equal(0, run.Code);
        Assert.Matches($@"(?s)\Abank/a\s100\n.*\nbank/z\s{last}\n\z", run.Output);
    }

    [Theory]
    [InlineData("dump")]
    [InlineData("scan bank/")]
    [InlineData("get bank/ --prefix")]
    public async Task A_command_whose_revision_is_compacted_fails_with_the_remedy(string line)
    {
        _compacts = true;

        var run = await CommandRun.OfAsync(_cluster, line);

        Assert.Equal(3, run.Code);
        Assert.DoesNotContain("bank/z", run.Output);
        Assert.Matches("the read is incomplete.*--mixed-revisions", run.Error);
    }

    [Theory]
    [InlineData(false, "100", "0")]
    [InlineData(true, "0", "100")]
    public async Task An_enumeration_shows_one_revision(bool reverse, string first, string last)
    {
        var items = await _reader.ScanAsync(new ScanOptions { Reverse = reverse }).ToListAsync();

        Assert.NotNull(_move);
        Assert.Equal((first, last), (items[0].Text, items[^1].Text));
    }

    [Fact]
    public async Task A_compaction_fails_an_enumeration_with_the_remedy()
    {
        _compacts = true;

        var failure = await Assert.ThrowsAsync<CompactedException>(async () => await _reader.ScanAsync().ToListAsync());

        Assert.Contains(nameof(ScanOptions.AllowMixedRevisions), failure.Message);
    }

    [Fact]
    public async Task An_enumeration_that_may_mix_revisions_outlasts_a_compaction()
    {
        _compacts = true;

        var items = await _reader.ScanAsync(new ScanOptions { AllowMixedRevisions = true }).ToListAsync();

        Assert.Equal(("100", "100"), (items[0].Text, items[^1].Text));
    }

    private Task<TransactionResult> SetAsync(string first, string last) =>
        _writer.Transaction().Then(Operation.Put("bank/a", first), Operation.Put("bank/z", last)).CommitAsync();

    private async Task MoveAsync()
    {
        var moved = await SetAsync("0", "100");
        if (_compacts) await _writer.CompactAsync(moved.Revision);
    }
}

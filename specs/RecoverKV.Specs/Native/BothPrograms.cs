namespace RecoverKV.Specs.Native;

/// <summary>A native and a managed node, each a cluster of its own with one key space.</summary>
[CollectionDefinition(nameof(BothPrograms))]
public sealed class BothPrograms : IAsyncLifetime, ICollectionFixture<BothPrograms>
{
    internal SelfTestNode Native { get; } = new(TestedProgram.Command);

    internal SelfTestNode Managed { get; } = new(TestedProgram.Managed);

    public Task InitializeAsync() => TestedProgram.Native is null
        ? Task.CompletedTask
        : Task.WhenAll(new[] { Native, Managed }.Select(async node =>
        {
            await node.StartAsync();
            await node.CreateSpaceAsync();
            await node.ListAsync("pool", "uid");
        }));

    public async Task DisposeAsync()
    {
        await Native.DisposeAsync();
        await Managed.DisposeAsync();
    }

    /// <summary>The answer, which must be the same from both.</summary>
    internal async Task<string> AskAsync(params string[] request)
    {
        var (native, managed) = (await Native.AskAsync(request), await Managed.AskAsync(request));
        Assert.True(native == managed, $"{string.Join(' ', request)}\nnative:  {native}\nmanaged: {managed}");
        return native;
    }
}

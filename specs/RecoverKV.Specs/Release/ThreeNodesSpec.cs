using RecoverKV.Chaos;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Release;

/// <summary>Runs docs/three-nodes.md: the HOCON files, <c>dotnet run</c>, the actor sample and a kill.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ThreeNodesSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [NamespaceFact("--net", "--pid", "--fork", "--mount-proc")]
    public async Task The_page_works_with_the_programs_of_this_build()
    {
        foreach (var entry in Directory.GetFileSystemEntries(Repository.Root))
        {
            if (Path.GetFileName(entry) is var name and not "data") File.CreateSymbolicLink(_folder.File(name), entry);
        }

        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        await RunAsync($"Configuration={configuration} specs/tour/three-nodes.sh --built");
    }

    [NamespaceFact("--net", "--pid", "--fork", "--mount-proc")]
    [Trait(Tier.Name, Tier.Full)]
    public async Task The_page_works_in_a_fresh_clone()
    {
        await Commands.RunAsync("git", "clone", "--quiet", Repository.Root, _folder.Path);
        await RunAsync("MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false specs/tour/three-nodes.sh");
    }

    private async Task RunAsync(string command)
    {
        var (code, output, errors) = await Commands.TryAsync(["bash", "-c", $"cd \"$0\" && {command}", _folder.Path]);
        Assert.True(code == 0, output + errors);
        Assert.StartsWith("ok - ", output, StringComparison.Ordinal);
    }
}

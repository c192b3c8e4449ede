using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Storage;

/// <summary>
/// observer-data is committed and never changes. A cluster of node1 stored "first" and added the observer replica1. The
/// sample is what replica1 left after it wrote a checkpoint, received "second", saw the observer replica2 added,
/// received "third" and was killed.
/// </summary>
public sealed class ObserverDirectorySpec
{
    private static readonly string Sample =
        Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage/observer-data");

    [Theory]
    [InlineData("*", "replica1 replica2")]
    [InlineData(CheckpointFile.Name + "*", "replica1")]
    public void The_journal_and_the_checkpoint_name_the_observers(string files, string observers)
    {
        using var folder = new TemporaryFolder();
        using var data = RescueSource.Open(Copy(files, folder.File("data")));

        var view = data.Read(folder.File("copy"), null).View;

        Assert.Equal(observers, string.Join(' ', view.Learners.Where(n => n.IsObserver).Select(n => n.Node)));
    }

    [Fact]
    public async Task Rescue_makes_a_cluster_of_it()
    {
        await using var nodes = new RunningNodes();
        var (rescued, port) = (nodes.Folder.File("rescued").Replace('\\', '/'), Ports.Next());

        var run = await CommandRun.OfAsync(["rescue", rescued, Copy("*", nodes.Folder.File("data")), "--nodes", "a"]);

        Assert.True(run.Code == 0, run.Error);
        Assert.Contains("an observer in view", run.Output, StringComparison.Ordinal);
        Assert.Contains("any writes that were acknowledged after uid", run.Output, StringComparison.Ordinal);
        await nodes.StartAsync(NodeSettings.Load(NodeSettings.Parse(
            $$"""recoverkv { node = a, members = ["a@127.0.0.1:{{port}}"], data = "{{rescued}}/a" }""")));
        await using var client = await RunningNodes.ConnectAsync([port]);
        await client.PutAsync("fourth", "four");
        var values = await client.GetManyAsync(["first", "second", "third", "fourth"]);
        Assert.Equal(["one", "two", "three", "four"], values.Select(value => value.Text));
    }

    private static string Copy(string files, string target)
    {
        Directory.CreateDirectory(target);
        foreach (var file in Directory.GetFiles(Sample, files))
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        return target;
    }
}

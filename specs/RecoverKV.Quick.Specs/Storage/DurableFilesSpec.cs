using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

public sealed class DurableFilesSpec
{
    [Theory]
    [InlineData("a/b/c")]
    [InlineData("there/b/c")]
    [InlineData("there")]
    public void Folders_that_were_made_for_nothing_go_again(string path)
    {
        using var folder = new TemporaryFolder();
        Directory.CreateDirectory(folder.File("there"));
        var made = folder.File(path);
        var first = DurableFiles.FirstMissing(made);
        DurableFiles.CreateDirectory(made);
        DurableFiles.DeleteEmpty(made, first);
        Assert.Equal([folder.File("there")], Directory.GetFileSystemEntries(folder.Path));
        Assert.Empty(Directory.GetFileSystemEntries(folder.File("there")));
    }

    [Fact]
    public void Folders_in_which_something_stands_stay()
    {
        using var folder = new TemporaryFolder();
        var made = folder.File("a/b/c");
        var first = DurableFiles.FirstMissing(made);
        DurableFiles.CreateDirectory(made);
        File.WriteAllText(folder.File("a", "file"), "x");
        DurableFiles.DeleteEmpty(made, first);
        Assert.Equal([folder.File("a", "file")], Directory.GetFileSystemEntries(folder.File("a")));
    }
}

using RecoverKV.Simulation;

namespace RecoverKV.Specs.Simulation;

/// <summary>The page that the long runs write their results into.</summary>
public sealed class ResultsPageSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    private string Page => _folder.File("results.md");

    [Fact]
    public void A_run_replaces_only_its_own_row()
    {
        Write("Chaos, TLS", "old");
        File.AppendAllText(Page, "\nafter\n");
        Write("Chaos", "good");
        Write("Chaos, TLS", "new");

        Assert.Equal(
            ["| Chaos, TLS | 2026-01-02 | new | `run -n 3` |", "| Chaos | 2026-01-02 | good | `run -n 3` |", "", "after"],
            File.ReadLines(Page).Skip(3));

        void Write(string run, string outcome) => ResultsPage.Write(
            Page,
            $"## {run}\n```sh\nrun \\\n  -n 3 --results x\n```\n| Date | 2026-01-02 03:04 |\n| Outcome | {outcome} |\n");
    }

    [Theory]
    [InlineData("0.2.0+0123456789abcdef0123456789abcdef01234567", "commit `0123456`")]
    [InlineData("0.2.0", "unknown")]
    [InlineData(null, "unknown")]
    public void The_build_is_the_commit_in_the_version(string? version, string build) =>
        Assert.Equal(build, ResultsPage.BuildOf(version));

    [Fact]
    public void A_page_in_a_folder_that_is_not_there_is_refused()
    {
        Assert.Throws<InvalidDataException>(() => ResultsPage.Check(_folder.File("no", "such", "page.md")));
        ResultsPage.Check(Page);
        Assert.False(File.Exists(Page));
    }
}

using RecoverKV.Chaos.Figures;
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

    [Fact]
    public void A_section_is_replaced_in_place_and_the_others_are_left_alone()
    {
        PageSection.Write(Page, "chaos", "## Chaos\nold\n");
        PageSection.Write(Page, "chaos of five", "## Five\n\n\n");
        PageSection.Write(Page, "simulation", "## Simulation");
        var before = File.ReadAllText(Page);
        Assert.EndsWith(
            """
            <!-- begin chaos -->
            ## Chaos
            old
            <!-- end chaos -->

            <!-- begin chaos of five -->
            ## Five
            <!-- end chaos of five -->

            <!-- begin simulation -->
            ## Simulation
            <!-- end simulation -->

            """.ReplaceLineEndings("\n"), before, StringComparison.Ordinal);

        PageSection.Write(Page, "chaos of five", "## Five\nnew\nlines\n");
        Assert.Equal(
            before.Replace("## Five\n", "## Five\nnew\nlines\n", StringComparison.Ordinal), File.ReadAllText(Page));

        PageSection.Write(Page, "chaos of five", "## Five");
        Assert.Equal(before, File.ReadAllText(Page));
    }

    [Fact]
    public void What_stands_around_the_sections_stays()
    {
        File.WriteAllText(
            Page,
            "by hand\n\n<!-- begin a -->\n1\n<!-- end a -->\nbetween\n<!-- begin b -->\n2\n<!-- end b -->\nafter\n");
        PageSection.Write(Page, "a", "3");
        Assert.Equal(
            "by hand\n\n<!-- begin a -->\n3\n<!-- end a -->\nbetween\n<!-- begin b -->\n2\n<!-- end b -->\nafter\n",
            File.ReadAllText(Page));
    }

    [Fact]
    public void A_section_without_an_end_is_refused_and_nothing_is_lost()
    {
        const string Cut = "<!-- begin b -->\n2\n<!-- end b -->\n\n<!-- begin a -->\n1\n";
        File.WriteAllText(Page, Cut);
        var e = Assert.Throws<InvalidDataException>(() => PageSection.Write(Page, "a", "3"));
        Assert.Contains("section a has no end", e.Message, StringComparison.Ordinal);
        Assert.Throws<InvalidDataException>(() => PageSection.Check(Page, "a"));
        Assert.Equal(Cut, File.ReadAllText(Page));
        PageSection.Check(Page, "b");
        PageSection.Check(Page, "c");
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

using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Release;

/// <summary>The relative links of the manual lead to files and headings that exist.</summary>
public sealed partial class ManualSpec
{
    private static readonly string[] Pages =
    [
        .. Directory.GetFiles(Repository.Root, "*.md"),
        Path.Combine(Repository.Root, "specs", "README.md"),
        .. Directory.GetFiles(Path.Combine(Repository.Root, "docs"), "*.md", SearchOption.AllDirectories),
    ];

    private static readonly string Index = Path.Combine(Repository.Root, "docs", "README.md");

    [Fact]
    public void Every_relative_link_has_a_target()
    {
        Assert.NotEmpty(Pages.SelectMany(LinksOf));
        var broken = Pages.SelectMany(page => BrokenLinksOf(page).Select(link => $"{page}: {link}")).ToList();
        Assert.True(broken.Count == 0, string.Join('\n', broken));
    }

    [Fact]
    public void Every_page_can_be_reached_from_the_README()
    {
        var reached = new List<string> { Path.Combine(Repository.Root, "README.md") };
        for (var i = 0; i < reached.Count; i++)
            reached.AddRange([.. LinksOf(reached[i]).Select(link => FileOf(reached[i], link))
                .Intersect(Pages).Except(reached)]);
        Assert.Empty(Pages.Except(reached));
    }

    [Fact]
    public void The_navigation_of_the_site_has_every_page_of_the_index()
    {
        var navigation = File.ReadAllText(Path.Combine(Repository.Root, "packaging", "site", "docs", "toc.yml"));
        Assert.All(
            LinksOf(Index).Select(link => Path.GetRelativePath(Repository.Root, FileOf(Index, link))),
            page => Assert.Contains($"../{page.Replace('\\', '/')}", navigation, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_Ask_goes_to_the_actor_that_always_replies()
    {
        var pages = Pages.Append(Path.Combine(Repository.Root, "RecoverKV.Client.Akka", "README.md"))
            .Where(page => File.ReadLines(page).Any(Ask().IsMatch)).Select(File.ReadAllText).ToList();
        Assert.NotEmpty(pages);
        Assert.All(pages, text => Assert.Matches(@"var store = \w+\.ActorOf\(RecoverKvStore\.RemoteProps", text));
        Assert.All(pages, text => Assert.DoesNotMatch(@"= \w+\.ActorSelection", text));
    }

    [Fact]
    public void The_commands_of_the_README_for_three_nodes_are_those_of_the_tested_page()
    {
        var section = File.ReadAllText(Path.Combine(Repository.Root, "README.md")).Split("\n## ")
            .Single(text => text.StartsWith("Three nodes", StringComparison.Ordinal));
        var commands = section.ReplaceLineEndings("\n").Split('\n')
            .Where(line => line.StartsWith("dotnet ", StringComparison.Ordinal)).ToList();
        Assert.Equal(6, commands.Count);
        Assert.Empty(commands.Except(File.ReadLines(Path.Combine(Repository.Root, "docs", "three-nodes.md"))));
    }

    [Fact]
    public void A_missing_file_and_a_missing_heading_are_found()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("other.md"), "# R1: `One` (order)\n```sh\n# comment\n```\n");
        File.WriteAllText(
            folder.File("page.md"),
            "# Top\n[a](other.md#r1-one-order) [b](#top) [c](https://example.com) `[d](code)`\n"
            + "[e](gone.md) [f](other.md#comment) [g](#bottom)\n");
        Assert.Equal(["gone.md", "other.md#comment", "#bottom"], BrokenLinksOf(folder.File("page.md")));
    }

    private static IEnumerable<string> BrokenLinksOf(string page) => LinksOf(page).Where(link => IsBroken(page, link));

    private static bool IsBroken(string page, string link) =>
        !Path.Exists(FileOf(page, link))
        || link.Split('#') is [_, var anchor] && !AnchorsOf(FileOf(page, link)).Contains(anchor);

    private static IEnumerable<string> LinksOf(string page) =>
        Link().Matches(InlineCode().Replace(Prose(page), "")).Select(link => link.Groups[1].Value)
            .Where(link => !link.Contains(':', StringComparison.Ordinal));

    private static string FileOf(string page, string link) =>
        link.StartsWith('#') ? page : Path.GetFullPath(link.Split('#')[0], Path.GetDirectoryName(page)!);

    // As GitHub makes them: lower case, without punctuation, hyphens for spaces.
    private static IEnumerable<string> AnchorsOf(string page) => Heading().Matches(Prose(page))
        .Select(heading => Punctuation().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    private static string Prose(string page) => CodeBlock().Replace(File.ReadAllText(page), "");

    [GeneratedRegex(@"^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"\.Ask[<(]")]
    private static partial Regex Ask();

    [GeneratedRegex("`[^`]*`")]
    private static partial Regex InlineCode();

    [GeneratedRegex(@"\]\(([^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^#+ (.*?)\s*$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Punctuation();
}

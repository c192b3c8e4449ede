using System.CommandLine;
using RecoverKV.Host;
using RecoverKV.Host.Help;
using RecoverKV.Host.Shell;

namespace RecoverKV.Specs.Host;

public sealed class HelpSpec : IDisposable
{
    private readonly TestTerminal _terminal = new();
    private readonly TemporaryFolder _folder = new();
    private readonly RootCommand _root;

    public HelpSpec() => _root = Cli.NewProgram(_terminal.Terminal);

    public void Dispose()
    {
        _terminal.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Every_command_is_in_exactly_one_group() => Assert.Equal(
        _root.Subcommands.Select(c => c.Name).Order(), HelpTopics.Groups.SelectMany(g => g.Commands).Order());

    [Fact]
    public async Task The_overview_lists_up_first_and_each_command_on_one_line()
    {
        var lines = (await HelpAsync("")).Split('\n');
        var listed = lines.Select(l => l.Split(' ', 2, StringSplitOptions.RemoveEmptyEntries))
            .SelectMany(l => _root.Subcommands.Where(c => l is [var name, var summary]
                && name == c.Name && summary.Trim() == c.Description))
            .Select(c => c.Name).ToList();
        Assert.Equal("up", listed[0]);
        Assert.Equal(_root.Subcommands.Select(c => c.Name).Order(), listed.Order());
    }

    [Theory]
    [InlineData("exit-codes", "Exit codes:\n  0  Success")]
    [InlineData("exit-codes", "\n  1  The key, lease, user or role does not exist")]
    [InlineData("exit-codes", "\n  2  Invalid arguments")]
    [InlineData("exit-codes", "\n  3  Not applied")]
    [InlineData("exit-codes", "\n  4  Outcome unknown")]
    [InlineData("exit-codes", "\n  5  Access denied")]
    [InlineData("options", "--contact HOST[:PORT]")]
    [InlineData("environment", "RECOVERKV_CONTACT")]
    public async Task The_overview_leaves_the_details_to_a_topic(string topic, string text)
    {
        var (overview, page) = (await HelpAsync(""), (await CommandRun.OfAsync(["help", topic])).Output);
        Assert.Contains($"\n  {topic} ", overview, StringComparison.Ordinal);
        Assert.DoesNotContain(text, overview, StringComparison.Ordinal);
        Assert.Contains(text, page, StringComparison.Ordinal);
        Assert.DoesNotContain(page.Split('\n'), line => line.Length > 80);
    }

    [Theory]
    [InlineData("sequencer (leader)")]
    [InlineData("checkpoint (snapshot)")]
    public async Task The_overview_explains_its_terms(string text) =>
        Assert.Contains(text, await HelpAsync(""), StringComparison.Ordinal);

    [Fact]
    public async Task Every_page_fits_80_columns()
    {
        foreach (var path in Commands(_root).Select(ShowHelpAction.PathOf).Append(""))
            Assert.DoesNotContain((await HelpAsync(path)).Split('\n'), line => line.Length > 80);
    }

    [Fact]
    public async Task Every_command_shows_its_options_and_one_to_three_examples()
    {
        foreach (var command in Commands(_root))
        {
            var path = ShowHelpAction.PathOf(command);
            var page = await HelpAsync(path);
            var topic = HelpTopics.Of(path);
            Assert.True(topic is { Examples.Length: >= 1 and <= 3 }, $"{path} needs one to three examples");
            Assert.Contains(topic.Examples, e => e.Contains($"recoverkv {path}", StringComparison.Ordinal));
            Assert.All(topic.Examples, e => Assert.Contains($"\n  {e}\n", page, StringComparison.Ordinal));
            foreach (var option in command.Options.Where(o => !o.Hidden))
            {
                Assert.Matches($@"\n  (-\w, )?{option.Name}\b", page);
                Assert.False(string.IsNullOrEmpty(option.Description), $"{path} {option.Name} has no description");
                Assert.True(
                    option.ValueType == typeof(bool) || option.HelpName is not null,
                    $"{path} {option.Name} does not name its value");
            }
        }
    }

    [Fact]
    public async Task Every_example_parses()
    {
        // The parser checks that the input of `load`, `diff` and `apply` exists.
        var input = _folder.File("data.tsv");
        await File.WriteAllTextAsync(input, "");
        var examples = Commands(_root).SelectMany(c => HelpTopics.Of(ShowHelpAction.PathOf(c))!.Examples);
        Assert.All(examples.Concat(HelpTopics.Examples), example =>
        {
            var words = WordSplitter.Split(example).SkipWhile(w => w != "recoverkv").Skip(1)
                .TakeWhile(w => w != ">");
            var parsed = Cli.Parse(_root, [.. words.Select(w => w is "data.tsv" or "appsettings.json" ? input : w)]);
            Assert.NotSame(_root, parsed.CommandResult.Command);
            Assert.Empty(parsed.Errors);
        });
    }

    private static IEnumerable<Command> Commands(Command parent) =>
        parent.Subcommands.Where(c => !c.Hidden).SelectMany(c => Commands(c).Prepend(c));

    private static async Task<string> HelpAsync(string path)
    {
        using var terminal = new TestTerminal();
        string[] args = [.. path.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--help"];
        Assert.Equal((0, ""), (await TestedCli.RunAsync(args, terminal.Terminal), terminal.Error));
        return terminal.Output;
    }
}

using Akka.Configuration.Hocon;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Release;

/// <summary>The generated pages of the manual are current. With RECOVERKV_UPDATE_DOCS=1, they are rewritten.</summary>
public sealed class ReferencePagesSpec
{
    private const string Commands = "docs/reference/commands.md", Settings = "docs/reference/configuration.md";
    private const string UpdateVariable = "RECOVERKV_UPDATE_DOCS";

    [Fact]
    public void The_commands_page_matches_the_help_and_has_every_option()
    {
        using var terminal = new TestTerminal();
        var root = Cli.NewProgram(terminal.Terminal);
        var page = new CommandsPage(root).Generate();
        AssertCurrent(Commands, page);
        var options = CommandsPage.LeavesOf(root).SelectMany(command => command.Options).Where(o => !o.Hidden);
        Assert.All(options.Select(o => o.Name).Distinct(), name => Assert.Matches($@"\n- `(-\w, )?{name}[ ,`]", page));
    }

    [Fact]
    public void The_configuration_page_matches_the_reference_file_and_has_every_key()
    {
        var page = SettingsPage.Generate(Read(Settings), Read("hocon/reference.conf"));
        AssertCurrent(Settings, page);
        Assert.All(KeysOf(NodeSettings.Reference.GetValue("recoverkv")), key => Assert.True(
            page.Contains($"\n| `{key}` | `", StringComparison.Ordinal),
            $"{Settings} lacks {key}. Add it to one of the page's \"settings:\" comments."));
    }

    [Fact]
    public void A_stale_table_is_replaced_and_the_prose_is_kept()
    {
        const string before = "Before.\n\n<!-- settings: bind -->\n\n", after = "\nAfter.\n";
        const string reference =
            """
            recoverkv {
              # The block.
              bind {
                # The TCP
                # port. A reason. 0 means any.
                port = 0
              }
              other = 1
            }
            """;
        Assert.Equal(
            before + "| Setting | Default | Meaning |\n|---|---|---|\n"
            + "| `bind.port` | `0` | The TCP port. 0 means any. |\n" + after,
            SettingsPage.Generate(before + "| stale |\n" + after, reference));
    }

    private static IEnumerable<string> KeysOf(HoconValue block) => block.GetObject().Items.SelectMany(
        item => item.Value.IsObject() ? KeysOf(item.Value).Select(key => $"{item.Key}.{key}") : [item.Key]);

    private static void AssertCurrent(string path, string generated)
    {
        if (Environment.GetEnvironmentVariable(UpdateVariable) == "1")
            File.WriteAllText(Path.Combine(Repository.Root, path), generated);
        var isCurrent = Read(path) == generated;
        Assert.True(isCurrent, $"{path} is stale. To rewrite it, run this spec with {UpdateVariable}=1.");
    }

    private static string Read(string path) =>
        File.ReadAllText(Path.Combine(Repository.Root, path)).ReplaceLineEndings("\n");
}

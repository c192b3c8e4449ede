using System.CommandLine;
using System.CommandLine.Parsing;
using RecoverKV.Host;
using RecoverKV.Host.Help;
using RecoverKV.Specs.Client;
using RecoverKV.Specs.Release;

namespace RecoverKV.Specs.Host;

/// <summary>The command line has one habit for one thing. A new command goes into one of the three lists.</summary>
public sealed class HabitsSpec
{
    private static readonly string[] RemoveOrMove =
    [
        "up", "delete", "txn", "revert", "lease revoke", "load", "compact", "archive purge", "member remove",
        "member replace", "member update", "sequencer move", "space set", "space move", "space delete", "space undo",
        "space rescue", "space restore", "pool vacate", "pool adopt", "pool drain", "pool rebalance", "user delete",
        "user revoke-role", "role delete", "role revoke-permission", "apply",
    ];

    // These add or set something, write new files, or start and stop processes.
    private static readonly string[] AddOrRun =
    [
        "init", "node", "certs", "put", "cas", "incr", "shell", "lease grant", "lease keep-alive", "lock", "elect",
        "dump", "import", "export", "checkpoint", "backup", "archive keygen", "restore", "rescue", "member add",
        "member promote", "limits raise", "space create", "pool undrain", "pool backup", "pool restore", "user add",
        "user passwd", "user grant-role", "role add", "role grant-permission", "auth enable", "auth disable",
        "auth reset-root", "bench simple", "bench multi", "bench mixed", "bench counter", "bench watch",
        "bench recovery", "check", "stop", "partition",
    ];

    private static readonly string[] OnlyRead =
    [
        "get", "scan", "history", "watch", "lease list", "lease show", "status", "verify", "archive list",
        "archive verify", "member list", "limits show", "space list", "space show", "pool list", "pool ok-to-stop",
        "user show", "user list", "role show", "role list", "auth status", "help", "completion", "diff",
    ];

    private readonly RootCommand _root = Cli.NewProgram(new Terminal(Stream.Null, Stream.Null, TextWriter.Null));

    private IEnumerable<Command> Commands => CommandsPage.LeavesOf(_root);

    [Fact]
    public void Every_command_is_in_one_list() => Assert.Equal(
        RemoveOrMove.Concat(AddOrRun).Concat(OnlyRead).Order(), Commands.Select(ShowHelpAction.PathOf).Order());

    [Fact]
    public void Every_command_that_removes_or_moves_has_a_dry_run() => Assert.Empty(RemoveOrMove.Except(
        Commands.Where(c => c.Options.Any(o => o.Name == "--dry-run")).Select(ShowHelpAction.PathOf)));

    [Fact]
    public void Help_shows_no_second_spelling_of_an_option() => Assert.All(Commands, command => Assert.All(
        command.Options.SelectMany(option => option.Aliases).Where(alias => alias.Length > 2),
        alias => Assert.DoesNotMatch($"{alias}(?![a-z-])", new ShowHelpAction(isShell: false).PageOf(command))));

    [Theory]
    [InlineData("user show get", "user get get")]
    [InlineData("user delete remove", "user remove remove")]
    [InlineData("role add r", "role create r")]
    [InlineData("lease show 7", "lease get 7")]
    [InlineData("member remove n", "member delete n")]
    [InlineData("member update n h:1", "member set n h:1")]
    [InlineData("space create s", "space add s")]
    [InlineData("space set s", "space update s")]
    [InlineData("dump --revision 3", "dump --rev 3")]
    [InlineData("restore a b --revision 3", "restore a b --to-revision 3")]
    public void Both_spellings_mean_the_same(string shown, string other)
    {
        var result = Cli.Parse(_root, other.Split(' ')).CommandResult;
        var words = result.Children.Where(child => child is not OptionResult { Implicit: true }).SelectMany(
            child => child.Tokens.Select(token => token.Value).Prepend((child as OptionResult)?.Option.Name));
        Assert.Equal(shown, string.Join(' ', words.OfType<string>().Prepend(ShowHelpAction.PathOf(result.Command))));
    }

    [Theory]
    [InlineData("get k --prefix --keys-only --rev 2", "", "k\n")]
    [InlineData("shell", "get k --prefix --keys-only --rev 2", "k\n")]
    [InlineData("txn", "\nget k --keys-only --rev 2\nget k --count-only\n\n\n", "SUCCESS\n\nk\n\n1\n")]
    public async Task Commands_with_a_parser_of_their_own_accept_both_too(string line, string input, string output)
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, "put k v");
        var run = await CommandRun.OfAsync([.. line.Split(' '), "-c", cluster.ContactPoints[0]], input);
        Assert.Equal(CommandRun.Success(output), run);
    }
}

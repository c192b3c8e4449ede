using System.CommandLine;

namespace RecoverKV.Host.Bench;

/// <summary>The options that have a node killed under the load.</summary>
internal sealed class KillOptions
{
    private readonly Option<string?> _kill = new("--kill")
    {
        Description = "Kill a node with SIGKILL after a quarter of the puts and restart it immediately: the sequencer "
            + "(leader), which is the default, or another replica.",
        HelpName = "sequencer|replica",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _stayDown = new("--stay-down")
    {
        Description = "With --kill, do not restart the node.",
    };

    public KillOptions() => _kill.AcceptOnlyFromAmong("sequencer", "replica");

    /// <summary>For the command that takes them.</summary>
    public IEnumerable<Option> All => [_kill, _stayDown];

    /// <summary>Reads them; null if nobody is to be killed.</summary>
    /// <exception cref="UsageException">They contradict each other.</exception>
    public KillPlan? Read(ParseResult parsed)
    {
        var stayDown = parsed.GetValue(_stayDown);
        if (parsed.GetResult(_kill) is not null) return new KillPlan(parsed.GetValue(_kill) != "replica", stayDown);
        return stayDown ? throw new UsageException("--stay-down requires --kill") : null;
    }
}

using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Akka;

namespace RecoverKV.Specs.Native;

/// <summary>Each actor of a node throws an exception, every time in a new process. The native program must have the
/// code for all that follows.</summary>
public sealed partial class SupervisionSpec
{
    [NativeTheory]
    [Trait(Tier.Name, Tier.Slow)]
    [InlineData("node")]
    [InlineData("api")]
    public Task A_node_serves_after_a_crash_of_each_of_our_actors(string system) => CrashAsync(system, ours: true);

    [NativeFact]
    [Trait(Tier.Name, Tier.Full)]
    public Task So_does_a_key_space() => CrashAsync("space", ours: true);

    [NativeTheory]
    [Trait(Tier.Name, Tier.Full)]
    [InlineData("node")]
    [InlineData("space")]
    [InlineData("pool")]
    [InlineData("api")]
    public Task A_crash_of_one_of_Akkas_actors_loses_no_write(string system) => CrashAsync(system, ours: false);

    private static async Task CrashAsync(string system, bool ours)
    {
        List<string> paths;
        await using (var node = new SelfTestNode(TestedProgram.Command))
        {
            await using var client = await StartAsync(node, system);
            var last = system switch { "api" => "/user/spaces", "pool" => "heartbeatSender", _ => "sequencer" };
            var all = await Poll.UntilAsync(() => node.AskAsync(system, "actors"), list => list.Contains(last));
            paths = [.. all.Split('\t').Where(path => Ours().IsMatch(path) == ours)];
        }

        Assert.NotEmpty(paths);
        await Parallel.ForEachAsync(paths, async (path, _) => await CrashAsync(system, path, ours));
    }

    private static async Task CrashAsync(string system, string path, bool mustRecover)
    {
        using var reports = new TemporaryFolder();
        await using var node = new SelfTestNode(TestedProgram.Command) { Reports = reports.Path };
        await using var client = await StartAsync(node, system);

        // Some names have a counter of the process.
        var actor = await Poll.UntilAsync(
            async () => (await node.ListAsync(system, "actors"))
                .FirstOrDefault(each => Digits().Replace(each, "") == Digits().Replace(path, "")),
            found => found is not null);
        Assert.Equal("done", await node.AskAsync(system, "crash", actor!));
        // Not every crash is logged, and the supervisors react within this time.
        await Task.Delay(TimeSpan.FromSeconds(1));

        if (!mustRecover) await node.StartAsync();
        var failure = await Record.ExceptionAsync(async () =>
        {
            Assert.Equal(2, await client.IncrementAsync("count"));
            if (system == "api" && mustRecover) Assert.Equal("2", await GetThroughActorAsync(node));
        });
        Assert.True(failure is null, $"After a crash of {path}: {failure}\n{node.Log}");
        var reported = Directory.GetFiles(reports.Path, "*.txt").Select(File.ReadAllText).ToList();
        Assert.All(reported, report => Assert.False(report.Contains("Missing code"), report));
        if (mustRecover) Assert.Contains("The self-test has crashed", node.Log);
    }

    private static async Task<RecoverKvClient> StartAsync(SelfTestNode node, string system)
    {
        await node.StartAsync();
        if (system == "space") await node.CreateSpaceAsync();
        var client = await node.ConnectAsync(system == "space" ? "team" : null);
        await client.IncrementAsync("count");
        return client;
    }

    private static async Task<string?> GetThroughActorAsync(SelfTestNode node)
    {
        var config = ConfigurationFactory.ParseString("akka.loglevel = OFF").WithFallback(RecoverKvStore.RemoteConfig);
        using var system = ActorSystem.Create("application", config);
        return (await system.ActorSelection(node.StorePath).Ask<ValueRead>(new Get("count"), Poll.Limit)).Text;
    }

    [GeneratedRegex(@"^/user/|Logger$|^/system/akka\.persistence[^/]*$")]
    private static partial Regex Ours();

    [GeneratedRegex(@"\d")]
    private static partial Regex Digits();
}

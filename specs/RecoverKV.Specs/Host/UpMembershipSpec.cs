using System.Diagnostics;
using System.Globalization;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.LocalCluster;
using RecoverKV.Server.Original;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Host;

/// <summary><c>up</c> starts and stops its nodes as the membership changes, and remembers them.</summary>
public sealed class UpMembershipSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private LocalClusterOptions Options => new() { Nodes = 3, Data = _folder.Path, Port = 4051 };

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task It_follows_the_membership_and_a_later_run_starts_the_current_nodes()
    {
        var port = RunningUp.FreePorts();
        string[] options = ["--tls", "--nodes", "1"];
        await using (var up = await RunningUp.StartAsync(_folder.Path, port, options))
        {
            await RunAsync(up, "put", "key", "kept");
            await RunAsync(up, "member", "add", "node2", $"127.0.0.1:{port + 1}", "--wait");
            await up.LineAsync($"the nodes have changed, contact 127.0.0.1:{port},127.0.0.1:{port + 1}");

            using var first = ProcessOf("node1");
            await RunAsync(up, "member", "remove", "node1");
            await first.WaitForExitAsync(up.Timeout);
        }

        await using var again = await RunningUp.StartAsync(_folder.Path, port, options);
        Assert.Equal("kept", (await RunAsync(again, "get", "key")).Trim());
        Assert.DoesNotContain("node1", await RunAsync(again, "status"), StringComparison.Ordinal);

        // The node that created the cluster alone returns without its data, and must not create another.
        Directory.Delete(_folder.File("node1"), recursive: true);
        await RunAsync(again, "member", "add", "node1", $"127.0.0.1:{port}", "--wait");
        await RunAsync(again, "member", "remove", "node2");
        Assert.Equal("kept", (await RunAsync(again, "get", "key")).Trim());
    }

    [Fact]
    public void An_added_node_joins_and_has_the_ports_of_its_number()
    {
        Record("node1@127.0.0.1:4051", "node5@localhost:5000");
        var options = (Options with { HttpPort = 14061, ActorPort = 14071, EtcdPort = 3000, IsEtcdPortRequired = true })
            .WithRecordedNodes();

        var settings = NodeConfig.Of(NodeConfigFile.Text(options.Plan()[1], options.Plan(), options), []);

        Assert.Equal((14065, 14075, 3004), (settings.Http.Port, settings.ActorApi.Port, settings.Etcd.Port));
        Assert.Equal("node5@localhost:5000", Assert.Single(settings.Members).ToString());
        Assert.Equal("node5", new ServerNames(options.GrpcServers).Node("localhost:50055"));
    }

    [Fact]
    public void Every_node_has_a_default_port_for_the_etcd_API()
    {
        var options = Options with { Nodes = 5, EtcdPort = 2379 };
        Assert.Equal([2379, 22379, 32379, 32380, 32381], options.Plan().Select(options.EtcdPortOf));
    }

    [Fact]
    public void A_fresh_start_accepts_and_keeps_the_lost_and_found_of_a_volume()
    {
        Record("node1@127.0.0.1:4051");
        string[] volumes = [_folder.File("node1"), _folder.File("node2")];
        foreach (var volume in volumes) Directory.CreateDirectory(Path.Combine(volume, "lost+found"));

        DataFolder.Open(Options with { Fresh = true }).Dispose();

        Assert.All(volumes, volume => Assert.Equal(
            ["lost+found"], Directory.GetFileSystemEntries(volume).Select(Path.GetFileName)));
    }

    [Fact]
    public async Task A_changed_cluster_refuses_another_port()
    {
        Record("node1@127.0.0.1:4051");

        using var terminal = new TestTerminal();
        var code = await TestedCli.RunAsync(["up", "--data", _folder.Path, "--port", "5000"], terminal.Terminal);

        Assert.Equal(2, code);
        Assert.Contains("use --port 4051", terminal.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_recorded_nodes_are_forgotten_with_their_data(bool isFresh)
    {
        Record("node4@127.0.0.1:4054");
        if (!isFresh) Directory.Delete(_folder.File("node4"), recursive: true);

        var options = (Options with { Fresh = isFresh, Port = 5000 }).WithRecordedNodes();
        DataFolder.Open(options).Dispose();

        Assert.Equal(["node1", "node2", "node3"], options.Plan().Select(node => node.Id));
        Assert.Equal(
            [_folder.File("up.lock"), _folder.File("week-of-history")],
            Directory.GetFileSystemEntries(_folder.Path).Order());
    }

    [Fact]
    public void A_damaged_record_is_an_error_that_names_the_file()
    {
        Record("node1@127.0.0.1:4051");
        File.AppendAllText(_folder.File("up.members"), "node2\n");

        var failure = Assert.Throws<CommandFailedException>(Options.WithRecordedNodes);

        Assert.Contains("up.members: it is damaged", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("node12@127.0.0.1:1", true)]
    [InlineData("node4@10.0.0.4:4051", false)]
    [InlineData("node04@127.0.0.1:4054", false)]
    [InlineData("tls@127.0.0.1:4054", false)]
    public void It_runs_only_numbered_nodes_on_loopback(string member, bool isLocal) =>
        Assert.Equal(isLocal, LocalNode.IsLocal(Member.Parse(member)!));

    private void Record(params string[] members)
    {
        var changed = new ChangedMembership(3, 4051, [.. members.Select(member => Member.Parse(member)!)]);
        var options = Options with { Changed = changed };
        foreach (var node in options.Plan()) NodeConfigFile.Write(node, options.Plan(), options);
        changed.Write(_folder.Path);
    }

    private Process ProcessOf(string node) =>
        Process.GetProcessById(int.Parse(File.ReadAllText(_folder.File($"{node}/pid")), CultureInfo.InvariantCulture));

    private async Task<string> RunAsync(RunningUp up, params string[] arguments)
    {
        var (code, output, error) = await up.RunAsync(
        [
            .. arguments, "--timeout", "60", "--cacert", _folder.File("tls/authority.pem"),
            "--cert", _folder.File("tls/client.pem"), "--key", _folder.File("tls/client.key"),
        ]);
        Assert.True(code == 0, error);
        return output;
    }
}

using System.Diagnostics;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Server;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Host;

public sealed class InitSpec : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<RecoverKvServer> _servers = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public async Task The_bundles_form_a_cluster_that_is_never_open_and_that_further_nodes_join()
    {
        var port = Ports.Next(4);
        await InitAsync(
            $"a@127.0.0.1:{port} b@127.0.0.2:{port} --set recoverkv.etcd.port={port + 1} "
            + $"--set recoverkv.http.port={port + 2} --actors --set recoverkv.actors.port={port + 3}");
        await StartAsync("a");
        // This client has a valid certificate, but no user. It waits for the cluster to form.
        var tls = new TlsOptions
        {
            Authority = File("authority.pem"),
            Certificate = File("prometheus/prometheus.pem"),
            Key = File("prometheus/prometheus.key"),
        };
        await using var stranger = await RecoverKvClient.ConnectAsync(
            [$"127.0.0.1:{port}"], new() { Tls = tls, Deadline = Poll.Limit, ConnectTimeout = Poll.Limit });
        Task[] early = [stranger.PutAsync("early", "x"), stranger.AddUserAsync("intruder", null)];
        await StartAsync("b");

        foreach (var call in early) await Assert.ThrowsAsync<PermissionDeniedException>(() => call);
        Assert.Equal("admin\nroot\n", await AsAdministratorAsync("user list"));
        Assert.Contains("\"enabled\":true", await AsAdministratorAsync("auth status --json"));
        Assert.Equal($"https://127.0.0.2:{port + 1}", _servers[1].EtcdUrl);
        Assert.Equal($"akka.ssl.tcp://recoverkv@127.0.0.2:{port + 3}/user/store", _servers[1].ActorPath);

        await InitAsync($"c@127.0.0.3:{port} --observer");
        await StartAsync("c");
        Assert.Equal($"https://127.0.0.3:{port + 2}", _servers[2].HttpUrl);
        await Poll.UntilAsync(() => AsAdministratorAsync("member list --json"), l => l.Contains("\"observer\":true"));
    }

    [LinuxFact]
    public async Task The_administrator_gets_into_a_cluster_that_is_restored_from_etcd_with_its_users()
    {
        await InitAsync(
            $"a@127.0.0.1:{Ports.Next()} --set recoverkv.etcd.enabled=off --set recoverkv.http.enabled=off");
        var snapshot = Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Etcd/Migration/etcd-3.5.db.gz");
        var restore = await CommandRun.OfAsync(["restore", snapshot, _folder.Path, "--nodes", "a"]);
        Assert.Contains("authentication is enabled, with etcd's users", restore.Error);

        await StartAsync("a");

        Assert.Equal("admin\nroot\n", await AsAdministratorAsync("user list"));
        Assert.Equal("hello\n", await AsAdministratorAsync("get greeting"));
    }

    [Fact]
    public async Task Further_nodes_get_their_roles_zones_and_the_settings_of_the_first_run()
    {
        await InitAsync("a@10.0.0.1,b@db.example:5000 c@[2001:db8::3] --zone x --zone b=y --set recoverkv.lease=2s");
        await InitAsync("d@10.0.0.4 --spare");

        var (b, c, d) = (Load("b"), Load("c"), Load("d"));
        Assert.Equal(["a@10.0.0.1:4051", "b@db.example:5000", "c@[2001:db8::3]:4051"], b.Members.Select(m => $"{m}"));
        Assert.Equal(("y", "x", "admin"), (b.Pool.Zone, c.Pool.Zone, b.Auth.InitialRoot));
        Assert.Equal(("[::]", "[::]", "0.0.0.0"), (b.BindHost, c.BindHost, d.BindHost));
        Assert.True(b is { Tls.On: true, Etcd.Enabled: true, Http.Enabled: true, Pool.IsJoining: false });
        Assert.True(d is { Pool: { IsSpare: true, Contacts.Count: 3 }, Auth.InitialRoot: "" });
        Assert.Equal(TimeSpan.FromSeconds(2), d.ProtocolOptions(Guid.Empty, 1, 0).Lease);
        Assert.All([b, d], node => Assert.Equal(TimeSpan.FromDays(7), node.HistoryTime));
        Assert.Contains("\"10.0.0.4:4051\"", Read("admin/profile.conf"));
        Assert.Contains("\"10.0.0.4:14061\"", Read("prometheus/prometheus.yaml"));
        Assert.Equal(
            ["authority.pem", "d.key", "d.pem", "install.sh", "node.conf"],
            Directory.GetFiles(File("d")).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_renewal_keeps_the_CA_and_the_node_files()
    {
        await InitAsync("a@10.0.0.1 b@10.0.0.2 --admin ops");
        await System.IO.File.AppendAllTextAsync(File("a/node.conf"), "recoverkv.log-level = INFO\n");
        string[] files = ["authority.pem", "a/node.conf", "a/a.pem", "b/b.pem", "admin/ops.pem"];

        async Task<string[]> ChangedByAsync(string line)
        {
            var before = files.Select(Read).ToList();
            await InitAsync(line);
            return [.. files.Where((file, i) => Read(file) != before[i])];
        }

        Assert.Equal(["a/a.pem"], await ChangedByAsync("a@10.0.0.1"));
        Assert.Equal(files[2..], await ChangedByAsync(""));
    }

    [ProgramFact("promtool", "install Prometheus")]
    public async Task Prometheus_accepts_the_job()
    {
        await InitAsync("a@10.0.0.1 b@[2001:db8::2]");
        var (code, output) = await Programs.RunAsync(
            new ProcessStartInfo("promtool", ["check", "config", File("prometheus/prometheus.yaml")]));
        Assert.True(code == 0, output);
    }

    [Theory]
    [InlineData("", "has no cluster yet; name its nodes")]
    [InlineData("a@10.0.0.1 --spare", "none for a spare")]
    [InlineData("a", "expected NAME@HOST[:PORT]")]
    [InlineData("a@0.0.0.0", "at which other machines reach the node")]
    [InlineData("../a@10.0.0.1", "expected NAME@HOST[:PORT]")]
    [InlineData("a@10.0.0.1 A@10.0.0.2", "given twice")]
    [InlineData("a@10.0.0.1 b@10.0.0.1:4052", "have the same host")]
    [InlineData("Admin@10.0.0.1", "cannot be named")]
    [InlineData("a@10.0.0.1 --admin a", "the name of the administrator")]
    [InlineData("a@10.0.0.1 --admin prometheus", "--admin")]
    [InlineData("a@10.0.0.1 --zone b=x", "b is not among the given nodes")]
    [InlineData("a@10.0.0.1 --set recoverkv.leese=1s", "recoverkv.leese: unknown setting")]
    public async Task A_wrong_call_writes_nothing(string line, string message)
    {
        var run = await RunInitAsync(line);
        Assert.Equal(ExitCode.Usage, run.Code);
        Assert.Contains(message, run.Error);
        Assert.False(Directory.Exists(File("")));
    }

    [Theory]
    [InlineData("a@10.0.0.9", "is the bundle of a@10.0.0.1:4051")]
    [InlineData("a@10.0.0.1 --observer", "is the bundle of a@10.0.0.1:4051")]
    [InlineData("--admin other", "the cluster has the administrator \"admin\"")]
    [InlineData("--set recoverkv.lease=2s", "apply only to new nodes")]
    public async Task An_existing_node_is_not_changed_by_accident(string line, string message)
    {
        await InitAsync("a@10.0.0.1");
        var before = Read("a/a.pem") + Read("a/node.conf");
        var run = await RunInitAsync(line);
        Assert.Equal((ExitCode.Usage, before), (run.Code, Read("a/a.pem") + Read("a/node.conf")));
        Assert.Contains(message, run.Error);
    }

    private string File(string name) => Path.Combine(_folder.File("cluster"), name);

    private string Read(string name) => System.IO.File.ReadAllText(File(name));

    private Task<CommandRun> RunInitAsync(string line) =>
        CommandRun.OfAsync(["init", File(""), .. line.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);

    private async Task InitAsync(string line)
    {
        var run = await RunInitAsync(line);
        Assert.True(run.Code == ExitCode.Done, run.Error);
    }

    private async Task<string> AsAdministratorAsync(string line)
    {
        var run = await CommandRun.OfAsync(["--profile", File("admin"), "--timeout", "60", .. line.Split(' ')]);
        Assert.True(run.Code == ExitCode.Done, run.Error);
        return run.Output;
    }

    // The node file as it is, with its two directories moved.
    private NodeSettings Load(string node) => NodeConfig.Of(
        Read($"{node}/node.conf").Replace("/etc/recoverkv", File(node).Replace('\\', '/')),
        [$"recoverkv.data={_folder.File(node)}"]);

    private async Task StartAsync(string node) => _servers.Add(await RecoverKvServer.StartAsync(Load(node)));
}

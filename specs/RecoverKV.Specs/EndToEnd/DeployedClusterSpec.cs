using System.Text;
using System.Text.Json;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.EndToEnd;

/// <summary><c>recoverkv node</c> processes with the files of <c>init</c>, each on a loopback address.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class DeployedClusterSpec
{
    private readonly int _port = Ports.Next(4);

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    public async Task It_has_TLS_and_users_changes_its_members_and_pushes_its_metrics()
    {
        var export = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var collector = OtlpSpec.Collector(_port + 3, isGrpc: true, async http =>
        {
            using var reader = new StreamReader(http.Request.Body, Encoding.Latin1);
            var body = await reader.ReadToEndAsync();
            if (body.Contains("recoverkv.keys", StringComparison.Ordinal)) export.TrySetResult(body);
            (http.Response.ContentType, http.Response.Headers.GrpcStatus) = (http.Request.ContentType, "0");
        });
        await collector.StartAsync();
        await using var machine = new Machine();
        await machine.RunAsync($"""
            recoverkv init files a@127.0.0.1:{_port} b@127.0.0.2:{_port} \
              --set recoverkv.etcd.port={_port + 1} --set recoverkv.http.port={_port + 2} \
              --set recoverkv.otlp.endpoint=http://127.0.0.1:{_port + 3}
            """);
        machine.Variables["RECOVERKV_PROFILE"] = machine.Folder.File("files", "admin");
        Start(machine, "a");
        Start(machine, "b");

        await AUserHasOnlyItsPrefixAsync(machine);
        await AMemberJoinsThroughDnsAsync(machine);
        await AnObserverJoinsServesAndIsRemovedAsync(machine);
        Assert.Contains("recoverkv.requests", await export.Task.WaitAsync(Poll.Limit));
    }

    private async Task AUserHasOnlyItsPrefixAsync(Machine machine)
    {
        await machine.RunAsync("""
            recoverkv role add shop --timeout 60
            recoverkv role grant-permission shop readwrite shop/ --prefix
            recoverkv user add billing --no-password --role shop
            recoverkv certs files --client billing
            """);

        Assert.Equal("OK\n", await machine.RunAsync($"{Etcdctl(1)} put shop/greeting hello"));
        Assert.Contains("permission denied", await machine.RunAsync($"! {Etcdctl(2)} put other hello"));
    }

    private async Task AMemberJoinsThroughDnsAsync(Machine machine)
    {
        await machine.RunAsync($"recoverkv init files c@127.0.0.3:{_port}; sed -i '/^  join = /d' files/c/node.conf");
        Start(machine, "c", "--set recoverkv.discovery.method=dns --set recoverkv.discovery.service=localhost");

        await UntilMembersAsync(machine, "a b c");
        Assert.Equal("shop/greeting\nhello\n", await machine.RunAsync($"{Etcdctl(3)} get shop/greeting"));
    }

    private async Task AnObserverJoinsServesAndIsRemovedAsync(Machine machine)
    {
        await machine.RunAsync($"recoverkv init files d@127.0.0.4:{_port} --observer");
        Start(machine, "d");

        await UntilMembersAsync(machine, "a b c d:observer");
        Assert.Equal("shop/greeting\nhello\n", await machine.RunAsync($"{Etcdctl(4)} get shop/greeting"));

        await machine.RunAsync("recoverkv member remove d; recoverkv member remove b");
        await UntilMembersAsync(machine, "a c");
        Assert.Equal("OK\n", await machine.RunAsync($"{Etcdctl(3)} put shop/greeting bye"));
    }

    private static Task<string> UntilMembersAsync(Machine machine, string expected) => Poll.UntilAsync(
        () => machine.RunAsync("recoverkv member list --json"),
        json => expected == string.Join(' ', json.TrimEnd().Split('\n').Select(line => JsonElement.Parse(line))
            .Select(Describe).Order(StringComparer.Ordinal)));

    private static string Describe(JsonElement member) => member.GetProperty("node").GetString()
        + (member.GetProperty("observer").GetBoolean() ? ":observer"
            : member.GetProperty("role").ValueEquals("member") ? "" : ":learner");

    // The bundle stays where it is, instead of being installed.
    private static void Start(Machine machine, string node, string options = "")
    {
        var file = machine.Folder.File("files", node, "node.conf");
        File.WriteAllText(file, File.ReadAllText(file).Replace("/etc/recoverkv", Path.GetDirectoryName(file)));
        machine.Start($"node --config files/{node}/node.conf --data {node} --stop-with-stdin {options}");
    }

    private string Etcdctl(int host) => $"etcdctl --endpoints https://127.0.0.{host}:{_port + 1} "
        + "--cacert files/authority.pem --cert files/billing.pem --key files/billing.key";
}

using System.Diagnostics;
using System.Runtime.Versioning;
using System.Xml.Linq;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Host;

/// <summary>What differs in a container: the node is PID 1, and it runs as another user.</summary>
[Collection(nameof(ProcessWide))]
public sealed class ContainerSpec
{
    private static readonly string[] NewPidNamespace =
        ["--user", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"];

    [NamespaceFact("--pid", "--fork", "--mount-proc")]
    public async Task An_unclean_stop_ends_a_node_that_is_PID_1()
    {
        using var folder = new TemporaryFolder();
        var port = Ports.Next();
        var start = TestedProgram.Start(
        [
            "node", "--config", Path.Combine(Repository.Root, "hocon", "single-node.conf"),
            "--set", $"recoverkv.members=[\"node1@127.0.0.1:{port}\"]", "--set", $"recoverkv.data={folder.Path}",
            "--set", "recoverkv.chaos=on",
        ]);
        using var node = Process.Start("unshare", [.. NewPidNamespace, start.FileName, .. start.ArgumentList]);
        try
        {
            await using var client = await RunningNodes.ConnectAsync([port]);
            await RunningNodes.UntilAsync(client, n => n.ProcessId == 1);

            await client.StopNodeAsync("node1", clean: false);

            await node.WaitForExitAsync().WaitAsync(BarePeer.Limit);
            Assert.Equal(137, node.ExitCode);
        }
        finally
        {
            node.Kill();
            await node.WaitForExitAsync();
        }
    }

    [LinuxFact]
    [SupportedOSPlatform("linux")]
    public async Task Other_users_can_read_the_certificates_but_not_the_keys()
    {
        const UnixFileMode owner = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using var folder = new TemporaryFolder();
        using var terminal = new TestTerminal();
        Assert.Equal(ExitCode.Done, await TestedCli.RunAsync(["certs", folder.Path], terminal.Terminal));

        Assert.Equal([owner | UnixFileMode.GroupRead | UnixFileMode.OtherRead], ModesOf("*.pem"));
        Assert.Equal([owner], ModesOf("*.key"));

        UnixFileMode[] ModesOf(string files) =>
            [.. Directory.GetFiles(folder.Path, files).Select(f => File.GetUnixFileMode(f)).Distinct()];
    }

    [Fact]
    public void One_Compose_service_builds_the_image() => Assert.Single(
        File.ReadLines(Path.Combine(Repository.Root, "docker", "compose.yaml")).SkipWhile(l => l != "services:"),
        line => line.Trim() == "build:");

    [Fact]
    public void The_image_copies_every_project_of_the_program_before_it_restores()
    {
        var dockerfile = File.ReadAllText(Path.Combine(Repository.Root, "docker", "Dockerfile"));
        var beforeRestore = dockerfile.Split("RUN dotnet restore")[0];
        List<string> projects = ["RecoverKV.Host"];
        for (var i = 0; i < projects.Count; i++)
        {
            var (name, file) = (projects[i], $"{projects[i]}/{projects[i]}.csproj");
            Assert.Contains($"COPY {file} {name}/\n", beforeRestore, StringComparison.Ordinal);
            Assert.Contains($"COPY {name} {name}\n", dockerfile, StringComparison.Ordinal);
            projects.AddRange([.. XDocument.Load(Path.Combine(Repository.Root, file)).Descendants("ProjectReference")
                .Select(r => Path.GetFileNameWithoutExtension(r.Attribute("Include")!.Value)).Except(projects)]);
        }
    }

    [Theory]
    [InlineData(null, null, "127.0.0.1")]
    [InlineData("0.0.0.0", "off", "0.0.0.0")]
    public void The_image_serves_its_HTTP_port_without_the_console(string? host, string? tls, string expected)
    {
        Environment.SetEnvironmentVariable("RECOVERKV_HTTP_HOST", host);
        Environment.SetEnvironmentVariable("RECOVERKV_HTTP_TLS", tls);
        try
        {
            var http = NodeConfig.Load(
                Path.Combine(Repository.Root, "docker", "node.conf"),
                ["recoverkv.node=node1", "recoverkv.tls.mode=off", $"recoverkv.secret={Neighbours.Secret}"]).Http;
            Assert.Equal((true, expected, ConsoleAccess.Off), (http.Enabled, http.Host, http.Console));
        }
        finally
        {
            Environment.SetEnvironmentVariable("RECOVERKV_HTTP_HOST", null);
            Environment.SetEnvironmentVariable("RECOVERKV_HTTP_TLS", null);
        }
    }
}

using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.Versioning;
using RecoverKV.Host;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Host;

/// <summary>What differs in a container: the node is PID 1, and it runs as another user.</summary>
public sealed class ContainerSpec
{
    private static readonly string[] NewPidNamespace =
        ["--user", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"];

    [PidNamespaceFact]
    public async Task An_unclean_stop_ends_a_node_that_is_PID_1()
    {
        using var folder = new TemporaryFolder();
        var port = JournalHarness.FreePort();
        var start = ThisProgram.Start(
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
        Assert.Equal(ExitCode.Done, await Cli.RunAsync(["certs", folder.Path], terminal.Terminal));

        Assert.Equal([owner | UnixFileMode.GroupRead | UnixFileMode.OtherRead], ModesOf("*.pem"));
        Assert.Equal([owner], ModesOf("*.key"));

        UnixFileMode[] ModesOf(string files) =>
            [.. Directory.GetFiles(folder.Path, files).Select(f => File.GetUnixFileMode(f)).Distinct()];
    }

    [Fact]
    public void One_Compose_service_builds_the_image() => Assert.Single(
        File.ReadLines(Path.Combine(Repository.Root, "docker", "compose.yaml")).SkipWhile(l => l != "services:"),
        line => line.Trim() == "build:");

    /// <summary>A fact that is skipped where this user cannot create a PID namespace.</summary>
    private sealed class PidNamespaceFactAttribute : FactAttribute
    {
        public PidNamespaceFactAttribute() =>
            Skip = LinuxFactAttribute.Reason ?? (CanUnshare() ? null : "needs unshare and user namespaces");

        private static bool CanUnshare()
        {
            try
            {
                using var probe = Process.Start("unshare", [.. NewPidNamespace, "true"]);
                probe.WaitForExit();
                return probe.ExitCode == 0;
            }
            catch (Win32Exception)
            {
                return false;
            }
        }
    }
}

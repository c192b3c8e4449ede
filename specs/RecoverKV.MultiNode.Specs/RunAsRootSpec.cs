using System.Diagnostics;
using RecoverKV.Actors.Gateway;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs;

/// <summary>Commands that root runs on the data directory of a service's user.</summary>
public sealed class RunAsRootSpec : MultiNodeSpec
{
    private const string Service = "1234:5678";

    [RootFact]
    public async Task The_reset_of_the_root_password_belongs_to_the_user_of_the_node()
    {
        var node = (await StartClusterAsync(1, tls: false)).Nodes[0];
        await node.CrashAsync();
        await RunAsync("chown", "-R", Service, node.Data);

        Assert.Equal(0, (await CommandRun.OfAsync(["auth", "reset-root", "--data", node.Data], "s3cret")).Code);

        Assert.Equal([$"{Service} 600"], await RunAsync("stat", "-c%u:%g %a", $"{node.Data}/{RootReset.FileName}"));
    }

    [RootFact]
    public async Task A_restore_or_rescue_fills_an_existing_directory_with_files_of_its_owner()
    {
        var cluster = await StartClusterAsync(1, tls: false);
        using var folder = new TemporaryFolder();
        var (backup, node) = (folder.File("backup"), cluster.Nodes[0]);
        Assert.Equal(0, (await CommandRun.OfAsync(["put", "k", "v", "-c", cluster.Endpoints[0]])).Code);
        Assert.Equal(0, (await CommandRun.OfAsync(["backup", backup, "-c", cluster.Endpoints[0]])).Code);
        await node.LeaveAsync();
        var (restored, rescued) = (folder.File("restored"), folder.File("rescued"));
        (string Target, string[] Command)[] runs =
            [(restored, ["restore", backup, restored]), (rescued, ["rescue", rescued, node.Data])];

        foreach (var (target, command) in runs)
        {
            await RunAsync("chown", Service, Directory.CreateDirectory($"{target}/old").FullName);

            Assert.Equal(0, (await CommandRun.OfAsync([.. command, "--nodes", "old,new"])).Code);

            Assert.True(File.Exists($"{target}/old/store.db"));
            Assert.Equal([Service], await OwnersAsync($"{target}/old"));
            Assert.Equal(await OwnersAsync(backup), await OwnersAsync($"{target}/new"));
        }
    }

    [RootFact]
    public async Task The_key_spaces_of_a_restored_pool_get_the_owner_too()
    {
        using var folder = new TemporaryFolder();
        var target = Directory.CreateDirectory(folder.File("node")).FullName;
        await RunAsync("chown", Service, target);
        var staging = Actors.Storage.Backup.NewStaging(target);
        await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{staging}/spaces/a.1").FullName}/store.db", "");

        Actors.Storage.Backup.PutInPlace(staging, target);

        Assert.True(File.Exists($"{target}/spaces/a.1/store.db"));
        Assert.Equal([Service], await OwnersAsync(target));
    }

    [RootFact]
    public async Task The_owner_cannot_enter_the_directory_in_which_root_restores()
    {
        using var folder = new TemporaryFolder();
        var target = Directory.CreateDirectory(folder.File("node")).FullName;
        await RunAsync("chown", Service, target);

        var staging = Directory.CreateDirectory(Actors.Storage.Backup.NewStaging(target)).FullName;

        Assert.Equal(["0 700"], await RunAsync("stat", "-c%u %a", staging));
    }

    [RootFact]
    public async Task The_owner_gets_no_file_through_a_link()
    {
        using var folder = new TemporaryFolder();
        var (target, outside) = (folder.File("node"), Directory.CreateDirectory(folder.File("outside")).FullName);
        await File.WriteAllTextAsync($"{outside}/secret", "");
        await RunAsync("chown", Service, Directory.CreateDirectory(target).FullName);
        var owners = await OwnersAsync(outside);
        var staging = Directory.CreateDirectory(Actors.Storage.Backup.NewStaging(target)).FullName;
        // A default ACL of the target has this effect on a directory that is created with the usual mode.
        await RunAsync("chmod", "777", staging);
        Directory.CreateSymbolicLink($"{staging}/link", outside);

        Actors.Storage.Backup.PutInPlace(staging, target);
        Directory.CreateSymbolicLink(staging, outside);
        Assert.Throws<IOException>(() => Actors.Storage.Backup.PutInPlace(staging, target));

        Assert.True(File.Exists($"{outside}/secret"));
        Assert.Equal(owners, await OwnersAsync(outside));
    }

    [RootFact, Trait(Tier.Name, Tier.Slow)]
    public async Task A_node_and_a_local_cluster_warn_if_their_directory_belongs_to_another_user()
    {
        // Both commands end at once, because this node has their port.
        var taken = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        using var folder = new TemporaryFolder();
        string[] commands =
        [
            $"up --nodes 1 --port {taken.Split(':')[1]} --no-grpc --no-actors --no-etcd --no-http",
            $"node --name n --address {taken} --set recoverkv.members=[\"n@{taken}\"] --set recoverkv.tls.mode=off "
            + "--set recoverkv.secret=the-secret-of-this-spec",
        ];
        foreach (var command in commands)
        {
            var data = Directory.CreateDirectory(folder.File(command.Split(' ')[0])).FullName;
            Assert.DoesNotContain("as root", await ErrorAsync([.. command.Split(' '), "--data", data]));
            await RunAsync("chown", Service, data);

            var error = await ErrorAsync([.. command.Split(' '), "--data", data]);

            Assert.Contains($"running as root, but {data} belongs to the user 1234", error);
        }

        static async Task<string> ErrorAsync(string[] arguments)
        {
            using var process = Process.Start(TestedProgram.Start(arguments))!;
            try
            {
                return await process.StandardError.ReadToEndAsync().WaitAsync(TestCluster.Timeout);
            }
            finally
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }

    private static async Task<string[]> OwnersAsync(string path) =>
        [.. (await RunAsync("find", path, "-exec", "stat", "-c%u:%g", "{}", "+")).Distinct()];

    private static async Task<string[]> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private sealed class RootFactAttribute : FactAttribute
    {
        public RootFactAttribute() =>
            Skip = LinuxFactAttribute.Reason ?? (Environment.IsPrivilegedProcess ? null : "needs root");
    }
}

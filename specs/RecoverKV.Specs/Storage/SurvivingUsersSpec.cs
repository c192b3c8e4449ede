using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Storage;

/// <summary>R10, R11, R16: real nodes keep their users through every way in which a state is copied.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SurvivingUsersSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(3);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Users_survive_a_restart_a_backup_a_transfer_and_a_rescue()
    {
        var backup = _folder.File("backup.rkv");
        await RunAsync("first", ["a"], async (root, _) =>
        {
            await NodeWithUsers.AddUserAsync(root, "alice", KeyRange.Prefix("alice/"));
            await NodeWithUsers.EnableAsync(root);
            await root.CheckpointAsync("a");
        });
        await RunAsync("first", ["a"], async (root, nodes) =>
        {
            await AssertUserAsync("alice", nodes);
            await root.BackupAsync(backup);
        });

        // The journals of a restored cluster have no entries, so a node without data must copy the state.
        Backup.Restore(backup, _folder.File("restored"), ["a", "b", "c"]);
        Directory.Delete(_folder.File("restored/c"), recursive: true);
        await RunAsync("restored", ["a", "b", "c"], async (root, nodes) =>
        {
            await AssertUserAsync("alice", nodes);
            await NodeWithUsers.AddUserAsync(root, "bob", KeyRange.Prefix("bob/"));
        });

        // Alice is in the copied checkpoint, and Bob in the journal after it.
        Rescue.Run(_folder.File("rescued"), [_folder.File("restored/c")], ["a"], _ => { });
        await RunAsync("rescued", ["a"], async (_, nodes) =>
        {
            await AssertUserAsync("alice", nodes);
            await AssertUserAsync("bob", nodes);
        });
    }

    private async Task AssertUserAsync(string user, RecoverKvNode[] nodes)
    {
        foreach (var node in nodes)
        {
            Assert.True(await node.Access.RefreshAsync());
            Assert.True(node.Access.State is { IsEnabled: true } state && state.Users.ContainsKey(user));
        }

        await using var client = await ConnectAsync(user);
        await client.PutAsync($"{user}/key", "");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.GetAsync("other"));
    }

    private Task<RecoverKvClient> ConnectAsync(string user) => RecoverKvClient.ConnectAsync(
        [$"127.0.0.1:{_port}"],
        new RecoverKvClientOptions { User = user, Password = NodeWithUsers.Password, Deadline = BarePeer.Limit });

    private async Task RunAsync(string cluster, string[] names, Func<RecoverKvClient, RecoverKvNode[], Task> action)
    {
        var members = string.Join(", ", names.Select((name, i) => $"\"{name}@127.0.0.1:{_port + i}\""));
        await using var running = new RunningNodes();
        List<RecoverKvNode> nodes = [];
        foreach (var name in names)
        {
            nodes.Add(await running.StartAsync(NodeSettings.Load(NodeSettings.Parse($$"""
                recoverkv {
                  node = {{name}}
                  members = [{{members}}]
                  data = "{{_folder.File($"{cluster}/{name}").Replace('\\', '/')}}"
                  durability = os
                }
                """))));
        }

        await using var root = await ConnectAsync(Principal.Root);
        await RunningNodes.UntilAsync(root, node => node.Mode == NodeMode.Alive);
        await action(root, [.. nodes]);
    }
}

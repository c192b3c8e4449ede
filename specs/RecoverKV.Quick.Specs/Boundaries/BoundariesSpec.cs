namespace RecoverKV.Specs.Boundaries;

/// <summary>
/// Which parts of a node may use which. A part is a folder with its subfolders, and "." is the files at the top of the
/// project. Each part may use exactly the parts that it lists, and those must stand above it, so there is no cycle but
/// through the exceptions.
/// </summary>
public sealed partial class BoundariesSpec
{
    private static readonly Project Actors = new(
        "RecoverKV.Actors",
        [
            ("Primitives", ""),
            ("Common", ""),
            ("Collection", ""),
            ("Schema", ""),
            ("Output", ""),
            ("Logs", "Output"),
            ("Threading", ""),
            ("Monitoring", ""),
            ("Requests", ""),
            ("State", "Primitives Collection Schema Requests"),
            ("Protocol", "Primitives Logs State"),
            ("Serialization", "Primitives Schema State Protocol"),
            ("Accounting", "Common Collection State Protocol"),
            ("Configuration", "Common Collection Logs State Protocol Serialization Accounting"),
            ("Timers", "Logs Threading"),
            ("Storage", "Primitives Common Schema Logs Threading Monitoring State Protocol Serialization "
                + "Configuration"),
            ("Network", "Common Schema Logs Threading Monitoring Protocol Configuration Storage"),
            ("Access", "Logs Monitoring Requests State Configuration Network"),
            ("Gateway", "Logs Threading Monitoring State Protocol Serialization Configuration Timers Storage Network "
                + "Access Requests Accounting"),
            ("Listener", "Logs Threading Monitoring Protocol Configuration Network Access Gateway Accounting"),
            ("Sequencing", "Primitives Logs Monitoring Protocol Serialization Configuration Timers Access Gateway "
                + "Requests"),
            ("Replica", "Primitives Common Logs Threading Monitoring State Protocol Serialization Configuration "
                + "Timers Storage Network Access Gateway Sequencing Requests Collection"),
            ("Pool", "Logs Threading Protocol Configuration Network Gateway"),
            (".", "Common Output Logs Threading Monitoring State Protocol Serialization Configuration Storage "
                + "Network Access Gateway Replica Pool"),
        ],
        [
            new("NodeAccess", "GatewayLink", "A login waits for the latest users with a read through the gateway."),
            new("ListenerContext", "ISpaceRouter", "The setup of the node's port hands the router to the transport."),
            new("FaultInjection", "ReplicaActor", "It sends a message that is declared beside the replica."),
            new("NodeWriter", "RecoverKvNode ReplicaProgress",
                "A front outlives restarts of its node, so each write looks up the present replica."),
            new("SequencerActor SequencerLink WriteClients", "PeerLinks Callers",
                "The sequencer is a child of the replica, and reaches peers and clients in the same way."),
        ]);

    private static readonly Project Server = new(
        "RecoverKV.Server",
        [
            ("Common", ""),
            ("Web", "Common"),
            ("Store", "Web"),
            ("Archive", "Store"),
            ("Spaces", "Common Store Archive"),
            ("Monitoring", "Store Spaces"),
            ("Original", "Common Web Store"),
            ("ActorApi", "Store Spaces"),
            ("Etcd", "Common Web Store Spaces Monitoring"),
            ("Http", "Common Web Store Spaces Monitoring"),
            ("Importing", "Common Etcd"),
            ("Backups", "Common Archive Spaces"),
            ("Spaces/Fronts", "Web Store Spaces Etcd Http"),
            (".", "Common Web Store Archive Spaces Monitoring Original ActorApi Etcd Http Spaces/Fronts Backups"),
            ("Hosting", "."),
            ("Testing", "."),
        ],
        [
            new("EtcdEndpoint SpaceConsoles", "SpaceCalls WaitingCall",
                "A port passes the calls for another key space on, and that space serves them with the same API."),
            new("SpaceFiles", "SnapshotFile StepReport",
                "A space is also restored from the backup inside a snapshot for etcd."),
            new("KeySpaces", "SpaceCalls", "The tunnels for forwarded calls arrive at the node's own port."),
        ]);

    [Fact]
    public void The_parts_of_the_core_keep_their_boundaries() => AssertNone(Actors.Problems());

    [Fact]
    public void The_parts_of_the_server_keep_their_boundaries() => AssertNone(Server.Problems());

    [Fact]
    public void A_forbidden_use_a_cycle_and_a_needless_exception_are_found()
    {
        var wrong = Server with
        {
            Parts = [.. Server.Parts.Reverse()],
            Exceptions = [new("NodeStore", "EtcdApi", "None.")],
        };
        string[] expected =
        [
            "Spaces may not use Spaces/Fronts: KeySpaces uses SpaceCalls", "Etcd must stand below Store",
            "NodeStore does not use EtcdApi",
        ];
        Assert.Empty(expected.Except(wrong.Problems()));
    }

    private static void AssertNone(List<string> problems) =>
        Assert.True(problems.Count == 0, string.Join('\n', problems));

    private sealed record Cycle(string Users, string Used, string Reason);

    private sealed record Project(string Name, (string Folder, string Uses)[] Parts, Cycle[] Exceptions)
    {
        public List<string> Problems()
        {
            var uses = TypeUses.Of(Name);
            var problems = new List<string>();
            foreach (var (users, used) in Exceptions.SelectMany(e => Words(e.Used), (e, used) => (e.Users, used)))
            {
                if (uses.RemoveWhere(use => use.To.Name == used && Words(users).Contains(use.From.Name)) == 0)
                    problems.Add($"{users} does not use {used}");
            }

            var found = uses.ToLookup(use => (From: PartOf(use.From), To: PartOf(use.To)));
            var allowed = Parts.SelectMany(p => Words(p.Uses), (p, to) => (From: p.Folder, To: to)).ToList();
            var order = Parts.Select(part => part.Folder).ToList();
            return
            [
                .. problems,
                .. from edge in found
                   where edge.Key.From != edge.Key.To && !allowed.Contains(edge.Key)
                   from use in edge
                   select $"{edge.Key.From} may not use {edge.Key.To}: {use.From.Name} uses {use.To.Name}",
                .. allowed.Where(edge => !found.Contains(edge)).Select(edge => $"{edge.From} does not use {edge.To}"),
                .. allowed.Where(edge => !order.Take(order.IndexOf(edge.From)).Contains(edge.To))
                    .Select(edge => $"{edge.From} must stand below {edge.To}"),
            ];
        }

        private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

        private string PartOf(SourceType type) => type.File.Split('/') switch
        {
            [var top, var below, _, ..] when Parts.Any(part => part.Folder == $"{top}/{below}") => $"{top}/{below}",
            [var top, _, ..] => top,
            _ => ".",
        };
    }
}

using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Properties;

namespace RecoverKV.Simulation.Cluster;

/// <summary>One run: nodes, network, clients, faults and the properties that must hold, all from one seed.</summary>
internal sealed class SimulatedCluster
{
    // What Akka.Remote, TCP and IP add to a message.
    private const int Framing = 150;

    private readonly Nemesis _nemesis;

    public SimulatedCluster(Scenario scenario, TextWriter? trace = null)
    {
        Scenario = scenario;
        Trace = new Trace { Writer = trace };
        Scheduler = new Scheduler();
        Committed = new CommittedLog(scenario.Options.Sessions);
        var random = new Prng(scenario.Seed ^ 0x5EED);
        Network = new SimulatedNetwork(Scheduler, random.Fork(), scenario);
        NodeIds = [.. Enumerable.Range(1, scenario.Machines).Select(i => new NodeId($"n{i}"))];
        FirstNodes = NodeIds[..scenario.Nodes];
        Properties = AllProperties.Of(this);
        Nodes = [.. Enumerable.Range(0, scenario.Machines).Select(i => new SimulatedNode(this, i, random.Fork()))];
        Clients = [.. Enumerable.Range(1, scenario.Clients).Select(NewClient(random))];
        _nemesis = new Nemesis(this, random.Fork());
        if (scenario.HasFronts) Clients = [.. Clients, new FrontClient(this, Clients.Length + 1, random.Fork())];
    }

    public Scenario Scenario { get; }

    public Trace Trace { get; }

    public Scheduler Scheduler { get; }

    public SimulatedNetwork Network { get; }

    public NodeId[] NodeIds { get; }

    /// <summary>The nodes that the cluster begins with.</summary>
    public NodeId[] FirstNodes { get; }

    /// <summary>All machines, whether they are members or not.</summary>
    public SimulatedNode[] Nodes { get; }

    /// <summary>The newest view that has been active.</summary>
    public View ActiveView { get; private set; } = View.None;

    /// <summary>The highest epoch that any node has promised.</summary>
    public Epoch HighestPromise { get; private set; }

    /// <summary>R8: whether a sequencer has handed over because it found itself slow.</summary>
    public bool HasSlowHandover { get; private set; }

    /// <summary>The members of the active view.</summary>
    public SimulatedNode[] Members => ActiveView.Roster is null
        ? Nodes[..Scenario.Nodes]
        : [.. Nodes.Where(node => ActiveView.HasMember(node.Id))];

    /// <summary>The node that is slow while all else is healthy, and since when; null at other times.</summary>
    public (SimulatedNode Node, TimeSpan Since)? OnlyFault { get; set; }

    /// <summary>R18: the node whose links stay alive while its replica is paused.</summary>
    public SimulatedNode? Hung { get; set; }

    /// <summary>R18: the lateness that all nodes report.</summary>
    public TimeSpan Lateness { get; set; }

    public SimulatedClient[] Clients { get; }

    /// <summary>Each has a principal object of its own, by which the sequencer's node finds it.</summary>
    public Dictionary<Principal, LeaseAsk> ForwardedAsks { get; } = new(ReferenceEqualityComparer.Instance);

    public List<Property> Properties { get; }

    /// <summary>The one log that all replicas must agree on.</summary>
    public CommittedLog Committed { get; }

    public Statistics Statistics { get; } = new();

    /// <summary>Runs to the end of the faults, and on until all is well.</summary>
    public void Run()
    {
        foreach (var node in Nodes) Scheduler.After(node.Index * TimeSpan.FromMilliseconds(3), node.Start);
        foreach (var client in Clients) client.Start();
        _nemesis.Start();
        if (Scenario.HasUsers) StartUsers();
        RunUntil(Scenario.FaultsEnd);
        _nemesis.AwaitMajority();
        _nemesis.Stop();
        foreach (var client in Clients) client.Finish();
        _nemesis.KillSequencer();
        Recovery.Await(this);
        foreach (var property in Properties) property.AtEnd();
        Statistics.Simulated = Scheduler.Now;
        Statistics.Views = Properties.OfType<OneViewPerEpoch>().Single().Count;
        Statistics.Committed = Committed.Top;
        Statistics.MessagesLost = Network.Lost;
    }

    public void RunUntil(TimeSpan time)
    {
        while (Scheduler.Now < time) Scheduler.Step();
    }

    public void RunFor(TimeSpan time)
    {
        // A dead node may have been the only source of events.
        Scheduler.After(time, () => { });
        RunUntil(Scheduler.Now + time);
    }

    /// <summary>Ends the connections between the nodes and the peers. Both sides notice it.</summary>
    public void ResetConnections(SimulatedNode[] nodes, SimulatedNode[] peers, TimeSpan outage)
    {
        foreach (var node in Nodes)
        {
            foreach (var peer in Nodes.Where(peer => IsReset(node, peer) || IsReset(peer, node)))
            {
                Network.Close(node.Index, peer.Index, outage);
                node.Disconnect(peer);
            }
        }

        bool IsReset(SimulatedNode from, SimulatedNode to) => from != to && nodes.Contains(from) && peers.Contains(to);
    }

    public SimulatedNode? Find(NodeId node) => Array.Find(Nodes, other => other.Id == node);

    /// <summary>The node that a client tries next: mostly a member, but it may know no better than any other.</summary>
    public SimulatedNode AnyNode(Prng random) =>
        random.Pick(Scenario.ChangesMembers && random.Chance(0.8) ? Members : Nodes);

    /// <summary>A replica of this cluster has taken an input.</summary>
    public void Observe(SimulatedNode node, ReplicaCore core, Effect[] effects)
    {
        if (core.IsSequencer && core.View.Epoch > ActiveView.Epoch) ActiveView = core.View;
        HighestPromise = Epoch.Max(HighestPromise, core.PromisedEpoch);
        foreach (var effect in effects)
            if (effect is Effect.Journal { Fact: var fact }) _nemesis.OnFact(node, fact);
        if (node.Announced == core.View.Epoch || !core.Serves(node.Clock)) return;
        node.Announced = core.View.Epoch;
        foreach (var client in Clients.OfType<LibraryClient>()) client.Announce(node, core);
    }

    public void Deliver(SimulatedNode from, Header header, PeerMessage message)
    {
        if (Find(header.To) is not { } receiver) return;
        if (receiver == from) throw new ViolationException("Messages go to others", $"{from.Id}: {message}");
        if (Scenario.Padding > 0) CheckSize(new PeerEnvelope(header, message));
        HasSlowHandover |= message is Handover { Slow: true };
        var isSpent = false;
        Network.Send(from.Index, receiver.Index, () => PeerCodec.Encode(new(header, message)).Length + Framing, () =>
        {
            if (!receiver.IsUp || isSpent || (message is Confirm && receiver.IgnoresConfirm)) return;
            // R17: these are not repeated.
            isSpent = message is Forward or ForwardReply;
            Trace.Add(Scheduler.Now, "receive", receiver.Id.Name, from.Id.Name, message);
            receiver.Input(core => core.Receive(receiver.Clock, header, message));
        });
    }

    private void StartUsers()
    {
        var random = new Prng(Scenario.Seed ^ 0xACCE);
        foreach (var name in (string?[])[null, .. UserWorkload.Names])
            new SimulatedUser(this, name, random.Fork()).Start();
    }

    private void CheckSize(PeerEnvelope envelope)
    {
        var bytes = PeerCodec.Encode(envelope).Length;
        if (bytes > Scenario.Options.FrameSize - ClientLimits.FrameOverhead)
            throw new ViolationException("Messages fit their frame", $"{bytes} bytes: {Words.Of(envelope.Message)}");
    }

    private Func<int, SimulatedClient> NewClient(Prng random) => number => number <= Scenario.LibraryClients
        ? new LibraryClient(this, number, random.Fork())
        : new RawClient(this, number, random.Fork());
}

using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol;

/// <summary>Several cores on a network without delay, with disks that are done at once. n1 to n<c>members</c> form the
/// cluster, and the others wait to be added.</summary>
internal sealed class LinkedCores
{
    private readonly CoreKit[] _kits;
    private readonly Queue<(Header Header, PeerMessage Message)> _sent = new();

    public LinkedCores(int members, int waiting = 0)
    {
        _kits =
        [
            .. Enumerable.Range(1, members + waiting).Select(node => CoreKit.Start(node, members, [], options =>
            {
                NodeId[] nodes = node <= members ? options.Nodes : [Node(node)];
                return options with
                {
                    Nodes = nodes,
                    IsJoining = node > members,
                    Addresses = nodes.ToDictionary(n => n, n => $"{n}:1"),
                    NewCluster = Guid.NewGuid(),
                };
            })),
        ];
        Wait(2000);
        Assert.Equal(1, Sequencer);
    }

    /// <summary>The nodes that neither send nor receive. Their clocks go on.</summary>
    public HashSet<int> CutOff { get; } = [];

    /// <summary>Changes a message on its way; null loses it.</summary>
    public Func<Header, PeerMessage, PeerMessage?> Tamper { get; set; } = (_, message) => message;

    public CoreKit this[int node] => _kits[node - 1];

    /// <summary>The node that leads, of those that are not cut off.</summary>
    public int Sequencer =>
        Enumerable.Range(1, _kits.Length).Single(node => !CutOff.Contains(node) && this[node].Core.HasSequencer);

    public View View => this[Sequencer].Core.View;

    public string Members => string.Join(' ', View.Members.Select(member => member.Node));

    public string Learners => string.Join(' ', View.Learners.Select(learner => learner.Node));

    /// <summary>A request against the current membership.</summary>
    public MembershipRequest Request(MembershipAction action, string node = "", string? address = null) =>
        new(1, action) { Node = node, Address = address ?? $"{node}:1", Version = View.Roster?.Version ?? 0 };

    public MembershipVerdict Ask(MembershipAction action, string node = "", string? address = null) =>
        Ask(Request(action, node, address));

    /// <summary>Repeats a request until it has a final answer, as a client does.</summary>
    public MembershipVerdict Ask(MembershipRequest request)
    {
        for (var waited = 0; waited < 5000; waited += 10, Wait(10))
        {
            var verdict = AskOnce(request);
            if (verdict.Status is not (MembershipStatus.Pending or MembershipStatus.NotSequencer)) return verdict;
        }

        throw new InvalidOperationException($"no answer to {request}");
    }

    public MembershipVerdict AskOnce(MembershipRequest request)
    {
        var kit = this[Sequencer];
        var verdict = kit.Core.ChangeMembership(kit.Now, request);
        CarryOut(kit, kit.Take());
        return verdict;
    }

    /// <summary>Time passes, with a tick every 10 ms.</summary>
    public void Wait(int milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            foreach (var kit in _kits) CarryOut(kit, kit.Wait(10));
            while (_sent.TryDequeue(out var next)) Deliver(next.Header, next.Message);
        }
    }

    private void Deliver(Header header, PeerMessage message)
    {
        var to = Array.FindIndex(_kits, kit => kit.Core.Options.Self.Node == header.To) + 1;
        if (to == 0 || CutOff.Contains(to) || CutOff.Any(node => Node(node) == header.From.Node)) return;
        if (Tamper(header, message) is { } delivered) CarryOut(this[to], this[to].Receive(header, delivered));
    }

    private void CarryOut(CoreKit kit, Effect[] effects)
    {
        foreach (var send in effects.OfType<Effect.Send>())
            _sent.Enqueue((kit.Core.HeaderTo(send.To, send.Message), send.Message));
        if (effects.Any(effect => effect is Effect.Journal)) CarryOut(kit, kit.DiskCatchesUp());
    }
}

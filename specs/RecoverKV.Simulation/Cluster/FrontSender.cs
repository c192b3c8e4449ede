using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>R17: one principal of a node that forwards, as the receiving node sees it.</summary>
internal sealed class FrontSender(SimulatedCluster cluster, SimulatedNode receiver, NodeId from, Principal principal)
    : ICaller
{
    private readonly int _life = receiver.Life;

    public Share Share { get; } = new() { Principal = principal };

    public NodeId From => from;

    /// <summary>Passes a forwarded request on, as the gateway does.</summary>
    public static void Serve(SimulatedCluster cluster, SimulatedNode node, Effect.ServeForwarded serve)
    {
        foreach (var (principal, request) in (serve.Request as ForwardedWrites)?.Batches ?? [(Forwarded)serve.Request])
        {
            var sender = new FrontSender(cluster, node, serve.From, principal);
            sender.Later(core => sender.Serve(core, request));
        }
    }

    public void Reply(IClientMessage reply) =>
        Later(core => core.Reply(receiver.Clock, from, new Forwarded(principal, reply)));

    private void Serve(ReplicaCore core, IClientMessage request)
    {
        if (request is WriteBatch batch)
        {
            if (receiver.Sequencer is { } sequencer) sequencer.Submit(this, batch.Requests);
            else core.Submit(receiver.Clock, this, batch.Requests);
            return;
        }

        var asked = cluster.ForwardedAsks[principal];
        var ask = new LeaseAsk(asked.Holder, asked.Grant, (LeaseRequest)request, asked.SentAt) { Sender = this };
        foreach (var property in cluster.Properties) property.OnRequest(ask);
        core.Ask(receiver.Clock, ask, ask.Request);
    }

    private void Later(Action<ReplicaCore> input) => cluster.Scheduler.After(TimeSpan.Zero, () =>
    {
        if (receiver.Life == _life) receiver.Input(input);
    });
}

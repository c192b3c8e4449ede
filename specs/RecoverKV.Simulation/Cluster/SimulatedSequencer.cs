using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>A node's <see cref="Sequencer"/> for one tenure, run as its actor runs it: with its own ticks, and with a
/// mailbox in each direction between it and the replica.</summary>
internal sealed class SimulatedSequencer
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(10);

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedNode _node;
    private readonly int _life;
    private readonly Mailbox _toSequencer;
    private readonly Mailbox _toReplica;

    // All attempts of one client share what a connection shares.
    private readonly Dictionary<SimulatedClient, Share> _shares = [];
    private readonly Dictionary<(NodeId, Principal), FrontSender> _fronts = [];
    private bool _hasEnded;

    private sealed record Caller(Attempt Attempt, Share Share) : ICaller;

    public SimulatedSequencer(SimulatedCluster cluster, SimulatedNode node, ProtocolOptions options, Prng random)
    {
        (_cluster, _node, _life) = (cluster, node, node.Life);
        Sequencer = new Sequencer(options);
        _toSequencer = new Mailbox(cluster, random.Fork());
        _toReplica = new Mailbox(cluster, random.Fork());
        cluster.Scheduler.After(random.Between(TimeSpan.Zero, TickInterval), Tick);
    }

    public Sequencer Sequencer { get; }

    /// <summary>For how long the oldest undelivered message between the two has been waiting.</summary>
    public TimeSpan Lag => _toSequencer.Lag > _toReplica.Lag ? _toSequencer.Lag : _toReplica.Lag;

    private bool IsProcessUp => _life == _node.Life;

    /// <summary>A write from the gateway.</summary>
    public void Submit(Attempt attempt)
    {
        var client = attempt.Operation.Client;
        if (!_shares.TryGetValue(client, out var share)) _shares.Add(client, share = SimulatedClient.NewShare());
        _toSequencer.Post(
            () => Input(sequencer => sequencer.Submit(_node.Clock, new Caller(attempt, share), [attempt.Request!])));
    }

    /// <summary>A write of a user.</summary>
    public void Submit(UserCall call, WriteRequest request) =>
        _toSequencer.Post(() => Input(sequencer => sequencer.Submit(_node.Clock, call, [request])));

    /// <summary>Writes that a node has forwarded.</summary>
    public void Submit(FrontSender sender, IReadOnlyList<WriteRequest> requests)
    {
        var key = (sender.From, sender.Share.Principal);
        _fronts.TryAdd(key, sender);
        _toSequencer.Post(() => Input(sequencer => sequencer.Submit(_node.Clock, _fronts[key], requests)));
    }

    /// <summary>A message from the replica.</summary>
    public void Tell(SequencerInput message) => _toSequencer.Post(() => Input(sequencer =>
    {
        sequencer.Receive(_node.Clock, message);
        if (message is SequencerInput.Applied && _fronts.Count > 0)
            sequencer.Effects.RemoveAll(effect => effect is Effect.AnswerWrite(FrontSender sender, var answer)
                && ForwardedWrites.IsSameEverywhere(answer) && sequencer.IsFollowedBy(sender.From));
        _hasEnded |= message is SequencerInput.Resign;
    }));

    /// <summary>Nothing is delivered for a while, in one direction or both. Ticks and the network go on.</summary>
    public void Stall(TimeSpan time, bool toSequencer, bool toReplica)
    {
        if (toSequencer) _toSequencer.Stall(time);
        if (toReplica) _toReplica.Stall(time);
    }

    /// <summary>The actor fails with all that it knows. The replica learns of it after the messages that it had
    /// sent.</summary>
    public void Crash()
    {
        if (_hasEnded) return;
        _hasEnded = true;
        _toReplica.Post(() => ToReplica(core =>
        {
            if (_node.Sequencer == this) core.SequencerFailed(_node.Clock);
        }));
    }

    private void Tick()
    {
        if (_hasEnded || !IsProcessUp) return;
        if (!_node.IsPaused) Input(sequencer => sequencer.Tick(_node.Clock));
        _cluster.Scheduler.After(TickInterval, Tick);
    }

    private void ToReplica(Action<ReplicaCore> input)
    {
        if (IsProcessUp) _node.Input(input);
    }

    private void Input(Action<Sequencer> input)
    {
        if (!IsProcessUp) return;
        if (_node.IsPaused) _node.AfterPause(Step, input);
        else Step(input);
    }

    private void Step(Action<Sequencer> input)
    {
        if (_hasEnded) return;
        try
        {
            input(Sequencer);
        }
        catch (Exception e) when (e is not ViolationException)
        {
            throw new ViolationException("The core does not throw", $"the sequencer of {_node.Id}: {e.Message}", e);
        }

        if (Sequencer.Effects.Count == 0) return;
        Effect[] effects = [.. Sequencer.Effects];
        Sequencer.Effects.Clear();
        foreach (var effect in effects) CarryOut(effect);
    }

    private void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case Effect.ToReplica(var message):
                _toReplica.Post(() => ToReplica(core => core.Receive(_node.Clock, message)));
                break;
            case Effect.Send(var to, var message):
                _node.Send(Sequencer.HeaderTo(to), message);
                break;
            case Effect.AnswerWrite(Caller caller, var answer):
                _node.Answer(caller.Attempt, answer);
                break;
            case Effect.AnswerWrite(UserCall call, _):
                _node.Answer(call, effect);
                break;
            case Effect.AnswerWrite(FrontSender sender, var answer):
                sender.Reply(new WriteReplies([answer]));
                break;
            case Effect.Notice notice:
                _cluster.Trace.Add(_cluster.Scheduler.Now, "notice", _node.Id.Name, "", notice.Text);
                break;
            default:
                throw new ViolationException("Effects are known", $"{effect}");
        }
    }
}

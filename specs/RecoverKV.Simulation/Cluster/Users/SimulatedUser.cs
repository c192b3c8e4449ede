using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>
/// A client that tries everything, whether it may or not, and never repeats a request. It sends other bodies under the
/// sessions and numbers of executed writes, and keeps its login after its password has changed. Without a name it is
/// the administrator, which enables authentication and then changes users and roles at random.
/// </summary>
internal sealed class SimulatedUser(SimulatedCluster cluster, string? name, Prng random)
{
    private readonly UserWorkload _workload = new(cluster, random.Fork());
    private readonly Queue<ChangeAccess> _setup = new(UserWorkload.Setup);
    private readonly TimeSpan _think = TimeSpan.FromMilliseconds(name is null ? random.OneOf(60, 300) : 60);
    private Principal _principal = name is null ? Principal.Node : Principal.Named(name);
    private long _session;
    private long _number;

    public void Start() => cluster.Scheduler.After(random.Between(TimeSpan.Zero, _think), () =>
    {
        if (cluster.Scheduler.Now >= cluster.Scenario.FaultsEnd) return;
        if (_session == 0) Write(WriteRequestCodec.Create(0, (long)(random.Next() >> 1) | 1, 0, []));
        else if (name is null) Administer();
        if (name is not null) Act(name);
        Start();
    });

    private void Administer()
    {
        var change = _setup.TryPeek(out var next) ? next : _workload.Change();
        Write(WriteRequestCodec.Create(_session, ++_number, _number, [], command: change), () =>
        {
            if (_setup.TryPeek(out var first) && ReferenceEquals(first, change)) _setup.Dequeue();
        });
    }

    private void Act(string user)
    {
        var log = cluster.Committed;
        var consistency = random.Chance(0.2) ? ReadConsistency.Stale : ReadConsistency.Linearizable;
        switch (random.Below(20))
        {
            case < 6 when _session != 0:
                Write(_workload.Write(_session, ++_number, Math.Max(0, _number - 3)));
                break;
            case < 9 when log.Top > 0 && log.At(Math.Max(1, log.Top - random.Below(8))).Request is var seen
                && log.ResultOf(seen.Session, seen.Number) is not null:
                Send(new UserCall(_principal, _workload.Write(seen.Session, seen.Number, 0)), Leader());
                break;
            case < 14:
                Ask(new Read(1, [_workload.AnyKey()]), consistency);
                break;
            case < 16:
                Ask(new ScanRequest(1, consistency, default, 8, Range: _workload.Range()), consistency);
                break;
            case 16:
                var from = random.Chance(0.5) ? 0 : Math.Max(1, log.State.Revision - random.Below(5));
                Ask(new WatchRequest(1, _workload.Range(), from, Previous: true), consistency);
                break;
            case < 19:
                var question = random.OneOf(LeaseQuestion.Show, LeaseQuestion.List);
                var lease = question == LeaseQuestion.List ? 1 : _workload.Lease();
                Send(new UserCall(_principal, new LeaseRequest(1, question, [lease])), Leader());
                break;
            default:
                var login = random.Chance(0.3) ? 0 : log.State.Access.Users.GetValueOrDefault(user)?.Login ?? 0;
                _principal = random.Chance(0.05) ? Principal.Anonymous : new Principal(PrincipalKind.User, user, login);
                break;
        }
    }

    private SimulatedNode Leader() =>
        cluster.Nodes.Where(node => node.Sequencer is not null).ToList() is [_, ..] leaders
            ? random.Pick(leaders)
            : cluster.AnyNode(random);

    private void Write(WriteRequest request, Action? executed = null) => Send(
        new UserCall(_principal, request)
        {
            Answered = answer =>
            {
                if (request.Session == 0 && answer.Status == WriteStatus.Done) _session = answer.Uid;
                else if (answer.Status == WriteStatus.SessionUnknown && request.Session == _session) _session = 0;
                else if (answer.Uid > 0) executed?.Invoke();
            },
        },
        Leader());

    private void Ask(object request, ReadConsistency consistency) => Send(
        new UserCall(_principal, request) { IsLinearizable = consistency != ReadConsistency.Stale },
        cluster.AnyNode(random));

    private void Send(UserCall call, SimulatedNode node) =>
        cluster.Network.Send(() => RawClient.InputOfStore(node, core => Deliver(call, node, core)));

    private void Deliver(UserCall call, SimulatedNode node, ReplicaCore core)
    {
        if (call.Floor is null) (call.Floor, call.AppliedAtArrival) = (cluster.Committed.Top, core.Applied.Value);
        var consistency = call.IsLinearizable ? ReadConsistency.Linearizable : ReadConsistency.Stale;
        switch (call.Request)
        {
            case WriteRequest write:
                node.Sequencer?.Submit(call, write);
                break;
            case Read read:
                core.Read(node.Clock, call, consistency, read);
                break;
            case ScanRequest scan:
                core.Scan(node.Clock, call, scan);
                break;
            case LeaseRequest leases:
                core.Ask(node.Clock, call, leases);
                break;
            case WatchRequest watch:
                core.Watch(node.Clock, call, watch);
                cluster.Scheduler.After(
                    random.Milliseconds(100, 3000), () => node.Input(next => next.EndWatches(call)));
                break;
        }
    }
}

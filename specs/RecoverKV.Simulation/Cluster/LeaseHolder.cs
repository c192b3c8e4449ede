using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>A question about leases, and where its answer goes.</summary>
internal sealed class LeaseAsk(LeaseHolder holder, int grant, LeaseRequest request, TimeSpan sentAt)
    : ICaller, IFrontQuestion
{
    public LeaseHolder Holder { get; } = holder;

    /// <summary>Of which of its leases it is: they may all have one id.</summary>
    public int Grant { get; } = grant;

    public LeaseRequest Request { get; } = request;

    public TimeSpan SentAt { get; } = sentAt;

    public Share Share { get; } = SimulatedClient.NewShare();

    /// <summary>Everything up to this uid had been applied by some replica when it first reached a node.</summary>
    public long? Floor { get; set; }

    /// <summary>Where the answer goes if a node has forwarded it.</summary>
    public FrontSender? Sender { get; init; }

    public Principal Principal { get; } = new(PrincipalKind.Node);
    public TimeSpan Timeout => TimeSpan.FromSeconds(1);
    public bool IsAbandoned => false;
    public LeaseQuestion Question => Request.Question;
    public long Lease => Request.Leases[0];
}

/// <summary>Gets a lease for its client, keeps it alive for a while, and then gives it back or forgets it. While it has
/// one it tries to own what one client may own at a time.</summary>
internal sealed class LeaseHolder(SimulatedCluster cluster, RawClient client, Prng random)
{
    /// <summary>So much of its time to live a lease surely lasts by the clock of a client, from when that sent what was
    /// answered: clocks run at rates within 10% of each other's.</summary>
    public const double SurePart = 0.9;

    private long _id = cluster.Scenario.Coordination.SameLeaseIds ? 1_000_000 + client.Number : 0;
    private long _timeToLive;
    private int _keepAlives;
    private TimeSpan _renewedAt;
    private int _grant;
    private long _asks;
    private bool _stopped;

    public RawClient Client { get; } = client;

    /// <summary>The lease; 0: it has none, as far as it knows.</summary>
    public long Lease { get; private set; }

    /// <summary>The revision in which it came to own something; 0: it does not.</summary>
    public long Owns { get; private set; }

    /// <summary>Whether it may act as the owner. A node's clock that jumps ahead can end its lease early.</summary>
    public bool IsOwner => Owns > 0 && cluster.Scheduler.Now < SureFrom(_renewedAt)
        && !cluster.Nodes.Any(node => node.ClockJumpedAt >= _renewedAt);

    public void Start() => Later(Begin);

    /// <summary>Leases are not kept alive any more.</summary>
    public void Stop() => _stopped = true;

    private void Later(Action action, double most = 300) =>
        cluster.Scheduler.After(random.Milliseconds(1, most), () =>
        {
            if (!_stopped) action();
        });

    private void Begin()
    {
        var (coordination, sentAt) = (cluster.Scenario.Coordination, cluster.Scheduler.Now);
        var timeToLive = random.Between(coordination.ShortestLease, coordination.LongestLease);
        Client.Submit(new GrantLease(_id, timeToLive), answer =>
        {
            if (answer is { Status: WriteStatus.Done }) Granted(_id == 0 ? answer.Uid : _id, timeToLive, sentAt);
            else if (answer is { Status: WriteStatus.LeaseExists } && random.Chance(0.3)) Revoke(_id);
            else Later(Begin);
        });
    }

    private void Granted(long lease, long timeToLive, TimeSpan sentAt)
    {
        (Lease, _timeToLive) = (lease, timeToLive);
        _renewedAt = sentAt;
        _keepAlives = random.Below(random.OneOf(2, 10, 50));
        _grant++;
        TryToOwn(_grant);
        KeepAlive(_grant);
    }

    private TimeSpan SureFrom(TimeSpan sentAt) =>
        sentAt + TimeSpan.FromMilliseconds(_timeToLive) * SurePart / Client.ClockRate;

    private void KeepAlive(int grant)
    {
        if (grant != _grant) return;
        if (_keepAlives-- > 0)
        {
            Ask(random.Chance(0.9) ? LeaseQuestion.KeepAlive : random.OneOf(LeaseQuestion.Show, LeaseQuestion.List));
            Later(() => KeepAlive(grant), _timeToLive * random.OneOf(0.3, 0.6));
            return;
        }

        var lease = Lease;
        Lose();
        if (random.Chance(0.3)) Revoke(lease);
        else Later(Begin, 2 * _timeToLive);
    }

    private void Revoke(long lease) => Client.Submit(new RevokeLease(lease), answer =>
    {
        // It may yet be revoked: what comes next must be another one.
        if (answer is null && _id != 0) _id += 1000;
        Later(Begin);
    });

    private void Lose()
    {
        (Lease, Owns) = (0, 0);
        _grant++;
    }

    private void Ask(LeaseQuestion question)
    {
        var ask = new LeaseAsk(this, _grant, new LeaseRequest(++_asks, question, [Lease]), cluster.Scheduler.Now);
        var isForwarded = cluster.Scenario.HasFronts && random.Chance(0.7);
        var node = !isForwarded && random.Chance(0.8) ? Client.Sequencer : cluster.AnyNode(random);
        cluster.Trace.Add(cluster.Scheduler.Now, "lease", Client.Name, node.Id.Name, $"{question} {Lease}");
        cluster.Network.Send(() => RawClient.InputOfStore(node, core =>
        {
            if (isForwarded)
            {
                cluster.ForwardedAsks[ask.Principal] = ask;
                core.Forward(node.Clock, [ask]);
                return;
            }

            foreach (var property in cluster.Properties) property.OnRequest(ask);
            core.Ask(node.Clock, ask, ask.Request);
        }));
    }

    /// <summary>A node answers.</summary>
    public void Answer(LeaseAsk ask, LeaseReply reply) => cluster.Network.Send(() =>
    {
        if (reply.Status != ReadStatus.Done || ask.Request.Question != LeaseQuestion.KeepAlive) return;
        if (ask.Grant != _grant) return;
        if (reply.Leases[0].TimeToLive > 0)
        {
            if (ask.SentAt > _renewedAt) _renewedAt = ask.SentAt;
            return;
        }

        Lose();
        Later(Begin);
    });

    private void TryToOwn(int grant)
    {
        if (grant != _grant) return;
        var transaction = new Transaction(
            [Condition.Absent(Values.Lock)],
            [new TransactionOperation.Put(Values.Lock, Values.Of(Client.Number), Lease)],
            [new TransactionOperation.Read(new RangeQuery { Range = KeyRange.Only(Values.Lock) })]);
        Client.Submit(transaction, answer =>
        {
            if (grant != _grant) return;
            if (answer is { Status: WriteStatus.Done, Transaction.Succeeded: true })
            {
                Owns = answer.Revision;
                foreach (var property in cluster.Properties) property.OnOwner(this);
            }
            else Later(() => TryToOwn(grant), 2 * _timeToLive);
        });
    }
}

namespace RecoverKV.Simulation.Cluster;

/// <summary>Delays, loses, repeats and reorders messages; links can be cut in one direction or both.</summary>
internal sealed class SimulatedNetwork(Scheduler scheduler, Prng random, Scenario scenario)
{
    private readonly Dictionary<(int From, int To), int> _cuts = [];
    private readonly Dictionary<(int From, int To), List<Action>> _held = [];
    private readonly (TimeSpan Delay, double Loss)[] _links = new (TimeSpan, double)[scenario.Machines];
    private readonly TimeSpan[,] _closedUntil = new TimeSpan[scenario.Machines, scenario.Machines];

    public LinkQueues Queues { get; } = new(scheduler, scenario);

    /// <summary>Share of messages lost now.</summary>
    public double Loss { get; set; } = scenario.Loss;

    public double Duplication { get; set; } = scenario.Duplication;

    public long Lost { get; private set; }

    public void Cut(int from, int to) => _cuts[(from, to)] = _cuts.GetValueOrDefault((from, to)) + 1;

    public void Mend(int from, int to)
    {
        if (!_cuts.TryGetValue((from, to), out var count)) return;
        if (count == 1) _cuts.Remove((from, to));
        else _cuts[(from, to)] = count - 1;
    }

    public void MendAll()
    {
        _cuts.Clear();
        _held.Clear();
        Queues.LiftLimits();
        Array.Clear(_links);
        Array.Clear(_closedUntil);
    }

    /// <summary>Gives all links between this node and the others a further delay and loss.</summary>
    public void Degrade(int node, TimeSpan delay, double loss) => _links[node] = (delay, loss);

    /// <summary>No message passes between the two nodes until they have connected again.</summary>
    public void Close(int one, int other, TimeSpan outage) =>
        _closedUntil[one, other] = _closedUntil[other, one] = scheduler.Now + outage;

    public bool IsCut(int from, int to) => scheduler.Now < _closedUntil[from, to] || _cuts.ContainsKey((from, to));

    /// <summary>What is sent from now on is stuck in a connection that nobody reads.</summary>
    public void Hold(int from, int to) => _held[(from, to)] = [];

    /// <summary>Another connection is there: what is sent now passes.</summary>
    /// <returns>What is stuck in the earlier one, to be released in its order.</returns>
    public Action Reconnect(int from, int to)
    {
        if (!_held.Remove((from, to), out var stuck)) return () => { };
        return () =>
        {
            for (var i = 0; i < stuck.Count; i++) scheduler.After(TimeSpan.FromMilliseconds(0.1 * i), stuck[i]);
        };
    }

    /// <summary>Between nodes, for a message whose size matters on a slow link.</summary>
    public void Send(int from, int to, Func<long> bytes, Action deliver)
    {
        if (!Queues.IsLimited(from, to)) Send(from, to, deliver);
        else if (!Queues.TrySend(from, to, bytes(), () => Send(from, to, deliver))) Lost++;
    }

    /// <summary>Between nodes: what is under way when a link is cut is lost, too.</summary>
    public void Send(int from, int to, Action deliver)
    {
        void Arrive()
        {
            if (IsCut(from, to)) Lost++;
            else deliver();
        }

        if (IsCut(from, to) || random.Chance(Loss + _links[from].Loss + _links[to].Loss))
        {
            // What seems to be lost may only have been stuck somewhere.
            if (scenario.LateCopies > TimeSpan.Zero && random.Chance(0.5)) scheduler.After(CopyDelay(), Arrive);
            else Lost++;
            return;
        }

        if (_held.TryGetValue((from, to), out var stuck))
        {
            stuck.Add(Arrive);
            return;
        }

        scheduler.After(Delay() + _links[from].Delay + _links[to].Delay, Arrive);
        if (random.Chance(Duplication)) scheduler.After(CopyDelay(), Arrive);
    }

    /// <summary>Between a client and a node.</summary>
    public void Send(Action deliver)
    {
        if (random.Chance(Loss))
        {
            Lost++;
            return;
        }

        scheduler.After(Delay(), deliver);
        if (random.Chance(Duplication)) scheduler.After(CopyDelay(), deliver);
    }

    private TimeSpan CopyDelay() => scenario.LateCopies > TimeSpan.Zero && random.Chance(0.5)
        ? scenario.LateCopies * random.Unit()
        : Delay() * 3;

    /// <summary>How long a message takes.</summary>
    public TimeSpan Delay()
    {
        var limit = random.Chance(scenario.Stragglers) ? scenario.MaxDelay * 5 : scenario.MaxDelay;
        // Most messages are fast: the square of a uniform number.
        var share = random.Unit();
        return scenario.MinDelay + (limit - scenario.MinDelay) * (share * share);
    }
}

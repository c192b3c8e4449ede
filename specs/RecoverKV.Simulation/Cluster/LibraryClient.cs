using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reads;
using RecoverKV.Simulation.Linearizability;
using Limits = RecoverKV.Client.Limits;

namespace RecoverKV.Simulation.Cluster;

/// <summary>The library's own code, over connections that break: what it sends where and when, and what it says of each
/// call, follow from <see cref="ClientCore"/> alone.</summary>
internal sealed partial class LibraryClient : SimulatedClient
{
    private sealed record Call(ClientOperation Operation, Task Task, Action Close);

    private readonly SimulatedCluster _cluster;
    private readonly Prng _random;
    private readonly Workload _workload;
    private readonly Prng _more;
    private readonly CommandWorkload _commands;
    private readonly LibraryWatches _watches;
    private readonly ClientCore _core;
    private readonly ClientLink[] _links;
    private readonly List<Call> _open = [];
    private readonly List<ClientOperation> _done = [];

    /// <summary>Answers of one step of a node, which go together.</summary>
    private readonly List<(Attempt Attempt, ReadAnswer? Read, WriteAnswer? Write)>[] _answers;

    /// <summary>By the operations of a write, or the keys of a read, as the library passes them on.</summary>
    private readonly Dictionary<object, ClientOperation> _known = new(ReferenceEqualityComparer.Instance);

    /// <summary>By the number of the request.</summary>
    private readonly Dictionary<long, ClientOperation> _openings = [];

    private bool _finishing;
    private bool _wroteLast;
    private bool _readLast;

    public LibraryClient(SimulatedCluster cluster, int number, Prng random) : base(number)
    {
        (_cluster, _random) = (cluster, random);
        _workload = new Workload(cluster.Scenario, number, random.Fork());
        _core = new ClientCore(
            Send, () => Milliseconds, new Random((int)(random.Next() >> 33)),
            work => cluster.Scheduler.After(TimeSpan.Zero, () => Do(work.Execute)));
        _core.Map.Choosing = true;
        _links = [.. cluster.Nodes.Select(n => new ClientLink(cluster, n, random.Fork(), () => Lost(n)))];
        _more = new Prng(cluster.Scenario.Seed ^ 0x11B ^ ((ulong)number << 32));
        _commands = new CommandWorkload(cluster.Scenario, _workload, _more.Fork());
        _watches = new LibraryWatches(cluster, _core, _more.Fork(), Received);
        _answers = [.. cluster.Nodes.Select(_ => new List<(Attempt, ReadAnswer?, WriteAnswer?)>())];
    }

    public override IEnumerable<ClientOperation> History =>
        _done.Concat(_open.Select(c => c.Operation)).Where(o => o.Actions is not null);

    public override bool IsDone => _finishing && _open.Count == 0 && _wroteLast && _readLast && _watches.IsDone;

    // Zero means never in the library, as the clock of a machine is far beyond it.
    private long Milliseconds => 1000 + (long)_cluster.Scheduler.Now.TotalMilliseconds;

    private ClusterView? View => _core.Map.Table?.View;

    public override void Start()
    {
        Find();
        Sweep();
        Think();
        if (_cluster.Scenario.Coordination.Watches > 0) Watch();
    }

    public override void Finish()
    {
        _finishing = true;
        _watches.Finish();
        Do(EndWell);
    }

    public override void Ended(SimulatedNode node) => _links[node.Index].Break();

    private void Find()
    {
        if (!_core.Map.Choosing) return;
        foreach (var link in _links) Ask(link, 0);
        _cluster.Scheduler.After(TimeSpan.FromMilliseconds(Timing.ConnectRetry), Find);
    }

    private void Sweep() => _cluster.Scheduler.After(TimeSpan.FromMilliseconds(Timing.Sweep), () =>
    {
        Do(_core.Sweep);
        if (_finishing) Do(EndWell);
        Sweep();
    });

    private void Think() => _cluster.Scheduler.After(_random.Between(TimeSpan.Zero, _cluster.Scenario.Think), () =>
    {
        if (_finishing) return;
        if (_open.Count < _cluster.Scenario.Pipeline && !_core.Map.Choosing) Do(Begin);
        Think();
    });

    private void Watch() => _cluster.Scheduler.After(_more.Milliseconds(1, 600), () =>
    {
        if (!_core.Map.Choosing) Do(_watches.Step);
        Watch();
    });

    private void Begin()
    {
        if (_random.Chance(0.5))
            for (var i = _random.Chance(0.3) ? _cluster.Scenario.Pipeline - _open.Count : 1; i > 0; i--) Write();
        else Read();
    }

    /// <summary>Nothing is given up any more: until one write and one read more are done, there are some.</summary>
    private void EndWell()
    {
        if (_open.Count > 0 || _core.Map.Choosing) return;
        if (!_wroteLast) Write();
        else if (!_readLast) Read();
    }

    // A write of which a copy may have been taken is tried for as long as there is no room.
    private bool WaitsForEver => _finishing && _cluster.Scenario.Options.MemoryQuota == long.MaxValue;

    private long Deadline =>
        Milliseconds + (long)(WaitsForEver ? TimeSpan.FromHours(1) : _cluster.Scenario.GiveUp).TotalMilliseconds;

    private void Write()
    {
        var (writes, command, actions) = Draw();
        var broken = command is null
            ? Limits.Broken(writes, View!, out var bytes)
            : CommandLimits.Broken(command, View!, out bytes);
        if (broken is not null) throw new ViolationException("Good requests are taken", broken.Message);
        var operation = New(actions);
        // Calls are known by their command, or their operations.
        var known = (object?)command ?? writes;
        _known.Add(known, operation);
        var task = _core.Writes.Submit(
            writes, _random.Chance(_cluster.Scenario.AskPrevious), bytes, Deadline, CancellationToken.None, command);
        _open.Add(new Call(operation, task, () =>
        {
            _known.Remove(known);
            _cluster.Statistics.Writes++;
            if (task.IsCompletedSuccessfully) Close(operation, task.Result);
            else Failed(operation, task);
        }));
    }

    private DrawnWrite Draw()
    {
        var share = _cluster.Scenario.Coordination.Commands;
        if (share > 0 && _more.Chance(share)) return _commands.Swap();
        var writes = _workload.Write();
        return new DrawnWrite(writes, Actions: _workload.Actions(writes));
    }

    private void Read()
    {
        var stale = !_finishing && _random.Chance(0.15);
        var keys = _workload.Read();
        Key[] names = [.. keys.Select(Values.Key)];
        var operation = New(stale ? null : [.. keys.Select(k => new KeyAction(ActionKind.Get, k))]);
        operation.Consistency = stale ? ReadConsistency.Stale : ReadConsistency.Linearizable;
        _known.Add(names, operation);
        var read = new PendingRead<ReadAnswer>(names, operation.Consistency, Deadline, answer => answer);
        _core.Reads.Submit(read);
        _open.Add(new Call(operation, read.Task, () =>
        {
            _known.Remove(names);
            _cluster.Statistics.Reads++;
            if (!read.Task.IsCompletedSuccessfully)
            {
                Failed(operation, read.Task);
                return;
            }

            if (operation.Actions is not null) _workload.Observe(operation, read.Task.Result.Versions);
            operation.Outcome = Outcome.Applied;
            operation.Return = _cluster.Scheduler.Steps;
            _readLast |= _finishing && _wroteLast;
        }));
    }

    private ClientOperation New(KeyAction[]? actions) =>
        new(this, _cluster.Scheduler.Now, _cluster.Scheduler.Steps) { Actions = actions };

    private void Close(ClientOperation operation, WriteResult result)
    {
        var applied = result.Applied && result.Transaction is not { Succeeded: false };
        operation.Outcome = applied ? Outcome.Applied : Outcome.Refused;
        operation.Return = _cluster.Scheduler.Steps;
        operation.Uid = result.Uid;
        _workload.Observe(operation, result.Transaction, result.Previous, applied);
        _wroteLast |= _finishing;
    }

    private void Failed(ClientOperation operation, Task task)
    {
        _cluster.Statistics.Unknown++;
        // Answered, too.
        _wroteLast |= _finishing && task.Exception!.InnerException is StoreFullException;
        operation.WasNotDone = task.Exception!.InnerException switch
        {
            NotDoneException => operation.IsWrite,
            OutcomeUnknownException => false,
            var e => throw new ViolationException("Good requests are taken", e!.Message),
        };
    }

    /// <summary>Anything that may end calls.</summary>
    private void Do(Action action)
    {
        action();
        for (var i = _open.Count - 1; i >= 0; i--)
        {
            var call = _open[i];
            if (!call.Task.IsCompleted) continue;
            _open.RemoveAt(i);
            call.Operation.IsOpen = false;
            call.Close();
            _done.Add(call.Operation);
        }
    }
}

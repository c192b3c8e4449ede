using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>What a client watches, over all connections.</summary>
internal sealed class ClientWatch
{
    /// <summary>As it was asked for last.</summary>
    public required WatchRequest Request { get; set; }

    /// <summary>The first revision that it was not told all of; 0: it begins with what comes.</summary>
    public long Next { get; set; }

    /// <summary>Whether the present connection's node has answered.</summary>
    public bool HasBegun { get; set; }

    /// <summary>Everything up to this uid had been answered to somebody when it reached the node.</summary>
    public long Floor { get; set; }
}

/// <summary>Watches for a client: some ranges over one connection, and over the next one from where they had come. It
/// goes elsewhere when it is told to, hears nothing, or just so.</summary>
internal sealed class Watcher(SimulatedCluster cluster, RawClient client, Prng random)
{
    // Nodes say how far they are every second.
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(2500);

    private readonly List<ClientWatch> _watches = [];
    private WatchConnection? _connection;
    private TimeSpan _heardAt;
    private long _ids;
    private bool _finishing;

    /// <summary>It was told of all that there is.</summary>
    public bool IsDone => _finishing
        && _watches.TrueForAll(w => w.HasBegun && w.Next > cluster.Committed.State.Revision);

    public void Start()
    {
        Connect();
        Live();
    }

    /// <summary>Nothing new is watched, and nothing ends any more.</summary>
    public void Finish() => _finishing = true;

    /// <summary>A process has ended, with its connections.</summary>
    public void Ended(SimulatedNode node)
    {
        if (_connection?.Node == node) _connection.Break();
    }

    private void Connect()
    {
        _connection = new WatchConnection(cluster, cluster.AnyNode(random), random.Fork(), Told, GoElsewhere);
        _heardAt = cluster.Scheduler.Now;
        foreach (var watch in _watches) Ask(watch);
    }

    private void GoElsewhere(WatchConnection from)
    {
        if (from != _connection) return;
        _connection = null;
        foreach (var watch in _watches) watch.HasBegun = false;
        from.Break();
        cluster.Scheduler.After(random.Milliseconds(1, 100), Connect);
    }

    private void Live() => cluster.Scheduler.After(random.Milliseconds(1, 600), () =>
    {
        if (_connection is { } connection)
        {
            if (cluster.Scheduler.Now - _heardAt > Patience || !_finishing && random.Chance(0.05))
                GoElsewhere(connection);
            else if (!_finishing) Change(connection);
        }

        Live();
    });

    private void Change(WatchConnection connection)
    {
        if (_watches.Count < cluster.Scenario.Coordination.Watches)
        {
            var watch = new ClientWatch
            {
                Request = new WatchRequest(
                    0, AnyRange(random), Previous: random.Chance(0.5), WithoutPuts: random.Chance(0.1),
                    WithoutDeletes: random.Chance(0.1)),
                Next = random.Chance(0.5) ? 0 : client.Commands.OldRevision(),
            };
            _watches.Add(watch);
            Ask(watch);
        }
        else if (random.Chance(0.1))
        {
            var watch = random.Pick(_watches);
            _watches.Remove(watch);
            connection.Cancel(watch.Request.Id);
        }
    }

    /// <summary>What somebody may watch.</summary>
    public static KeyRange AnyRange(Prng random) => random.Below(5) switch
    {
        0 => KeyRange.Only(random.Pick(Values.Shared)),
        1 => KeyRange.Prefix("m"),
        2 => KeyRange.Between(Values.Key(1), Values.Shared[2]),
        _ => KeyRange.All,
    };

    private void Ask(ClientWatch watch)
    {
        watch.Request = watch.Request with { Id = ++_ids, From = watch.Next };
        watch.HasBegun = false;
        cluster.Trace.Add(cluster.Scheduler.Now, "watch", client.Name, _connection!.Node.Id.Name, watch.Request);
        _connection.Watch(watch);
    }

    private void Told(WatchConnection from, WatchAnswer answer)
    {
        if (from != _connection) return;
        _heardAt = cluster.Scheduler.Now;
        if (answer.Status == WatchStatus.NotAlive)
        {
            GoElsewhere(from);
            return;
        }

        foreach (var watch in _watches.Where(w => answer.Id == 0 ? w.HasBegun : w.Request.Id == answer.Id).ToArray())
        {
            foreach (var property in cluster.Properties) property.OnWatchTold(watch, answer);
            if (answer.Status == WatchStatus.Done)
            {
                watch.HasBegun = true;
                watch.Next = Math.Max(watch.Next, answer.Revision + 1);
            }
            else
            {
                // Busy, or history has gone by.
                watch.HasBegun = false;
                if (answer.Status == WatchStatus.Compacted) watch.Next = random.Chance(0.5) ? answer.Revision : 0;
                cluster.Scheduler.After(random.Milliseconds(1, 100), () =>
                {
                    if (from == _connection && _watches.Contains(watch)) Ask(watch);
                });
            }
        }
    }
}

using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Watches;

namespace RecoverKV.Specs.Client;

/// <summary>
/// R14 under everything that can happen to watches: nodes that lag behind, refuse or fall silent, connections that
/// break, revisions that come in pieces, and an application that is slow. What it is told must be the log, without a
/// hole.
/// </summary>
public sealed class WatchSimulationSpec
{
    [Fact]
    public void The_application_is_told_each_change_once_and_in_order()
    {
        int moves = 0, holds = 0;
        for (var seed = 0; seed < 300; seed++)
        {
            var run = new Run(seed);
            run.Play();
            (moves, holds) = (moves + run.Moves, holds + run.Holds);
        }

        // The runs must have met each case often enough for the above to mean something.
        Assert.True(moves > 3_000 && holds > 300, $"{moves} moves, {holds} times too much waited");
    }

    private sealed class Run
    {
        private static readonly string[] s_names = ["a", "b", "c"];

        // Some of them fill the memory that a watch may take.
        private static readonly byte[] s_large = new byte[700_000];

        private readonly int _seed;
        private readonly Random _random;
        private readonly PipelineHarness _h;
        private readonly Dictionary<string, Node> _nodes;

        /// <summary>All changes in their order; revisions begin with 2.</summary>
        private readonly List<KeyValue> _log = [];
        private readonly List<Told> _watches = [];
        private long _revision = 1;

        internal Run(int seed)
        {
            (_seed, _random) = (seed, new Random(seed));
            _h = new PipelineHarness(seed);
            _nodes = s_names.ToDictionary(n => n, _ => new Node());
            _h.Send = (to, message) => _nodes[to.Node].Incoming.Enqueue(message);
        }

        internal int Moves { get; private set; }

        internal int Holds { get; private set; }

        internal void Play()
        {
            for (var i = 0; i < 10; i++) Write();
            var steps = 200 + _random.Next(800);
            for (var step = 0; step < steps; step++) Step();
            // Once all is well again, everything is told in the end.
            foreach (var node in _nodes.Values) (node.IsSilent, node.Applied) = (false, _revision);
            for (var turn = 0; turn < 400; turn++)
            {
                foreach (var (name, node) in _nodes) Work(name, node, isWell: true);
                foreach (var watch in _watches) Take(watch);
                _h.Pass(Timing.Sweep);
            }

            Assert.All(_watches, w => Assert.True(w.Next == _log.Count, $"seed {_seed}: not all was told."));
        }

        private void Step()
        {
            var name = s_names[_random.Next(3)];
            var node = _nodes[name];
            switch (_random.Next(20))
            {
                case 0 when _watches.Count < 4:
                    var from = _random.Next(2) == 0 ? 0 : 2 + _random.NextInt64(_revision);
                    var options = new WatchOptions { FromRevision = from, Progress = true };
                    _watches.Add(new Told(_h.Watches.Open(KeyRange.All, options)));
                    break;
                case < 4:
                    Write();
                    break;
                case < 6:
                    node.Applied = Math.Max(node.Applied, _random.NextInt64(_revision + 1));
                    break;
                case < 9 when _watches.Count > 0:
                    var watch = _watches[_random.Next(_watches.Count)];
                    if (watch.Watch.IsHeld) Holds++;
                    Take(watch);
                    break;
                case 9 when _random.Next(4) == 0:
                    Break(node);
                    break;
                case 10 when _random.Next(8) == 0:
                    node.IsSilent = !node.IsSilent;
                    break;
                case 11:
                    _h.Pass(_random.Next(_random.Next(1_000) + 1));
                    break;
                default:
                    Work(name, node, isWell: false);
                    break;
            }
        }

        private void Write()
        {
            _revision++;
            var large = _random.Next(4) == 0;
            for (var changes = 1 + _random.Next(3); changes > 0; changes--)
            {
                _log.Add(new KeyValue(
                    $"k{_log.Count}", large ? s_large : default, _revision, _revision, 1, 0, _revision));
            }
        }

        /// <summary>What was on its way is lost; the client hears of that before anything that comes later.</summary>
        private static void Break(Node node)
        {
            node.Incoming.Clear();
            node.Outgoing.Clear();
            node.Watches.Clear();
            node.Outgoing.Enqueue(null);
        }

        /// <summary>A node takes a message or tells something, or something that it said arrives.</summary>
        private void Work(string name, Node node, bool isWell)
        {
            while (node.Outgoing.TryDequeue(out var message))
            {
                if (message is null) _h.Lose(name);
                else _h.Receive(name, message);
                if (!isWell) break;
            }

            if (node.IsSilent) return;
            if (_h.Map.Find(name)!.IsProbed) node.Outgoing.Enqueue(PipelineHarness.View(1, "a") with { Id = _h.Now });
            while (node.Incoming.TryDequeue(out var request))
            {
                if (request is CancelWatch cancel) node.Watches.Remove(cancel.Id);
                else Begin(node, (WatchRequest)request, isWell);
            }

            foreach (var (id, next) in node.Watches) Tell(node, id, next, isWell);
            if (node.Watches.Values.All(n => n == Behind(node.Applied)))
                Send(node, 0, WatchStatus.Done, [], node.Applied);
        }

        private void Begin(Node node, WatchRequest request, bool isWell)
        {
            Moves++;
            if (!isWell && _random.Next(5) == 0)
            {
                Send(node, request.Id, _random.Next(2) == 0 ? WatchStatus.Busy : WatchStatus.NotAlive, [], 0);
                return;
            }

            // One that lags behind begins when it has come so far, and one may tell more than was asked for.
            var from = request.From == 0 ? node.Applied + 1 : Math.Max(2, request.From - _random.Next(3));
            Send(node, request.Id, WatchStatus.Done, [], from - 1);
            node.Watches[request.Id] = Behind(from - 1);
        }

        /// <summary>Some changes more, whether or not they are all of their revision.</summary>
        private void Tell(Node node, long id, int next, bool isWell)
        {
            if (!isWell && _random.Next(50) == 0)
            {
                node.Watches.Remove(id);
                Send(node, id, WatchStatus.NotAlive, [], 0);
                return;
            }

            var most = Behind(node.Applied) - next;
            if (most <= 0) return;
            var end = next + 1 + _random.Next(Math.Min(most, 8));
            var whole = end == _log.Count || _log[end].ModRevision > _log[end - 1].ModRevision;
            node.Watches[id] = end;
            Send(node, id, WatchStatus.Done, _log[next..end], _log[end - 1].ModRevision - (whole ? 0 : 1));
        }

        private static void Send(Node node, long id, WatchStatus status, IEnumerable<KeyValue> items, long revision) =>
            node.Outgoing.Enqueue(new WatchReplies(
                [new WatchAnswer(id, status, [.. items.Select(i => new WatchChange(i))], revision)]));

        /// <summary>The place in the log behind a revision.</summary>
        private int Behind(long revision)
        {
            var next = _log.FindIndex(i => i.ModRevision > revision);
            return next < 0 ? _log.Count : next;
        }

        private void Take(Told watch)
        {
            foreach (var told in _h.Watches.Take(watch.Watch) ?? [])
            {
                if (watch.Next < 0) watch.Next = Behind(told.Revision);
                var isTrue = told.Kind == WatchEventKind.Progress
                    ? watch.Next >= Behind(told.Revision)
                    : told.Item.Key == _log[watch.Next++].Key && told.IsLast == (watch.Next == Behind(told.Revision));
                Assert.True(isTrue, $"seed {_seed}: {told.Item.Key} of {told.Revision} is not what comes next.");
            }
        }

        /// <summary>By the id of each watch, what it is told next.</summary>
        private sealed class Node
        {
            public Dictionary<long, int> Watches { get; } = [];

            public Queue<IClientMessage> Incoming { get; } = new();

            /// <summary>Null: the connection broke.</summary>
            public Queue<IClientMessage?> Outgoing { get; } = new();

            public long Applied { get; set; } = 1;

            public bool IsSilent { get; set; }
        }

        private sealed record Told(OpenWatch Watch)
        {
            public int Next { get; set; } = -1;
        }
    }
}

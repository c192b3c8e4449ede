using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>
/// A node's part in the pool: it joins its cluster if it is new, and then once a second keeps its place in the pool,
/// downs unreachable nodes, fills reserved addresses and replaces members. It runs beside the replica, which never
/// waits for it.
/// </summary>
internal sealed class NodePool : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1), FailurePause = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly ListenerContext _context;
    private readonly Func<ClusterView?> _view;
    private readonly GatewayLink _gateway;
    private readonly Action<LoggedEvent> _log;
    private readonly Joiner? _joiner;
    private readonly OtherCluster? _other;
    private readonly ReplacementController? _controller;
    private readonly ReservedAddresses _reserved;
    private readonly MovedSequencer _moved;
    private readonly DowningPolicy _downing = new();
    private readonly PoolRoll _roll = new();
    private readonly Task _running;

    // The view as of the last step. Unlike the accepted one, it has the current sequencer, and the id that a new
    // cluster gets only after its first view.
    private volatile ClusterView? _latest;

    /// <summary>Starts it.</summary>
    /// <param name="system">The node's actor system.</param>
    /// <param name="view">The view that the replica has accepted; null until it has started.</param>
    /// <param name="gateway">The node's gateway.</param>
    /// <param name="cluster">The cluster that the data directory remembers; empty if none.</param>
    public NodePool(ActorSystem system, Func<ClusterView?> view, GatewayLink gateway, Guid cluster)
    {
        (_context, _view, _gateway) = (ListenerContext.Of(system)!, view, gateway);
        _log = Logging.GetLogger(system, this).Write;
        var settings = _context.Settings;
        var contacts = new Contacts(system, _log);
        Membership = new PoolMembership(_context, contacts, NodeLogger.Of(system), _log);
        if (settings.Pool.IsJoining) _joiner = new Joiner(settings, _context, view, cluster, contacts, _log);
        if (settings.Pool.IsJoining && cluster != Guid.Empty) _other = new OtherCluster(contacts, _log);
        if (settings.Pool.AutoReplaceAfter is { } after)
            _controller = new ReplacementController(after, gateway, contacts, _log);
        _reserved = new ReservedAddresses(gateway, contacts, _log);
        _moved = new MovedSequencer(_context);
        _context.Identity = Identify;
        _running = Task.Run(() => RunAsync(_stop.Token));
    }

    public PoolMembership Membership { get; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Membership.DisposeAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    private NodeIdentity Identify()
    {
        var (accepted, latest) = (_view(), _latest);
        var view = latest?.Epoch >= accepted?.Epoch ? latest : accepted;
        return NodeIdentity.Of(_context.Settings.Self, view) with { IsInPool = Membership.IsInPool };
    }

    private async Task RunAsync(CancellationToken stop)
    {
        var failures = new RepeatedProblem(LogEvents.PoolFailed, _log);
        var clock = Stopwatch.StartNew();
        var joiner = _joiner;
        while (true)
        {
            try
            {
                // A spare enters the pool only when it has passed the joiner's checks.
                if (joiner is not null) await joiner.RunAsync(stop).ConfigureAwait(false);
                joiner = null;
                // The first pause also leaves the CPU to a replica that is starting.
                await Task.Delay(Interval, stop).ConfigureAwait(false);
                await StepAsync(clock.Elapsed, stop).ConfigureAwait(false);
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                failures.Report($"The pool failed and will be started again: {e.GetBaseException().Message}");
                await Membership.DisposeAsync().ConfigureAwait(false);
                _context.Pool = [];
                await Task.Delay(FailurePause, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task StepAsync(TimeSpan now, CancellationToken stop)
    {
        if (_view() is not { } accepted) return;
        var current = await _gateway.ViewAsync(stop).ConfigureAwait(false);
        var view = current is { Epoch: > 0 } ? current : accepted with { Sequencer = null };
        _latest = view;
        if (_other is not null) await _other.StepAsync(now, view, stop).ConfigureAwait(false);
        await _moved.StepAsync(view).ConfigureAwait(false);
        await Membership.StepAsync(now, view, stop).ConfigureAwait(false);

        var members = Membership.IsInPool ? Membership.System!.Members : [];
        _context.Pool = _roll.Update(view, members);
        foreach (var member in _downing.Decide(now, _context.Self, view, Membership.IsAnchor ? members : []))
        {
            Membership.System!.Down(member);
            _log(new LoggedEvent(LogEvents.PoolMemberDowned, $"Taking the unreachable {member.Node} out of the pool"));
        }

        var led = view.Sequencer == _context.Self ? view : null;
        await _reserved.StepAsync(now, led, stop).ConfigureAwait(false);
        if (_controller is not null) await _controller.StepAsync(now, led, _context.Pool, stop).ConfigureAwait(false);
    }
}

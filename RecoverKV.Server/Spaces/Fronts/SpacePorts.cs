using RecoverKV.Actors;
using RecoverKV.Actors.Logs;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>Listens on the port of every key space that has one, whether or not this node has a replica.</summary>
internal sealed class SpacePorts : IAsyncDisposable
{
    private readonly Dictionary<(Guid Space, int Port), WebServer> _open = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly SpaceHost _host;
    private readonly SpaceCalls _calls;
    private readonly NodeLogger _log;
    private readonly Task _running;

    public SpacePorts(SpaceHost host, SpaceCalls calls, NodeLogger log)
    {
        (_host, _calls, _log) = (host, calls, log);
        _running = Task.Run(RunAsync);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await CloseAsync([.. _open.Keys]);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        var (wakeup, problems) = (new Wakeup(), _host.PortProblems);
        _host.Catalogue.Changed += wakeup.Signal;
        await _host.Loaded.WaitAsync(_stop.Token);
        while (true)
        {
            var wanted = _host.Catalogue.Current.Spaces.Values.Where(space => space.EtcdPort > 0).ToList();
            await CloseAsync([.. _open.Keys.Except(wanted.Select(space => (space.Id, space.EtcdPort)))]);
            foreach (var id in problems.Keys.Except(wanted.Select(space => space.Id))) problems.TryRemove(id, out _);
            foreach (var space in wanted.Where(space => !_open.ContainsKey((space.Id, space.EtcdPort))))
                await OpenAsync(space);
            await wakeup.PauseAsync(problems.IsEmpty ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(5), _stop.Token);
        }
    }

    private Task CloseAsync((Guid, int)[] keys) => Task.WhenAll(
        keys.Select(key => _open.Remove(key, out var server) ? server.DisposeAsync().AsTask() : Task.CompletedTask));

    private async Task OpenAsync(SpaceRecord space)
    {
        var log = _log.ForSpace(space.Name).For("etcd API");
        var etcd = _host.Settings.Etcd;
        var port = Math.Min(space.EtcdPort + etcd.SpacePortOffset, ushort.MaxValue);
        var server = new WebServer(EtcdApi.PortOf(_host.Default, log) with
        {
            Addresses = [.. etcd.Listen.Where(url => url.Port == etcd.Port).Select(url => url with { Port = port })],
            Remedy = $"port with `recoverkv space set {space.Name} --etcd-port`",
            OnConnection = (connection, next) => _calls.TryClaim(space.Name, connection.Features, isOwnPort: true)
                ? HalfClose.RunAsync(connection, next)
                : Task.CompletedTask,
        });
        try
        {
            var serve = WaitingCall.ElsewhereWhenDraining(
                _host.Default, http => _calls.ServeAsync(space.Name, SpaceApi.Etcd, http));
            await server.StartAsync(HalfClose.ExceptForLocks(serve), server);
            _open[(space.Id, space.EtcdPort)] = server;
            _host.PortProblems.TryRemove(space.Id, out _);
        }
        catch (NodeFailedException e)
        {
            if (!_host.PortProblems.ContainsKey(space.Id))
                log(new LoggedEvent(LogEvents.EndpointUnavailable, e.Message));
            _host.PortProblems[space.Id] = e.Message;
        }
    }
}

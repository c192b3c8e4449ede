using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>A Kestrel server without a port, for the connections of nodes that forward calls. Thread-safe.</summary>
internal sealed class TunnelServer : IAsyncDisposable
{
    private readonly Listener _listener = new();
    private readonly KestrelServer _kestrel;
    private readonly Task _started;
    private long _calledAt;
    private int _calls;

    public TunnelServer(CallBudget budget, Func<Guid, SpaceApi, HttpContext, Task> serve, FrontErrors errors)
    {
        var options = new KestrelServerOptions { AddServerHeader = false };
        EtcdApi.Configure(options, budget);
        options.RequestHeaderEncodingSelector = static _ => null;
        options.Listen(_listener.EndPoint, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.Use(next => peer => ConnectionBuffers.RunAsync(peer, next, budget.Connections, isOfNode: true));
        });
        _kestrel = new KestrelServer(Options.Create(options), _listener, NullLoggerFactory.Instance);
        _started = _kestrel.StartAsync(new HttpApplication(ServeAsync, errors), CancellationToken.None);

        async Task ServeAsync(HttpContext http)
        {
            var (space, api) = ForwardedCall.Apply(http);
            Volatile.Write(ref _calledAt, Environment.TickCount64);
            Interlocked.Increment(ref _calls);
            try
            {
                await serve(space, api, http);
            }
            finally
            {
                Interlocked.Decrement(ref _calls);
            }
        }
    }

    /// <summary>Waits until no call has arrived for a time, for a few seconds at most.</summary>
    /// <param name="time">That time, which begins now at the earliest.</param>
    /// <param name="isEmpty">Whether all calls must have ended too.</param>
    public async Task QuietAsync(TimeSpan time, bool isEmpty)
    {
        const long longest = 3000;
        for (var begun = Environment.TickCount64; Environment.TickCount64 - begun < longest; await Task.Delay(20))
        {
            var quiet = Environment.TickCount64 - Math.Max(begun, Volatile.Read(ref _calledAt));
            if (quiet >= time.TotalMilliseconds && !(isEmpty && Volatile.Read(ref _calls) > 0)) return;
        }
    }

    public void Accept(PeerConnection connection)
    {
        // The other node sends nothing before the handshake has ended.
        connection.Incoming.Dispose();
        if (!_listener.Accepted.Writer.TryWrite(new Connection(connection.Stream))) connection.Stream.Dispose();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _started;
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await _kestrel.StopAsync(limit.Token);
        _kestrel.Dispose();
    }

    private sealed class Listener : IConnectionListenerFactory, IConnectionListener
    {
        public Channel<ConnectionContext> Accepted { get; } = Channel.CreateUnbounded<ConnectionContext>();

        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.None, 0);

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken) =>
            new(this);

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken) =>
            await Accepted.Reader.WaitToReadAsync(cancellationToken)
                && Accepted.Reader.TryRead(out var next) ? next : null;

        public ValueTask UnbindAsync(CancellationToken cancellationToken) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            Accepted.Writer.TryComplete();
            return default;
        }
    }

    // Kestrel expects pipes that never throw on a write, so the stream is copied to and from ordinary ones.
    private sealed class Connection : DefaultConnectionContext
    {
        private readonly Stream _stream;
        private readonly Task _sending;

        public Connection(Stream stream)
        {
            var (input, output) = (new Pipe(), new Pipe());
            (_stream, Transport) = (stream, new Pipes(input.Reader, output.Writer));
            _ = CopyAsync(stream.CopyToAsync(input.Writer), () => input.Writer.Complete());
            _sending = CopyAsync(output.Reader.CopyToAsync(stream), () => output.Reader.Complete());
        }

        private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;

        public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();

        public override async ValueTask DisposeAsync()
        {
            await Transport.Input.CompleteAsync();
            await Transport.Output.CompleteAsync();
            await _sending.WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _stream.DisposeAsync();
            await base.DisposeAsync();
        }

        private async Task CopyAsync(Task copying, Action complete)
        {
            await copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            complete();
            await _stream.DisposeAsync();
        }
    }
}

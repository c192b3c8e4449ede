using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RecoverKV.Client;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>A client that was there before a flood. It keeps a lease alive on a stream of etcd's API, and makes the
/// changes that the flood's watches get.</summary>
internal sealed class Bystander(FloodPorts ports, RecoverKvClient client) : IDisposable
{
    // Far longer than the node takes, although it shares its CPUs with the flood.
    private static readonly TimeSpan Starvation = TimeSpan.FromSeconds(30);

    private readonly GrpcChannel _etcd = GrpcChannel.ForAddress($"http://127.0.0.1:{ports.Etcd}");

    /// <summary>The longest wait for a keep-alive.</summary>
    public TimeSpan Longest { get; private set; }

    /// <summary>Makes the original's endpoint know the floods' client.</summary>
    public static async Task OpenOriginalAsync(FloodPorts ports, CancellationToken cancellation)
    {
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{ports.Original}");
        await new Server.Original.Wire.RecoverKV.RecoverKVClient(channel).initLBStateAsync(
            new() { ClientID = FloodData.ClientId, ServersList = $"127.0.0.1:{ports.Native}" },
            cancellationToken: cancellation);
    }

    /// <summary>Completes after the first keep-alive, with the task of the others.</summary>
    /// <exception cref="TimeoutException">A keep-alive has starved.</exception>
    /// <exception cref="RpcException">A keep-alive has failed.</exception>
    public async Task<Task> StartAsync(CancellationToken end, CancellationToken cancellation)
    {
        var method = new Method<Api.LeaseKeepAliveRequest, Api.LeaseKeepAliveResponse>(
            MethodType.DuplexStreaming, "etcdserverpb.Lease", "LeaseKeepAlive",
            Marshallers.Create(it => it.ToByteArray(), Api.LeaseKeepAliveRequest.Parser.ParseFrom),
            Marshallers.Create(it => it.ToByteArray(), Api.LeaseKeepAliveResponse.Parser.ParseFrom));
        var stream = _etcd.CreateCallInvoker()
            .AsyncDuplexStreamingCall(method, null, new CallOptions(cancellationToken: cancellation));
        await RenewAsync();
        Longest = default;
        return Task.WhenAll(KeepAliveAsync(), ChangeAsync(end));

        async Task KeepAliveAsync()
        {
            for (; !end.IsCancellationRequested; await Task.Delay(200, cancellation)) await RenewAsync();
        }

        async Task RenewAsync()
        {
            var begun = Stopwatch.GetTimestamp();
            await stream.RequestStream.WriteAsync(new() { ID = 1 }, cancellation);
            if (!await stream.ResponseStream.MoveNext(cancellation).WaitAsync(Starvation, cancellation)
                || stream.ResponseStream.Current.TTL <= 0)
                throw new InvalidDataException("a lease was not renewed");
            Longest = TimeSpan.FromTicks(Math.Max(Longest.Ticks, Stopwatch.GetElapsedTime(begun).Ticks));
        }
    }

    public void Dispose() => _etcd.Dispose();

    private async Task ChangeAsync(CancellationToken end)
    {
        // The node may refuse these writes.
        for (; !end.IsCancellationRequested; await Task.Delay(20, CancellationToken.None))
            await ((Task)client.PutAsync(FloodData.Changing, FloodData.ValueOf(1), end))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

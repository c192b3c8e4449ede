using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Load;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Chaos.Membership;

/// <summary>What a node answered to the requests that were sent at a moment of the monotonic clock.</summary>
internal sealed record ProbeResult(long Sent, bool ServedRead, bool SaysRemoved);

/// <summary>A process that asks one node for a linearizable read and its status, until its standard input ends. It does
/// not use the client library, which would follow the node's redirect.</summary>
internal sealed class NodeProbe : ILinkListener
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50), Timeout = TimeSpan.FromSeconds(2);

    private readonly Channel<object?> _replies = Channel.CreateUnbounded<object?>();

    public static async Task<int> RunAsync(string[] contacts)
    {
        var (node, loop) = (ContactPoint.ParseAll(contacts)[0], new EventLoop());
        for (var ended = Task.Run(Console.In.ReadLine); !ended.IsCompleted; await Task.Delay(Interval))
        {
            try
            {
                ReportingProcess.Tell(await new NodeProbe().AskAsync(node, loop));
            }
            catch (Exception e) when (e is TimeoutException or SocketException or IOException
                or OperationCanceledException or ChannelClosedException)
            {
                // The node is down, paused or partitioned.
            }
        }

        return 0;
    }

    public void Received(byte[] frame) => _replies.Writer.TryWrite(ClientCodec.Decode(frame));

    public void StillComing()
    {
    }

    public void Ended() => _replies.Writer.TryComplete();

    private async Task<ProbeResult> AskAsync(ContactPoint node, EventLoop loop)
    {
        var link = await ClientCall.Run(() => Dialer.ConnectAsync(node, loop, ChaosTls.Inherited));
        link.Start(this);
        try
        {
            var sent = MonotonicClock.Now;
            var read = await CallAsync<ReadReplies>(new ReadBatch(ReadConsistency.Linearizable, [new Read(1, ["k"])]));
            var status = await CallAsync<NodeStatus>(new NodeStatusRequest(2));
            return new ProbeResult(
                sent, read.Answers[0].Status == ReadStatus.Done, status.Figures?.Standing == NodeStanding.Removed);
        }
        finally
        {
            link.Close();
        }

        async Task<T> CallAsync<T>(IClientMessage request)
        {
            var manifest = ClientCodec.ManifestOf(request);
            link.Write(
                [(byte)manifest.Length, .. Encoding.ASCII.GetBytes(manifest)], ClientCodec.Encode(request).ToArray());
            using var limit = new CancellationTokenSource(Timeout);
            while (true)
            {
                if (await _replies.Reader.ReadAsync(limit.Token) is T reply) return reply;
            }
        }
    }
}

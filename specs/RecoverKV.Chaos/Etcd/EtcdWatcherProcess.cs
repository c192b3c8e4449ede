using Google.Protobuf;
using Google.Protobuf.Collections;
using Grpc.Core;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Load;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Chaos.Etcd;

/// <summary>
/// A watcher that uses etcd's API, and reports every event until its standard input ends. It resumes as etcd's Go
/// client does: at the next node, after the revision of the last event or progress notification.
/// </summary>
internal sealed class EtcdWatcherProcess(EtcdChannels channels)
{
    private const int RevisionsPerProgressRequest = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private long _next = WatcherProcess.FirstChange;

    public static async Task<int> RunAsync(string[] endpoints)
    {
        using var channels = new EtcdChannels(endpoints);
        // ReadLineAsync would block. A failed watch ends the process, with the reason.
        await await Task.WhenAny(Task.Run(Console.In.ReadLine), new EtcdWatcherProcess(channels).WatchAsync());
        return 0;
    }

    // The Go client hides a broken connection and these two codes. Any other error ends the application's watch.
    private static bool IsResumed(Status status) =>
        status.DebugException is not null || status.StatusCode is StatusCode.Unavailable or StatusCode.Internal;

    private async Task WatchAsync()
    {
        while (true)
        {
            try
            {
                await StreamAsync();
            }
            catch (RpcException e) when (IsResumed(e.Status))
            {
                await Task.Delay(Pause);
            }
        }
    }

    private async Task StreamAsync()
    {
        using var call = channels.Watch(channels.Next(), new CallOptions(EtcdChannels.RequireLeader));
        await SendAsync(call, new()
        {
            CreateRequest = new()
            {
                Key = ByteString.CopyFrom(Words.All.From.Span),
                RangeEnd = ByteString.CopyFrom(Words.All.To!.Value.Span),
                StartRevision = _next,
                ProgressNotify = true,
            },
        });
        await foreach (var response in call.ResponseStream.ReadAllAsync())
        {
            if (response.CompactRevision > 0)
            {
                _next = response.CompactRevision;
                ReportingProcess.Tell(new WatchTold(MonotonicClock.Now, _next, null));
                return;
            }

            if (response.Canceled) throw new InvalidDataException($"the watch was canceled: {response}");
            if (response.Created) continue;
            Report(response.Events);
            if (response.Events.Count == 0) _next = Math.Max(_next, response.Header.Revision + 1);
            else if (_next % RevisionsPerProgressRequest == 0) await SendAsync(call, new() { ProgressRequest = new() });
        }

        throw new InvalidDataException("the watch stream ended without an error");
    }

    private static async Task SendAsync(
        AsyncDuplexStreamingCall<IMessage, Api.WatchResponse> call, Api.WatchRequest request) =>
        // If the stream has failed, the next read reports why.
        await call.RequestStream.WriteAsync(request).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void Report(RepeatedField<Api.Event> events)
    {
        if (events.Count == 0) return;
        if (events[0].Kv.ModRevision < _next)
            throw new InvalidDataException($"revision {_next - 1} was complete before the event {events[0]}");
        for (var i = 0; i < events.Count; i++)
        {
            var item = events[i].Kv;
            ReportingProcess.Tell(new WatchTold(
                MonotonicClock.Now, item.ModRevision, item.Key.ToStringUtf8(), item.Version, Uid: 0,
                item.Value.IsEmpty ? 0 : Words.Number(item.Value.Span),
                IsLast: i == events.Count - 1 || events[i + 1].Kv.ModRevision != item.ModRevision));
        }

        _next = events[^1].Kv.ModRevision + 1;
    }
}

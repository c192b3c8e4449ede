using System.Diagnostics;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Monitoring;

/// <summary>Measures the requests of one native connection from the messages that cross it. Every answer is counted.
/// Of the requests that arrive in one message, only the first is timed, if not too many are open.
/// Thread-safe.</summary>
internal sealed class NativeRequests(NodeMetrics metrics)
{
    // Their table must fit into the memory that the account has for a connection.
    private const int MaxTimed = 64;

    // Requests that a stopped replica never answers must not keep the places.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<(RequestKind Kind, long Session, long Id), long> _arrivals = [];
    private long _latest;

    /// <summary>A message has arrived from the client.</summary>
    public void Received(IClientMessage message)
    {
        switch (message)
        {
            case WriteBatch { Requests: [var first, ..] }:
                Begin(RequestKind.Write, first.Session, first.Number);
                break;
            case ReadBatch { Reads: [var first, ..] }:
                Begin(RequestKind.Read, 0, first.Id);
                break;
            case ScanRequest scan:
                Begin(RequestKind.Scan, 0, scan.Id);
                break;
            case LeaseRequest leases:
                Begin(RequestKind.Lease, 0, leases.Id);
                break;
            case WatchRequest:
                metrics.Requests(Front.Native, RequestKind.Watch).Count(RequestResult.Ok);
                break;
        }
    }

    /// <summary>A message is being sent to the client.</summary>
    public void Sending(IClientMessage message)
    {
        switch (message)
        {
            case WriteReplies replies:
                End(RequestKind.Write, replies.Answers, static a => (a.Session, a.Number, ResultOf(a.Status)));
                break;
            case ReadReplies replies:
                End(RequestKind.Read, replies.Answers, static a => (0, a.Id, ResultOf(a.Status)));
                break;
            case ScanReply page:
                End(RequestKind.Scan, [page], static p => (0, p.Id, ResultOf(p.Status)));
                break;
            case LeaseReply leases:
                End(RequestKind.Lease, [leases], static l => (0, l.Id, ResultOf(l.Status)));
                break;
            case AdminReply reply:
                metrics.Requests(Front.Native, RequestKind.Admin)
                    .Count(reply.Done ? RequestResult.Ok : RequestResult.Rejected);
                break;
        }
    }

    private void Begin(RequestKind kind, long session, long id)
    {
        lock (_gate)
        {
            if (_arrivals.Count == MaxTimed && Stopwatch.GetElapsedTime(_latest) > MaxWait) _arrivals.Clear();
            if (_arrivals.Count < MaxTimed) _arrivals.TryAdd((kind, session, id), _latest = Stopwatch.GetTimestamp());
        }
    }

    private void End<T>(
        RequestKind kind, IReadOnlyList<T> answers, Func<T, (long Session, long Id, RequestResult Result)> describe)
    {
        var requests = metrics.Requests(Front.Native, kind);
        var done = 0;
        lock (_gate)
        {
            for (var i = 0; i < answers.Count; i++)
            {
                var (session, id, result) = describe(answers[i]);
                if (result == RequestResult.Ok) done++;
                else requests.Count(result);
                if (_arrivals.Count > 0 && _arrivals.Remove((kind, session, id), out var arrived))
                    requests.Time(result, arrived);
            }
        }

        requests.Count(RequestResult.Ok, done);
    }

    private static RequestResult ResultOf(WriteStatus status) => status switch
    {
        WriteStatus.Done or WriteStatus.ConditionFailed => RequestResult.Ok,
        WriteStatus.NotSequencer => RequestResult.Redirected,
        WriteStatus.Busy => RequestResult.Busy,
        WriteStatus.Full => RequestResult.Full,
        _ => RequestResult.Rejected,
    };

    private static RequestResult ResultOf(ReadStatus status) => status switch
    {
        ReadStatus.Done => RequestResult.Ok,
        ReadStatus.NotAlive => RequestResult.Redirected,
        ReadStatus.Busy => RequestResult.Busy,
        _ => RequestResult.Rejected,
    };
}

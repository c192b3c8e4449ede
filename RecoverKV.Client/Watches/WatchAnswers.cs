using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Watches;

/// <summary>What the nodes tell of watches.</summary>
internal sealed partial class WatchKeeper
{
    /// <summary>Something was told. A view that came with it has been offered to the map already.</summary>
    internal void Receive(WatchReplies replies, NodeRoute? from)
    {
        lock (_gate)
        {
            foreach (var answer in replies.Answers)
            {
                if (answer is { Id: 0, Status: WatchStatus.Done }) Progress(answer.Revision, from);
                else if (answer.Id == 0) Ended(from);
                else if (_told.TryGetValue(answer.Id, out var watch)) Receive(watch, answer);
                // Of a watch that went elsewhere while its connection was thought to be lost.
                else if (answer.Status == WatchStatus.Done && from is not null)
                    _outgoing.Enqueue((from, new CancelWatch(answer.Id)));
            }
        }

        Send();
    }

    /// <summary>A node tells nobody any more, for now.</summary>
    private void Ended(NodeRoute? by)
    {
        if (by is null) return;
        by.NotAlive(_clock());
        LeaveAll(by);
    }

    /// <summary>A node of another version knows no watches.</summary>
    internal void Refuse(NodeRoute? from)
    {
        lock (_gate)
        {
            if (from is null || !_streams.TryGetValue(from, out var stream)) return;
            foreach (var watch in stream.Watches.ToList())
                End(watch, new NotDoneException($"Node {from.Node} does not support watches and must be upgraded."));
        }
    }

    private void Progress(long revision, NodeRoute? from)
    {
        if (from is null || !_streams.TryGetValue(from, out var stream)) return;
        foreach (var watch in stream.Watches.Where(w => w.IsUpToDate).ToList())
        {
            watch.ReportCurrentAt(revision);
            watch.Complete(revision);
            HoldIfFull(watch);
        }
    }

    private void Receive(OpenWatch watch, WatchAnswer answer)
    {
        switch (answer.Status)
        {
            case WatchStatus.Done:
                watch.Take(answer);
                (watch.Failures, watch.Timeouts) = (0, 0);
                _beginning.Remove(watch);
                HoldIfFull(watch);
                break;
            case WatchStatus.Compacted:
                End(watch, new CompactedException(
                    $"The watch ended: its revision has been compacted; the oldest available is {answer.Revision}.",
                    answer.Revision));
                break;
            case WatchStatus.Invalid when answer.Error != AccessError.None:
                End(watch, _map.Refusal(answer.Error, "The watch failed", answer.Text));
                break;
            case WatchStatus.Invalid:
                End(watch, new InvalidRequestException(answer.Text ?? "The watch exceeds a limit of the cluster."));
                break;
            default:
                if (answer.Status == WatchStatus.NotAlive) watch.Node!.NotAlive(_clock());
                GoOn(watch, pause: answer.Status == WatchStatus.Busy);
                break;
        }
    }

    /// <summary>What a slow application does not take must not fill the memory.</summary>
    private void HoldIfFull(OpenWatch watch)
    {
        if (!watch.IsFull) return;
        Cancel(watch);
        watch.IsHeld = true;
    }
}

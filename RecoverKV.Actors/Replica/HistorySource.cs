using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.HistoryFiles;

namespace RecoverKV.Actors.Replica;

/// <summary>R13: serves the history files to a peer's <see cref="HistoryCopy"/>. It keeps no state for a peer, and no
/// file waits for one. Only the replica's actor uses it, and hands back each <see cref="HistoryRequests.Step"/>.
/// </summary>
internal sealed class HistorySource(
    ReplicaCore core, DiskHistory history, HistoryCopy own, IActorRef self, Action<NodeId, PeerMessage> send)
{
    private const int MaxReads = 4;

    // They are 64 GiB, and their list fits in any message.
    private const int MaxFiles = 4096;

    private int _reads;

    /// <summary>A request that cannot be answered yet is dropped, and the peer repeats it.</summary>
    public void Serve(NodeId peer, FetchHistory request)
    {
        // A replica that is behind may lack the newest of those files, or have changes that were erased.
        if (_reads == MaxReads || core.HasLostData || core.Applied < request.Applied
            || core.State.Compacted < request.UpTo)
            return;
        if (request.Name is null && own.IsReceiving)
        {
            send(peer, new HistoryPart(request.Id, default, IsEarly: true));
            return;
        }

        _reads++;
        ReadAsync(request, core.RepairSource.BytesFor(request.MaxBytes)).PipeTo(self, success: Reply, failure: e =>
        {
            var cause = (e as AggregateException)?.InnerException ?? e;
            return new HistoryRequests.Step(() =>
            {
                history.ReadFailed(cause);
                Reply([]).Run();
            });
        });

        HistoryRequests.Step Reply(byte[] bytes) => new(() =>
        {
            _reads--;
            send(peer, new HistoryPart(request.Id, bytes));
        });
    }

    private async Task<byte[]> ReadAsync(FetchHistory request, int maxBytes)
    {
        if (request.Name is not var (after, number))
        {
            await history.Fit().ConfigureAwait(false);
            var older = history.Files.FindAll(file => file.After <= request.UpTo);
            var isUseful = older is [var first, ..] && first.After < request.UpTo && older[^1].Last >= request.UpTo;
            return isUseful ? HistoryFileCodec.EncodeIndex("", 0, older.TakeLast(MaxFiles)) : [];
        }

        return history.Files.Find(file => (file.After, file.Number) == (after, number)) is { } found
            ? await OwnThread.Run(() => Read(found, request.Offset, maxBytes)).ConfigureAwait(false)
            : [];
    }

    private static byte[] Read(HistoryFile file, long offset, int maxBytes)
    {
        try
        {
            using var handle = file.Open();
            var bytes = new byte[Math.Clamp(file.Length - offset, 0, maxBytes)];
            return RandomAccess.Read(handle, bytes, offset) is var read && read < bytes.Length ? bytes[..read] : bytes;
        }
        catch (Exception e) when (HistoryFile.IsLoss(e))
        {
            throw new HistoryLostException(file, e);
        }
    }
}

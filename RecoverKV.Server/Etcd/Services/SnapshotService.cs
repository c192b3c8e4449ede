using System.Buffers;
using System.IO.Pipelines;
using System.Security.Cryptography;
using Grpc.Core;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Snapshots;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's <c>Maintenance.Snapshot</c>: a <see cref="SnapshotFile"/>, streamed from this node's checkpoint.
/// Thread-safe.</summary>
/// <param name="backend">The cluster.</param>
internal sealed class SnapshotService(Backend backend)
{
    // Not a small message, so a client that stops reading is cut off.
    private const int BlobBytes = 256 * 1024, BlobsAhead = 4;

    // Making the index takes several times its memory, so the key spaces take turns.
    private static readonly Lock Indexing = new();

    public async Task SnapshotAsync(
        Caller caller, IAsyncEnumerable<Api.SnapshotRequest> requests, Func<Api.SnapshotResponse, Task> send,
        CancellationToken cancellation)
    {
        // The request has no fields, and the JSON gateway accepts an empty body for it.
        await foreach (var _ in requests) break;
        var (checkpoints, reader) = ((backend.Node ?? throw backend.Unavailable).Checkpoints, new object());
        try
        {
            var (file, info) = await caller.CallAsync(
                client => HoldAsync(client, checkpoints, reader, cancellation), cancellation);
            var index = backend.Settings.Etcd.HasEtcdSnapshots ? info.Totals.Keys + info.Totals.Changes : 0;
            var bytes = 2 * BlobsAhead * BlobBytes + EtcdExport.BytesPerVersion * index;
            // One that needs more than the whole budget runs alone.
            using var memory = new Reservation(backend.Budget.Snapshots);
            if (!await memory.WaitForAsync(bytes, TimeSpan.FromHours(1), cancellation))
                throw Failed(StatusCode.ResourceExhausted, "other snapshots are using the memory for it");
            memory.GrowTo(bytes);
            var (length, write) = await OwnThread.Run(() => Prepare(file, info, cancellation), cancellation);
            await SendAsync(length, write, backend.Header(info.Totals.Revision), send, cancellation);
        }
        catch (ObjectDisposedException) when (!cancellation.IsCancellationRequested)
        {
            throw Failed(StatusCode.Unavailable, StateParts.Gone(backend.Settings.Self.Node.Name));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            if (JournalFile.IsOfTheDisk(e) || DurableFiles.IsUnreadable(e)) backend.Node?.RepairCheckpoint(e);
            throw Failed(StatusCode.Internal, e.Message);
        }
        finally
        {
            checkpoints.Release(reader);
        }
    }

    private static RpcException Failed(StatusCode code, string reason) =>
        EtcdErrors.Other(code, $"the snapshot failed: {reason}");

    // The file is read on one thread, hashed on another, and sent on a third.
    private static async Task SendAsync(
        long remaining, Action<Stream> write, Api.ResponseHeader header, Func<Api.SnapshotResponse, Task> send,
        CancellationToken cancellation)
    {
        var pipe = new Pipe(new PipeOptions(
            pauseWriterThreshold: BlobsAhead * BlobBytes, resumeWriterThreshold: (BlobsAhead - 1) * BlobBytes,
            minimumSegmentSize: BlobBytes, useSynchronizationContext: false));
        var writing = OwnThread.Run(() => Fill(pipe.Writer, write));
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        try
        {
            for (ReadResult read = default; !read.IsCompleted; pipe.Reader.AdvanceTo(read.Buffer.End))
            {
                read = await pipe.Reader.ReadAsync(cancellation);
                var blobs = read.Buffer;
                await Task.WhenAll(OwnThread.Run(() => Hash(blobs)), SendBlobsAsync(blobs));
            }
        }
        finally
        {
            await pipe.Reader.CompleteAsync(new OperationCanceledException());
            await writing;
        }

        // As in etcd, the hash is a message of its own, and does not count as remaining.
        await SendBlobAsync(hash.GetHashAndReset());

        void Hash(ReadOnlySequence<byte> blobs)
        {
            foreach (var blob in blobs) hash.AppendData(blob.Span);
        }

        async Task SendBlobsAsync(ReadOnlySequence<byte> blobs)
        {
            foreach (var blob in blobs)
            {
                remaining -= blob.Length;
                if (!blob.IsEmpty) await SendBlobAsync(blob);
            }
        }

        Task SendBlobAsync(ReadOnlyMemory<byte> blob) =>
            send(new() { Header = header, RemainingBytes = (ulong)remaining, Blob = Responses.Bytes(blob) });
    }

    private static void Fill(PipeWriter pipe, Action<Stream> write)
    {
        try
        {
            var output = new BufferedStream(pipe.AsStream(), BlobBytes);
            write(output);
            output.Flush();
            pipe.Complete();
        }
        catch (Exception e)
        {
            pipe.Complete(e);
        }
    }

    private async Task<(PartFile File, BackupInfo Info)> HoldAsync(
        RecoverKvClient client, OpenCheckpoints checkpoints, object reader, CancellationToken cancellation)
    {
        var (self, consistency) = (backend.Settings.Self.Node.Name, await ConsistencyAsync(cancellation));
        try
        {
            // This also checks the caller's rights.
            var (_, first) = await StateParts.BeginAsync(client, self, consistency, cancellation);
            if (await OwnThread.Run(() => checkpoints.Hold(reader), cancellation) is not { Head: var head } file
                || head.Base.Applied < new Uid(first.At))
                throw new NotDoneException(StateParts.Gone(self));
            // The view is read after the checkpoint was made, so its limits admit every key and value in it.
            var roster = RestoredNodes.Record(await client.ReadViewAsync(consistency, cancellation));
            var frame = Math.Max(first.FrameSize, head.Base.View.FrameSize);
            return (file, new BackupInfo(first.Cluster, head.Base.Applied, head.Totals, frame, roster).WithoutSessions);
        }
        catch (NotDoneException e)
        {
            throw Failed(StatusCode.Unavailable, e.Message);
        }
    }

    private (long Length, Action<Stream> Write) Prepare(PartFile file, BackupInfo info, CancellationToken cancellation)
    {
        var backup = new SnapshotBackup(file, info);
        if (!backend.Settings.Etcd.HasEtcdSnapshots) return (backup.Length, backup.WriteTo);
        var export = new EtcdExport(file, (_, _) => cancellation.ThrowIfCancellationRequested());
        lock (Indexing) export.Prepare();
        return (export.Length + backup.AppendixLength(export.Values), Write);

        void Write(Stream output)
        {
            export.WriteTo(output);
            backup.WriteAppendix(output, export.Values);
        }
    }

    // Without a quorum, the snapshot has what this node has applied, as in etcd.
    private async Task<ReadConsistency> ConsistencyAsync(CancellationToken cancellation)
    {
        try
        {
            await backend.Itself.RevisionAsync(ReadConsistency.Linearizable, cancellation);
            return ReadConsistency.Linearizable;
        }
        catch (RpcException) when (backend.View is { Epoch: > 0 })
        {
            var hasSequencer = (await backend.StatusAsync(cancellation)).Sequencer is not null;
            return hasSequencer ? ReadConsistency.Linearizable : ReadConsistency.Stale;
        }
    }
}

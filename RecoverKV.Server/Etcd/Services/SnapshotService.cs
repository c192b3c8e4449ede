using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Grpc.Core;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Snapshots;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// etcd's <c>Maintenance.Snapshot</c>: a <see cref="SnapshotFile"/> with a backup of this node. It is written to the
/// data directory first, so that a slow client does not delay checkpoints. Thread-safe.
/// </summary>
/// <param name="backend">The cluster.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore whose wait handle is never used holds no resource.")]
internal sealed class SnapshotService(Backend backend)
{
    // Not a small message, so a client that stops reading is cut off and the next snapshot gets its turn.
    private const int BlobBytes = 64 * 1024;

    // A conversion holds an index of the keys, so the key spaces take turns.
    private static readonly Lock Converting = new();

    private readonly string _path = Path.Combine(backend.Settings.Data, CheckpointFile.Name + CheckpointFile.Outgoing);

    // One snapshot at a time, which bounds the disk space.
    private readonly SemaphoreSlim _turn = new(1);

    public async Task SnapshotAsync(
        Caller caller, IAsyncEnumerable<Api.SnapshotRequest> requests, Func<Api.SnapshotResponse, Task> send,
        CancellationToken cancellation)
    {
        // The request has no fields, and the JSON gateway accepts an empty body for it.
        await foreach (var _ in requests) break;
        await _turn.WaitAsync(cancellation);
        try
        {
            await SaveAndSendAsync(caller, send, cancellation);
        }
        catch (Exception e) when (e is BadBackupException or IOException or UnauthorizedAccessException
            or SqliteException or FormatException)
        {
            throw Failed(StatusCode.Internal, JournalFile.IsPassing(e) ? JournalFile.InWords(e, _path) : e.Message);
        }
        finally
        {
            _turn.Release();
        }
    }

    private static RpcException Failed(StatusCode code, string reason) =>
        EtcdErrors.Other(code, $"the snapshot failed: {reason}");

    private async Task SaveAndSendAsync(
        Caller caller, Func<Api.SnapshotResponse, Task> send, CancellationToken cancellation)
    {
        try
        {
            var info = await caller.CallAsync(client => SaveAsync(client, cancellation), cancellation);
            await using var database = backend.Settings.Etcd.HasEtcdSnapshots ? CreateUnnamed() : Stream.Null;
            if (database != Stream.Null) await OwnThread.Run(() => Convert(info, database, cancellation));
            await SendAsync(database, backend.Header(info.Totals.Revision), send, cancellation);
        }
        finally
        {
            await OwnThread.Run(() => CheckpointFile.Delete(_path));
        }
    }

    private async Task<BackupInfo> SaveAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        var (self, consistency) = (backend.Settings.Self.Node.Name, await ConsistencyAsync(cancellation));
        CheckpointFile? file = null;
        try
        {
            await foreach (var (part, chunk) in StateParts.ReadAsync(client, self, consistency, cancellation))
            {
                // The node has written its checkpoint when the first part arrives.
                file ??= await OwnThread.Run(Create, cancellation);
                if (await OwnThread.Run(() => StateParts.Save(file, part, chunk), cancellation) is { } info)
                    return info;
            }

            throw new BadBackupException("the node did not send the last part of the backup");
        }
        catch (NotDoneException e)
        {
            throw Failed(StatusCode.Unavailable, e.Message);
        }
        finally
        {
            if (file is not null) await OwnThread.Run(file.Dispose);
        }
    }

    private void Convert(BackupInfo info, Stream database, CancellationToken cancellation)
    {
        var export = new EtcdExport(info.Totals, (_, _) => cancellation.ThrowIfCancellationRequested());
        lock (Converting) export.Write(_path, database);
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

    // It counts against no quota, and a crash leaves nothing.
    private FileStream CreateUnnamed()
    {
        var path = $"{_path}.etcd";
        File.Delete(path);
        var file = PrivateFile.CreateUnbuffered(path);
        File.Delete(path);
        return file;
    }

    private CheckpointFile Create()
    {
        CheckpointFile.Delete(_path);
        var settings = backend.Settings;
        var used = DirectoryContents.AllFiles(settings.Data).Sum(f => f.Exists ? f.Length : 0);
        var checkpoint = new FileInfo(Path.Combine(settings.Data, CheckpointFile.Name)).Length;
        // The copies must leave space for the node's next checkpoint. etcd's format takes up to twice the space.
        Require(2 * checkpoint, (settings.Quota.Disk ?? long.MaxValue) - used);
        var copies = (settings.Etcd.HasEtcdSnapshots ? 4 : 2) * checkpoint;
        // etcd's clients cannot warn or ask. The node's own claim already covers the next checkpoint.
        if (backend.WouldEvict(copies - checkpoint))
            throw Failed(
                StatusCode.ResourceExhausted,
                "the node's disk is too full for it beside the data that is kept for an undo; "
                + $"`recoverkv backup{backend.Settings.Remedies.SpaceArgument}` needs no space there, and "
                + "`recoverkv space delete --erase` gives that data up");
        Require(copies, new Volume(settings.Data).AvailableFreeSpace);
        return CheckpointFile.Open(_path);

        void Require(long needed, long left)
        {
            if (left >= needed) return;
            throw Failed(
                StatusCode.ResourceExhausted,
                $"it needs {ByteSize.Down(needed)} in the node's data directory, and {ByteSize.Down(left)} are "
                + $"left; `recoverkv backup{backend.Settings.Remedies.SpaceArgument}` needs no space there");
        }
    }

    private async Task SendAsync(
        Stream database, Api.ResponseHeader header, Func<Api.SnapshotResponse, Task> send,
        CancellationToken cancellation)
    {
        await using var file = new FileStream(_path, FileMode.Open, FileAccess.Read, FileShare.Read);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        // As in etcd, the hash is a message of its own, and does not count as remaining.
        var remaining = database.Length + file.Length + SnapshotTrailer.Length - SHA256.HashSizeInBytes;
        var buffer = new byte[BlobBytes];
        database.Position = 0;
        foreach (var part in (Stream[])[database, file])
        {
            while (await part.ReadAsync(buffer, cancellation) is > 0 and var read)
                await SendHashedAsync(buffer.AsMemory(0, read));
        }

        await SendHashedAsync(SnapshotTrailer.Padding());
        await SendBlobAsync(hash.GetHashAndReset());

        Task SendHashedAsync(ReadOnlyMemory<byte> blob)
        {
            hash.AppendData(blob.Span);
            remaining -= blob.Length;
            return SendBlobAsync(blob);
        }

        Task SendBlobAsync(ReadOnlyMemory<byte> blob) =>
            send(new() { Header = header, RemainingBytes = (ulong)remaining, Blob = Responses.Bytes(blob) });
    }
}

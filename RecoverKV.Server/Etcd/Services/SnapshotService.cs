using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Grpc.Core;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// etcd's <c>Maintenance.Snapshot</c>: a backup of this node, followed by a <see cref="SnapshotTrailer"/>. The backup
/// is written to the data directory first, so that a slow client does not delay checkpoints. Thread-safe.
/// </summary>
/// <param name="backend">The cluster.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore whose wait handle is never used holds no resource.")]
internal sealed class SnapshotService(Backend backend)
{
    // Not a small message, so a client that stops reading is cut off and the next snapshot gets its turn.
    private const int BlobBytes = 64 * 1024;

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
            await SendAsync(backend.Header(info.Totals.Revision), send, cancellation);
        }
        finally
        {
            await OwnThread.Run(() => CheckpointFile.Delete(_path));
        }
    }

    private async Task<BackupInfo> SaveAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        CheckpointFile? file = null;
        try
        {
            await foreach (var (part, chunk) in
                StateParts.ReadAsync(client, backend.Settings.Self.Node.Name, cancellation))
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

    private CheckpointFile Create()
    {
        CheckpointFile.Delete(_path);
        var settings = backend.Settings;
        var files = DirectoryContents.AllFiles(settings.Data);
        var left = Math.Min(
            new DriveInfo(settings.Data).AvailableFreeSpace,
            (settings.Quota.Disk ?? long.MaxValue) - files.Sum(f => f.Exists ? f.Length : 0));
        // The copy must leave space for the node's next checkpoint.
        var needed = 2 * new FileInfo(Path.Combine(settings.Data, CheckpointFile.Name)).Length;
        return left >= needed ? CheckpointFile.Open(_path)
            : throw Failed(
                StatusCode.ResourceExhausted,
                $"it needs {needed >> 20} MiB in the node's data directory, and {Math.Max(0, left) >> 20} MiB are "
                + "left; `recoverkv backup` needs no space there");
    }

    private async Task SendAsync(
        Api.ResponseHeader header, Func<Api.SnapshotResponse, Task> send, CancellationToken cancellation)
    {
        await using var file = new FileStream(_path, FileMode.Open, FileAccess.Read, FileShare.Read);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        // As in etcd, the hash is a message of its own, and does not count as remaining.
        var remaining = file.Length + SnapshotTrailer.Length - SHA256.HashSizeInBytes;
        var buffer = new byte[BlobBytes];
        while (await file.ReadAsync(buffer, cancellation) is > 0 and var read)
            await SendHashedAsync(buffer.AsMemory(0, read));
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

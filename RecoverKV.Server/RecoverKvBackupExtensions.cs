using RecoverKV.Actors.Storage;
using RecoverKV.Server;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Common;

namespace RecoverKV.Client;

/// <summary>Takes backups. A backup has a node's file format, so the client's own package cannot write one.</summary>
public static class RecoverKvBackupExtensions
{
    /// <summary>
    /// Saves the client's key space to a file, as <c>recoverkv backup</c> does. It has every write that was
    /// acknowledged before the call, and appears only when it is complete and durable.
    /// </summary>
    /// <param name="client">A client from <c>ConnectAsync</c> or <c>AddRecoverKv</c>.</param>
    /// <param name="path">The file to create, in an existing directory.</param>
    /// <param name="cancellationToken">Cancels the backup, which as a whole has no deadline.</param>
    /// <returns>The revision of the backup.</returns>
    /// <exception cref="IOException">The file exists, or cannot be written. Or it was written, but the pool has other
    /// key spaces and the client names none; <c>Space=default</c> asks for the default space alone.</exception>
    /// <exception cref="NotDoneException">The cluster is unavailable, or the user may not take backups.</exception>
    /// <exception cref="NotSupportedException">The client is another implementation of the interface.</exception>
    public static Task<long> BackupAsync(
        this IRecoverKvClient client, string path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var file = Path.GetFullPath(path);
        return Task.Run(() => SaveAsync(client, file, cancellationToken), cancellationToken);
    }

    private static async Task<long> SaveAsync(IRecoverKvClient client, string path, CancellationToken cancellation)
    {
        if (Path.Exists(path)) throw new IOException($"{path} already exists; choose another name or remove it.");
        var connected = client switch
        {
            RecoverKvClient direct => direct,
            IConnectingClient injected => await injected.PinAsync(cancellation),
            _ => throw new NotSupportedException("A backup needs a client from ConnectAsync or AddRecoverKv."),
        };
        try
        {
            BackupWriter.RemoveAbandoned(path);
            var parts = StateParts.ReadAsync(connected, null, cancellation);
            var info = await BackupWriter.SaveAsync(path, file => BackupWriter.WriteAsync(parts, file));
            return await OtherSpaces.FindAsync(connected, path, info, cancellation) is [_, ..] others
                ? throw new IOException(
                    $"{path} has the default space, and lacks the key spaces {string.Join(", ", others)}. Back up each "
                    + "with a client that names it, and the default space with Space=default.")
                : info.Totals.Revision;
        }
        catch (Exception e) when (e is BadBackupException or FormatException or UnauthorizedAccessException)
        {
            throw new IOException($"The backup to {path} failed: {e.Message}", e);
        }
    }
}

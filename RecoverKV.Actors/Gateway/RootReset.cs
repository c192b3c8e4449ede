using System.Text;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>
/// Resets a lost root password. A command leaves the hash of a new one in the data directory of a stopped node. After
/// its next start, the node submits the change through the log, so that all replicas stay equal.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="folder">Its data directory.</param>
/// <param name="log">Its log.</param>
internal sealed class RootReset(NodeWriter node, DataFolder folder, Action<LoggedEvent> log)
{
    /// <summary>The name of the file in the data directory.</summary>
    public const string FileName = "reset-root";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly string _file = Path.Combine(folder.Path, FileName);
    private readonly RepeatedProblem _problems = new(LogEvents.RootResetDelayed, log);

    /// <summary>Whether a directory belongs to a node.</summary>
    public static bool IsDataDirectory(string path) => File.Exists(Path.Combine(path, Identity.FileName));

    /// <summary>Leaves the request in a data directory.</summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="password">Asked for the new password once the directory is known to be unused.</param>
    /// <exception cref="NodeFailedException">A node is running on the directory.</exception>
    public static void Prepare(string directory, Func<string> password)
    {
        using var unused = DirectoryLock.TakeForReading(directory);
        var hash = PasswordHash.Create(password());
        var (file, draft) = (Path.Combine(directory, FileName), Path.Combine(directory, $"{FileName}.new"));
        File.Delete(draft);
        using (var stream = PrivateFile.Create(draft))
        {
            FileOwner.OtherThanRoot(Path.Combine(directory, Identity.FileName))?.Give(stream.SafeFileHandle);
            stream.Write(Encoding.ASCII.GetBytes($"{Convert.ToBase64String(hash)}\n"));
        }

        DurableFiles.Publish(draft, file);
    }

    /// <summary>Carries out the request, if there is one. It waits for a quorum until the node ends.</summary>
    public async Task RunAsync(Task nodeEnded)
    {
        if (!File.Exists(_file)) return;
        using var stop = new CancellationTokenSource();
        var running = CarryOutAsync(stop.Token);
        await Task.WhenAny(running, nodeEnded).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
    }

    private async Task CarryOutAsync(CancellationToken stop)
    {
        try
        {
            var hash = Convert.FromBase64String(await File.ReadAllTextAsync(_file, stop).ConfigureAwait(false));
            if (!PasswordHash.IsValid(hash)) throw new FormatException("it does not hold a password hash");
            while (await TrySubmitAsync(hash, stop).ConfigureAwait(false) is { } problem)
            {
                _problems.Report($"Cannot reset the password of root yet: {problem}");
                await Task.Delay(Pause, stop).ConfigureAwait(false);
            }

            log(new LoggedEvent(LogEvents.RootReset, $"The password of user 'root' was reset from {_file}"));
            // Durably, or a later start could undo a later change of the password.
            File.Delete(_file);
            DurableFiles.FlushDirectory(folder.Path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            log(new LoggedEvent(
                LogEvents.RootResetFailed,
                $"Cannot use {_file}: {e.OneLine().TrimEnd('.')}. Delete it, and if necessary run "
                + "`recoverkv auth reset-root` again as the owner of the data directory"));
        }
        catch (OperationCanceledException)
        {
            // The node has stopped. Its next start finds the file again.
        }
    }

    /// <summary>Returns what prevented the change, or null on success. Every step can be repeated.</summary>
    private async Task<string?> TrySubmitAsync(byte[] hash, CancellationToken stop)
    {
        try
        {
            await SubmitAsync(hash, stop).ConfigureAwait(false);
            return null;
        }
        catch (RecoverKvException e)
        {
            return e.Message.TrimEnd('.');
        }
    }

    private async Task SubmitAsync(byte[] hash, CancellationToken stop)
    {
        var change = new ChangeAccess(AccessAction.SetPassword) { User = Principal.Root, Hash = hash };
        try
        {
            await node.ExecuteAsync(change, stop).ConfigureAwait(false);
        }
        catch (UserManagementException e) when (e.Reason == UserManagementError.UserNotFound)
        {
            await node.ExecuteAsync(change with { Action = AccessAction.AddUser }, stop).ConfigureAwait(false);
        }

        var grant = new ChangeAccess(AccessAction.GrantRole) { User = Principal.Root, Role = Principal.Root };
        await node.ExecuteAsync(grant, stop).ConfigureAwait(false);
    }
}

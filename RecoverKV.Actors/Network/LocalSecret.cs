using System.Security.Cryptography;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Network;

/// <summary>The secret of clusters whose nodes are all on loopback and have none of their own: in a file that only the
/// user can read whose nodes they are. Other users of the machine reach their ports, and are no nodes.</summary>
internal static class LocalSecret
{
    /// <summary>The file, below the user's folder for data of programs.</summary>
    private static readonly string[] Name = ["recoverkv", "local-secret"];

    /// <summary>What is in the file; it is made if it is not there. A dry run only checks that it can be.</summary>
    /// <exception cref="NodeFailedException">It cannot be.</exception>
    public static string ReadOrMake(bool isDryRun = false)
    {
        var home = Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        if (home.Length == 0) home = Path.Combine(Path.GetTempPath(), $"recoverkv-{Environment.UserName}");
        var file = Path.Combine([home, .. Name]);
        try
        {
            if (isDryRun && !File.Exists(file))
            {
                FileRights.RequireDirectory(Path.GetDirectoryName(file)!);
                return "";
            }

            if (!File.Exists(file)) Make(file);
            var secret = File.ReadAllText(file);
            return secret.Length >= 16 ? secret
                : throw new IOException("the file is too short to be a secret; delete it");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NodeFailedException(
                $"Cannot read or create {file}, the secret shared by this user's local nodes: {e.Message}. "
                + "Alternatively, set recoverkv.secret.", e);
        }
    }

    /// <summary>The same, or an empty string if the file cannot be read or created.</summary>
    public static string OrEmpty()
    {
        try
        {
            return ReadOrMake();
        }
        catch (NodeFailedException)
        {
            return "";
        }
    }

    private static void Make(string file)
    {
        PrivateFile.CreateDirectory(Path.GetDirectoryName(file)!);
        // Nodes that start together see a whole one, and the same.
        var draft = $"{file}.{Guid.NewGuid():N}";
        using (var writer = PrivateFile.Open(draft, FileMode.CreateNew))
            writer.Write(RandomNumberGenerator.GetHexString(32));
        try
        {
            DurableFiles.Publish(draft, file, overwrite: false);
        }
        catch (IOException e) when (e is not SyncFailedException && File.Exists(file))
        {
            File.Delete(draft);
        }
    }
}

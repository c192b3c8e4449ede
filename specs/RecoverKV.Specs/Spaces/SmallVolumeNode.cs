using System.Diagnostics;
using RecoverKV.Actors;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;

namespace RecoverKV.Specs.Spaces;

/// <summary>A node process whose data directory is a small file system, in a mount namespace.</summary>
internal sealed class SmallVolumeNode : IAsyncDisposable
{
    private const int NoSpace = 28; // ENOSPC

    private readonly TemporaryFolder _folder = new();
    private readonly List<RecoverKvClient> _clients = [];
    private readonly int _port = Ports.Next();
    private readonly Process _shell;

    public SmallVolumeNode(int mebibytes = 256, string settings = "")
    {
        Directory.CreateDirectory(_folder.File("data"));
        File.WriteAllText(_folder.File("node.conf"), $$"""
            recoverkv {
              node = node1, members = ["node1@127.0.0.1:{{_port}}"], data = "{{_folder.File("data")}}"
              memory-limit = 2GiB, overbook.disk = 20
              {{settings}}
            }
            """);
        // The lines of its input start and kill the node in turn.
        var script = $"""
            mount -t tmpfs -o size={mebibytes}m tmpfs data || exit
            while read _; do
              {TestedProgram.InShell} node --config node.conf >> log 2>&1 &
              read _; kill -9 $!; wait; echo
            done
            """;
        _shell = Process.Start(new ProcessStartInfo("unshare", ["--map-root-user", "--mount", "sh", "-c", script])
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
    }

    public string Log => File.ReadAllText(_folder.File("log"));

    /// <summary>The names of the spaces that have a directory.</summary>
    public string Directories => string.Join(
        ' ', Directory.GetDirectories($"{Data}/spaces").Select(path => Path.GetFileName(path).Split('.')[0]).Order());

    /// <summary>Whether the replica of a key space still holds its directory. Until then the free space can change,
    /// because the name of a deleted write-ahead log is gone before its blocks are free.</summary>
    public bool HasRunningReplicas => Directory.GetDirectories($"{Data}/spaces").Any(IsLocked);

    public long HistoryBytes => SizeOf("*.changes");

    public long JournalBytes => SizeOf("journal.db");

    public string Contact => $"127.0.0.1:{_port}";

    private string Data => $"/proc/{_shell.Id}/root{_folder.File("data")}";

    /// <summary>Returns a client of the default space.</summary>
    public async Task<RecoverKvClient> StartAsync()
    {
        await _shell.StandardInput.WriteLineAsync();
        return await ConnectAsync(null);
    }

    public async Task KillAsync()
    {
        await _shell.StandardInput.WriteLineAsync();
        await _shell.StandardOutput.ReadLineAsync();
    }

    public async Task<RecoverKvClient> CreateAsync(string space, int quotaMiB)
    {
        await _clients[0].CreateSpaceAsync(space, new() { QuotaBytes = quotaMiB * TestPool.MiB });
        return await ConnectAsync(space);
    }

    /// <summary>Takes the last byte of the volume, including the node's reserve.</summary>
    public void Fill()
    {
        File.Delete($"{Data}/reserve");
        Leave(0);
    }

    /// <summary>Takes all but so many bytes of the volume.</summary>
    public void Leave(long bytes)
    {
        try
        {
            File.WriteAllBytes($"{Data}/spaces/filler", new byte[new DriveInfo(Data).AvailableFreeSpace - bytes]);
        }
        catch (IOException e) when (bytes == 0 && e.HResult == NoSpace)
        {
            // The node has taken some of them meanwhile.
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients) await client.DisposeAsync();
        _shell.StandardInput.Close();
        await _shell.WaitForExitAsync();
        _shell.Dispose();
        _folder.Dispose();
    }

    private static bool IsLocked(string directory)
    {
        try
        {
            DirectoryLock.TakeForReading(directory)?.Dispose();
            return false;
        }
        catch (NodeFailedException)
        {
            return true;
        }
    }

    private long SizeOf(string pattern) => new DirectoryInfo(Data).GetFiles(pattern, SearchOption.AllDirectories)
        .Sum(file => file.Exists ? file.Length : 0);

    private async Task<RecoverKvClient> ConnectAsync(string? space)
    {
        _clients.Add(await RecoverKvClient.ConnectAsync(
            Contact, new() { Space = space, Deadline = Poll.Limit, ConnectTimeout = Poll.Limit }));
        return _clients[^1];
    }
}

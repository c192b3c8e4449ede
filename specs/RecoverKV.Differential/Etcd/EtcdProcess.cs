using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace RecoverKV.Differential.Etcd;

/// <summary>An etcd of its own for one run: one node with an empty data folder, in memory where the system has a file
/// system there. It listens on Unix sockets in that folder: no port can be taken, and nobody else finds it.</summary>
internal sealed class EtcdProcess : IEtcdServer
{
    /// <summary>The most conditions, or operations, of a transaction: few, so that some have too many.</summary>
    public const int TransactionLimit = 8;

    private const string Program = "etcd";
    private const string MemoryFolder = "/dev/shm";

    // Its addresses must have a port: it is part of the file's name.
    private const string ClientSocket = "client:1";
    private const string PeerSocket = "peer:1";

    // What it says when it listens.
    private const string Ready = "ready to serve client requests";

    private readonly string _folder;
    private readonly Process _process;

    private EtcdProcess(string folder)
    {
        _folder = folder;
        const string client = "unix://" + ClientSocket, peer = "unix://" + PeerSocket;
        var start = new ProcessStartInfo(
            Program,
            [
                "--name", Program, "--data-dir", "data", "--initial-cluster", $"{Program}={peer}",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--max-txn-ops", TransactionLimit.ToString(CultureInfo.InvariantCulture),
                "--bcrypt-cost", "4",
                // It is elected at once: nobody else is there.
                "--heartbeat-interval", "20", "--election-timeout", "100",
            ])
        {
            WorkingDirectory = folder,
            RedirectStandardError = true,
        };
        _process = Process.Start(start)!;
    }

    public EndPoint Address => new UnixDomainSocketEndPoint(Path.Combine(_folder, ClientSocket));

    /// <summary>Why this machine has none to compare with, and what to do; null if it has.</summary>
    public static string? Missing()
    {
        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, Program))))
            return "etcd is not installed: `apt-get install etcd-server`, or have `etcd` on the path";
        using var etcd = Process.Start(new ProcessStartInfo(Program, "--version") { RedirectStandardOutput = true })!;
        var go = Regex.Match(etcd.StandardOutput.ReadToEnd(), @"Go Version: go(\d+\.\d+)").Groups[1].Value;
        return System.Version.TryParse(go, out var version) && version < new System.Version(1, 19)
            ? $"this etcd was built with Go {go}, which sorts equal keys otherwise: one of Go 1.19 or later is needed"
            : null;
    }

    /// <summary>Starts one, and waits until it answers.</summary>
    /// <exception cref="IOException">It ended instead.</exception>
    public static async Task<EtcdProcess> StartAsync()
    {
        var parent = Directory.Exists(MemoryFolder) ? MemoryFolder : Path.GetTempPath();
        var folder = Path.Combine(parent, $"recoverkv-etcd-{Guid.NewGuid():N}");
        Directory.CreateDirectory(folder);
        var etcd = new EtcdProcess(folder);
        var last = "";
        while (await etcd._process.StandardError.ReadLineAsync() is { } line)
        {
            if (line.Contains(Ready, StringComparison.Ordinal))
            {
                // What it says from now on is of no use, but must go somewhere.
                _ = etcd._process.StandardError.BaseStream.CopyToAsync(Stream.Null);
                return etcd;
            }

            last = line;
        }

        etcd.Dispose();
        throw new IOException($"etcd does not start: {last}");
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}

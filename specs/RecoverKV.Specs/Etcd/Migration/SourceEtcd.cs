using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>A real etcd of one member, on free loopback ports.</summary>
internal sealed class SourceEtcd : IDisposable
{
    /// <summary>Where the programs come from.</summary>
    public const string Remedy = "apt-get install etcd-server etcd-client";

    private readonly TemporaryFolder _folder = new();
    private readonly Process _process;

    private SourceEtcd(string[] options)
    {
        var ports = Ports.Take(2);
        var peer = $"http://127.0.0.1:{ports[1]}";
        Url = $"{(options.Contains("--cert-file") ? "https" : "http")}://127.0.0.1:{ports[0]}";
        Client = new EtcdClient(ports[0]);
        _process = Process.Start(new ProcessStartInfo(
            "etcd",
            [
                "--data-dir", _folder.File("data"), "--initial-cluster", $"default={peer}",
                "--listen-client-urls", Url, "--advertise-client-urls", Url,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--heartbeat-interval", "20", "--election-timeout", "100", .. options,
            ])
        {
            RedirectStandardError = true,
        })!;
    }

    public string Url { get; }

    public EtcdClient Client { get; }

    public static async Task<SourceEtcd> StartAsync(params string[] options)
    {
        var etcd = new SourceEtcd(options);
        var (log, last) = (etcd._process.StandardError, "");
        while (await log.ReadLineAsync() is { } line)
        {
            last = line;
            if (!line.Contains("ready to serve client requests", StringComparison.Ordinal)) continue;
            _ = log.BaseStream.CopyToAsync(Stream.Null);
            return etcd;
        }

        etcd.Dispose();
        throw new IOException($"etcd does not start: {last}");
    }

    /// <summary>Runs <c>etcdctl</c>, which must succeed.</summary>
    public static async Task EtcdctlAsync(string url, params string[] args)
    {
        using var etcdctl = Process.Start(
            new ProcessStartInfo("timeout", ["60", "etcdctl", "--endpoints", url, .. args])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["ETCDCTL_API"] = "3" },
            })!;
        var output = await Task.WhenAll(
            etcdctl.StandardOutput.ReadToEndAsync(), etcdctl.StandardError.ReadToEndAsync());
        await etcdctl.WaitForExitAsync();
        Assert.True(etcdctl.ExitCode == 0, string.Concat(output));
    }

    public void Dispose()
    {
        Client.Dispose();
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _folder.Dispose();
    }
}

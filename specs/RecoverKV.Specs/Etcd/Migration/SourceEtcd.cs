using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>A real etcd of one member, on free loopback ports.</summary>
internal sealed class SourceEtcd : IDisposable
{
    /// <summary>Where the programs come from.</summary>
    public const string Remedy = "apt-get install etcd-server etcd-client";

    public const string NewerRemedy = $"{Remedy}; PATH=$PATH:$(specs/etcd-3.5.sh)";

    private readonly TemporaryFolder _folder = new();
    private readonly Process _process;

    private SourceEtcd(string program, string[] options)
    {
        var ports = Ports.Take(2);
        var peer = $"http://127.0.0.1:{ports[1]}";
        Url = $"{(options.Contains("--cert-file") ? "https" : "http")}://127.0.0.1:{ports[0]}";
        Client = new EtcdClient(ports[0]);
        _process = Process.Start(new ProcessStartInfo(
            program,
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

    public string Database => _folder.File("data/member/snap/db");

    public static Task<SourceEtcd> StartAsync(params string[] options) => StartProgramAsync("etcd", options);

    /// <summary>A program of etcd 3.5, whose directory is the one that has <c>etcdutl</c>.</summary>
    public static string Newer(string program) => Path.Combine(
        Environment.GetEnvironmentVariable("PATH")!.Split(':').First(path => File.Exists($"{path}/etcdutl")), program);

    /// <summary>Checks and restores a snapshot with etcd's own tool, and starts an etcd on the result.</summary>
    public static async Task<SourceEtcd> RestoreAsync(string snapshot, bool isNewer)
    {
        var data = $"{snapshot}.{Guid.NewGuid():N}";
        foreach (var step in (string[][])[["status", snapshot], ["restore", snapshot, "--data-dir", data]])
        {
            var (code, output) = await Programs.RunAsync(new(isNewer ? "etcdutl" : "etcdctl", ["snapshot", .. step]));
            Assert.True(code == 0, output);
        }

        return await StartProgramAsync(isNewer ? Newer("etcd") : "etcd", "--data-dir", data);
    }

    public static async Task<SourceEtcd> StartProgramAsync(string program, params string[] options)
    {
        var etcd = new SourceEtcd(program, options);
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

    /// <summary>Stops it gracefully.</summary>
    public async Task StopAsync()
    {
        Client.Dispose();
        await Programs.RunAsync(new("sh", ["-c", $"kill {_process.Id}"]));
        await _process.WaitForExitAsync().WaitAsync(Poll.Limit);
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

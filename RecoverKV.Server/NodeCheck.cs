using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client.Network;
using RecoverKV.Server.Archive.Uploading;
using RecoverKV.Server.Web;

namespace RecoverKV.Server;

/// <summary>Runs the steps of a node's start that change nothing, and collects their failures. It neither listens nor
/// takes the lock of the data directory, so it does not disturb a node that runs or starts.</summary>
internal sealed class NodeCheck
{
    private static readonly string[] WrittenFiles = ["lock", "pid", JournalCount.Name];
    private static readonly string[] Databases = [JournalFile.Name, CheckpointFile.Name];

    private readonly List<(string Setting, IPAddress Address, int Port)> _bound = [];

    /// <summary>The certificate files of clients that etcd's port must accept.</summary>
    public IReadOnlyList<string> ClientCertificates { get; init; } = [];

    public List<Exception> Problems { get; } = [];

    /// <summary>What does not prevent the start.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>The addresses that another process has, which is usually the one that this node replaces.</summary>
    public List<IPEndPoint> InUse { get; } = [];

    public void Report(Exception problem) => Problems.Add(problem);

    /// <summary>Runs a step, and records its failure.</summary>
    public void Try(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e) when (e is NodeFailedException or TooFewDescriptorsException)
        {
            Report(e);
        }
    }

    public async Task RunAsync(NodeSettings settings)
    {
        // The substitute for an invalid setting could cause a false warning.
        if (Problems.Count == 0) Warnings.AddRange(settings.Warnings);
        if (!settings.AkkaOverrides.IsEmpty) Warnings.Add("the values in the akka block are checked only by a start");
        var isKnown = settings.Self != NodeSettings.Unknown;
        var (grpc, actors, etcd, http) = (settings.Grpc, settings.ActorApi, settings.Etcd, settings.Http);

        Try(SqliteLibrary.Check);
        if (settings.Tls.On) settings.Tls.CheckFiles(Report);
        if (isKnown) Try(() => CheckTls(NodeCredentials.Of(settings), servesEtcd: etcd.OwnTls is null));
        if (isKnown) Try(() => ClusterSecret.Check(settings));
        if (etcd is { Enabled: true, OwnTls: { } own })
        {
            own.CheckFiles(Report);
            Try(() => CheckTls(new NodeCredentials(own, settings.Self.Node.Name), servesEtcd: true));
        }

        if (ClientCertificates.Count > 0 && !(etcd.Enabled && etcd.Listen.Any(url => url.Tls)))
            Report(new NodeFailedException("--client-cert: this node does not serve etcd's API with TLS"));
        if (settings.Archive is { } archive) Archiver.WarnOfKeyFile(archive, Warn);

        // In the order of the start, which decides who gets an address that is configured twice.
        if (grpc.Enabled) await BindAsync("grpc", grpc.Host, grpc.Port, isOptional: false);
        if (actors.Enabled) await BindAsync("actors", actors.Host, actors.Port, actors.IsOptional);
        foreach (var url in etcd.Enabled ? etcd.Listen.Concat(etcd.MetricsListen) : [])
            await BindAsync("etcd", url.Host, url.Port, etcd.IsOptional);
        if (http.Enabled) await BindAsync("http", http.Host, http.Port, http.IsOptional);
        await BindAsync("bind", settings.BindHost, settings.BindPort, isOptional: false);

        if (settings.Data is not { Length: > 0 } data) return;
        CheckRights(data, depth: 0);
        if (isKnown) TryFiles(new DirectoryCheck(data, settings.Self.Node).Run);
        if (Directory.Exists(Path.Combine(data, "spaces"))) CheckRights(Path.Combine(data, "spaces"), depth: 1);
        // A substitute setting or a refused directory would give a wrong result.
        if (Problems.Count > 0) return;
        var isRunning = InUse.Exists(address => address.Port == settings.BindPort);
        await new StoredDataCheck(settings, isRunning, Warnings.Add, Report).RunAsync();
    }

    private void CheckTls(NodeCredentials? port, bool servesEtcd)
    {
        if (port is null) return;
        port.WarnOfEnd(Warn);
        Try(() => TlsTrial.Serve(port));
        foreach (var file in servesEtcd ? ClientCertificates : [])
        {
            if (TlsTrial.WhyNotClient(port, file) is { } why)
                Report(new NodeFailedException($"etcd's port would reject the client of {file}: {why}"));
        }
    }

    private void Warn(LoggedEvent warning)
    {
        if (!Warnings.Contains(warning.Message)) Warnings.Add(warning.Message);
    }

    private async Task BindAsync(string block, string host, int port, bool isOptional)
    {
        var setting = block == "bind" ? "the node's own port" : SettingsReader.Full(block);
        try
        {
            foreach (var address in await ListenAddresses.OfAsync(host, NameResolver.System, Warn))
            {
                var rival = _bound.Find(other => port > 0 && other.Port == port
                    && (Covers(other.Address, address) || Covers(address, other.Address)));
                if (rival.Setting is not null) throw new IOException($"{rival.Setting} has this address already");
                if (!IsFree(address, port)) InUse.Add(new IPEndPoint(address, port));
                _bound.Add((setting, address, port));
            }
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            var message = $"{setting}: cannot listen on {host}:{port}: {e.Message}";
            if (isOptional) Warnings.Add(message);
            else Report(new NodeFailedException(message, e));
        }
    }

    // Other systems let a specific address share its port with a wildcard.
    private static bool Covers(IPAddress wide, IPAddress other) => wide.Equals(other) || OperatingSystem.IsLinux()
        && (wide.Equals(IPAddress.IPv6Any) || wide.Equals(IPAddress.Any) && other.AddressFamily == wide.AddressFamily);

    private static bool IsFree(IPAddress address, int port)
    {
        try
        {
            ListenAddresses.Bind([address], port, backlog: null)[0].Dispose();
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return false;
        }
    }

    private void CheckRights(string directory, int depth) => TryFiles(() =>
    {
        var existing = FileRights.RequireDirectory(directory);
        if (new Volume(existing).AvailableFreeSpace < 1024 * 1024)
            Warn(new LoggedEvent(LogEvents.SettingWarning, "the disk is full, so the start may wait for free space"));
        var databases = Databases.SelectMany(name => JournalFile.Files(Path.Combine(directory, name)));
        foreach (var file in WrittenFiles.Select(name => Path.Combine(directory, name)).Concat(databases))
            TryFiles(() => FileRights.RequireFile(file));
        foreach (var space in depth > 0 ? Directory.GetDirectories(directory) : []) CheckRights(space, depth - 1);
    });

    private void TryFiles(Action step)
    {
        try
        {
            Try(step);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Report(new NodeFailedException($"Cannot use the data directory: {e.Message}", e));
        }
    }
}

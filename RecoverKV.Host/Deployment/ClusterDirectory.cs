using Akka.Configuration;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Host.Certificates;
using RecoverKV.Host.Commands;
using RecoverKV.Server.Importing;

namespace RecoverKV.Host.Deployment;

/// <summary>The directory that <c>init</c> writes: a CA, and a subdirectory for each node, for the administrator and
/// for Prometheus. The nodes of the cluster are those whose bundles it has.</summary>
/// <param name="path">Its full path.</param>
/// <param name="days">The validity of new certificates.</param>
internal sealed class ClusterDirectory(string path, int days)
{
    /// <summary>The subdirectories that are not bundles of nodes.</summary>
    public const string Admin = ImportedUsers.InitAdmin, Prometheus = ImportedUsers.InitPrometheus;

    private const string SharedSettings = "settings.conf", Script = "install.sh", EtcdFiles = "etcd-files";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>The administrator's profile. It is written last, so it marks a complete directory.</summary>
    public string ProfileFile => Path.Combine(path, Admin, Profile.FileName);

    /// <summary>The scrape configuration.</summary>
    public string PrometheusFile => Path.Combine(path, Prometheus, "prometheus.yaml");

    /// <summary>Whether it describes a cluster already.</summary>
    public bool Exists => File.Exists(ProfileFile);

    /// <summary>Whether its first nodes were made from etcd's settings.</summary>
    public bool ReplacesEtcd => !Directory.Exists(PathOf(Prometheus))
        && Directory.GetDirectories(path).Any(bundle => File.Exists(Path.Combine(bundle, EtcdFiles)));

    /// <summary>The user name of the administrator of the existing cluster.</summary>
    public string Administrator => Path.GetFileNameWithoutExtension(Profile.Load(ProfileFile).PathOf("cert")) ?? Admin;

    /// <summary>The lines that are appended to every new node file.</summary>
    public string Settings
    {
        get => File.Exists(PathOf(SharedSettings)) ? HoconFile.Read(PathOf(SharedSettings)).TrimEnd() + "\n" : "";
        set
        {
            if (value.Length > 0) Write(PathOf(SharedSettings), value);
            else File.Delete(PathOf(SharedSettings));
        }
    }

    private CertificateFolder Certificates => field ??= OpenCertificates();

    /// <summary>Whether the directory needs this name for itself.</summary>
    public static bool IsReserved(string name) => name.ToLowerInvariant() is Admin or Prometheus or "authority";

    /// <summary>The full path of one of its entries.</summary>
    public string PathOf(string name) => Path.Combine(path, name);

    /// <summary>The settings in the bundles, by node name.</summary>
    /// <exception cref="InvalidSettingsException">A node file is invalid.</exception>
    public List<NodeSettings> ReadNodes() => !Directory.Exists(path) ? [] :
    [
        .. Directory.GetDirectories(path).Select(bundle => Path.Combine(bundle, NodeFile.Name)).Where(File.Exists)
            .Order(StringComparer.Ordinal).Select(file => Check(HoconFile.Read(file), file)),
    ];

    /// <summary>Checks a node file as a node would, without the files that only the node's machine has.</summary>
    /// <exception cref="InvalidSettingsException">It is invalid.</exception>
    public static NodeSettings Check(string text, string origin)
    {
        try
        {
            var withoutTls = ConfigurationFactory.ParseString(
                """
                recoverkv {
                  tls.mode = off, etcd.tls = off, http.tls = off, grpc.tls = off, actors.tls = off
                  auth.initial-root = "", secret = "not used by this check"
                }
                """);
            var config = withoutTls.WithFallback(NodeSettings.Parse(text));
            // This stands in for the node's certificate, which an https URL would otherwise miss.
            if (!config.HasPath("recoverkv.etcd.certificate"))
                config = config.WithFallback("recoverkv.etcd { certificate = any, key = any, authority = any }");
            return NodeSettings.Load(config);
        }
        catch (InvalidSettingsException e)
        {
            throw new InvalidSettingsException($"{origin}: {e.Message}", e);
        }
    }

    /// <summary>Gives a node's bundle a new certificate, and a new node file unless that is null.</summary>
    public void WriteBundle(Member node, string? nodeFile, string spaceDomain)
    {
        var (name, host) = (node.Node.Name, Client.Network.Hosts.Bare(node.Host));
        Certificates.Subdirectory(name).MakeNode(name, spaceDomain == "" ? [host] : [host, $"*.{spaceDomain}"], days);
        using var script = new StreamReader(typeof(ClusterDirectory).Assembly.GetManifestResourceStream(Script)!);
        Write(Path.Combine(path, name, Script), script.ReadToEnd().ReplaceLineEndings("\n"));
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(Path.Combine(path, name, Script), OwnerOnly);
        if (nodeFile is not null) Write(Path.Combine(path, name, NodeFile.Name), nodeFile);
        foreach (var secret in new[] { InitArchive.Keys, InitArchive.Credentials }.Where(s => File.Exists(PathOf(s))))
            Write(Path.Combine(path, name, secret), File.ReadAllText(PathOf(secret)));
    }

    /// <summary>Stores the files that every bundle gets a copy of. An existing key file is kept.</summary>
    public void WriteArchiveSecrets(Dictionary<string, string> secrets)
    {
        // This creates the directory with its permissions.
        _ = Certificates;
        foreach (var (name, text) in secrets)
        {
            if (name != InitArchive.Keys || !File.Exists(PathOf(name))) Write(PathOf(name), text);
        }
    }

    /// <summary>Tells the bundle's script that the node replaces a member of etcd, and which files it reads.</summary>
    public void WriteEtcdFiles(Member node, IEnumerable<string> files) =>
        Write(Path.Combine(path, node.Node.Name, EtcdFiles), string.Concat(files.Select(file => file + "\n")));

    /// <summary>Writes the scrape job, and issues its certificate if that is due.</summary>
    public void WritePrometheus(IReadOnlyList<NodeSettings> nodes, bool renews)
    {
        if (renews) Certificates.Subdirectory(Prometheus).MakeClient(Prometheus, days);
        var targets = nodes.Where(node => node.Http.Enabled).Select(node => $"{node.Self.Host}:{node.Http.Port}");
        Write(PrometheusFile, $"""
            # Written by `recoverkv init`, again at each run. Paths are relative to this file.
            scrape_configs:
              - job_name: recoverkv
                scheme: https
                tls_config:
                  ca_file: authority.pem
                  cert_file: {Prometheus}.pem
                  key_file: {Prometheus}.key
                static_configs:
                  - targets: {NodeFile.List(targets.Distinct())}

            """);
    }

    /// <summary>Writes the administrator's profile, and issues its certificate if that is due.</summary>
    public void WriteProfile(IReadOnlyList<NodeSettings> nodes, string administrator, bool renews)
    {
        if (renews) Certificates.Subdirectory(Admin).MakeClient(administrator, days);
        Write(ProfileFile, $"""
            # Written by `recoverkv init`, again at each run. Paths are relative to this file.
            contact = {NodeFile.List(nodes.Select(node => node.Self.Endpoint).Distinct())}
            cacert = "authority.pem"
            cert = "{administrator}.pem"
            key = "{administrator}.key"

            """);
    }

    private CertificateFolder OpenCertificates()
    {
        if (Exists && !File.Exists(PathOf("authority.key")))
            throw new CommandFailedException(
                $"{PathOf("authority.key")} is missing; new certificates must be signed with the cluster's CA key");
        PrivateFile.CreateDirectory(path);
        return CertificateFolder.Open(path);
    }

    // Settings may hold secrets.
    private static void Write(string file, string text)
    {
        var draft = $"{file}.{Guid.NewGuid():N}";
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        using (var writer = PrivateFile.Open(draft, FileMode.CreateNew)) writer.Write(text);
        DurableFiles.Publish(draft, file);
    }
}

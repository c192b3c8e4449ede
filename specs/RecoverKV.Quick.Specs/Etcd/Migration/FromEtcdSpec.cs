using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.Deployment;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary><c>init --from-etcd</c>. All samples describe the same member.</summary>
public sealed class FromEtcdSpec : IDisposable
{
    private const string Manifest = """
        apiVersion: v1
        kind: Pod
        metadata: {name: etcd, namespace: kube-system}
        spec:
          containers:
          - name: backup
            command: [sleep, --name=other]
          - command:
            - etcd
            - --advertise-client-urls=https://$(IP):2379
            - --cert-file=/pki/server.crt
            - --client-cert-auth
            - --data-dir=/var/lib/etcd
            - --initial-advertise-peer-urls=https://10.0.0.1:2380
            - --key-file
            - /pki/server.key
            - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379
            - --listen-metrics-urls=http://127.0.0.1:2381
            - --name=cp1
            - --peer-cert-file=/pki/peer.crt
            - --trusted-ca-file=/pki/ca.crt
            args: [--max-request-bytes=10485760, --auto-compaction-retention=1h30m]
            env:
            - {name: IP, value: 10.0.0.1}
            - {name: ETCD_NAME, value: overridden}
            - {name: ETCD_QUOTA_BACKEND_BYTES, value: "8589934592"}
            name: etcd
            volumeMounts: [{mountPath: /pki, name: certs}]
          volumes:
          - {name: certs, hostPath: {path: /etc/ssl/etcd/}}
        """;

    private const string Variables = """
        ## Don't edit.
        #ETCD_CIPHER_SUITES="unused"
        export ETCD_NAME=cp1
        ETCD_DATA_DIR="/var/lib/etcd"  # the default
        ETCD_ADVERTISE_CLIENT_URLS='https://10.0.0.1:2379'
        ETCD_INITIAL_ADVERTISE_PEER_URLS = https://10.0.0.1:2380
        ETCD_LISTEN_CLIENT_URLS="https://127.0.0.1:2379,\
        https://10.0.0.1:2379"
        ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381
        ETCD_CERT_FILE=/etc/ssl/etcd/server.crt
        ETCD_KEY_FILE=/etc/ssl/etcd/server.key
        ETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ca.crt
        ETCD_CLIENT_CERT_AUTH=True
        ETCD_CLIENT_CRL_FILE=
        ETCD_PEER_CERT_FILE=/etc/ssl/etcd/peer.crt
        DAEMON_ARGS="--quota-backend-bytes 8589934592 --max-request-bytes=10485760"
        ETCD_AUTO_COMPACTION_RETENTION=90m
        ETCDCTL_KEY=/etc/ssl/etcd/admin.key
        """;

    private const string Unit = """
        [Service]
        ; A comment's quote.
        Environment="TLS=--client-cert-auth --key-file=/etc/ssl/etcd/server.key" ETCD_DATA_DIR=/var/lib/etcd
        Environment=ETCD_NAME=%H ETCD_INITIAL_CLUSTER=cp1=https://10.0.0.1:2380
        ExecStart=/usr/local/bin/etcd \
          --advertise-client-urls https://10.0.0.1:2379 --initial-advertise-peer-urls https://10.0.0.1:2380 \
          --listen-client-urls https://127.0.0.1:2379,https://10.0.0.1:2379 \
        # --old \
          -listen-metrics-urls=http://127.0.0.1:2381 $TLS \
          --cert-file=/etc/ssl/etcd/server.crt \
          --trusted-ca-file=/etc/ssl/etcd/ca.crt --peer-cert-file=/etc/ssl/etcd/peer.crt \
          --quota-backend-bytes=8589934592 --max-request-bytes=10485760 --auto-compaction-retention=1.5h
        """;

    private const string Configuration = """
        ---
        name: 'cp1'
        data-dir: /var/lib/etcd
        advertise-client-urls: https://10.0.0.1:2379
        listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380
        listen-client-urls: [https://127.0.0.1:2379, "https://10.0.0.1:2379"]
        listen-metrics-urls: http://127.0.0.1:2381
        quota-backend-bytes: 8.589934592e+09
        max-request-bytes: 10485760
        auto-compaction-mode: periodic
        auto-compaction-retention: "5400s"
        cipher-suites:
        client-transport-security:
          cert-file: /etc/ssl/etcd/server.crt
          key-file: /etc/ssl/etcd/server.key
          trusted-ca-file: /etc/ssl/etcd/ca.crt
          client-cert-auth: true
          auto-tls: false
        peer-transport-security:
          cert-file: /etc/ssl/etcd/peer.crt
        """;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxTheory]
    [InlineData(Manifest)]
    [InlineData(Variables)]
    [InlineData(Unit)]
    [InlineData($"{Variables}\nEnvironment=ETCD_NAME=other\nEnvironmentFile=-/e\nExecStart=/bin/etcd $DAEMON_ARGS")]
    [InlineData(Configuration)]
    public async Task Each_kind_of_file_gives_the_same_node_however_it_is_saved(string text)
    {
        var windows = text.ReplaceLineEndings("\r\n");
        byte[][] files =
        [
            Encoding.UTF8.GetBytes(text), [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(windows)],
            [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(windows)],
        ];
        foreach (var bytes in files)
        {
            await File.WriteAllBytesAsync(_folder.File("member"), bytes);
            var run = await CommandRun.OfAsync(["init", Cluster, "--from-etcd", _folder.File("member")]);
            Assert.True(run.Code == ExitCode.Done, run.Error);

            var (node, etcd) = (Load("cp1"), Load("cp1").Etcd);
            var options = node.ProtocolOptions(Guid.Empty, 1, 0);
            Assert.Equal("cp1@10.0.0.1:2380", $"{node.Self}");
            Assert.Equal("https://127.0.0.1:2379 https://10.0.0.1:2379", string.Join(' ', etcd.Listen));
            Assert.Equal("http://127.0.0.1:2381", string.Join(' ', etcd.MetricsListen));
            Assert.Equal(["https://10.0.0.1:2379"], etcd.UrlsOf("cp1"));
            Assert.True(etcd is { HasCertificateUsers: true, OwnTls.ClientsNeedCertificates: true });
            Assert.Equal(
                [etcd.OwnTls.Certificate, etcd.OwnTls.Key, etcd.OwnTls.Authority],
                await File.ReadAllLinesAsync(Path.Combine(Cluster, "cp1", "etcd-files")));
            Assert.Equal("/etc/ssl/etcd/server.key", etcd.OwnTls.Key);
            Assert.Contains($"{8L << 30}B", await File.ReadAllTextAsync(Path.Combine(Cluster, "cp1", "node.conf")));
            Assert.Equal(
                (Math.Min(8L << 30, node.Memory.Quota), 10 << 20), (options.MemoryQuota, options.MaxValueBytes));
            Assert.Equal(TimeSpan.FromMinutes(90), options.HistoryTime);
            Assert.Matches("(?s)ignored data-dir: .*ignored peer-cert-file: ", run.Output);
            Directory.Delete(Cluster, recursive: true);
        }
    }

    [Fact]
    public async Task The_nodes_never_form_an_empty_cluster_and_Prometheus_gets_no_way_in()
    {
        var run = await InitAsync(
            Plain("ip-10-0-0-1.eu-central-1.compute.internal", 1, "ETCD_INITIAL_CLUSTER=gone=http://10.0.0.9:2380"),
            Plain("db.east", 2), Plain("db.west", 3));

        Assert.True(run.Code == ExitCode.Done, run.Error);
        var nodes = new ClusterDirectory(Cluster, 1).ReadNodes();
        Assert.Equal(3, nodes.Count);
        Assert.All(nodes, node => Assert.True(
            node is { Pool: { IsJoining: true, Contacts.Count: 2 }, Http.Enabled: false }));
        Assert.Contains("restored --nodes ip-10-0-0-1@10.0.0.1:2380,db-east-", run.Output);
        Assert.Contains("initial-cluster lists gone, which has no file here", run.Error);
        Assert.Equal(TimeSpan.MaxValue, nodes[0].ProtocolOptions(Guid.Empty, 1, 0).HistoryTime);
        Assert.True(nodes[0].Auth.AllowsPasswordsWithoutTls);

        Assert.Equal(ExitCode.Done, (await InitAsync(Plain("fourth", 4))).Code);
        Assert.Equal(ExitCode.Done, (await CommandRun.OfAsync(["init", Cluster])).Code);
        Assert.Equal(3, Load("fourth").Pool.Contacts.Count);
        Assert.True(File.Exists(Path.Combine(Cluster, "admin", "root.pem")));
        Assert.False(Directory.Exists(Path.Combine(Cluster, "prometheus")));
    }

    [LinuxTheory]
    [InlineData("", false, false)]
    [InlineData("ETCD_TRUSTED_CA_FILE=/ca", true, false)]
    [InlineData("ETCD_TRUSTED_CA_FILE=/ca\nETCD_CLIENT_CERT_AUTH=1", true, true)]
    public async Task Certificates_admit_and_name_the_clients_that_they_do_in_etcd(
        string lines, bool areRequired, bool areUsers)
    {
        var run = await InitAsync(Plain("a", 1, $"ETCD_CERT_FILE=/c\nETCD_KEY_FILE=/k\n{lines}", "https"));

        Assert.Equal(!areRequired, run.Error.Contains("clients need no certificate"));
        var etcd = Load("a").Etcd;
        Assert.Equal((areRequired, areUsers), (etcd.OwnTls!.ClientsNeedCertificates, etcd.HasCertificateUsers));
    }

    [Theory]
    [InlineData("ETCD_CIPHER_SUITES=TLS_A\nETCD_CLIENT_CRL_FILE=/crl", "cannot keep cipher-suites, client-crl-file")]
    [InlineData("ETCD_TLS_MIN_VERSION=TLS1.3", "cannot keep tls-min-version")]
    [InlineData("ETCD_AUTH_TOKEN=jwt,pub-key=/p", "cannot keep auth-token")]
    [InlineData("ETCD_HOST_WHITELIST=etcd.example", "cannot keep host-whitelist")]
    [InlineData("ETCD_CLIENT_CERT_ALLOWED_HOSTNAME=api", "cannot keep client-cert-allowed-hostname")]
    [InlineData("ETCD_FUTURE_TLS_OPTION=x", "cannot keep future-tls-option")]
    [InlineData("ETCD_CERT_FILE=\nETCD_AUTO_TLS=true", "cannot keep auto-tls")]
    [InlineData("ETCD_CLIENT_CERT_AUTH=true", "without trusted-ca-file")]
    [InlineData("ETCD_KEY_FILE=server.key", "key-file is \"server.key\": expected an absolute path")]
    [InlineData("ETCD_NAME=$(hostname)", "expected a value without variables")]
    [InlineData("ETCD_LISTEN_METRICS_URLS=unix://etcd.sock:0", "listen-metrics-urls is")]
    [InlineData("ETCD_QUOTA_BACKEND_BYTES=8GB", "expected an integer")]
    [InlineData("ETCD_MAX_REQUEST_BYTES=104857600", "at most 31 MiB")]
    [InlineData("ETCD_AUTO_COMPACTION_RETENTION=1d", "a duration such as")]
    [InlineData("ETCD_CONFIG_FILE=/etc/etcd.yaml", "name that file instead")]
    [InlineData("ExecStart=/bin/etcd --debug $MORE", "command has $MORE")]
    [InlineData("ETCD_NAME=\"open", "is not closed")]
    public Task A_setting_that_cannot_be_kept_is_refused(string lines, string message) =>
        AssertRefusedAsync(message, Plain("a", 1, $"ETCD_CERT_FILE=/c\nETCD_KEY_FILE=/k\n{lines}", "https"));

    [Fact]
    public async Task Files_that_describe_no_member_or_the_same_one_are_refused()
    {
        await AssertRefusedAsync("has no settings of etcd", "# ETCD_NAME=a");
        await AssertRefusedAsync("not valid YAML at line 2", "name: a\n\tdata-dir: b");
        await AssertRefusedAsync("nested more than", new string('[', 100_000));
        await AssertRefusedAsync("also reads /etc/default/etcd", $"{Unit}\nEnvironmentFile=-/etc/default/etcd");
        await AssertRefusedAsync("container of etcd, got 0", "kind: Service");
        await AssertRefusedAsync("hostPath volume", Manifest.Replace("mountPath: /pki", "mountPath: /pk"));
        await AssertRefusedAsync(
            "cannot keep client-cert-allowed-hostname",
            Configuration.Replace("auto-tls: false", "allowed-hostname: [api]"));
        await AssertRefusedAsync("the same name or peer URL", Plain("a", 1), Plain("b", 1));
    }

    private string Cluster => _folder.File("cluster");

    private static string Plain(string name, int host, string more = "", string scheme = "http") => $"""
        ETCD_NAME={name}
        ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.{host}:2380
        ETCD_LISTEN_CLIENT_URLS={scheme}://0.0.0.0:2379
        ETCD_ADVERTISE_CLIENT_URLS={scheme}://10.0.0.{host}:2379
        {more}
        """;

    private NodeSettings Load(string node) =>
        ClusterDirectory.Check(File.ReadAllText(Path.Combine(Cluster, node, "node.conf")), node);

    private Task<CommandRun> InitAsync(params string[] texts)
    {
        foreach (var (i, text) in texts.Index()) File.WriteAllText(_folder.File($"{i}"), text);
        return CommandRun.OfAsync(["init", Cluster, "--from-etcd", .. texts.Select((_, i) => _folder.File($"{i}"))]);
    }

    private async Task AssertRefusedAsync(string message, params string[] texts)
    {
        var run = await InitAsync(texts);
        Assert.Contains(message, run.Error);
        Assert.Equal((ExitCode.Usage, false), (run.Code, Directory.Exists(Cluster)));
    }
}

using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.Deployment;
using RecoverKV.Host.Deployment.FromEtcd;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary><c>init --from-etcd</c>. All samples describe the same member.</summary>
public sealed class FromEtcdSpec : IDisposable
{
    private const string Founder = "ETCD_INITIAL_CLUSTER=a=http://10.0.0.1:2380";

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
        var run = await SucceedAsync(
            Plain("ip-10-0-0-1.eu-central-1.compute.internal", 1, "ETCD_INITIAL_CLUSTER=gone=http://10.0.0.9:2380"),
            Plain("db.east", 2), Plain("db.west", 3));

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

    [Theory]
    [InlineData("services:\n  store:\n    command: etcd --name one", "a Compose file")]
    [InlineData("services:\n  store:\n    command: |\n      export ETCD_NAME=a", "a Compose file")]
    [InlineData("cluster-init: true\ndata-dir: /k3s", "not etcd's: it has cluster-init")]
    [InlineData("name: db1\netcd3:\n  hosts: 10.0.0.1:2379", "not etcd's: it has etcd3")]
    [InlineData("ETCD_ENDPOINTS=http://10.0.0.1:2379", "not etcd's: it has endpoints")]
    [InlineData("[Service]\nExecStart=/bin/k3s --data-dir /var/lib/etcd", "/bin/k3s, which is not etcd")]
    [InlineData("ExecStart=/bin/etcd grpc-proxy start", "not a member")]
    [InlineData("ETCD_PROXY=on", "not a member")]
    [InlineData("export ETCD_NAME=a\nexec etcd --listen-client-urls $URLS", "without variables")]
    [InlineData("export ETCD_NAME=a\nexec etcd $FLAGS", "etcd's command has $FLAGS")]
    [InlineData("ExecStart=/bin/docker run --env-file /e coreos/etcd:v3", "has --env-file")]
    [InlineData("ExecStart=/bin/etcd --name etcd-%i", "without variables")]
    [InlineData("[Service]\nEnvironmentFile=/e\nExecStart=/bin/etcd\n# ETCD_NAME=a", "also reads /e")]
    public Task A_file_that_does_not_have_a_members_settings_is_refused(string text, string message) =>
        AssertRefusedAsync(message, text);

    [Theory]
    [InlineData("ExecStart=-/bin/etcd --name\\\na", "a")]
    [InlineData("ExecStart=/bin/etcd --name b\n[Service]\nExecStart=\nExecStart=/bin/etcd", "")]
    [InlineData("Environment=ETCD_NAME=b\nEnvironment=\nEnvironmentFile=/e\nEnvironmentFile=\nExecStart=etcd", "")]
    [InlineData("Environment=ETCD_NAME=b\nUnsetEnvironment=ETCD_NAME\nExecStart=etcd", "")]
    [InlineData("Environment=ETCD_NAME=b ETCD_NAME=a\n[Install]\nEnvironment=ETCD_NAME=c", "a")]
    [InlineData("Environment='N=a b'\nExecStart=/bin/etcd --name ${N}", "a b")]
    [InlineData("ExecStart=/bin/etcd --logger #x --name \"a\\x2d\\s1%%\"", "a- 1%")]
    [InlineData("EnvironmentFile=/e\nExecStart=/bin/etcd $UNSET\nETCD_NAME=it's", "it's")]
    [InlineData("ExecStart=/bin/bash -c \"P=$(nproc) /bin/etcd --name=\\\"${N}\\\"\"\n[Member]\nN=\"a\"", "a")]
    [InlineData("ExecStart=/bin/su -c '/bin/etcd --name a' etcd", "a")]
    [InlineData("ExecStart=/bin/env ETCD_NAME=a ionice -c2 /bin/etcd", "a")]
    [InlineData("ExecStart=/bin/docker run --name etcd -e ETCD_NAME=a coreos/etcd:v3 etcd", "a")]
    public void A_unit_is_read_by_the_rules_of_systemd(string service, string name)
    {
        var flags = new EtcdFlags();
        new ServiceFile($"[Unit]\nDescription=The shop's etcd\n[Service]\n{service}").AddTo(flags);
        Assert.Equal(name, flags.Peek("name"));
    }

    [Fact]
    public async Task The_wildcard_of_Go_includes_IPv6()
    {
        await SucceedAsync(
            Plain("a", 1, "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380\nETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381"));

        var node = Load("a");
        Assert.Equal(("[::]", "[::]", "[::]"), (node.BindHost, node.Etcd.Host, node.Etcd.MetricsListen[0].Host));
    }

    [Theory]
    [InlineData("ETCD_CORS=*", "cors is not kept: requests from web pages")]
    [InlineData("ETCD_FUTURE=false", "future is not kept: etcd 3.4 to 3.6 have no such")]
    [InlineData("ETCD_FEATURE_GATES=InitialCorruptCheck=true,LeaseCheckpoint=true", "is not kept: a renewed lease")]
    [InlineData("exec etcd --data-dir \"$HOME/d\" \\\n  --enable-v2 >> $LOG 2>&1", "/v2/keys")]
    [InlineData("F='--cors a'\nnohup /bin/etcd $F --name $(hostname) &", "cors is not kept")]
    [InlineData("exec etcd --debug=true \"$@\"", "any flags in $@ are lost")]
    [InlineData("ETCD_MAX_TXN_OPS=5000", "max-txn-ops is not kept")]
    [InlineData("ETCD_QUOTA_BACKEND_BYTES=-1", "half a node's memory")]
    [InlineData("ETCD_AUTO_COMPACTION_RETENTION=1", "differ in auto-compaction-retention")]
    [InlineData("ETCD_ADVERTISE_CLIENT_URLS=https://10.0.0.2:2379", "mix http and https")]
    [InlineData("ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2382", "a, b share 10.0.0.1")]
    [InlineData("ETCD_INITIAL_CLUSTER=b=http://10.0.0.7:2380", "has b at 10.0.0.7:2380")]
    [InlineData("ETCD_INITIAL_CLUSTER=b=http://10.0.0.2:2380", "different clusters")]
    [InlineData("ETCD_INITIAL_CLUSTER_TOKEN=other", "different clusters")]
    public async Task What_clients_would_notice_gets_a_warning(string line, string warning)
    {
        var run = await SucceedAsync(Plain("a", 1, $"{Founder}\nETCD_INITIAL_CLUSTER_TOKEN=t"), Plain("b", 2, line));

        Assert.Contains(warning, run.Error);
    }

    [Fact]
    public async Task Harmless_flags_and_a_member_that_joined_later_get_no_warning()
    {
        var run = await SucceedAsync(
            Plain("a", 1, $"{Founder}\nETCD_ENABLE_V2=false\nETCD_WATCH_PROGRESS_NOTIFY_INTERVAL=5s"),
            Plain("b", 2, $"{Founder},b=http://10.0.0.2:2380\nETCD_FEATURE_GATES=InitialCorruptCheck=true"));

        Assert.Contains("clients need no certificate", Assert.Single(run.Error.TrimEnd().Split('\n')));
    }

    [Fact]
    public async Task The_nodes_can_form_one_cluster()
    {
        await AssertRefusedAsync("other machines cannot reach", Plain("a", 1), "ETCD_NAME=b");
        await AssertRefusedAsync("at most 9", [.. Enumerable.Range(1, 10).Select(i => Plain($"m{i}", i))]);

        var run = await SucceedAsync(Plain("a", 1), Plain("b", 2, "ETCD_MAX_REQUEST_BYTES=10485760"));

        Assert.Contains("all nodes get the largest", run.Error);
        Assert.Equal((32 << 20, Load("b").LongestWrite), (Load("a").FrameSize, Load("a").LongestWrite));
        Assert.Contains("a and c will refuse each other", (await InitAsync(Plain("c", 3))).Error);
    }

    [Theory]
    [InlineData(false, "", "--json", true)]
    [InlineData(true, "y\n", "--json", true)]
    [InlineData(true, "\n", "--json", false)]
    [InlineData(true, "", "--yes", true)]
    public async Task The_loss_of_v2_keys_comes_last_and_is_confirmed_at_a_terminal(
        bool isTerminal, string answer, string option, bool writes)
    {
        await File.WriteAllTextAsync(_folder.File("a"), Plain("a", 1, "ETCD_ENABLE_V2=true"));
        using var input = new MemoryStream(Encoding.UTF8.GetBytes(answer));
        using var error = new StringWriter();

        var code = await TestedCli.RunAsync(
            ["init", Cluster, option, "--from-etcd", _folder.File("a")],
            new Terminal(input, Stream.Null, error) { InputIsTerminal = isTerminal, ErrorIsTerminal = isTerminal });

        Assert.True(writes == (code == ExitCode.Done), $"{error}");
        Assert.Equal(writes, Directory.Exists(Cluster));
        Assert.EndsWith(writes ? "'http://10.0.0.1:2379/v2/keys'" : "nothing was changed", $"{error}".TrimEnd());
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

    private async Task<CommandRun> SucceedAsync(params string[] texts)
    {
        var run = await InitAsync(texts);
        Assert.True(run.Code == ExitCode.Done, run.Error);
        return run;
    }

    private async Task AssertRefusedAsync(string message, params string[] texts)
    {
        var run = await InitAsync(texts);
        Assert.Contains(message, run.Error);
        Assert.Equal((ExitCode.Usage, false), (run.Code, Directory.Exists(Cluster)));
    }
}

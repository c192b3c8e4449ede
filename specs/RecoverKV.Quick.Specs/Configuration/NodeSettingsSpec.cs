using Akka.Configuration;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;

namespace RecoverKV.Specs.Configuration;

public class NodeSettingsSpec
{
    private const string Minimal = """
        recoverkv {
          node = b
          members = ["a@10.0.0.1:4051", "b@host-b.example:4052", "c@127.0.0.1:4053"]
          data = "some folder/b"
          secret = "by which nodes know each other"
          tls.mode = off
        }
        """;

    private static readonly ProtocolOptions Defaults = new() { Self = default, Nodes = [], Run = 1, Seed = 1 };

    [Theory]
    [InlineData("lease = 1s", 0, 0)]
    [InlineData("silence-limit = 5s", 100, 0)]
    [InlineData("tolerated-delay = 200ms", 100, 600)]
    [InlineData("lease = 3s, read-lease = 50ms, drop-after = 70ms", 50, 70)]
    public void The_short_times_yield_to_long_ones_that_are_set(string settings, int readLease, int dropAfter)
    {
        var options = Protocol(With(settings));
        Assert.Equal(readLease, options.ShortLease.TotalMilliseconds);
        Assert.Equal(dropAfter, options.DropAfter.TotalMilliseconds);
    }

    [Theory]
    [InlineData("")]
    [InlineData("tolerated-delay = 1s, heartbeat-interval = 200ms")]
    [InlineData("read-mode = lease, lease = 3s, read-lease = 100ms, drop-after = 100ms")]
    [InlineData("lease = 3s, drop-after = off")]
    [InlineData(
        "read-mode = lease, lease = 3s",
        "read-lease: it is off because lease is set, and so is the quick fail-over: writes wait about 3000ms .*100ms$",
        "drop-after: it is off because lease is set, so writes wait 3000ms .* set drop-after = 100ms;")]
    [InlineData("read-mode = lease, read-lease = off", "read-lease: it is off, and so is the quick fail-over")]
    [InlineData("silence-limit = 5s, tolerated-delay = 1s", "drop-after: .* silence-limit is .* 5000ms .* = 3000ms;")]
    [InlineData("lease = 3s, silence-limit = 3s", "drop-after: .* lease and silence-limit are")]
    public void A_node_says_what_its_settings_have_turned_off(string settings, params string[] expected)
    {
        var warnings = With(settings).Warnings;
        Assert.Equal(expected.Length, warnings.Count);
        Assert.All(expected, (pattern, i) => Assert.Matches($"^recoverkv.{pattern}", warnings[i]));
    }

    [Fact]
    public void The_defaults_are_those_of_the_protocol()
    {
        var self = new MemberId(new NodeId("b"), Guid.NewGuid());

        // The agreed settings of an older cluster are part of the wire protocol.
        var options = With("memory-limit = 8GiB").WithLimits(areSmall: true)
            .ProtocolOptions(self.Incarnation, 7, 8);

        Assert.Equal(["a", "b", "c"], options.Nodes.Select(n => n.Name));
        Assert.Equal(
            Defaults with
            {
                Self = self,
                Nodes = options.Nodes,
                Agreed = options.Agreed,
                ResultBytes = 126L * 1024 * 1024,
                Addresses = options.Addresses,
                Run = 7,
                Seed = 8,
                MemoryQuota = options.MemoryQuota,
                Remedies = Remedies.AtMemoryLimit,
                HistoryBesideQuota = 136 * 1024 * 1024,
                SmallWriteBytes = 1024,
                ShortLease = TimeSpan.FromMilliseconds(100),
                DropAfter = TimeSpan.FromMilliseconds(100),
            },
            options);
        Assert.Equal(
            [
                "recoverkv.members = [a@10.0.0.1:4051, b@host-b.example:4052, c@127.0.0.1:4053]",
                "recoverkv.frame-size = 4MiB",
                "recoverkv.limits.key = 1KiB", "recoverkv.limits.value = 1MiB",
            ],
            options.Agreed.Select(s => $"{s.Name} = {s.Value}"));
    }

    [Theory]
    [InlineData("", 65536, 1536 * 1024)]
    [InlineData("limits.key = 2KiB", 2048, 1536 * 1024)]
    [InlineData("frame-size = 3MiB", 1024, 1024 * 1024)]
    [InlineData("limits.value = 2030KiB", 1024, 2030 * 1024)]
    public void A_new_cluster_has_the_large_limits_if_they_fit_in_a_frame(string line, int key, int value)
    {
        var config = NodeSettings.Parse($"recoverkv {{ {line} }}").WithFallback(NodeSettings.Parse(Minimal));
        var options = Protocol(NodeSettings.Load(config));
        Assert.Equal((key, value), (options.MaxKeyBytes, options.MaxValueBytes));
        Assert.Equal(value > 1536 * 1024, NodeSettings.Load(config).Warnings.Any(w => w.Contains("keys are limited")));
    }

    [Fact]
    public void The_other_defaults_are_as_documented()
    {
        var settings = NodeSettings.Load(NodeSettings.Parse(Minimal));
        Assert.Equal(new Member(new NodeId("b"), "host-b.example", 4052), settings.Self);
        Assert.Equal("akka.tcp://recoverkv@host-b.example:4052", settings.Self.Address);
        Assert.Equal(Path.GetFullPath("some folder/b"), settings.Data);
        Assert.Equal(Durability.Full, settings.Durability);
        Assert.False(settings.Chaos);
        Assert.Equal("", settings.ChaosSecret);
        Assert.Equal("WARNING", settings.LogLevel);
        Assert.Equal(4 * 1024 * 1024, settings.FrameSize);
        Assert.Equal("host-b.example", settings.BindHost);
        Assert.Equal(4052, settings.BindPort);
    }

    /// <summary>Each key, with its default as it stands in the file, and another value.</summary>
    public static TheoryData<string, string, string, Func<NodeSettings, object>> Keys => new()
    {
        { "durability", "full", "os", s => s.Durability },
        { "spare", "off", "on", s => s.Pool.IsSpare },
        { "auto-replace-after", "off", "10m", s => s.Pool.AutoReplaceAfter ?? TimeSpan.Zero },
        { "discovery.port", "0", "4059", s => s.Pool.Discovery.Port },
        {
            "discovery.kubernetes.credentials", "/var/run/secrets/kubernetes.io/serviceaccount", "/other",
            s => s.Pool.Discovery.KubernetesCredentials
        },
        { "chaos", "off", "on", s => s.Chaos },
        { "on-partition", "consistent", "available", s => Protocol(s).ServesAlone },
        { "grpc.enabled", "off", "on", s => s.Grpc.Enabled },
        { "grpc.host", "localhost", "0.0.0.0", s => s.Grpc.Host },
        { "grpc.port", "50050", "50060", s => s.Grpc.Port },
        { "actors.enabled", "off", "on", s => s.ActorApi.Enabled },
        { "actors.host", "127.0.0.1", "0.0.0.0", s => s.ActorApi.Host },
        { "actors.port", "14071", "0", s => s.ActorApi.Port },
        { "actors.public-port", "0", "24071", s => s.ActorApi.PublicPort },
        { "actors.port-in-use", "fail", "warn", s => s.ActorApi.IsOptional },
        { "actors.max-requests", "16384", "1", s => s.ActorApi.MaxRequests },
        { "actors.max-watches", "auto", "1", s => s.ActorApi.MaxWatches },
        { "etcd.enabled", "off", "on", s => s.Etcd.Enabled },
        { "etcd.host", "127.0.0.1", "0.0.0.0", s => s.Etcd.Host },
        { "etcd.port", "2379", "22379", s => s.Etcd.Port },
        { "etcd.port-in-use", "fail", "warn", s => s.Etcd.IsOptional },
        { "etcd.version", "3.7.0", "3.5.13", s => s.Etcd.Version },
        { "etcd.snapshot-format", "etcd", "recoverkv", s => s.Etcd.HasEtcdSnapshots },
        { "etcd.certificate-users", "on", "off", s => s.Etcd.HasCertificateUsers },
        { "etcd.status-needs-login", "off", "on", s => s.Etcd.StatusNeedsLogin },
        { "etcd.space-domain", "", "kv.example.com", s => s.Etcd.SpaceDomain },
        { "etcd.space-port-offset", "0", "1", s => s.Etcd.SpacePortOffset },
        { "http.enabled", "off", "on", s => s.Http.Enabled },
        { "http.host", "127.0.0.1", "0.0.0.0", s => s.Http.Host },
        { "http.port", "14061", "24061", s => s.Http.Port },
        { "http.port-in-use", "fail", "warn", s => s.Http.IsOptional },
        { "http.console", "off", "read-only", s => s.Http.Console },
        { "otlp.protocol", "grpc", "http", s => s.Otlp.UsesGrpc },
        { "otlp.interval", "15s", "1s", s => s.Otlp.Interval },
        { "tls.client-certificates", "required", "optional", s => s.Tls.ClientsNeedCertificates },
        { "auth.token-ttl", "5m", "1h", s => s.Auth.TokenLifetime },
        { "auth.passwords-without-tls", "off", "on", s => s.Auth.AllowsPasswordsWithoutTls },
        { "log-level", "WARNING", "DEBUG", s => s.LogLevel },
        { "log-format", "text", "json", s => s.LogFormat },
        { "frame-size", "4MiB", "8 MiB", s => s.FrameSize },
        { "bind.host", "", "0.0.0.0", s => s.BindHost },
        { "bind.port", "0", "4000", s => s.BindPort },
        { "lease", "1000ms", "2s", s => Protocol(s).Lease },
        { "heartbeat-interval", "100ms", "0.2s", s => Protocol(s).HeartbeatInterval },
        { "silence-limit", "1000ms", "1 m", s => Protocol(s).SilenceLimit },
        { "read-mode", "majority", "lease", s => Protocol(s).ReadsByMajority },
        { "read-lease", "auto", "off", s => Protocol(s).ShortLease },
        { "drop-after", "auto", "300ms", s => Protocol(s).DropAfter },
        { "max-replicas", "500", "0", s => s.Pool.MaxReplicas },
        { "overbook.memory", "1", "2.5", s => s.Pool.MemoryFactor },
        { "overbook.disk", "1", "100", s => s.Pool.DiskFactor },
        { "keep-deleted", "24h", "off", s => s.Pool.KeepDeleted ?? TimeSpan.Zero },
        { "tolerated-delay", "30ms", "200ms", s => Protocol(s).ToleratedDelay },
        { "election-rank-delay", "80ms", "81ms", s => Protocol(s).ElectionRankDelay },
        { "election-jitter", "80ms", "82ms", s => Protocol(s).ElectionJitter },
        { "campaign-timeout", "1000ms", "1001ms", s => Protocol(s).CampaignTimeout },
        { "resend-interval", "200ms", "201ms", s => Protocol(s).ResendInterval },
        { "fetch-timeout", "1000ms", "1h", s => Protocol(s).FetchTimeout },
        { "limits.key", "64KiB", "2000B", s => Protocol(s).MaxKeyBytes },
        { "limits.value", "1536KiB", "0.5MiB", s => Protocol(s).MaxValueBytes },
        { "limits.transaction", "128", "1", s => Protocol(s).MaxTransactionOperations },
        { "history.keep-time", "5m", "8760h", s => Protocol(s).HistoryTime },
        { "history.keep-bytes", "auto", "0", s => Protocol(s).HistoryBytes },
        { "history.keep-disk", "4GiB", "0", s => s.HistoryDiskBytes },
        { "batch.requests", "512", "1", s => Protocol(s).BatchRequests },
        { "batch.bytes", "256KiB", "1B", s => Protocol(s).BatchBytes },
        { "batch.in-flight", "4", "5", s => Protocol(s).BatchesInFlight },
        { "waiting.requests", "16384", "10", s => Protocol(s).WaitingRequests },
        { "waiting.bytes", "auto", "1GiB", s => Protocol(s).WaitingBytes },
        { "waiting.reads", "65536", "11", s => Protocol(s).WaitingReads },
        { "waiting.read-bytes", "auto", "1MiB", s => Protocol(s).WaitingReadBytes },
        { "fetch.entries", "2048", "12", s => Protocol(s).FetchEntries },
        { "fetch.bytes", "512KiB", "13KiB", s => Protocol(s).FetchBytes },
        { "fetch.in-flight", "4", "14", s => Protocol(s).FetchesInFlight },
        { "log-memory", "auto", "0B", s => Protocol(s).LogBytesInMemory },
        { "log.keep", "64MiB", "0B", s => Protocol(s).LogBytesKept },
        { "memory-limit", "auto", "300MiB", s => s.Memory.Limit },
        { "quota.memory", "auto", "16MiB", s => Protocol(s).MemoryQuota },
        { "quota.disk", "auto", "64MiB", s => s.Quota.Disk ?? long.MaxValue },
        { "checkpoint.writes", "1000000", "1000", s => s.Checkpoint.Writes },
        { "checkpoint.bytes", "256MiB", "1MiB", s => s.Checkpoint.Bytes },
        { "scan-interval", "1h", "10m", s => s.ScanInterval },
    };

    [Theory]
    [MemberData(nameof(Keys))]
    public void Each_key_is_read(string key, string @default, string other, Func<NodeSettings, object> read)
    {
        var unset = read(With());
        Assert.Equal(@default, NodeSettings.Reference.GetString($"recoverkv.{key}"));
        Assert.Equal(unset, read(With($"{key} = \"{(key == "bind.host" ? "host-b.example" : @default)}\"")));
        Assert.NotEqual(unset, read(With($"{key} = \"{other}\"")));
    }

    [Fact]
    public void The_keys_above_are_all_that_there_are() => Assert.Equal(
        Leaves(NodeSettings.Reference.GetValue("recoverkv"), "").Order(),
        Keys.Select(k => (string)k[0]).Concat(["node", "members", "data", "secret", "chaos-secret", "grpc.servers",
            "grpc.user", "actors.user", "auth.initial-root", "etcd.listen", "etcd.metrics-listen", "etcd.certificate",
            "etcd.key", "etcd.authority", "etcd.client-certificates",
            "grpc.tls", "actors.tls", "actors.public-host", "etcd.advertise", "etcd.tls", "tls.mode", "tls.certificate",
            "tls.key", "tls.authority", "http.tls", "http.allowed-hosts", "otlp.endpoint", "address", "join",
            "archive.url", "archive.key-file", "archive.encryption", "archive.interval", "archive.retention",
            "archive.s3.endpoint", "archive.s3.region", "archive.s3.path-style", "archive.s3.credentials-file",
            "archive.s3.metadata-credentials", "http.metrics-clients",
            "observer", "zone", "discovery.method", "discovery.service", "discovery.kubernetes.url",
            "discovery.kubernetes.namespace"]).Order());

    [Fact]
    public void History_takes_a_quarter_of_the_quota_at_most() => Assert.Equal(
        8L * 1024 * 1024, Protocol(With("quota.memory = 32MiB\nhistory.keep-bytes = 16MiB")).HistoryBytes);

    [Fact]
    public void The_servers_of_grpc_are_those_given_or_else_the_members()
    {
        Assert.Equal(With().Members, With().Grpc.Servers);
        Assert.Equal(
            ["a@localhost:50051", "b@localhost:50052", "a@127.0.0.1:50051"],
            With("grpc.servers = [\"a@localhost:50051\", \"b@localhost:50052\", \"a@127.0.0.1:50051\"]")
                .Grpc.Servers.Select(s => s.ToString()));
    }

    [Theory]
    [InlineData("16MiB", "1KiB", "6MiB")]
    [InlineData("4MiB", "64KiB", "2007KiB")]
    [InlineData("64KiB", "1KiB", "23KiB")]
    public void A_put_of_the_largest_key_and_value_fits_a_write_and_two_of_its_values_a_frame(
        string frame, string key, string value)
    {
        var settings = With($"""
            frame-size = {frame}
            limits.key = {key}
            limits.value = {value}
            batch.bytes = 16KiB
            fetch.bytes = 16KiB
            """);
        var options = Protocol(settings);
        var put = WriteRequestCodec.Create(long.MaxValue, long.MaxValue, long.MaxValue,
            [new(OperationKind.Put, new byte[options.MaxKeyBytes], new byte[options.MaxValueBytes], long.MaxValue)]);
        Assert.InRange(put.Encoded.Length, 1, options.MaxRequestBytes);
        Assert.InRange(options.MaxRequestBytes, 1, settings.FrameSize - ClientLimits.FrameOverhead);
        Assert.InRange(options.MaxValueBytes + 128, 1, options.AnswerBytes);
    }

    [Theory]
    [InlineData(
        "\"\"",
        "recoverkv.secret: expected 16 to 1024 characters, got no value. Use the same random secret on all nodes")]
    [InlineData("abc", "recoverkv.secret: expected 16 to 1024 characters, got 3 characters")]
    public void A_secret_that_is_none_is_refused_and_not_repeated(string secret, string what) => Assert.StartsWith(
        what, Assert.Throws<InvalidSettingsException>(() => With($"secret = {secret}")).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("\"b@10.0.0.1:4051\"")]
    [InlineData("\"a@127.0.0.1:4051\", \"b@[::1]:4052\", \"c@LOCALHOST:4053\"")]
    public void Where_nobody_else_reaches_the_nodes_none_is_needed(string members) =>
        Assert.Empty(With($"members = [{members}]\nsecret = \"\"").Secret);

    [Fact]
    public void The_secret_of_chaos_is_read() => Assert.Equal("a b", With("chaos-secret = \"a b\"").ChaosSecret);

    [Theory]
    [InlineData("", "The recoverkv block is missing")]
    [InlineData("recoverkv = 1", "recoverkv: expected a block")]
    [InlineData(
        "recoverkv { members = [\"a@h:1\"], data = x }", "recoverkv.node: expected this node's id")]
    [InlineData("recoverkv { node = a, data = x }", "recoverkv.members: expected 1 to 9 nodes", "got 0")]
    [InlineData("recoverkv { node = a, members = [\"a@h:1\"] }", "recoverkv.data: expected the path", "got no value")]
    public void What_must_be_there_is_asked_for(string hocon, params string[] says) => Refused(hocon, says);

    [Theory]
    [InlineData("node = d", "recoverkv.node: expected", "got \"d\"", "(a, b, c)")]
    [InlineData("node { x = 1 }", "recoverkv.node: expected a single value, got a block")]
    [InlineData("members = a", "recoverkv.members", "a list of \"id@host:port\"")]
    [InlineData("members = [\"b\"]", "recoverkv.members: expected entries", "got \"b\"", "id@host:port")]
    [InlineData("members = [\"b@h\"]", "\"b@h\"")]
    [InlineData("members = [\"b@h:0\"]", "\"b@h:0\"")]
    [InlineData("members = [\"b@h:65536\"]", "\"b@h:65536\"")]
    [InlineData("members = [\"b@:1\"]", "\"b@:1\"")]
    [InlineData("members = [\"b@[::1:1\"]", "\"b@[::1:1\"")]
    [InlineData("members = [\"b c@h:1\"]", "\"b c@h:1\"", "letters, digits, - and _")]
    [InlineData("members = [\"@h:1\"]", "\"@h:1\"")]
    [InlineData("members = [\"a123456789012345678901234567890123@h:1\"]", "id: up to 32")]
    [InlineData("members = [\"b@h:1\", \"b@h:2\"]", "recoverkv.members: expected unique ids, got b twice")]
    [InlineData("members = [\"b@h:1\", \"c@H:1\"]", "expected different addresses for b and c")]
    [InlineData(
        "members = [\"b@h:1\",\"1@h:2\",\"2@h:3\",\"3@h:4\",\"4@h:5\","
        + "\"5@h:6\",\"6@h:7\",\"7@h:8\",\"8@h:9\",\"9@h:10\"]",
        "expected 1 to 9 nodes", "got 10")]
    [InlineData("nodes = 3", "recoverkv.nodes: unknown setting", "members")]
    [InlineData("batch.size = 3", "recoverkv.batch.size: unknown setting", "are requests, bytes, in-flight")]
    [InlineData("batch = 3", "recoverkv.batch: expected a block, got \"3\"")]
    [InlineData("durability = none", "recoverkv.durability: expected full or os", "got \"none\"")]
    [InlineData("durability = on", "recoverkv.durability: expected", "got \"on\"")]
    [InlineData("chaos = maybe", "recoverkv.chaos: expected on or off, got \"maybe\"")]
    [InlineData(
        "log-level = LOUD", "recoverkv.log-level: expected", "got \"LOUD\"", "DEBUG, INFO, WARNING, ERROR or OFF")]
    [InlineData("frame-size = 1KiB", "recoverkv.frame-size: expected a size from 64KiB to 64MiB", "got \"1KiB\"")]
    [InlineData(
        "frame-size = 4194304", "recoverkv.frame-size: expected", "got \"4194304\"",
        "with a unit such as B, kB, KiB, MB or MiB")]
    [InlineData("frame-size = 1MiB", "recoverkv.limits.value: expected a size from 1B to ", "got \"1536KiB\"")]
    [InlineData("limits.value = 3MiB", "recoverkv.limits.value: expected a size from 1B to ", "got \"3MiB\"")]
    [InlineData("limits.value = 0B", "recoverkv.limits.value: expected", "got \"0B\"")]
    [InlineData("limits.key = 1MiB", "recoverkv.limits.key: expected a size from 1B to 64KiB", "got \"1MiB\"")]
    [InlineData(
        "limits.transaction = 0", "recoverkv.limits.transaction: expected an integer from 1 to 1024", "got \"0\"")]
    [InlineData("limits.transaction = 1025", "recoverkv.limits.transaction: expected", "got \"1025\"")]
    [InlineData(
        "history.keep-time = 0s", "recoverkv.history.keep-time: expected a duration from 1ms to 8760h", "got \"0s\"")]
    [InlineData("history.keep-time = 300", "recoverkv.history.keep-time: expected", "got \"300\"")]
    [InlineData(
        "history.keep-bytes = 1", "recoverkv.history.keep-bytes: expected a size from 0B to 65536MiB", "got \"1\"")]
    [InlineData("history = 5m", "recoverkv.history: expected a block, got \"5m\"")]
    [InlineData("batch.bytes = 4MiB", "recoverkv.batch.bytes: expected", "got \"4MiB\"")]
    [InlineData("batch.requests = 65536\nbatch.bytes = 3800KiB", "recoverkv.batch.bytes: expected", "got \"3800KiB\"")]
    [InlineData("fetch.bytes = 4MiB", "recoverkv.fetch.bytes: expected", "got \"4MiB\"")]
    [InlineData("batch.requests = 0", "recoverkv.batch.requests: expected an integer from 1 to 65536", "got \"0\"")]
    [InlineData("batch.requests = 1.5", "recoverkv.batch.requests: expected", "got \"1.5\"")]
    [InlineData("batch.requests = many", "recoverkv.batch.requests: expected", "got \"many\"")]
    [InlineData("batch.requests = []", "recoverkv.batch.requests: expected a single value, got a list")]
    [InlineData("lease = 1", "recoverkv.lease: expected a duration from 1ms to 1h with a unit", "got \"1\"")]
    [InlineData("lease = -1s", "recoverkv.lease: expected", "got \"-1s\"")]
    [InlineData("lease = 0ms", "recoverkv.lease: expected", "got \"0ms\"")]
    [InlineData("lease = soon", "recoverkv.lease: expected", "got \"soon\"")]
    [InlineData("lease = 2h", "recoverkv.lease: expected", "got \"2h\"")]
    [InlineData(
        "lease = 200ms", "recoverkv.lease: expected at least 3 times recoverkv.heartbeat-interval (100ms), got 200ms")]
    [InlineData(
        "silence-limit = 150ms", "recoverkv.silence-limit: expected at least twice recoverkv.heartbeat-interval",
        "got 150ms")]
    [InlineData("bind.host = \"a b\"", "recoverkv.bind.host: expected", "got \"a b\"")]
    [InlineData("etcd.version = 3.6", "recoverkv.etcd.version: expected three numbers", "got \"3.6\"")]
    [InlineData("etcd { enabled = on, host = \"0.0.0.0\" }", "recoverkv.etcd.tls")]
    [InlineData("http { enabled = on, host = \"0.0.0.0\" }", "recoverkv.http.tls")]
    [InlineData("otlp.endpoint = \"collector:4317\"", "recoverkv.otlp.endpoint")]
    [InlineData("http.console = on", "recoverkv.http.console")]
    [InlineData("http.allowed-hosts = [\"https://kv.example\"]", "recoverkv.http.allowed-hosts")]
    [InlineData("grpc.host = \"a b\"", "recoverkv.grpc.host: expected", "got \"a b\"")]
    [InlineData("grpc.port = 0", "recoverkv.grpc.port: expected an integer from 1 to 65535", "got \"0\"")]
    [InlineData("grpc.user = \"a\\tb\"", "recoverkv.grpc.user: expected a user name")]
    [InlineData("grpc.servers = a", "recoverkv.grpc.servers", "a list of \"id@host:port\"")]
    [InlineData(
        "grpc.servers = [\"a=h:1\"]", "recoverkv.grpc.servers: expected entries", "got \"a=h:1\"", "id@host:port")]
    [InlineData(
        "grpc.servers = [\"a@h:1\", \"b@H:1\"]", "recoverkv.grpc.servers: expected unique addresses, got H:1 twice")]
    [InlineData("bind.port = 70000", "recoverkv.bind.port: expected an integer from 0 to 65535", "got \"70000\"")]
    public void What_makes_no_sense_is_refused_in_one_line(string line, params string[] says) =>
        Refused($"{Minimal}\nrecoverkv {{\n{line}\n}}", says);

    [Theory]
    [InlineData("recoverkv {", "Line 1", "'{' is never closed")]
    [InlineData("recoverkv {\n node = [\n}", "Line 3", "'}' does not match the '[' on line 2")]
    [InlineData("recoverkv { node = [ }", "Line 1")]
    [InlineData("}", "Line 1", "unmatched '}'")]
    [InlineData("a = \"x\nb = 1", "Line 1", "a quoted string is not closed")]
    [InlineData("a = \"x\\\"", "Line 1", "a quoted string is never closed")]
    [InlineData("\n\na = \"\"\"x\n\"", "Line 3", "a quoted string is never closed")]
    [InlineData("a = 1 b = 2", "Line 1", "one key per line")]
    [InlineData("# [{\n// [{\nrecoverkv { members = [b@h:1] }", "Line 3", "'@' must be quoted")]
    [InlineData("recoverkv { members = [h:1] }", "Line 1", "a list item that contains ':' must be quoted")]
    [InlineData("recoverkv { data = C:/x }", "Line 1", "quote values that contain ':'")]
    [InlineData("a = ${b", "Line 1", "'}' is missing")]
    [InlineData("a = ${b}", "Line 1: b is neither a key of the configuration nor a variable")]
    [InlineData("a = ${a}", "Line 1", "the substitution of a is circular")]
    [InlineData("recoverkv {\n node = ${b}\n}\nb = ${c}\nc = ${b}", "Line 2", "is circular")]
    [InlineData("b = ${c}\nc = ${b}\nd = ${b.x}", "Line 1", "is circular")]
    [InlineData("a {\n b = ${a}\n}", "Line 2", "is circular")]
    [InlineData("a {\n b = [\n ${?a.\"b\"}\n ]\n}", "Line 3", "is circular")]
    [InlineData(
        "a = ${b}${b}\nb = ${c}${c}\nc = ${d}${d}\nd = ${e}${e}\ne = ${f}${f}\nf = ${g}${g}\ng = x",
        "Line 1", "more than 100")]
    [InlineData("include \"x\"", "include statements are not supported")]
    [InlineData("recoverkv {\n include \"x\"\n}", "include statements are not supported")]
    [InlineData("recoverkv {\n node = \"a\0b\"\n}", "Line 2", "control character U+0000")]
    [InlineData("recoverkv {\n node = a\u0001b\n}", "Line 2", "control character U+0001")]
    [InlineData("a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a = 1", "Line 1", "a key has more than 20 parts")]
    public void What_is_no_hocon_is_refused_with_the_name_of_the_file_and_the_line(string text, params string[] says)
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("n.conf");
        File.WriteAllText(file, text);
        var error = Assert.Throws<InvalidSettingsException>(() => NodeConfig.Load(file, []));
        Assert.StartsWith(file, error.Message, StringComparison.Ordinal);
        Assert.All(says, s => Assert.Contains(s, error.Message, StringComparison.Ordinal));
        Assert.DoesNotContain('\n', error.Message);
    }

    [Fact]
    public void What_is_for_akka_is_a_block()
    {
        var config = NodeSettings.Parse($"{Minimal}\nakka = 5");
        var error = Assert.Throws<InvalidSettingsException>(() => NodeSettings.Load(config));
        Assert.StartsWith("akka: expected a block, got \"5\"", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{a ", "}", "nested more than 32 levels deep")]
    [InlineData("[", "]", "nested more than 32 levels deep")]
    [InlineData("x = 1\n", "", "larger than 256KiB")]
    [InlineData(",", "", "The configuration is not valid HOCON")]
    public void What_goes_on_and_on_is_refused_in_a_short_line(string repeated, string end, string says)
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("n.conf");
        var count = 262_000 / (repeated.Length + end.Length) * (repeated == "x = 1\n" ? 2 : 1);
        File.WriteAllText(
            file, string.Concat(Enumerable.Repeat(repeated, count)) + string.Concat(Enumerable.Repeat(end, count)));
        var error = Assert.Throws<InvalidSettingsException>(() => NodeConfig.Load(file, []));
        Assert.Contains(says, error.Message, StringComparison.Ordinal);
        Assert.InRange(error.Message.Length, 1, 1000);
    }

    [Fact]
    public void A_data_folder_that_no_journal_can_be_in_is_refused()
    {
        Refused(
            $"{Minimal}\nrecoverkv.data = \"/{string.Concat(Enumerable.Repeat("long/", 240))}\"",
            ["recoverkv.data", "at most 450"]);
        Refused($"{Minimal}\nrecoverkv.data = \"/x\\u0000y\"", ["recoverkv.data", "NUL"]);
    }

    [Fact]
    public void A_file_of_other_bytes_is_no_configuration()
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("n.conf");
        File.WriteAllBytes(file, [0xFF, 0xFE, (byte)'a']);
        var error = Assert.Throws<InvalidSettingsException>(() => NodeConfig.Load(file, []));
        Assert.Contains("not valid UTF-16", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_may_use_a_value_of_its_own_several_times() =>
        Assert.Equal(Path.GetFullPath("/x/y/node1"), NodeSettings.Load(NodeSettings.Parse(
            Minimal + "\nroot = /x\nplace = ${root}/y\n"
            + "recoverkv {\n data = ${place}/node1\n chaos-secret = ${place}\n}")).Data);

    [Fact]
    public void A_file_that_is_not_there_is_named()
    {
        var error = Assert.Throws<InvalidSettingsException>(() => NodeConfig.Load("/no/such.conf", []));
        Assert.Contains(Path.GetFullPath("/no/such.conf"), error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_wrong_setting_is_a_failure_to_start() =>
        Assert.IsAssignableFrom<NodeFailedException>(new InvalidSettingsException(""));

    private static ProtocolOptions Protocol(NodeSettings settings) => settings.ProtocolOptions(Guid.Empty, 1, 1);

    private static NodeSettings With(string line = "") =>
        NodeSettings.LoadOn(16L << 30, NodeSettings.Parse($"{Minimal}\nrecoverkv {{\n{line}\n}}"));

    private static void Refused(string hocon, string[] says)
    {
        var error = Assert.Throws<InvalidSettingsException>(
            () => NodeSettings.Load(NodeSettings.Parse(hocon)));
        Assert.All(says, s => Assert.Contains(s, error.Message, StringComparison.Ordinal));
        Assert.DoesNotContain('\n', error.Message);
    }

    private static IEnumerable<string> Leaves(Akka.Configuration.Hocon.HoconValue value, string path) =>
        value.IsObject()
            ? value.GetObject().Items.SelectMany(i => Leaves(i.Value, path.Length == 0 ? i.Key : $"{path}.{i.Key}"))
            : [path];
}

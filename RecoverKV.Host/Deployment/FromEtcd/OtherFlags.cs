namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>What it means to go on without a setting of etcd.</summary>
internal enum FlagEffect
{
    Harmless,
    Noticeable,
    Unknown,
    Insecure,
}

/// <summary>Decides on the flags of etcd 3.4 to 3.6 that have no counterpart.</summary>
internal static class OtherFlags
{
    private const string Unused = "RecoverKV has no such setting";

    // An unknown setting with one of these words in its name may concern security.
    private static readonly string[] SecurityWords =
        ["tls", "ssl", "cert", "ca", "key", "crl", "auth", "cipher", "allowed", "whitelist", "password", "token"];

    // These concern etcd's storage, Raft, logs, bootstrap and packages, or only tune what another flag turns on.
    private static readonly string[] Internal = """
        backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes
        compact-hash-check-enabled compact-hash-check-time compaction-batch-limit compaction-sleep-interval
        corrupt-check-time debug discovery-cacert discovery-cert discovery-dial-timeout discovery-fallback
        discovery-insecure-skip-tls-verify discovery-insecure-transport discovery-keepalive-time
        discovery-keepalive-timeout discovery-key discovery-password discovery-proxy discovery-request-timeout
        discovery-srv-name discovery-token discovery-user distributed-tracing-address distributed-tracing-instance-id
        distributed-tracing-sampling-rate distributed-tracing-service-name downgrade-check-time
        enable-lease-checkpoint-persist enable-log-rotation grpc-keepalive-min-time initial-corrupt-check
        initial-election-tick-advance log-format log-level log-output log-outputs log-package-levels
        log-rotation-config-json logger max-snapshots max-wals memory-mlock next-cluster-version-compatible options
        opts pre-vote proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout proxy-refresh-interval
        proxy-write-timeout raft-read-timeout raft-write-timeout self-signed-cert-validity snapshot-catchup-entries
        snapshot-count socket-reuse-address stop-grpc-service-on-defrag txn-mode-write-with-shared-buffer
        unsupported-arch v2-deprecation version warning-apply-duration warning-unary-request-duration
        """.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The effect of leaving a setting out, with its reason or consequence.</summary>
    public static (FlagEffect Effect, string Why) Classify(string name, string value)
    {
        // etcd 3.6 has most of its experimental flags under both names.
        (name, value) = (name.Replace("experimental-", "", StringComparison.Ordinal), value.ToLowerInvariant());
        var isOn = value != "" && EtcdFlags.Switch(value) != false;
        return name switch
        {
            "data-dir" or "wal-dir" => Harmless("the node has its own data directory, and leaves etcd's as it is"),
            "heartbeat-interval" or "election-timeout" => Harmless("the nodes adapt their timeouts to the network"),
            "initial-cluster-state" or "initial-cluster-token" or "force-new-cluster" =>
                Harmless("`restore` creates the cluster"),
            "client-cert-file" or "client-key-file" or "peer-auto-tls" or "peer-cert-allowed-cn" or "peer-cert-file"
                or "peer-cert-allowed-hostname" or "peer-client-cert-auth" or "peer-client-cert-file" or "peer-crl-file"
                or "peer-client-key-file" or "peer-key-file" or "peer-skip-client-san-verification"
                or "peer-trusted-ca-file" => Harmless("the nodes use mutual TLS, with certificates of their own CA"),
            "bcrypt-cost" => Harmless("new passwords are hashed with PBKDF2"),
            "enable-v2" or "enable-v2v3" => Warn(isOn, "RecoverKV does not serve the v2 API, so its clients fail"),
            "cors" => Warn(isOn, "requests from web pages are always refused"),
            "enable-grpc-gateway" => Warn(!isOn, "the JSON gateway is always on, with the same access rules"),
            "tls-max-version" => Warn(value == "tls1.2", "the port accepts TLS 1.2 and 1.3"),
            "watch-progress-notify-interval" => Warn(value != "5s", "watches get progress notifications every 5 s"),
            "max-concurrent-streams" => Warn(isOn, "a connection can have 16,384 streams, and further ones wait"),
            "grpc-keepalive-interval" or "grpc-keepalive-timeout" =>
                Warn(true, "the node has its own timeouts, so it may drop a silent client sooner or later than etcd"),
            "enable-lease-checkpoint" => Warn(isOn, "a renewed lease gets its full TTL again at the next fail-over"),
            "enable-pprof" => Warn(isOn, "/debug/pprof is not served"),
            "metrics" => Warn(value == "extensive", "dashboards may lack series of etcd's extensive metrics"),
            "enable-distributed-tracing" => Warn(isOn, "the collector no longer gets etcd's traces"),
            "unsafe-no-fsync" => Warn(isOn, "the nodes sync each write, so writes may be slower"),
            "socket-reuse-port" => Warn(isOn, "no other process can share the node's ports"),
            "strict-reconfig-check" => Warn(!isOn, "a change of members that etcd allowed may be refused"),
            "max-learners" => Warn(true, "this limit does not apply when a learner is added"),
            "set-member-localaddr" => Warn(isOn, "the system chooses the source address for peers; check firewalls"),
            "discovery" or "discovery-srv" or "discovery-endpoints" =>
                Warn(isOn, "only members with a file here become nodes; compare them with `etcdctl member list`"),
            "feature-gates" => OfGates(value),
            "tls-min-version" when value == "tls1.2" => Harmless("the port accepts TLS 1.2 and 1.3"),
            "auth-token" or "host-whitelist" when value is "simple" or "*" => Harmless(Unused),
            "tls-min-version" or "auth-token" or "host-whitelist" or "cipher-suites" or "client-crl-file"
                or "client-cert-allowed-hostname" => (isOn ? FlagEffect.Insecure : FlagEffect.Harmless, Unused),
            _ when Internal.Contains(name) => Harmless(Unused),
            _ => (FlagEffect.Unknown, "etcd 3.4 to 3.6 have no such setting, and any effect that it has is lost"),
        };
    }

    /// <summary>Whether the security of clients may depend on an unknown setting.</summary>
    public static bool SuggestsSecurity(string name, string value) => value != "" && EtcdFlags.Switch(value) != false
        && name.Split('-', '_', '.') is [not "peer", ..] words && words.Intersect(SecurityWords).Any();

    public static FormatException Refusal(IEnumerable<string> names) => new(
        $"RecoverKV cannot keep {string.Join(", ", names)}, on which security may depend. To go on without, "
        + "remove it from a copy of the file");

    private static (FlagEffect, string) Harmless(string why) => (FlagEffect.Harmless, why);

    private static (FlagEffect, string) Warn(bool differs, string consequence) =>
        (differs ? FlagEffect.Noticeable : FlagEffect.Harmless, consequence);

    private static (FlagEffect, string) OfGates(string gates)
    {
        List<string> consequences = [];
        foreach (var gate in gates.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries).Select(g => g.Split('=')))
        {
            var (effect, why) = gate[0] switch
            {
                "leasecheckpoint" => Classify("enable-lease-checkpoint", gate[^1]),
                "setmemberlocaladdr" => Classify("set-member-localaddr", gate[^1]),
                "compacthashcheck" or "initialcorruptcheck" or "leasecheckpointpersist" or "stopgrpcserviceondefrag"
                    or "txnmodewritewithsharedbuffer" => Harmless(Unused),
                _ => Warn(true, $"{gate[0]} is unknown, and any effect that it has is lost"),
            };
            if (effect != FlagEffect.Harmless) consequences.Add(why);
        }

        return consequences is [] ? Harmless(Unused) : Warn(true, string.Join("; ", consequences));
    }
}

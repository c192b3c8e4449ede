using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

/// <summary>The series of etcd's monitoring mixin, and conditions with its thresholds, in a real Prometheus.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EtcdAlertsSpec
{
    private const string NoLeader = "etcd_server_has_leader == 0";
    private const string PeerDown = "rate(etcd_network_peer_sent_failures_total[10s]) > 0.01";
    private const string NearlyFull = "etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.95";

    private const string SlowDisk =
        "histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[10s])) > 0.5";

    private static readonly string[] Healthy =
    [
        "sum(etcd_server_has_leader) == 3", "sum(etcd_server_is_leader) == 1",
        "min(etcd_server_leader_changes_seen_total) >= 1", "sum(etcd_server_proposals_failed_total) == 0",
        "sum(etcd_server_proposals_pending) == 0", "sum(etcd_debugging_mvcc_keys_total) == 3",
        "0 < etcd_server_proposals_applied_total == etcd_server_proposals_committed_total",
        "etcd_mvcc_db_total_size_in_use_in_bytes > 0", "process_resident_memory_bytes > 1e7",
        "sum(grpc_server_started_total{grpc_method='Put', grpc_service='etcdserverpb.KV', grpc_type='unary'}) == 1",
        "sum(grpc_server_handled_total{grpc_method='Put', grpc_code='OK'}) == 1",
        "grpc_server_handling_seconds_bucket{grpc_method='Put', le='+Inf'} == 1",
        "sum(etcd_network_client_grpc_received_bytes_total) == 6", "etcd_network_client_grpc_sent_bytes_total > 0",
        "etcd_network_peer_sent_bytes_total > 0", "etcd_network_peer_received_bytes_total > 0",
        "histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[10s])) < 0.15",
        "etcd_disk_wal_fsync_duration_seconds_count > 0",
        $"absent({NoLeader} or {PeerDown} or {NearlyFull} or {SlowDisk})",
    ];

    [ProgramFact("prometheus", "apt-get install prometheus etcd-client gcc")]
    public async Task They_are_silent_until_a_disk_is_slow_the_quota_is_nearly_full_or_the_leader_is_lost()
    {
        using var certificates = new TestCertificates("a", "b", "c");
        using var folder = new TemporaryFolder();
        var (library, source) = (folder.File("slowdisk.so"), $"{Repository.Root}/specs/RecoverKV.Chaos/slowdisk.c");
        Assert.Equal((0, ""), await Programs.RunAsync(new("cc", ["-shared", "-fPIC", "-o", library, source])));
        var cluster = new MonitoredCluster
        {
            Certificates = certificates,
            Settings = "durability = full, quota.memory = 16MiB",
            Prepare = node => (node.Environment["LD_PRELOAD"], node.Environment["RECOVERKV_SLOW_DISK"]) =
                (library, folder.File(node.Name)),
        };
        try
        {
            await cluster.InitializeAsync();
            await using var prometheus = new Prometheus(cluster.EtcdPorts, certificates);
            await Etcd.Migration.SourceEtcd.EtcdctlAsync(
                $"https://127.0.0.1:{cluster.EtcdPorts[0]}", "put", "k", "v", "--cacert", certificates.Own.Authority,
                "--cert", certificates.Own.Certificate("client"), "--key", certificates.Own.Key("client"),
                "--command-timeout=30s");
            foreach (var query in Healthy) await prometheus.UntilAsync(query);
            await AssertFaultsAsync(cluster, prometheus, folder.File("a"));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private static async Task AssertFaultsAsync(MonitoredCluster cluster, Prometheus prometheus, string syncDelay)
    {
        await using var client = await cluster.ConnectAsync();
        await File.WriteAllTextAsync(syncDelay, "700");
        await client.PutAsync("k", "slow");
        await prometheus.UntilAsync(SlowDisk);
        File.Delete(syncDelay);

        // These are 96% of the quota, so the alert fires while writes still succeed.
        for (var i = 0; i < 161; i++) await client.PutAsync($"k{i}", new string('v', 100_000));
        await prometheus.UntilAsync(NearlyFull);

        foreach (var node in cluster.Nodes[1..]) await node.KillAsync();
        await prometheus.UntilAsync(NoLeader);
        await prometheus.UntilAsync(PeerDown);
    }
}

using System.Diagnostics;
using Grpc.Core;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Etcd.Metrics;

/// <summary>A replica's measurements, under the names that etcd's dashboards and alerts query. Thread-safe.</summary>
/// <param name="node">The replica.</param>
/// <param name="methods">The methods of its port.</param>
internal sealed class EtcdMetrics(NodeStore node, IReadOnlyList<EtcdMethod> methods)
{
    /// <summary>The gRPC messages of clients.</summary>
    public ByteCounts Traffic { get; } = new();

    public async Task<string> CollectAsync()
    {
        var text = new MetricsText();
        AddProcess(text);
        AddCalls(text);
        // A spare is no member, and does not lack a leader.
        if (node.IsOutside && node.Settings.Pool.IsSpare) return text.ToString();
        AddReplica(text, node.IsRunning ? await node.Gateway.StatusAsync() : null);
        if (node.View is { } view) AddMembers(text, view);
        return text.ToString();
    }

    private static string LabelsOf(EtcdMethod method)
    {
        var name = method.Name.Split('/');
        var type = name[1] switch
        {
            "Watch" or "LeaseKeepAlive" => "bidi_stream",
            "RangeStream" or "Snapshot" or "Observe" => "server_stream",
            _ => "unary",
        };
        return $"grpc_method=\"{name[1]}\",grpc_service=\"{name[0]}\",grpc_type=\"{type}\"";
    }

    // A method that is in use has every code, so that its first failure shows as an increase.
    private static IEnumerable<(string, long)> Handled(EtcdMethod method) =>
        (method.Calls.Started > 0 ? Enum.GetValues<StatusCode>() : [StatusCode.OK]).Select(code => (
            $"grpc_code=\"{(code == StatusCode.Cancelled ? "Canceled" : code)}\",{LabelsOf(method)}",
            method.Calls.Handled(code)));

    private long Started(string method) =>
        methods.Single(one => one.Name == $"etcdserverpb.{method}").Calls.Started;

    private void AddProcess(MetricsText text)
    {
        using var process = Process.GetCurrentProcess();
        text.Gauge("process_resident_memory_bytes", Environment.WorkingSet);
        text.Counter("process_cpu_seconds_total", Environment.CpuUsage.TotalTime.TotalSeconds);
        text.Counter("process_allocated_bytes_total", GC.GetTotalAllocatedBytes());
        text.Gauge("process_start_time_seconds", new DateTimeOffset(process.StartTime).ToUnixTimeSeconds());
        text.Gauge("process_open_fds", process.HandleCount);
        text.Gauge("process_max_fds", FileDescriptorBudget.OfProcess.Limit);
        text.Info("etcd_server_version", "server_version", node.Settings.Etcd.Version.ToString());
        text.Info("etcd_cluster_version", "cluster_version", node.Settings.Etcd.Version.ToString(2));
    }

    private void AddCalls(MetricsText text)
    {
        text.Counter("etcd_mvcc_range_total", Started("KV/Range") + Started("KV/RangeStream"));
        text.Counter("etcd_mvcc_txn_total", Started("KV/Txn"));
        text.Gauge(
            "etcd_debugging_mvcc_watch_stream_total",
            methods.Single(method => method.Kind == RequestKind.Watch).Calls.InFlight);
        text.Counters("grpc_server_started_total", methods.Select(method => (LabelsOf(method), method.Calls.Started)));
        text.Counters("grpc_server_handled_total", methods.SelectMany(Handled));
        // Waiting for a lock is not slowness.
        var timed = methods.Where(method => method is { Calls.Started: > 0, Kind: not RequestKind.Lock });
        text.Histograms("grpc_server_handling_seconds", timed.Select(one => (LabelsOf(one), one.Calls.Durations)));
        text.Counter("etcd_network_client_grpc_received_bytes_total", Traffic.Received);
        text.Counter("etcd_network_client_grpc_sent_bytes_total", Traffic.Sent);
    }

    private void AddReplica(MetricsText text, NodeStatus? status)
    {
        var writes = Enum.GetValues<Front>().Select(front => node.Metrics.Requests(front, RequestKind.Write));
        text.Gauge("etcd_server_has_leader", status?.Sequencer is not null);
        text.Gauge("etcd_server_is_leader", status is { IsSequencer: true });
        text.Counter("etcd_server_leader_changes_seen_total", node.Metrics.SequencerChanges);
        text.Counter("etcd_server_proposals_failed_total", writes.Sum(one => one.CountOf(RequestResult.Unavailable)));
        text.Gauge(
            "etcd_server_proposals_pending",
            methods.Where(method => method.Kind == RequestKind.Write).Sum(method => method.Calls.InFlight));
        // etcd_disk_backend_commit_duration_seconds is left out, because no write waits for a checkpoint.
        text.Histograms("etcd_disk_wal_fsync_duration_seconds", ("", node.Metrics.JournalSyncs));
        text.Counter("etcd_mvcc_put_total", node.Progress?.Changes.Puts ?? 0);
        text.Counter("etcd_mvcc_delete_total", node.Progress?.Changes.Deletes ?? 0);
        if (status?.Figures is not { } figures) return;
        text.Gauge("etcd_server_proposals_committed_total", status.CommittedUid);
        text.Gauge("etcd_server_proposals_applied_total", status.AppliedUid);
        text.Gauge("etcd_server_quota_backend_bytes", figures.MemoryQuota);
        text.Gauge("etcd_mvcc_db_total_size_in_bytes", figures.MemoryBytes);
        text.Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", figures.MemoryBytes);
        text.Gauge("etcd_debugging_mvcc_keys_total", status.Keys);
        text.Gauge("etcd_debugging_mvcc_current_revision", status.Revision);
        text.Gauge("etcd_debugging_mvcc_watcher_total", figures.Watches);
    }

    private void AddMembers(MetricsText text, ClusterView view)
    {
        if (view.AllNodes.FirstOrDefault(one => one.Node == node.Settings.Self.Node.Name) is { } self)
        {
            text.Info("etcd_server_id", "server_id", $"{Backend.MemberId(self):x}");
            text.Gauge("etcd_server_is_learner", view.Learners.Contains(self));
        }

        text.Counters("etcd_network_peer_sent_bytes_total", Each("To", peer => peer.Traffic.Sent));
        text.Counters("etcd_network_peer_sent_messages_total", Each("To", peer => peer.Traffic.SentMessages));
        text.Counters("etcd_network_peer_received_bytes_total", Each("From", peer => peer.Traffic.Received));
        text.Counters("etcd_network_peer_sent_failures_total", Each("To", peer => peer.Failures));
        text.Histograms("etcd_network_peer_round_trip_time_seconds", Each("To", peer => peer.SampleRoundTrip()));

        IEnumerable<(string, T)> Each<T>(string label, Func<PeerMetrics, T> read) => view.AllNodes
            .Where(peer => peer.Node != node.Settings.Self.Node.Name)
            .Select(peer => ($"{label}=\"{Backend.MemberId(peer):x}\"", read(node.Metrics.Peer(peer.Node))));
    }
}

# Unit tests of alerts.yaml: promtool test rules alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30s

tests:
  - name: an idle cluster raises nothing
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x30
      - series: recoverkv_mode{job="recoverkv", instance="a", mode="alive"}
        values: 1x30
      - series: recoverkv_mode{job="recoverkv", instance="a", mode="zombie"}
        values: 0x30
      - series: recoverkv_has_sequencer{job="recoverkv", instance="a"}
        values: 1x30
      - series: recoverkv_member_lag_writes{job="recoverkv", instance="a", member="b"}
        values: 0x30
      - series: recoverkv_sequencer_changes_total{job="recoverkv", instance="a"}
        values: 1x30
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="ok"}
        values: 0x30
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="unavailable"}
        values: 0x30
      - series: recoverkv_journal_sync_duration_seconds_bucket{job="recoverkv", instance="a", le="1"}
        values: 0x30
      - series: recoverkv_journal_sync_duration_seconds_bucket{job="recoverkv", instance="a", le="+Inf"}
        values: 3x30
      - series: recoverkv_full{job="recoverkv", instance="a"}
        values: 0x30
      - series: up{job="another-program", instance="x"}
        values: 0x30
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: one node goes down, and then all
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1 0x10
      - series: up{job="recoverkv", instance="b"}
        values: 1x5 0x5
      - series: recoverkv_mode{job="recoverkv", instance="b", mode="alive"}
        values: 1x5 stale
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeDown"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeDown"}', value: 2 }
          - { labels: '{alertname="RecoverKVNoQuorum"}', value: 1 }

  - name: a pod has no address for a minute, then for long, and then no pod has one
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x20 stale
      - series: recoverkv_members{job="recoverkv", instance="a"}
        values: 3x20 stale
      - series: recoverkv_standing{job="recoverkv", instance="a", standing="member"}
        values: 1x20 stale
      - series: up{job="recoverkv", instance="b"}
        values: 1x20 stale
      - series: up{job="recoverkv", instance="c"}
        values: 1 1 stale 1x6 stale
      # It neither stands in for the missing member, nor does its view count.
      - series: up{job="recoverkv", instance="removed"}
        values: 1x20 stale
      - series: recoverkv_members{job="recoverkv", instance="removed"}
        values: 5x20 stale
      - series: recoverkv_standing{job="recoverkv", instance="removed", standing="member"}
        values: 0x20 stale
      - series: up{job="another-recoverkv", instance="x"}
        values: 1x30
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[9m])
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeMissing", job="recoverkv"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 24m
        exp_samples:
          - { labels: '{alertname="RecoverKVNoTargets", job="recoverkv"}', value: 1 }

  - name: no pod has ever had an address
    interval: 1m
    input_series:
      - series: up{job="another-program", instance="x"}
        values: 1x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="RecoverKVNoTargets"}', value: 1 }

  - name: learners, spares and removed nodes raise none of the alerts for members
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x70
      - series: recoverkv_is_sequencer{job="recoverkv", instance="a"}
        values: 1x70
      - series: recoverkv_learners{job="recoverkv", instance="a"}
        values: 1x70
      - series: recoverkv_observers{job="recoverkv", instance="a"}
        values: 0x70
      - series: up{job="recoverkv", instance="learner"}
        values: 1 0x70
      - series: recoverkv_standing{job="recoverkv", instance="learner", standing="member"}
        values: 0 stale
      - series: recoverkv_standing{job="recoverkv", instance="spare", standing="member"}
        values: 0x70
      - series: recoverkv_mode{job="recoverkv", instance="spare", mode="zombie"}
        values: 1x70
      - series: recoverkv_has_sequencer{job="recoverkv", instance="spare"}
        values: 0x70
      - series: up{job="recoverkv", instance="promoted"}
        values: 1x40 0x30
      - series: recoverkv_standing{job="recoverkv", instance="promoted", standing="member"}
        values: 0x35 1x4 stale
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeDown"}', value: 1 }
          - { labels: '{alertname="RecoverKVLearnerNotPromoted"}', value: 1 }

  - name: an observer and a member that serves from outside the in-sync set raise nothing, until that member stops
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x85
      - series: recoverkv_is_sequencer{job="recoverkv", instance="a"}
        values: 1x90
      - series: recoverkv_learners{job="recoverkv", instance="a"}
        values: 1x90
      - series: recoverkv_observers{job="recoverkv", instance="a"}
        values: 1x90
      - series: recoverkv_member_lag_writes{job="recoverkv", instance="a", member="node3"}
        values: 20000x90
      - series: recoverkv_node_info{job="recoverkv", instance="far", node="node3"}
        values: 1x90
      - series: recoverkv_mode{job="recoverkv", instance="far", mode="zombie"}
        values: 1x90
      - series: recoverkv_serving{job="recoverkv", instance="far"}
        values: 1x70 0x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeOutOfSync"}', value: 1 }
          - { labels: '{alertname="RecoverKVMemberLagging"}', value: 1 }

  - name: a node that is left alone has no quorum
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x4
      - series: recoverkv_mode{job="recoverkv", instance="a", mode="alive"}
        values: 1 0x10
      - series: recoverkv_has_sequencer{job="recoverkv", instance="a"}
        values: 1 0x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="RecoverKVNoQuorum"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="RecoverKVNoQuorum"}', value: 1 }
          - { labels: '{alertname="RecoverKVNoSequencer"}', value: 1 }

  - name: a node may catch up for ten minutes
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x11
      - series: recoverkv_mode{job="recoverkv", instance="a", mode="zombie"}
        values: 1x15
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeOutOfSync"}', value: 1 }

  - name: only a lag that is large and does not shrink counts
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x10
      - series: recoverkv_member_lag_writes{job="recoverkv", instance="a", member="growing"}
        values: 20000+100x15
      - series: recoverkv_member_lag_writes{job="recoverkv", instance="a", member="shrinking"}
        values: 90000-1000x15
      - series: recoverkv_member_lag_writes{job="recoverkv", instance="a", member="small"}
        values: 0+10x15
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RecoverKVMemberLagging"}', value: 1 }

  - name: a rolling restart is not frequent, a change every minute is
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x46
      - series: recoverkv_sequencer_changes_total{job="recoverkv", instance="a"}
        values: 0x10 1+1x4 5x20 6+1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 46m
        exp_samples:
          - { labels: '{alertname="RecoverKVFrequentSequencerChanges"}', value: 1 }

  - name: failures count, and mistakes of clients do not
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x15
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="ok"}
        values: 0+90x30
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="unavailable"}
        values: 0+10x30
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="redirected"}
        values: 0+900x30
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="read", result="rejected"}
        values: 0+50x30
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RecoverKVRequestsFailing"}', value: 1 }

  - name: a short outage does not count as failing requests
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x12
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="ok"}
        values: 0+90x30
      - series: recoverkv_requests_total{job="recoverkv", front="etcd", kind="write", result="unavailable"}
        values: 0 0 500x28
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []

  - name: slow writes count, and waiting for a lock does not
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x15
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="write", le="0.5"}
        values: 0+95x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="write", le="1"}
        values: 0+100x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="write", le="+Inf"}
        values: 0+100x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="lock", le="0.5"}
        values: 0+50x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="lock", le="1"}
        values: 0+100x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="lock", le="+Inf"}
        values: 0+100x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="read", le="0.5"}
        values: 0+100x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="read", le="1"}
        values: 0+100x30
      - series: recoverkv_request_duration_seconds_bucket{job="recoverkv", instance="a", kind="read", le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RecoverKVRequestsSlow"}', value: 1 }

  - name: a slow disk
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x15
      - series: recoverkv_journal_sync_duration_seconds_bucket{job="recoverkv", instance="a", le="0.25"}
        values: 0+95x30
      - series: recoverkv_journal_sync_duration_seconds_bucket{job="recoverkv", instance="a", le="0.5"}
        values: 0+100x30
      - series: recoverkv_journal_sync_duration_seconds_bucket{job="recoverkv", instance="a", le="+Inf"}
        values: 0+100x30
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RecoverKVJournalSyncSlow"}', value: 1 }

  - name: a disk hangs
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x15
      - series: recoverkv_journal_wait_seconds{job="recoverkv", instance="a"}
        values: 2x5 30+60x9
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="RecoverKVDiskHung"}', value: 1 }

  - name: the quotas fill up
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x40
      - series: recoverkv_memory_used_bytes{job="recoverkv", instance="a"}
        values: 70x10 90x30
      - series: recoverkv_memory_quota_bytes{job="recoverkv", instance="a"}
        values: 100x40
      - series: recoverkv_disk_used_bytes{job="recoverkv", instance="a"}
        values: 70x20 90x20
      - series: recoverkv_disk_quota_bytes{job="recoverkv", instance="a"}
        values: 100x40
      - series: recoverkv_full{job="recoverkv", instance="a"}
        values: 0x35 1x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="RecoverKVMemoryNearlyFull"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="RecoverKVMemoryNearlyFull"}', value: 1 }
          - { labels: '{alertname="RecoverKVDiskNearlyFull"}', value: 1 }
          - { labels: '{alertname="RecoverKVFull"}', value: 1 }

  - name: a member's link is too slow, also between two attempts
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x20
      - series: recoverkv_space_slow_member_link_bytes_per_second{job="recoverkv", instance="a", space="default", member="n3"}
        values: 1000000x3 stale _ _ 1000000x3 stale
      - series: recoverkv_space_slow_member_writes_bytes_per_second{job="recoverkv", instance="a", space="default", member="n3"}
        values: 10000000x3 stale _ _ 10000000x3 stale
    promql_expr_test:
      - expr: count by (member) (ALERTS{alertname="RecoverKVMemberLinkTooSlow", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{member="n3"}', value: 1 }]
    alert_rule_test:
      - alertname: RecoverKVMemberLinkTooSlow
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: recoverkv, instance: a, space: default, member: n3, severity: warning }
            exp_annotations:
              summary: "n3 cannot catch up in the space default: its link carries 1MB/s, and clients write 10MB/s."
              action: Give the member a faster link, or reduce the write load until it has caught up.
              runbook: docs/operate/recovery.md#a-member-has-a-slow-link
      - alertname: RecoverKVMemberLinkTooSlow
        eval_time: 18m

  - name: data and buffers together fill the heap
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x20
      - series: recoverkv_heap_used_bytes{job="recoverkv", instance="a", part="data"}
        values: 60x20
      - series: recoverkv_heap_used_bytes{job="recoverkv", instance="a", part="buffers"}
        values: 10x10 35x10
      - series: recoverkv_heap_limit_bytes{job="recoverkv", instance="a"}
        values: 100x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="RecoverKVHeapNearlyFull"}', value: 1 }

  - name: a certificate expires in 14 days and 5 minutes
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x6
      - series: recoverkv_certificate_expiry_timestamp_seconds{job="recoverkv", instance="a"}
        values: 1209900x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="RecoverKVCertificateExpiring"}', value: 1 }

  - name: the last complete scan becomes a day old in minute 5
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x6
      - series: recoverkv_scan_age_seconds{job="recoverkv", instance="a"}
        values: 86130+60x6
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="RecoverKVScanOverdue"}', value: 1 }

  - name: the bucket is down from minute 10 to minute 30, and the archive has a hole afterwards
    interval: 1m
    input_series:
      - series: up{job="recoverkv", instance="a"}
        values: 1x40
      - series: recoverkv_archive_enabled{job="recoverkv", instance="a"}
        values: 1x40
      - series: recoverkv_archive_age_seconds{job="recoverkv", instance="a"}
        values: 1x9 60+60x19 1x10
      - series: recoverkv_archive_failing{job="recoverkv", instance="a"}
        values: 0x9 1x19 0x10
      - series: recoverkv_archive_holes{job="recoverkv", instance="a"}
        values: 0x29 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - { labels: '{alertname="RecoverKVArchiveStale"}', value: 1 }
          - { labels: '{alertname="RecoverKVArchiveFailing"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="RecoverKVArchiveHole"}', value: 1 }

  - name: each key space has its own alerts
    interval: 1m
    input_series:
      - series: recoverkv_archive_enabled{job="recoverkv", instance="a"}
        values: 1x20
      - series: recoverkv_space_serving{job="recoverkv", instance="a", space="down"}
        values: 0x20
      - series: recoverkv_space_serving{job="recoverkv", instance="a", space="well"}
        values: 1x20
      - series: recoverkv_space_sequencer{job="recoverkv", instance="a", space="well"}
        values: 1x20
      - series: recoverkv_space_archive_age_seconds{job="recoverkv", instance="a", space="well"}
        values: 1x20
      - series: recoverkv_space_used_bytes{job="recoverkv", instance="a", space="well"}
        values: 70x20
      - series: recoverkv_space_quota_bytes{job="recoverkv", instance="a", space="well"}
        values: 100x20
      - series: recoverkv_space_used_bytes{job="recoverkv", instance="a", space="full"}
        values: 90x20
      - series: recoverkv_space_quota_bytes{job="recoverkv", instance="a", space="full"}
        values: 100x20
      - series: recoverkv_space_sequencer{job="recoverkv", instance="a", space="stale"}
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname, space) (ALERTS{alertstate="firing", space!=""})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname, space) (ALERTS{alertstate="firing", space!=""})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="RecoverKVSpaceUnavailable", space="down"}', value: 1 }
          - { labels: '{alertname="RecoverKVSpaceReplicaDown", space="down"}', value: 1 }
          - { labels: '{alertname="RecoverKVSpaceNearQuota", space="full"}', value: 1 }
          - { labels: '{alertname="RecoverKVSpaceArchiveStale", space="stale"}', value: 1 }

  - name: alerts about spaces on dead nodes outlast a change of the controller, and skip the default space
    interval: 30s
    input_series:
      - series: recoverkv_archive_enabled{job="recoverkv", instance="a"}
        values: 1x40
      - series: recoverkv_space_serving{job="recoverkv", instance="a", space="default"}
        values: 0x40
      - series: recoverkv_space_sequencer{job="recoverkv", instance="a", space="default"}
        values: 1x40
      - series: recoverkv_space_used_bytes{job="recoverkv", instance="a", space="default"}
        values: 90x40
      - series: recoverkv_space_quota_bytes{job="recoverkv", instance="a", space="default"}
        values: 100x40
      - series: recoverkv_space_available{job="recoverkv", instance="a", space="dead"}
        values: 0x32 stale
      - series: recoverkv_space_available{job="recoverkv", instance="b", space="dead"}
        values: _x35 0x5
      - series: recoverkv_space_replicas_missing{job="recoverkv", instance="a", space="dead"}
        values: 3x32 stale
      - series: recoverkv_space_replicas_missing{job="recoverkv", instance="b", space="dead"}
        values: _x35 3x5
      - series: recoverkv_space_available{job="recoverkv", instance="a", space="short"}
        values: 1x32 stale
      - series: recoverkv_space_available{job="recoverkv", instance="b", space="short"}
        values: _x35 1x5
      - series: recoverkv_space_replicas_missing{job="recoverkv", instance="a", space="short"}
        values: 1x32 stale
      - series: recoverkv_space_replicas_missing{job="recoverkv", instance="b", space="short"}
        values: _x35 1x5
      - series: recoverkv_space_orphaned{job="recoverkv", instance="a", space="lost"}
        values: 1x32 stale
      - series: recoverkv_space_orphaned{job="recoverkv", instance="b", space="lost"}
        values: _x35 1x5
    promql_expr_test:
      - expr: sum by (alertname, space) (count_over_time(ALERTS{alertstate="firing", space!=""}[290s]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RecoverKVSpaceUnavailable", space="dead"}', value: 10 }
          - { labels: '{alertname="RecoverKVSpaceDegraded", space="short"}', value: 10 }
          - { labels: '{alertname="RecoverKVSpaceOrphaned", space="lost"}', value: 10 }

  - name: the real use of a node raises an alert, which ends when the use falls
    interval: 1m
    input_series:
      - series: recoverkv_node_memory_used_bytes{job="recoverkv", instance="a"}
        values: 81x7 79x3
      - series: recoverkv_node_memory_limit_bytes{job="recoverkv", instance="a"}
        values: 100x11
      - series: recoverkv_node_disk_used_bytes{job="recoverkv", instance="b"}
        values: 81x7 79x3
      - series: recoverkv_node_disk_limit_bytes{job="recoverkv", instance="b"}
        values: 100x11
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname=~".*Short"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="RecoverKVNodeMemoryShort", instance="a"}', value: 1 }
          - { labels: '{alertname="RecoverKVNodeDiskShort", instance="b"}', value: 1 }
      - expr: ALERTS{alertname=~".*Short"}
        eval_time: 10m
        exp_samples: []

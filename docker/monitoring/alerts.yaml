# Prometheus alert rules for RecoverKV. They expect one job for each cluster, with "recoverkv" in its name.
# `runbook` is a page of RecoverKV's manual. After a change, run `promtool test rules alerts.test.yaml`.
groups:
  - name: recoverkv-availability
    rules:
      # The cluster does not depend on learners, spares and removed nodes. A node that is down reports no standing, so
      # its last one counts.
      - alert: RecoverKVNodeDown
        expr: >-
          up{job=~".*recoverkv.*"} == 0
          unless on (job, instance) last_over_time(recoverkv_standing{standing="member"}[7d]) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          action: Start the node, or fix the network. If `recoverkv status` shows it ALIVE, check its HTTP port.
          runbook: docs/operate/recovery.md#symptoms-and-actions

      # Service discovery has no target for a pod without an address, so its `up` is absent and not 0. A removed node
      # may report an old number of members.
      - alert: RecoverKVNodeMissing
        expr: >-
          max by (job) (recoverkv_members and on (job, instance) recoverkv_standing{standing="member"} == 1)
          - count by (job) (up{job=~".*recoverkv.*"}
            unless on (job, instance) last_over_time(recoverkv_standing{standing="member"}[7d]) == 0) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus has no target for {{ $value }} of the members of {{ $labels.job }}."
          action: Find the member with `recoverkv status`. Get its pod scheduled, or add it to the scrape targets.
          runbook: docs/operate/kubernetes.md#monitor

      # The first part names a cluster that has vanished. The second covers one that has never had a target.
      - alert: RecoverKVNoTargets
        expr: >-
          group by (job) (last_over_time(up{job=~".*recoverkv.*"}[7d])) unless on (job) up{job=~".*recoverkv.*"}
          or absent_over_time(up{job=~".*recoverkv.*"}[7d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Prometheus has no target for any node of {{ or $labels.job "RecoverKV" }}.
          action: Get the pods scheduled, or fix service discovery. Silence the alert if the cluster was uninstalled.
          runbook: docs/operate/kubernetes.md#monitor

      # A node is ALIVE only while a majority follows its sequencer. The second part covers a cluster that is all down.
      - alert: RecoverKVNoQuorum
        expr: >-
          max by (job) (recoverkv_mode{mode="alive"}) == 0
          or max by (job) (up{job=~".*recoverkv.*"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} is ALIVE, so writes and linearizable reads fail.
          action: Bring back a majority of the nodes. `recoverkv status` and /readyz give each node's reason.
          runbook: docs/operate/recovery.md#symptoms-and-actions

      - alert: RecoverKVNoSequencer
        expr: recoverkv_has_sequencer == 0 unless on (job, instance) recoverkv_standing{standing="member"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} knows no sequencer."
          action: Read the reason at the node's /readyz. Restore its network path to the other nodes, or start them.
          runbook: docs/operate/recovery.md#symptoms-and-actions

      # A member that serves from outside the in-sync set is healthy.
      - alert: RecoverKVNodeOutOfSync
        expr: >-
          recoverkv_mode{mode="zombie"} == 1
          unless on (job, instance) recoverkv_standing{standing="member"} == 0
          unless on (job, instance) recoverkv_serving == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not in sync and does not serve."
          action: Wait if its gap shrinks or its transfer advances. Otherwise fix the cause that its /readyz names.
          runbook: docs/operate/recovery.md#symptoms-and-actions

      - alert: RecoverKVMemberLagging
        expr: >-
          recoverkv_member_lag_writes > 10000 and deriv(recoverkv_member_lag_writes[5m]) >= 0
          unless on (job, member) label_replace(
            recoverkv_node_info and on (job, instance) recoverkv_serving == 1, "member", "$1", "node", "(.*)")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} lacks {{ $value | humanize }} writes and is not catching up."
          action: Start the member if it is down. Otherwise check its disk, CPU and network, or reduce the write load.
          runbook: docs/operate/recovery.md#symptoms-and-actions

      # The metrics are absent while another attempt begins.
      - alert: RecoverKVMemberLinkTooSlow
        expr: last_over_time(recoverkv_space_slow_member_link_bytes_per_second[5m])
        for: 6m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.member }} cannot catch up in the space {{ $labels.space }}: its link carries
            {{ $value | humanize }}B/s, and clients write
            {{ with printf "last_over_time(recoverkv_space_slow_member_writes_bytes_per_second{instance=%q, space=%q, member=%q}[5m])"
            $labels.instance $labels.space $labels.member | query }}{{ . | first | value | humanize }}{{ end }}B/s.
          action: Give the member a faster link, or reduce the write load until it has caught up.
          runbook: docs/operate/recovery.md#a-member-has-a-slow-link

      # The learners include the observers.
      - alert: RecoverKVLearnerNotPromoted
        expr: >-
          max by (job) ((recoverkv_learners - recoverkv_observers)
            and on (job, instance) recoverkv_is_sequencer == 1) > 0
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has had a learner for an hour."
          action: Find it with `recoverkv status`. Start it, correct its address or remove it, unless it makes progress.
          runbook: docs/operate/monitoring.md#monitor-the-cluster

      # A rolling restart of five nodes stays below this threshold.
      - alert: RecoverKVFrequentSequencerChanges
        expr: max by (job) (increase(recoverkv_sequencer_changes_total[15m])) > 6
        labels: { severity: warning }
        annotations:
          summary: The sequencer of {{ $labels.job }} has changed more than 6 times in 15 minutes.
          action: Look for restarts, packet loss, starved CPUs and slow disks. If pauses are expected, raise `lease`.
          runbook: docs/reference/configuration.md#failure-detection-and-elections

  - name: recoverkv-requests
    rules:
      # Rejected and canceled requests are the client's doing, and redirects are routine.
      - alert: RecoverKVRequestsFailing
        expr: >-
          sum by (job, front, kind) (rate(recoverkv_requests_total{result=~"busy|full|unavailable"}[5m]))
          / sum by (job, front, kind) (rate(recoverkv_requests_total{result!="redirected"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.front }} {{ $labels.kind }} requests fail."
          action: Check their result. Reduce the load if busy, free space if full, or restore the quorum.
          runbook: docs/reference/limits.md#load-on-one-node

      - alert: RecoverKVRequestsSlow
        expr: >-
          histogram_quantile(0.99,
            sum by (job, kind, le) (rate(recoverkv_request_duration_seconds_bucket{kind=~"read|write"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 1% of {{ $labels.kind }} requests take more than 500 ms.
          action: Compare the journal sync time, CPU and GC pauses of the nodes. Writes wait for the in-sync ones.
          runbook: docs/operate/latency.md

  - name: recoverkv-resources
    rules:
      - alert: RecoverKVJournalSyncSlow
        expr: histogram_quantile(0.99, rate(recoverkv_journal_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 1% of the journal syncs of {{ $labels.instance }} take more than 250 ms.
          action: Move other I/O off the node's disk, or give it a faster one. It delays writes while it is in-sync.
          runbook: docs/operate/latency.md

      # A sync that never ends is in no histogram.
      - alert: RecoverKVDiskHung
        expr: recoverkv_journal_wait_seconds > 10
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} has not completed a sync for {{ $value | humanizeDuration }}.
          action: Check the node's volume and its kernel log. The others go on without it while they are a majority.
          runbook: docs/operate/deploy.md#requirements

      - alert: RecoverKVMemoryNearlyFull
        expr: recoverkv_memory_used_bytes / recoverkv_memory_quota_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory quota."
          action: Delete keys, or add memory and raise `quota.memory`, one node at a time.
          runbook: docs/operate/capacity.md#quotas

      - alert: RecoverKVHeapNearlyFull
        expr: sum without (part) (recoverkv_heap_used_bytes) / recoverkv_heap_limit_bytes > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the heap in its memory account."
          action: See with `recoverkv status NODE` what holds it. Delete data, or raise `memory-limit`.
          runbook: docs/reference/limits.md#memory

      - alert: RecoverKVDiskNearlyFull
        expr: recoverkv_disk_used_bytes / recoverkv_disk_quota_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its disk quota."
          action: Free space on the volume, remove quarantined data, delete keys, or raise `quota.disk`.
          runbook: docs/operate/capacity.md#disk-usage

      # A disk that is full of journal is free again after the next checkpoint.
      - alert: RecoverKVFull
        expr: recoverkv_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is full, so writes that add data fail."
          action: Delete keys, free disk space or raise the quota. `recoverkv status` says which quota is used up.
          runbook: docs/operate/capacity.md#quotas

      - alert: RecoverKVScanOverdue
        expr: recoverkv_scan_age_seconds > 86400
        labels: { severity: warning }
        annotations:
          summary: No scan has found the files of {{ $labels.instance }} intact for a day.
          action: Look in the node's log for damage that it cannot repair, and check its disk.
          runbook: docs/operate/recovery.md#the-scan-for-damage

      - alert: RecoverKVCertificateExpiring
        expr: recoverkv_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} has less than 14 days left.
          action: Replace the certificate and key files. The node loads them without a restart.
          runbook: docs/operate/security.md#rotate-certificates

  - name: recoverkv-archive
    rules:
      # Only the sequencer reports an age, so this also covers a sequencer that lacks the setting.
      - alert: RecoverKVArchiveStale
        expr: >-
          max by (job) (recoverkv_archive_enabled) == 1
          unless on (job) recoverkv_archive_age_seconds < 60
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The archive of {{ $labels.job }} lacks recent writes.
          action: Read the cause in `recoverkv status`. Fix the bucket, the credentials or the sequencer's settings.
          runbook: docs/operate/backup.md#watch-the-archive

      - alert: RecoverKVArchiveFailing
        expr: max by (job) (recoverkv_archive_failing) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Uploads to the archive of {{ $labels.job }}, or deletions from it, keep failing.
          action: Read the cause in `recoverkv status`. Check the bucket's permissions and its free space.
          runbook: docs/operate/backup.md#watch-the-archive

      - alert: RecoverKVArchiveHole
        expr: recoverkv_archive_holes > min_over_time(recoverkv_archive_holes[1h])
        labels: { severity: warning }
        annotations:
          summary: Some past points of {{ $labels.job }} cannot be restored.
          action: Find them with `recoverkv archive list`. Raise `log.keep` to outlast longer outages of the bucket.
          runbook: docs/operate/backup.md#when-the-bucket-fails

  # The rules above cover the default space. Only its sequencer reports the availability, the missing replicas and the
  # orphans of the others, so their last values bridge an election.
  - name: recoverkv-spaces
    rules:
      - alert: RecoverKVSpaceUnavailable
        expr: >-
          max by (job, space) (recoverkv_space_serving{space!="default"}) == 0
          or max by (job, space) (last_over_time(recoverkv_space_available[90s])) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The key space {{ $labels.space }} of {{ $labels.job }} has no replica that serves.
          action: Start its nodes, or read the cause in their logs.
          runbook: docs/operate/monitoring.md#key-spaces

      - alert: RecoverKVSpaceOrphaned
        expr: min by (job, space) (last_over_time(recoverkv_space_orphaned[90s])) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The key space {{ $labels.space }} of {{ $labels.job }} has replicas that the catalogue does not list.
          action: Find them with `recoverkv space list`, and adopt them with `recoverkv pool adopt`.
          runbook: docs/operate/monitoring.md#key-spaces

      - alert: RecoverKVSpaceDegraded
        expr: >-
          min by (job, space) (last_over_time(recoverkv_space_replicas_missing[90s])) > 0
          and max by (job, space) (max_over_time(recoverkv_space_available[90s])) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The key space {{ $labels.space }} of {{ $labels.job }} lacks {{ $value }} of its replicas.
          action: Find their nodes with `recoverkv space show`. Start them, or move the replicas.
          runbook: docs/operate/monitoring.md#key-spaces

      - alert: RecoverKVSpaceReplicaDown
        expr: recoverkv_space_serving{space!="default"} == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The key space {{ $labels.space }} of {{ $labels.job }} has a replica that does not serve.
          action: Read the cause in the node's log.
          runbook: docs/operate/monitoring.md#key-spaces

      - alert: RecoverKVSpaceNearQuota
        expr: max by (job, space) (recoverkv_space_used_bytes{space!="default"} / recoverkv_space_quota_bytes) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The key space {{ $labels.space }} of {{ $labels.job }} uses over 80% of its quota.
          action: Delete keys, or raise its quota.
          runbook: docs/operate/monitoring.md#key-spaces

      - alert: RecoverKVSpaceArchiveStale
        expr: >-
          max by (job, space) (recoverkv_space_sequencer{space!="default"}) == 1
          and on (job) recoverkv_archive_enabled == 1
          unless on (job, space) recoverkv_space_archive_age_seconds < 60
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The key space {{ $labels.space }} of {{ $labels.job }} has no restorable point in the last minute.
          action: Read the cause in `recoverkv status --space NAME`.
          runbook: docs/operate/backup.md#watch-the-archive

      - alert: RecoverKVNodeMemoryShort
        expr: recoverkv_node_memory_used_bytes / recoverkv_node_memory_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The key spaces on {{ $labels.instance }} use over 80% of the memory that it has for them.
          action: Delete data, or move a space to another node.
          runbook: docs/operate/capacity.md#overbooking

      - alert: RecoverKVNodeDiskShort
        expr: recoverkv_node_disk_used_bytes / recoverkv_node_disk_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The key spaces on {{ $labels.instance }} use over 80% of the disk that it has for them.
          action: Delete data, or move a space to another node.
          runbook: docs/operate/capacity.md#overbooking

# Alerts for groups and for partitioned clusters. Severity `page` needs attention now; `ticket` can
# wait until the next working day. Each group or cluster is one job whose name starts with "kvnode".
groups:
  - name: kvnode
    rules:
      # A first installation is in progress: not every node has been started yet. This suppresses
      # alerts about the missing nodes for one hour from the first scrape. In a partitioned cluster,
      # a missing worker that the controller does not report as down has never registered.
      - record: job:kvnode_installing
        expr: |
          group by (job) (
              kvnode_possible_losses_pending > 0
            or min by (job) (kvnode_blank) == 1
            or kvnode_workers{status="down"} == 0
          )
          and on (job) max_over_time(up[1h]) == 0
          unless on (job) last_over_time(process_start_time_seconds[1d] offset 1h)

      # The first part covers a group that has been created, the second a cluster that is all down.
      - alert: KvnodeNobodyLeads
        expr: |
          (group by (job) (max_over_time(kvnode_members[1d]) > 0) unless on (job) kvnode_leader == 1)
          or (max by (job) (up) == 0 and on (job) last_over_time(kvnode_leader[1d]))
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.job }} has no leader and cannot accept writes."
          action: Run `kvnode status` against any node to see which nodes must be started.
      # The second part is for a leader that counts as ready while its followers are catching up.
      - alert: KvnodeWritesRefused
        expr: |
          (kvnode_ready == 0 and kvnode_leader == 1)
          or sum without (follower, address) (
            kvnode_follower_connected * kvnode_follower_synced unless kvnode_follower_learner == 1
          ) < kvnode_write_quorum
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "The leader {{ $labels.instance }} is refusing writes."
          action: "Run `kvnode status --node {{ $labels.instance }}` to see why; usually followers are down."
      # The writes interrupted by one failover leave the window before `for` has passed.
      - alert: KvnodeWritesInDoubt
        expr: sum by (job) (rate(kvnode_writes_total{outcome=~"indeterminate|failed"}[1m])) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "Writes to {{ $labels.job }} keep timing out or failing, with unknown outcome."
          action: Run `kvnode status` against any node, and check the followers' disks and network.
      # A pending loss only says that the group was created while members were absent. That is
      # normal on a first installation, but not if the node has held more writes before.
      - alert: KvnodePossibleLoss
        expr: |
          kvnode_possible_losses > 0 unless (
            kvnode_possible_losses == kvnode_possible_losses_pending
            unless resets(kvnode_commit_watermark[1d]) > 0
          )
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} reports that acknowledged writes may have been lost."
          action: "Run `kvnode status --node {{ $labels.instance }}` for details. Once you have checked the data, restart that node to clear the alert."
      - alert: KvnodeRemovalReported
        expr: kvnode_ignored_removal_reports > 0
        labels: { severity: page }
        annotations:
          summary: "A node outside the group of {{ $labels.instance }} reports that members were removed, and may be taking writes of its own."
          action: "Run `kvnode status --node {{ $labels.instance }}` to see which node. If it is a copy or was left behind, switch it off."
      - alert: KvnodePartitionsLost
        expr: increase(kvnode_cluster_events_total{type="began_anew"}[1h]) > 0
        labels: { severity: page }
        annotations:
          summary: "Partitions of {{ $labels.job }} lost all their replicas and restarted empty."
          action: The controller's log names the partitions (`cluster.began_anew`). Restore their keys from a backup.
      - alert: KvnodePartitionsUnavailable
        expr: kvnode_partitions_unavailable > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} cannot accept writes."
          action: "Run `kvnode status --node {{ $labels.instance }}` to see which workers must be started."
      # The second metric is the controller's.
      - alert: KvnodeDiskFails
        expr: kvnode_storage_failed == 1 or kvnode_storage_healthy == 0
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or failing."
          action: Free up space or repair the disk. The node recovers without a restart.
      - alert: KvnodeOutOfMemory
        expr: increase(kvnode_out_of_memory_total[5m]) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is refusing writes because a node has reached MAX_MEMORY."
          action: "Delete keys, or raise MAX_MEMORY and restart one node at a time. `kvnode status --node {{ $labels.instance }}` shows which nodes are full."
      - alert: KvnodeOutOfDisk
        expr: increase(kvnode_storage_refused_total[5m]) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is refusing writes that add data because its disk is nearly full."
          action: Delete keys, or give the disk more space. Writes resume without a restart.

      - alert: KvnodeDiskHigh
        expr: kvnode_storage_used_bytes / (kvnode_storage_used_bytes + kvnode_storage_room_bytes) > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The data of {{ $labels.instance }} takes {{ $value | humanizePercentage }} of the disk space that it can use."
          action: Delete keys or other files, or give the disk more space. At 100%, writes that add data are refused.
      - alert: KvnodeMemoryHigh
        expr: kvnode_memory_used_bytes / kvnode_memory_limit_bytes > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its MAX_MEMORY."
          action: Delete keys, give them a TTL, or raise MAX_MEMORY. At 100%, writes are refused or keys are evicted.
      # The first condition keeps an import into a nearly empty node from counting as a trend.
      - alert: KvnodeMemoryFilling
        expr: |
          0.5 < kvnode_memory_used_bytes / kvnode_memory_limit_bytes <= 0.8
          and predict_linear(kvnode_memory_used_bytes[1h], 6 * 3600) > kvnode_memory_limit_bytes
          and deriv(kvnode_memory_used_bytes[10m]) > 0
        for: 20m
        labels: { severity: ticket }
        annotations:
          summary: "At its current rate, {{ $labels.instance }} reaches MAX_MEMORY within 6 hours."
          action: Find the client that adds keys without a TTL or in unusual numbers, or raise MAX_MEMORY.
      - alert: KvnodeMemoryAboveLimit
        expr: process_resident_memory_bytes > 1.25 * kvnode_memory_limit_bytes
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} takes far more memory than MAX_MEMORY and may be killed."
          action: Give the machine or container more memory, or delete keys. This is expected only during a rebuild with DATA_DIR=none, or after the limit was lowered.
      - alert: KvnodeEvicting
        expr: increase(kvnode_evicted_keys_total[15m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is evicting keys to free memory, and they may include locks."
          action: Delete keys, shorten their TTLs, or raise MAX_MEMORY.
      - alert: KvnodeTombstonesHigh
        expr: kvnode_tombstone_bytes / kvnode_memory_limit_bytes > 0.1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "Tombstones take {{ $value | humanizePercentage }} of MAX_MEMORY on {{ $labels.instance }}."
          action: Start the nodes that are down, complete a rolling upgrade, or lower TOMBSTONE_MAX_BYTES.
      # A node calls its own disk slow at 100 ms, and then gives up leadership if it can.
      - alert: KvnodeDiskSlow
        expr: |
          rate(kvnode_storage_commit_seconds_sum[2m]) / rate(kvnode_storage_commit_seconds_count[2m]) > 0.05
          or kvnode_storage_slow == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Commits on {{ $labels.instance }} take over 50 ms on average."
          action: Look for another program that uses the disk, or an exhausted IOPS quota. Otherwise replace the disk.
      - alert: KvnodeStalling
        expr: |
          rate(kvnode_event_loop_stalled_seconds_total[5m]) > 0.02
          or max_over_time(kvnode_event_loop_longest_stall_seconds[5m]) >= 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} keeps stalling, which delays requests and can cause elections."
          action: Check the machine for CPU throttling, a lack of memory and a slow disk. The log has the times (`node.stalled`).
      - alert: KvnodeNodeDown
        expr: up{job=~"kvnode.*"} == 0 unless on (job) job:kvnode_installing
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is not responding."
          action: Start the node or replace the machine. If it is running, `kvnode status` shows whether it is still loading its data; otherwise check the scrape's token and TLS settings.
      - alert: KvnodeNodeNotReady
        expr: kvnode_ready == 0 unless on (job) job:kvnode_installing
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is running but cannot serve requests."
          action: "Run `kvnode health --ready --node {{ $labels.instance }}` to see why."
      - alert: KvnodeFollowerBehind
        expr: |
          (kvnode_follower_connected * kvnode_follower_synced == 0 or kvnode_follower_lag_seconds > 10)
          unless on (job) job:kvnode_installing
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The follower {{ $labels.address }} is disconnected or behind its leader."
          action: "Run `kvnode status --node {{ $labels.instance }}` to see why."
      - alert: KvnodePartitionsUnderReplicated
        expr: kvnode_partitions{state="under-replicated"} > 0 unless on (job) job:kvnode_installing
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have too few replicas."
          action: Start the workers that are down, or add a worker.

      # increase() misses an event that came before a process was first scraped. So in this rule
      # and the next three, every event of a process that started within the window counts as well.
      - alert: KvnodeFault
        expr: |
          increase(kvnode_events_total{event=~"http.failed|redis.failed"}[10m]) > 0
          or kvnode_events_total{event=~"http.failed|redis.failed"} > 0
            unless ignoring (event) process_start_time_seconds == process_start_time_seconds offset 10m
        labels: { severity: ticket }
        annotations:
          summary: "A request to {{ $labels.instance }} failed because of a bug in kvnode."
          action: "Please report it, with the stack trace of `{{ $labels.event }}` from the node's log."
      - alert: KvnodeRolledBack
        expr: |
          increase(kvnode_events_total{event="replica.rolled_back"}[1h]) > 0
          or kvnode_events_total{event="replica.rolled_back"} > 0
            unless ignoring (event) process_start_time_seconds == process_start_time_seconds offset 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} started from a VM snapshot or an old copy of its data."
          action: "Leave it running, and its leader rebuilds it. Run `kvnode status --node {{ $labels.instance }}` to check for lost writes, and find out what restored it."
      # The node excuses short-lived certificates and replaced CAs.
      - alert: KvnodeCertificateExpiring
        expr: kvnode_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless kvnode_certificate_expiring == 0
        labels: { severity: ticket }
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon or has expired: {{ $labels.subject }} in {{ $labels.file }}."
          action: Replace it, or remove it if it is a CA that nothing uses anymore. No restart is needed.
      # A node repeats this event every 10 minutes.
      - alert: KvnodeTokensUnusable
        expr: |
          increase(kvnode_events_total{event="tokens.unusable"}[12m]) > 0
          or kvnode_events_total{event="tokens.unusable"} > 0
            unless ignoring (event) process_start_time_seconds == process_start_time_seconds offset 12m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot load its tokens file, so revoked tokens may still work."
          action: Fix the file before the node restarts, or all clients will be rejected. The log names the error.
      # A node repeats this event every 10 seconds.
      - alert: KvnodeCertificateUnusable
        expr: increase(kvnode_events_total{event="certificate.unusable"}[1m]) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot load its new TLS files and is still using the old ones."
          action: Fix the files before the node restarts. The log names the error.
      - alert: KvnodeAccessDenied
        expr: increase(kvnode_events_total{event="access.denied"}[5m]) > 10
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} keeps receiving invalid credentials."
          action: The log shows the client's address (`access.denied`). Give it a valid token or block it.

  # For the Helm chart's CronJob. These need kube-state-metrics, and hold for any schedule
  # that has a timeZone.
  - name: kvnode-backups
    rules:
      - alert: KvnodeBackupFailed
        expr: |
          group by (namespace, cronjob) (
            kube_cronjob_status_active{cronjob=~".*kvnode.*-backup"} == 0
            and kube_cronjob_status_last_schedule_time{cronjob=~".*kvnode.*-backup"}
            unless kube_cronjob_status_last_successful_time{cronjob=~".*kvnode.*-backup"}
              >= kube_cronjob_status_last_schedule_time{cronjob=~".*kvnode.*-backup"}
          )
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "The last run of {{ $labels.namespace }}/{{ $labels.cronjob }} failed."
          action: "Run `kubectl logs -n {{ $labels.namespace }} -l app.kubernetes.io/component=backup --prefix` to see why."
      # A run has not succeeded, has not started, or is suspended. The last part exempts runs that
      # succeed, but follow each other without a pause.
      - alert: KvnodeBackupMissing
        expr: |
          group by (namespace, cronjob) (
            (
              kube_cronjob_status_last_schedule_time{cronjob=~".*kvnode.*-backup"}
                unless kube_cronjob_status_last_successful_time{cronjob=~".*kvnode.*-backup"}
                  >= kube_cronjob_status_last_schedule_time{cronjob=~".*kvnode.*-backup"}
              or kube_cronjob_next_schedule_time{cronjob=~".*kvnode.*-backup"} < time()
              or kube_cronjob_spec_suspend{cronjob=~".*kvnode.*-backup"} == 1
            )
            unless kube_cronjob_status_last_successful_time{cronjob=~".*kvnode.*-backup"} > time() - 600
          )
        for: 3h
        labels: { severity: ticket }
        annotations:
          summary: "A backup of {{ $labels.namespace }}/{{ $labels.cronjob }} is three hours overdue."
          action: "Run `kubectl describe cronjob -n {{ $labels.namespace }} {{ $labels.cronjob }}`. If its runs succeed, check that Prometheus scrapes kube-state-metrics."

  # For the Helm chart's writer, which is ready only while `kvnode backup --status` succeeds. This
  # needs kube-state-metrics.
  - name: kvnode-archives
    rules:
      - alert: KvnodeArchiveLags
        expr: |
          group by (namespace, deployment) (
            kube_deployment_status_replicas_available{deployment=~".*kvnode.*-archive"} == 0
          )
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The archive {{ $labels.namespace }}/{{ $labels.deployment }} lags, so recent writes can't be undone."
          action: "Run `kubectl logs -n {{ $labels.namespace }} deployment/{{ $labels.deployment }}` to see why. If the pod is ready, check that Prometheus scrapes kube-state-metrics."

  # For the units in deploy/systemd. This needs node_exporter with --collector.systemd.
  - name: kvnode-systemd
    rules:
      # A check that succeeds becomes inactive. One that fails alternates between two other states.
      - alert: KvnodeArchiveCheckFails
        expr: |
          group by (job, instance) (
            node_systemd_unit_state{name="kvnode-archive-check.service",state="inactive"} == 0
            or node_systemd_unit_state{name="kvnode-archive-check.timer",state="active"} == 0
          )
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The archive on {{ $labels.instance }} lags or is not checked, so recent writes may not be undoable."
          action: "Run `systemctl status 'kvnode-archive*'` on that machine to see why."

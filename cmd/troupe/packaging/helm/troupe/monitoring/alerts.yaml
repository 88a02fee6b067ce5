groups:
  - name: troupe
    rules:
      # A dead node has no metrics. A target counts as a node if it had them within a day, or if its job is named troupe.
      - alert: TroupeClusterDown
        expr: >-
          group by (job, namespace) (last_over_time(troupe_node_start_seconds[1d]) or up{job="troupe"})
          unless on (job, namespace) troupe_node_start_seconds
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#all-nodes-are-down
          summary: "No node of {{ $labels.job }} responds"
          description: All nodes are down, or Prometheus can't scrape them. No other alert about this cluster works meanwhile.
      - alert: TroupeNodeDown
        expr: up == 0 and (last_over_time(troupe_node_start_seconds[1d]) or up{job="troupe"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-lost-node
          summary: "{{ $labels.instance }} does not respond"
          description: Its process has exited or hangs, or Prometheus can't scrape it. The end of its log has the reason for an exit.
      - alert: TroupeNodeNotStarting
        expr: troupe_node_start_seconds == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-node-does-not-start-or-keeps-exiting
          summary: "{{ $labels.instance }} runs, but has not finished its start"
          description: Its `/readyz` names what it waits for.
      - alert: TroupeNodeRestartsOften
        expr: changes(process_start_time_seconds[15m]) > 4 and last_over_time(troupe_node_start_seconds[15m])
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-node-does-not-start-or-keeps-exiting
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 15 minutes"
          description: Exit code 3 means a failed disk, and 137 usually too little memory.
      # A node that is cut off sees no leaders. Its count is used only if no node is in touch with a controller.
      - alert: TroupePartitionsOffline
        expr: >-
          (max by (job, namespace) (troupe_partitions_offline and troupe_controller_lease_age_seconds < 6 and troupe_node_start_seconds > 0)
          or max by (job, namespace) (troupe_partitions_offline)) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-partition-has-lost-its-quorum
          summary: "{{ $value }} partitions have no leader, and nobody can use them"
          description: Most of their replicas are on nodes that are down or cut off. `troupe cluster status` names these.
      - alert: TroupePartitionsRefuseWrites
        expr: troupe_partitions_under_min_isr > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#replicas-are-out-of-sync
          summary: "{{ $value }} partitions on {{ $labels.instance }} reject acks=all"
          description: The ISR is smaller than min.insync.replicas. `troupe partition describe` shows why.
      - alert: TroupePartitionsFailed
        expr: troupe_partitions_failed > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#corruption
          summary: "{{ $value }} partitions on {{ $labels.instance }} can't be served"
          description: Their logs are probably corrupt. `/readyz` of the node names one, with the error.
      - alert: TroupeAssertionFailed
        expr: troupe_actors_assertions_failed_total > 0
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-failed-assertion
          summary: "A bug has stopped {{ $value }} actors on {{ $labels.instance }}"
          description: Save the node's log lines with "assertion failed" for a bug report, and restart the node.
      - alert: TroupeNoController
        expr: sum by (job, namespace) (troupe_controller_leads) != 1
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#the-metadata-has-lost-its-quorum
          summary: "{{ $value }} nodes are the active controller, instead of one"
          description: Without one, topics can't be changed, and no node can start. Most voters of the metadata log are down or cut off.
      # The excluded causes have alerts of their own, except for overloaded, which a batch job may cause on purpose.
      - alert: TroupeClusterFault
        expr: >-
          max by (job, namespace, cause) (troupe_cluster_faults{
          cause!~"node_down|relayed_link|no_controller|no_leader|under_min_isr|.*out_of_sync|overloaded",
          cause!~"wrong_clock|clock_unconfirmed|broken_network|(full|slow|offline)_disk|corrupt_log|(no_object|failing)_store|lost_object"
          }) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/reference/diagnostics.md#faults
          summary: "The cluster {{ $labels.job }} has a fault: {{ $labels.cause }}"
          description: Run `troupe cluster status`, which names what is affected, and the remedy.
      - alert: TroupeDiskFailed
        expr: troupe_directory_online == 0
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-failed-disk
          summary: "The data directory {{ $labels.directory }} of {{ $labels.instance }} has failed"
          description: Its replicas are offline until the disk is repaired or replaced, and the node is restarted.
      - alert: TroupeNodeSick
        expr: troupe_node_sick == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-sick-node
          summary: "{{ $labels.instance }} is sick: {{ $labels.cause }}"
          description: Healthy replicas lead its partitions. Repair its clock, disk, network or store access. It recovers by itself.
      - alert: TroupeClockUnconfirmed
        expr: troupe_node_clock_unconfirmed == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-wrong-clock
          summary: "{{ $labels.instance }} finds no majority of nodes that agrees on the time"
          description: Retention by age and delayed delivery are suspended. Synchronize the clocks, or start the nodes that are down.
      - alert: TroupeLogCorrupt
        expr: troupe_partitions_corrupt > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#corruption
          summary: "{{ $labels.instance }} has {{ $value }} corrupt logs that are not repaired"
          description: Start the nodes with their other replicas. `troupe log verify` names the partitions.
      - alert: TroupeLogRepaired
        expr: increase(troupe_partitions_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/corruption.md#repair
          summary: "{{ $labels.instance }} had a corrupt log"
          description: The log is intact again. Check the node's disks and memory.
      - alert: TroupeDiskAlmostFull
        expr: troupe_directory_free_bytes / troupe_directory_total_bytes < 0.1 and troupe_directory_free_bytes >= 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-full-disk
          summary: "{{ $value | humanizePercentage }} of the disk of {{ $labels.directory }} on {{ $labels.instance }} are free"
          description: Once it is full, producers are rejected. Shorten the retention of large topics, or enlarge the disk.
      - alert: TroupeDiskFullInADay
        expr: troupe_directory_free_bytes >= 0 and predict_linear(troupe_directory_free_bytes[6h], 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-full-disk
          summary: "The disk of {{ $labels.directory }} on {{ $labels.instance }} will be full within a day"
          description: Shorten the retention of large topics, enlarge the disk, or add a node.
      - alert: TroupeKeyIndexAlmostFull
        expr: troupe_key_index_keys / troupe_key_index_max_keys > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/build/conditional-writes.md#the-key-index
          summary: "The key indexes on {{ $labels.instance }} have {{ $value | humanizePercentage }} of the keys that they may have"
          description: At the limit, new keys are rejected. Add a node, or raise conditional.writes.max.keys.per.node and --memory.
      - alert: TroupeNodesFenced
        expr: max by (job, namespace) (troupe_cluster_nodes_fenced) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-lost-node
          summary: "{{ $value }} nodes have stopped, or are unreachable"
          description: The others do their work. Start them again before another one fails.
      - alert: TroupeReplicasOutOfSync
        expr: troupe_partitions_under_replicated > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#replicas-are-out-of-sync
          summary: "{{ $value }} partitions led by {{ $labels.instance }} have replicas that are not in sync"
          description: A node is down or can't keep up. `troupe partition describe` shows the lag of each replica, and its cause.
      - alert: TroupeLinkDown
        expr: troupe_link_relayed == 1 or (troupe_link_up == 0 unless on (job, namespace) troupe_cluster_nodes_fenced > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#network-partitions
          summary: "{{ $labels.instance }} has no connection to node {{ $labels.peer }}"
          description: If that node runs, the network between the two is broken, and a third node relays their data.
      - alert: TroupeSlowDisk
        expr: rate(troupe_wal_sync_seconds_total[5m]) / rate(troupe_wal_syncs_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-slow-or-hung-disk
          summary: "A sync on {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          description: Producers with acks=all wait for the disks of a majority.
      - alert: TroupeCertificateExpires
        expr: troupe_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/secure/securing.md#renew-a-certificate
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the files. The node uses them without a restart.
      - alert: TroupeMemoryShort
        expr: troupe_memory_short == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/deploy/production.md#memory
          summary: "{{ $labels.instance }} has too little memory"
          description: Garbage collection takes much of the processor's time. Raise the memory limit.
      - alert: TroupeTransactionsNotEnding
        expr: troupe_transactions_missing_markers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/operate/troubleshooting.md#transactions-that-block-consumers
          summary: "{{ $value }} partitions have not confirmed the end of a transaction"
          description: Consumers with read_committed wait there. The partitions have no leader, or their nodes are cut off.
      - alert: TroupeTransactionHangs
        expr: troupe_partitions_late_transactions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/operate/troubleshooting.md#transactions-that-block-consumers
          summary: "{{ $value }} partitions on {{ $labels.instance }} have a transaction that has outlasted every timeout"
          description: Consumers with read_committed wait there. `troupe cluster doctor` names the partitions.
      - alert: TroupeGroupLosesRecords
        expr: max by (job, namespace, group, topic) (max_over_time(troupe_group_lost_records[5m])) > 0
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/operate/monitoring.md#lost-records
          summary: "{{ $value | humanize }} records of {{ $labels.topic }} were deleted before group {{ $labels.group }} committed them"
          description: Its lag no longer includes them. Raise the topic's retention. A consumer that resets to latest also skips the records that are left.
      - alert: TroupeQueueDropsRecords
        expr: increase(troupe_share_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/build/queues.md#dead-letters
          summary: "Share groups on {{ $labels.instance }} have dropped {{ $value | humanize }} records"
          description: They were rejected or failed too often, without a dead-letter topic. `troupe group describe` shows the count of a group.
      - alert: TroupeQueueRecordsExpireSoon
        expr: troupe_share_expiring_records > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/operate/queues.md#deleted-jobs
          summary: "Retention is about to delete {{ $value | humanize }} records that share groups have not finished"
          description: Raise the retention of their topics, or add workers. `troupe group why` shows the records of a group.
      - alert: TroupeQueueLosesRecords
        expr: increase(troupe_share_lost_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/operate/queues.md#deleted-jobs
          summary: "{{ $value | humanize }} records were deleted before share groups had finished them"
          description: Retention or DeleteRecords has removed them. `troupe group describe` shows the count of a group.
      - alert: TroupeDeadLettersNotWritten
        expr: rate(troupe_share_dead_letter_failures_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/build/queues.md#dead-letters
          summary: "{{ $labels.instance }} can't write the dead letters of a share group"
          description: Their records stay unfinished. The node's log names the group, and `troupe group why` the cause.
      - alert: TroupeCompactionFails
        expr: increase(troupe_cleaner_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/build/topics.md#what-compaction-costs
          summary: "Compaction has failed on {{ $labels.instance }}"
          description: The logs are kept, and grow. The node's log has the reason.
      - alert: TroupeTooManyConnections
        expr: rate(troupe_kafka_connections_refused_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/deploy/production.md#open-files
          summary: "{{ $labels.instance }} rejects Kafka clients, as too many are connected"
          description: The limit follows from the files that the process may open, and from max.connections.
      - alert: TroupeClusterLinkBehind
        expr: >-
          max by (job, namespace, link) (troupe_cluster_link_lag_seconds) > 60
          unless on (job, namespace, link) troupe_cluster_link_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/links.md#monitoring
          summary: "The cluster link {{ $labels.link }} is {{ $value | humanizeDuration }} behind its source"
          description: A failover would lose the records of that time. `troupe link status` shows the lag of each topic.
      - alert: TroupeClusterLinkTopicsFailed
        expr: count by (job, namespace, link) (max by (job, namespace, link, topic) (troupe_cluster_link_failed) == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/links.md#when-a-topic-fails
          summary: "The cluster link {{ $labels.link }} has stopped copying {{ $value }} topics"
          description: They stay behind until you act, and so may the offsets of all groups. `troupe link status` shows the reasons.
      - alert: TroupeClusterLinkProblems
        expr: max by (job, namespace, link) (troupe_cluster_link_problems) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/links.md#monitoring
          summary: "The cluster link {{ $labels.link }} has problems that keep it from advancing"
          description: The source may be unreachable, or the link's user may lack a permission. `troupe link status` names the problems.
      - alert: TroupeClusterLinkSourceWritten
        expr: count by (job, namespace, link) (max by (job, namespace, link, topic) (troupe_cluster_link_source_written) == 1)
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/link-runbook.md#clients-that-were-not-moved
          summary: "The source of the cluster link {{ $labels.link }} takes writes in {{ $value }} topics that have failed over"
          description: The two clusters diverge. After a drill, run `troupe link resume`. Otherwise stop the producers in the source, and run `troupe link failback`.
      - alert: TroupeClusterLinkPaused
        expr: max by (job, namespace, link) (troupe_cluster_link_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/link-runbook.md#switchover
          summary: "The cluster link {{ $labels.link }} has been paused for over an hour"
          description: A failover would lose all records since then. Run `troupe link resume`, or finish an interrupted switchover.
      - alert: TroupeDelayedRecordsOverdue
        expr: >-
          max by (job, namespace, topic) (troupe_delay_overdue_seconds) > 60
          or max by (job, namespace, topic) (troupe_delay_failing_partitions) > 0
          or max by (job, namespace, topic) (troupe_delay_held_keys) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/build/delays.md#operate-it
          summary: "The records of the staging topic {{ $labels.topic }} are not delivered on time"
          description: None is lost. The log of the partition's leader has the cause, and `troupe topic delayed` lists the records.
  - name: troupe-tiered
    rules:
      - alert: TroupeObjectStoreFailing
        expr: >-
          max by (job, namespace, instance) (troupe_tiered_store_failing) == 1
          or max by (job, namespace, instance)
          (rate(troupe_tiered_request_errors_total[5m]) / rate(troupe_tiered_requests_total[5m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests of {{ $labels.instance }} to the object store fail"
          description: Its disk grows, and readers of old records wait. Run `troupe storage check` on its machine.
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/deploy/tiered-storage.md#the-store-is-failing
      - alert: TroupeUploadsOverdue
        expr: max by (job, namespace, instance) (troupe_tiered_upload_overdue_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Uploads of {{ $labels.instance }} are more than 15 minutes late"
          description: The object store is failing or too slow. Writes are rejected once the disk is full.
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/deploy/tiered-storage.md#the-store-is-failing
      - alert: TroupeObjectCorrupt
        expr: >-
          sum by (job, namespace, instance) (increase(troupe_tiered_corrupt_reads_total[30m])) > 0
          or sum by (job, namespace, instance) (increase(troupe_tiered_reuploaded_objects_total[30m])) > 0
          or sum by (job, namespace, instance) (troupe_tiered_lost_objects) > 0
          or sum by (job, namespace, instance) (increase(troupe_restore_point_losses_total[30m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found an object corrupt or missing"
          description: Consumers can't read past it, unless a replica has a copy. The node's log has its key.
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/deploy/tiered-storage.md#an-object-is-corrupt-or-missing
      - alert: TroupeObjectDeletionStopped
        expr: >-
          max by (job, namespace) (troupe_tiered_gc_suspended) == 1
          or max by (job, namespace) (troupe_tiered_gc_overdue_seconds) > 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Expired objects are not deleted
          description: Another cluster claims the store, a node was rolled back, or the collector fails. The controller's log says which.
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/deploy/tiered-storage.md#resume-deletion
      - alert: TroupeRestorePointOld
        expr: >-
          max by (job, namespace) (troupe_restore_point_interval_seconds) > 0
          unless on (job, namespace) (troupe_restore_point_age_seconds >= 0) <= 2 * troupe_restore_point_interval_seconds
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The cluster has no recent restore point
          description: A restore would lose more than you have planned for. `troupe cluster backup` shows the reason.
          runbook_url: https://github.com/troupe/troupe/blob/main/docs/reference/taking-points.md#when-points-fail

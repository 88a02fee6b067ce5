# Alerts that depend on several nodes, or on metrics that are missing. A check without samples expects no alert.
rule_files: [../../../../cmd/troupe/packaging/helm/troupe/monitoring/alerts.yaml]
tests:
  - name: the only node dies and returns
    interval: 1m
    input_series:
      - {series: 'up{job="prod", instance="a"}', values: 1x9 0x9 1x9}
      - {series: 'troupe_node_start_seconds{job="prod", instance="a"}', values: 1x9 stale _x9 1x9}
    promql_expr_test:
      - {eval_time: 9m, expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})'}
      - {eval_time: 11m, expr: *firing, exp_samples: [{labels: '{alertname="TroupeClusterDown"}', value: 1}]}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown"}', value: 1}
          - {labels: '{alertname="TroupeNodeDown"}', value: 1}
      - {eval_time: 20m, expr: *firing}
  - name: all targets vanish, while another cluster lives
    interval: 1m
    input_series:
      - {series: 'troupe_node_start_seconds{job="prod", instance="a"}', values: 1x9 stale}
      - {series: 'troupe_node_start_seconds{job="test"}', values: 1x20}
    promql_expr_test:
      - {eval_time: 20m, expr: *firing, exp_samples: [{labels: '{alertname="TroupeClusterDown"}', value: 1}]}
  - name: a job named troupe has never responded, nor has another program
    interval: 1m
    input_series:
      - {series: 'up{job="troupe"}', values: 0x9}
      - {series: 'up{job="postgres"}', values: 0x9}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown"}', value: 1}
          - {labels: '{alertname="TroupeNodeDown"}', value: 1}
  - name: a node is stopped, and then removed from the targets
    interval: 1m
    input_series:
      - {series: 'troupe_node_start_seconds{job="prod", instance="a"}', values: 1x30}
      - {series: 'up{job="prod", instance="b"}', values: 1x9 0x9 stale}
      - {series: 'troupe_node_start_seconds{job="prod", instance="b"}', values: 1x9 stale}
    promql_expr_test:
      - {eval_time: 14m, expr: *firing}
      - {eval_time: 15m, expr: *firing, exp_samples: [{labels: '{alertname="TroupeNodeDown"}', value: 1}]}
      - {eval_time: 20m, expr: *firing}
  - name: a node and another program crash again and again
    interval: 1m
    input_series:
      - {series: 'troupe_node_start_seconds{job="prod", instance="a"}', values: 1x30}
      - {series: 'process_start_time_seconds{job="prod", instance="a"}', values: 0+60x5 300x25}
      - {series: 'process_start_time_seconds{job="postgres"}', values: 0+60x30}
    promql_expr_test:
      - {eval_time: 4m, expr: *firing}
      - {eval_time: 5m, expr: *firing, exp_samples: [{labels: '{alertname="TroupeNodeRestartsOften"}', value: 1}]}
      - {eval_time: 20m, expr: *firing}
  - name: a node is cut off, and later all are
    interval: 1m
    input_series:
      - {series: 'troupe_node_start_seconds{job="prod", instance="a"}', values: 1x20}
      - {series: 'troupe_node_start_seconds{job="prod", instance="b"}', values: 1x20}
      - {series: 'troupe_controller_lease_age_seconds{job="prod", instance="a"}', values: 1x9 60x9}
      - {series: 'troupe_controller_lease_age_seconds{job="prod", instance="b"}', values: 60x20}
      - {series: 'troupe_partitions_offline{job="prod", instance="a"}', values: 0x9 6x9}
      - {series: 'troupe_partitions_offline{job="prod", instance="b"}', values: 6x20}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing}
      - {eval_time: 11m, expr: *firing, exp_samples: [{labels: '{alertname="TroupePartitionsOffline"}', value: 1}]}
  - name: the link to a dead node is no broken network, but a relayed one is
    interval: 1m
    input_series:
      - {series: 'troupe_cluster_nodes_fenced', values: 1x20}
      - {series: 'troupe_link_up{peer="3"}', values: 0x20}
      - {series: 'troupe_link_relayed{peer="2"}', values: 0x9 1x9}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: [{labels: '{alertname="TroupeNodesFenced"}', value: 1}]}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="TroupeLinkDown"}', value: 1}
          - {labels: '{alertname="TroupeNodesFenced"}', value: 1}
  - name: a paused link may be behind
    interval: 1m
    input_series:
      - {series: 'troupe_cluster_link_lag_seconds', values: 600x20}
      - {series: 'troupe_cluster_link_paused', values: 1x20}
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
  - name: a disk fills steadily, and is enlarged
    interval: 1m
    input_series:
      - {series: 'troupe_directory_free_bytes', values: 1000-1x69 5000x20}
    promql_expr_test:
      - {eval_time: 1h, expr: *firing}
      - {eval_time: 65m, expr: *firing, exp_samples: [{labels: '{alertname="TroupeDiskFullInADay"}', value: 1}]}
      - {eval_time: 75m, expr: *firing}
  - name: a disk is almost full, and then its size is unknown
    interval: 1m
    input_series:
      - {series: 'troupe_directory_free_bytes{instance="a", directory="/data"}', values: 50x9 -1x9}
      - {series: 'troupe_directory_total_bytes{instance="a", directory="/data"}', values: 1000x20}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing}
    alert_rule_test:
      - eval_time: 5m
        alertname: TroupeDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, directory: /data}
            exp_annotations:
              runbook_url: https://github.com/troupe/troupe/blob/main/docs/recover/failures.md#a-full-disk
              summary: 5% of the disk of /data on a are free
              description: Once it is full, producers are rejected. Shorten the retention of large topics, or enlarge the disk.

  - name: a node without the metadata neither hides nor causes an alert
    interval: 1m
    input_series:
      - {series: 'troupe_node_start_seconds{job="prod", instance="a"}', values: 0x20}
      - {series: 'troupe_controller_leads{job="prod", instance="a"}', values: 0x20}
      - {series: 'troupe_controller_leads{job="prod", instance="b"}', values: 0x20}
      - {series: 'troupe_node_start_seconds{job="prod", instance="b"}', values: 1x20}
      - {series: 'troupe_controller_lease_age_seconds{job="prod", instance="b"}', values: 60+60x20}
      - {series: 'troupe_partitions_offline{job="prod", instance="b"}', values: 3x20}
    promql_expr_test:
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="TroupeNoController"}', value: 1}
          - {labels: '{alertname="TroupeNodeNotStarting"}', value: 1}
          - {labels: '{alertname="TroupePartitionsOffline"}', value: 1}

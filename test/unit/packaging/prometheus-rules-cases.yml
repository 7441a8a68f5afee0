# Run with: promtool test rules FILE
rule_files:
  - ../../../packaging/root/usr/share/swarm-ts/prometheus-rules.yml
tests:
  - name: a failover does not restart the wait, and a rolling update does not fire
    interval: 1m
    input_series:
      - series: swarm_service_replicas_running{service="web", stack="shop", instance="a"}
        values: 1x3 stale
      - series: swarm_service_replicas_desired{service="web", stack="shop", instance="a"}
        values: 2x3 stale
      - series: swarm_service_replicas_running{service="web", stack="shop", instance="b"}
        values: _x4 1x5
      - series: swarm_service_replicas_desired{service="web", stack="shop", instance="b"}
        values: _x4 2x5
      - series: swarm_service_replicas_running{service="api"}
        values: 1x9
      - series: swarm_service_replicas_desired{service="api"}
        values: 2x9
      - series: swarm_service_update_state{service="api", state="updating"}
        values: 1x9
    alert_rule_test:
      - { alertname: SwarmServiceBelowReplicas, eval_time: 4m }
      - alertname: SwarmServiceBelowReplicas
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "web", stack: "shop" }
            exp_annotations:
              summary: Service web has fewer running tasks than it should.
  - name: sleeping does not fire, a limit does, and a waiting canary hides no missing replica
    interval: 1m
    input_series:
      - { series: 'swarm_service_replicas_running{service="preview"}', values: 0x9 }
      - { series: 'swarm_service_replicas_desired{service="preview"}', values: 0x9 }
      - { series: 'swarm_service_replicas_running{service="web"}', values: 1x9 }
      - { series: 'swarm_service_replicas_desired{service="web"}', values: 2x9 }
      - { series: 'swarm_service_update_state{service="web", state="updating"}', values: 1x9 }
      - { series: 'swarm_service_canary_share_ratio{service="web"}', values: 0x9 }
      - { series: 'swarm_service_autoscale_limited{service="api", cause="max"}', values: 1x9 }
    alert_rule_test:
      - alertname: SwarmServiceBelowReplicas
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "web" }
            exp_annotations:
              summary: Service web has fewer running tasks than it should.
      - alertname: SwarmServiceAutoscaleLimited
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "api", cause: "max" }
            exp_annotations:
              summary: Service api has fewer replicas than its load demands.
  - name: restarts add up across leaders, and one burst does not fire
    interval: 1m
    input_series:
      - series: swarm_service_restarts_total{service="web", stack="shop", instance="a"}
        values: 0+1x5 stale
      - series: swarm_service_restarts_total{service="web", stack="shop", instance="b"}
        values: _x6 0+1x9
      - series: swarm_service_restarts_total{service="api"}
        values: 0 0 9x13
    alert_rule_test:
      - { alertname: SwarmServiceCrashLooping, eval_time: 7m }
      - alertname: SwarmServiceCrashLooping
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "web", stack: "shop" }
            exp_annotations:
              summary: The tasks of service web keep restarting.
  - name: a paused update
    interval: 1m
    input_series:
      - series: swarm_service_update_state{service="web", stack="shop", state="updating"}
        values: 1 stale
      - series: swarm_service_update_state{service="web", stack="shop", state="paused"}
        values: _ 1
    alert_rule_test:
      - { alertname: SwarmServiceUpdatePaused, eval_time: 0m }
      - alertname: SwarmServiceUpdatePaused
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "web", stack: "shop" }
            exp_annotations:
              summary: The update of service web failed and is paused.
  - name: a rolled-back update, until the next one
    interval: 1m
    input_series:
      - series: swarm_service_update_state{service="web", stack="shop", state="updating"}
        values: 1 stale 1
      - series: swarm_service_update_state{service="web", stack="shop", state="rollback_completed"}
        values: _ 1 stale
    alert_rule_test:
      - { alertname: SwarmServiceUpdateRolledBack, eval_time: 0m }
      - alertname: SwarmServiceUpdateRolledBack
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "web", stack: "shop" }
            exp_annotations:
              summary: The last update of service web was rolled back.
      - { alertname: SwarmServiceUpdateRolledBack, eval_time: 2m }
  - name: a failed deploy
    interval: 1m
    input_series:
      - series: swarm_stack_state{stack="shop", state="deploying"}
        values: 1 stale
      - series: swarm_stack_state{stack="shop", state="rolled-back"}
        values: _ 1
    alert_rule_test:
      - { alertname: SwarmStackDeployFailed, eval_time: 0m }
      - alertname: SwarmStackDeployFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: "warning", stack: "shop" }
            exp_annotations:
              summary: The last deploy of stack shop failed.
  - name: a failed job
    interval: 1m
    input_series:
      - series: swarm_job_failed{service="web", stack="shop"}
        values: 0 1
    alert_rule_test:
      - { alertname: SwarmJobFailed, eval_time: 0m }
      - alertname: SwarmJobFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: "warning", service: "web", stack: "shop" }
            exp_annotations:
              summary: The last run of job web failed.
  - name: a node is down, and a drained worker does not count
    interval: 1m
    input_series:
      - series: swarm_node_state{node="a", node_id="1", role="worker", availability="active", state="down"}
        values: 1x3
      - series: swarm_node_state{node="b", node_id="2", role="worker", availability="drain", state="down"}
        values: 1x3
    alert_rule_test:
      - { alertname: SwarmNodeDown, eval_time: 0m }
      - alertname: SwarmNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: "critical", node: "a", node_id: "1" }
            exp_annotations:
              summary: Node a is down.
  - name: a disk fills up
    interval: 1m
    input_series:
      - series: swarm_node_disk_used_bytes{instance="a"}
        values: 80x5 95x9
      - series: swarm_node_disk_size_bytes{instance="a"}
        values: 100x15
    alert_rule_test:
      - { alertname: SwarmDiskNearlyFull, eval_time: 8m }
      - alertname: SwarmDiskNearlyFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: "warning", instance: "a" }
            exp_annotations:
              summary: The state disk of a is nearly full.
  - name: a certificate is not renewed
    interval: 1m
    input_series:
      - series: swarm_node_certificate_expiry_timestamp_seconds{instance="a"}
        values: 605100x30
    alert_rule_test:
      - { alertname: SwarmNodeCertificateExpiring, eval_time: 18m }
      - alertname: SwarmNodeCertificateExpiring
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: "warning", instance: "a" }
            exp_annotations:
              summary: The certificate of a expires within 7 days.
  - name: repairs continue
    interval: 1m
    input_series:
      - series: swarm_network_repairs_total{instance="a", kind="rules"}
        values: 0+1x20
    alert_rule_test:
      - { alertname: SwarmNetworkDrift, eval_time: 10m }
      - alertname: SwarmNetworkDrift
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: "warning", instance: "a" }
            exp_annotations:
              summary: Other software keeps changing the rules or links of a.
  - name: stalls continue
    interval: 1m
    input_series:
      - series: swarm_event_loop_delay_max_seconds{instance="a"}
        values: 1 0 1x9
    alert_rule_test:
      - { alertname: SwarmDaemonStalling, eval_time: 5m }
      - alertname: SwarmDaemonStalling
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: "warning", instance: "a" }
            exp_annotations:
              summary: The daemon on a stalls long enough to delay heartbeats.
  - name: a lost quorum, but not an election
    interval: 1m
    input_series:
      - series: swarm_raft_has_leader{instance="a"}
        values: 0 1 0x3
    alert_rule_test:
      - { alertname: SwarmNoLeader, eval_time: 1m }
      - alertname: SwarmNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: "critical", instance: "a" }
            exp_annotations:
              summary: Manager a sees no leader; the quorum may be lost.
  - name: only the leader's view counts
    interval: 1m
    input_series:
      - series: swarm_raft_members{instance="a", reachable="false"}
        values: _x4 1x5
      - series: swarm_raft_is_leader{instance="a"}
        values: 1x9
      - series: swarm_raft_members{instance="b", reachable="false"}
        values: 1x9
      - series: swarm_raft_is_leader{instance="b"}
        values: 0x9
    alert_rule_test:
      - { alertname: SwarmManagerUnreachable, eval_time: 3m }
      - alertname: SwarmManagerUnreachable
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: "critical" }
            exp_annotations:
              summary: The leader cannot reach a manager.
  - name: the root CA gets old
    interval: 1m
    input_series:
      - series: swarm_ca_expiry_timestamp_seconds
        values: 7776120x5
    alert_rule_test:
      - { alertname: SwarmCaExpiring, eval_time: 1m }
      - alertname: SwarmCaExpiring
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: "warning" }
            exp_annotations:
              summary: The root CA expires within 90 days; rotate it.
  - name: a webhook keeps failing
    interval: 1m
    input_series:
      - series: swarm_webhook_failures{webhook="ops"}
        values: 1+1x12
    alert_rule_test:
      - { alertname: SwarmWebhookFailing, eval_time: 5m }
      - alertname: SwarmWebhookFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: "warning", webhook: "ops" }
            exp_annotations:
              summary: Webhook ops does not accept notifications.

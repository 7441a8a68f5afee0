# Prometheus alerting rules for one swarm. They expect all nodes to be scraped.
# Only the leader reports services, stacks and nodes: aggregating away `instance` keeps an alert
# firing when another manager takes over.
groups:
  - name: swarm-services
    rules:
      - alert: SwarmServiceBelowReplicas
        expr: |
          max by (service, stack) (swarm_service_replicas_running)
            < max by (service, stack) (swarm_service_replicas_desired)
          unless on (service) (
            swarm_service_update_state{state=~"updating|rollback_started"}
              unless on (service) swarm_service_canary_share_ratio
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Service {{ $labels.service }} has fewer running tasks than it should.
      - alert: SwarmServiceCrashLooping
        expr: |
          sum by (service, stack) (increase(swarm_service_restarts_total[10m])) > 3
            and sum by (service, stack) (increase(swarm_service_restarts_total[3m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The tasks of service {{ $labels.service }} keep restarting.
      - alert: SwarmServiceUpdatePaused
        expr: max by (service, stack) (swarm_service_update_state{state=~"paused|rollback_paused"})
        labels:
          severity: warning
        annotations:
          summary: The update of service {{ $labels.service }} failed and is paused.
      - alert: SwarmServiceUpdateRolledBack
        expr: |
          max by (service, stack) (swarm_service_update_state{state=~"rollback_started|rollback_completed"})
        labels:
          severity: warning
        annotations:
          summary: The last update of service {{ $labels.service }} was rolled back.
      - alert: SwarmServiceAutoscaleLimited
        expr: max by (service, stack, cause) (swarm_service_autoscale_limited)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Service {{ $labels.service }} has fewer replicas than its load demands.
      - alert: SwarmStackDeployFailed
        expr: max by (stack) (swarm_stack_state{state=~"failed|rolled-back"})
        labels:
          severity: warning
        annotations:
          summary: The last deploy of stack {{ $labels.stack }} failed.
      - alert: SwarmJobFailed
        expr: max by (service, stack) (swarm_job_failed) == 1
        labels:
          severity: warning
        annotations:
          summary: The last run of job {{ $labels.service }} failed.
  - name: swarm-nodes
    rules:
      - alert: SwarmNodeDown
        expr: |
          max by (node, node_id) (
            swarm_node_state{state="down"} unless swarm_node_state{role="worker", availability="drain"}
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Node {{ $labels.node }} is down.
      - alert: SwarmDiskNearlyFull
        expr: swarm_node_disk_used_bytes / swarm_node_disk_size_bytes >= 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The state disk of {{ $labels.instance }} is nearly full.
      - alert: SwarmNodeCertificateExpiring
        expr: swarm_node_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} expires within 7 days.
      - alert: SwarmNetworkDrift
        expr: sum without (kind) (increase(swarm_network_repairs_total[10m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Other software keeps changing the rules or links of {{ $labels.instance }}.
      - alert: SwarmDaemonStalling
        expr: swarm_event_loop_delay_max_seconds > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The daemon on {{ $labels.instance }} stalls long enough to delay heartbeats.
  - name: swarm-managers
    rules:
      - alert: SwarmNoLeader
        expr: swarm_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Manager {{ $labels.instance }} sees no leader; the quorum may be lost.
      - alert: SwarmManagerUnreachable
        expr: max(swarm_raft_members{reachable="false"} and on (instance) swarm_raft_is_leader == 1) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The leader cannot reach a manager.
      - alert: SwarmCaExpiring
        expr: max(swarm_ca_expiry_timestamp_seconds) - time() < 90 * 86400
        labels:
          severity: warning
        annotations:
          summary: The root CA expires within 90 days; rotate it.
      - alert: SwarmWebhookFailing
        expr: max by (webhook) (swarm_webhook_failures) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Webhook {{ $labels.webhook }} does not accept notifications.

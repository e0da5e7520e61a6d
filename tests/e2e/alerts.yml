# Tests packaging/prometheus-alerts.yml: promtool test rules tests/e2e/alerts.yml
rule_files:
  - ../../packaging/prometheus-alerts.yml
evaluation_interval: 1m

tests:
  - name: every alert fires for a fault that lasts
    interval: 1m
    input_series:
      - series: serf_members{job="serf", instance="a", status="failed"}
        values: 0x5 1x60
      - series: serf_members{job="serf", instance="b", status="failed"}
        values: 0x5 1x60
      - series: serf_ready{job="serf", instance="c"}
        values: 1x5 0x60
      - series: up{job="serf", instance="d"}
        values: 1x5 0x60
      - series: serf_findings{job="serf", instance="a", code="link-blocked", severity="error"}
        values: _x5 2x60
      - series: serf_restarts_last_hour{job="serf", instance="a"}
        values: 0 1 2 3 4x60
      - series: serf_queue_messages{job="serf", instance="a", queue="events"}
        values: 0x5 1500x60
      - series: serf_handler_runs_total{job="serf", instance="a", command="deploy.sh"}
        values: 10x20 11x40
      - series: serf_handler_failures_total{job="serf", instance="a", command="deploy.sh"}
        values: 0x20 1x40
      - series: serf_refused_messages_total{job="serf", instance="a", reason="wrong_key"}
        values: 0x5 0+2x60
      - series: serf_snapshot_failed{job="serf", instance="a"}
        values: 0x5 1x60
      - series: serf_encryption{job="serf", instance="a", state="not_enforced"}
        values: 0x5 1x60
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - labels: '{alertname="SerfAgentRestarts", instance="a"}'
            value: 1
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - labels: '{alertname="SerfMemberFailed"}'
            value: 1
          - labels: '{alertname="SerfAgentNotReady", instance="c"}'
            value: 1
          - labels: '{alertname="SerfAgentNotReady", instance="d"}'
            value: 1
          - labels: '{alertname="SerfProblemFound"}'
            value: 1
          - labels: '{alertname="SerfAgentRestarts", instance="a"}'
            value: 1
          - labels: '{alertname="SerfQueueLong", instance="a"}'
            value: 1
          - labels: '{alertname="SerfHandlerFails", instance="a"}'
            value: 1
          - labels: '{alertname="SerfKeyMismatch", instance="a"}'
            value: 1
          - labels: '{alertname="SerfEncryptionNotEnforced", instance="a"}'
            value: 1
          - labels: '{alertname="SerfSnapshotFailed", instance="a"}'
            value: 1

  - name: no alert fires in a night with an upgrade, one isolated agent for four minutes, and stray packets
    interval: 1m
    input_series:
      # The isolated agent takes the others for failed, for longer than it is isolated itself.
      - series: serf_members{job="serf", instance="a", status="failed"}
        values: 0x5 2x20 0x40
      - series: serf_members{job="serf", instance="b", status="failed"}
        values: 0x5 1x3 0x60
      - series: serf_members{job="serf", instance="c", status="failed"}
        values: 0x5 1x3 0x60
      - series: serf_ready{job="serf", instance="a"}
        values: 1x5 0x3 1x60
      - series: up{job="serf", instance="b"}
        values: 1x30 0x2 1x40
      # Somebody has run `serf doctor` once.
      - series: serf_findings{job="serf", instance="a", code="isolated", severity="error"}
        values: _x5 1x9 stale
      - series: serf_findings{job="serf", instance="b", code="process-paused", severity="warning"}
        values: 1x60
      - series: serf_restarts_last_hour{job="serf", instance="a"}
        values: 0x20 1x40
      - series: serf_queue_messages{job="serf", instance="a", queue="events"}
        values: 0x5 5000x3 0x60
      # This script fails for every third event.
      - series: serf_handler_runs_total{job="serf", instance="a", command="deploy.sh"}
        values: 0+3x60
      - series: serf_handler_failures_total{job="serf", instance="a", command="deploy.sh"}
        values: 0+1x60
      - series: serf_refused_messages_total{job="serf", instance="a", reason="wrong_key"}
        values: 0x10 5x10 6x40
      - series: serf_snapshot_failed{job="serf", instance="a"}
        values: 0x5 1x2 0x60
      # The cluster changes to encryption.
      - series: serf_encryption{job="serf", instance="a", state="not_enforced"}
        values: 0x5 1x20 0x40
    promql_expr_test:
      - expr: count by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 60m
      # The rules have run, and some alerts were pending.
      - expr: count(max_over_time(ALERTS{alertstate="pending"}[1h])) > bool 5
        eval_time: 60m
        exp_samples:
          - labels: "{}"
            value: 1

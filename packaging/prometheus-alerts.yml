# Alerts for Prometheus. They expect that the job `serf` reads the metrics of the agents.
groups:
  - name: serf
    rules:
      - alert: SerfMemberFailed
        # At least half of the agents must agree: one that is cut off takes all others for failed.
        expr: quantile by (job) (0.5, serf_members{status="failed"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A member of the cluster has failed.
          description: >-
            Run `serf status` to see which one, and `serf doctor` to find the cause. If the host is gone for good, run
            `serf force-leave -prune NAME`.

      - alert: SerfMemberFlaps
        # At least half of the agents have seen four failures. increase() extrapolates, so three can count as 3.1.
        expr: >-
          count by (job, member) (increase(serf_member_failures_total[30m]) > 3.5)
          >= on (job) group_left count by (job) (serf_ready) / 2
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.member }} keeps failing and recovering.
          description: "Run `serf history -since=1h` to see when and why, and `serf doctor` for advice."

      - alert: SerfAgentNotReady
        expr: serf_ready == 0 or up{job="serf"} == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The agent at {{ $labels.instance }} is not responding, or is cut off from its cluster.
          description: >-
            On this host, run `systemctl status serf` to see whether the agent is running, and `serf doctor` to see why
            it cannot reach other members.

      - alert: SerfProblemFound
        # Needs the option `diagnosis_interval` on an agent. One `serf doctor` is not enough: its findings last 10 minutes.
        # SerfServiceDown reports an outage.
        expr: max by (job, code) (serf_findings{severity="error", code!="service-down"}) > 0
        for: 12m
        labels:
          severity: warning
        annotations:
          summary: "`serf doctor` found the problem {{ $labels.code }}."
          description: Run `serf doctor` on any member to see which hosts are affected and what to do.

      - alert: SerfDiagnosisStale
        # Only in a cluster in which an agent has `diagnosis_interval`. An agent that no longer answers counts for a day.
        expr: >-
          time() - max by (job) (max_over_time(serf_last_diagnosis_timestamp_seconds[1d]))
          > 2 * min by (job) (last_over_time(serf_diagnosis_interval_seconds[1d]) > 0) + 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No agent is checking for problems, so SerfProblemFound cannot fire.
          description: >-
            Check that an agent with `diagnosis_interval` is running, that Prometheus scrapes it, and that its clock is
            correct. If a diagnosis failed, the agent's log says why.

      - alert: SerfAgentRestarts
        expr: serf_restarts_last_hour > 3
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} was started {{ $value }} times in the last hour.
          description: "Run `journalctl --unit=serf` on this host. The last lines before each start show the reason."

      - alert: SerfQueueLong
        expr: serf_queue_messages >= 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} messages are waiting in the {{ $labels.queue }} queue at {{ $labels.instance }}."
          description: >-
            Gossip cannot keep up. Send fewer events or queries. If this is the `members` queue, run
            `serf history -since=1h` and look for members that keep failing and recovering.

      - alert: SerfCheckFails
        # The average also finds a check that flaps. During a drain, a service is expected to be down.
        expr: >-
          avg_over_time(serf_check_failing[5m]) > 0.5
          unless serf_check_excused == 1
          unless on (job, instance) serf_drained == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: The check {{ $labels.check }} is failing at {{ $labels.instance }}, so its tags are removed.
          description: "Run `serf status` on this host to see why and for how long. Fix the service or the check."

      - alert: SerfServiceDown
        # At least half of the agents must agree. If all copies are drained, that is maintenance.
        # If the target has a label `service` too, Prometheus renames ours to `exported_service`.
        expr: >-
          quantile by (job, service) (0.5,
            label_replace(serf_service_copies{state="passing"}, "service", "$1", "exported_service", "(.+)")) == 0
          and max by (job, service) (
            label_replace(serf_service_copies{state=~"failing|standby|down"}, "service", "$1", "exported_service", "(.+)")) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No copy of the service {{ $labels.service }} is passing its health check.
          description: "Run `serf services {{ $labels.service }}` to see its copies and why they are failing."

      - alert: SerfHandlerFails
        # Some scripts fail for events that do not concern them. So most runs must fail. increase() misses the runs
        # between the start of an agent and the first scrape, so the second condition counts all runs since the start.
        expr: >-
          increase(serf_handler_failures_total[30m]) / increase(serf_handler_runs_total[30m]) > 0.5
          or serf_handler_failures_total / serf_handler_runs_total > 0.5
          and time() - serf_handler_last_failure_timestamp_seconds < 30 * 60
        labels:
          severity: warning
        annotations:
          summary: The event handler {{ $labels.command }} is failing at {{ $labels.instance }}.
          description: >-
            `serf doctor` shows its last error. `serf monitor -log-level=debug` shows its output when the next event
            arrives.

      - alert: SerfKeyMismatch
        # A host with a wrong key tries again and again. A single packet can come from anywhere.
        expr: increase(serf_refused_messages_total{reason="wrong_key"}[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A host is sending messages to {{ $labels.instance }} that are unencrypted or use a different key.
          description: >-
            `serf doctor` names the host. Copy the keyring file or `encrypt_key` of another member to it, and restart its
            agent.

      - alert: SerfEncryptionNotEnforced
        # The change of a running cluster to encryption needs this state for a short time.
        expr: serf_encryption{state="not_enforced"} == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} has a key, but accepts or sends unencrypted messages.
          description: >-
            Remove `encrypt_verify_outgoing` on all members, and reload them. Then do the same with
            `encrypt_verify_incoming`.

      - alert: SerfSnapshotFailed
        expr: serf_snapshot_failed == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} cannot write its snapshot.
          description: >-
            `serf doctor` names the cause: a full disk, wrong permissions, or a path that points to an unrelated file.
            After a restart, the agent would use the member addresses from the last successful write.

      - alert: SerfEventsMissed
        # Missed events can still arrive. If they do not, this alert and the next two last for an hour.
        expr: sum by (job, instance) (serf_recent_losses{kind="events-missed"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} has missed {{ $value }} user events.
          description: >-
            `serf history` names their senders. Apply the events' effects on this host by hand, or resend the events.

      - alert: SerfHandlerRunsDropped
        expr: sum by (job, instance) (serf_recent_losses{kind="runs-dropped"}) > 0
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} has dropped {{ $value }} event handler runs.
          description: >-
            `serf history` names the handlers and the reason. Do their work on this host by hand.

      - alert: SerfStreamDropped
        expr: sum by (job, instance) (serf_recent_losses{kind="stream-dropped"}) > 0
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} has dropped {{ $value }} events for RPC clients that read too slowly.
          description: >-
            Search its log for `Dropping event to ipc.client` to find the clients' addresses. Make these clients read
            continuously, or subscribe to fewer events.

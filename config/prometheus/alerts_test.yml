# Tests that each alert of alerts.yml fires when it should, and not otherwise.

rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: problems
    interval: 15s
    input_series:
      - { series: 'bookshop_problems{instance="alpha", kind="peer-unreachable", about="gamma", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="clocks-differ", about="gamma", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="service-down", about="orders", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="calls-fail", about="orders", severity="critical"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="messages-given-up", about="orders", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="no-leader", about="orders", severity="critical"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="replica-behind", about="orders", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="diverged", about="orders", severity="critical"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="disk-full", about="gamma", severity="critical"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="storage-low", about="orders", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="alpha", kind="dead-letters", about="orders", severity="warning"}', values: "1+0x60" }
      # Two hosts report the same problem.
      - { series: 'bookshop_problems{instance="alpha", kind="group-waiting", about="carts", severity="warning"}', values: "1+0x60" }
      - { series: 'bookshop_problems{instance="beta", kind="group-waiting", about="carts", severity="warning"}', values: "1+0x60" }
      # A restart, and the calls that failed because of it.
      - { series: 'bookshop_problems{instance="alpha", kind="host-down", about="beta", severity="critical"}', values: "_x40 1 1 stale" }
      - { series: 'bookshop_problems{instance="alpha", kind="calls-fail", about="payment", severity="critical"}', values: "_x40 1 1 stale" }
    alert_rule_test:
      - eval_time: 12m
        alertname: PeerUnreachable
        exp_alerts:
          - exp_labels: { severity: warning, about: gamma }
            exp_annotations: { summary: "other hosts send no calls to gamma" }
      - eval_time: 12m
        alertname: ClocksDiffer
        exp_alerts:
          - exp_labels: { severity: warning, about: gamma }
            exp_annotations: { summary: "the clock of gamma differs from that of another host" }
      - eval_time: 12m
        alertname: ServiceDown
        exp_alerts:
          - exp_labels: { severity: warning, about: orders }
            exp_annotations: { summary: "orders is down on one of its hosts" }
      - eval_time: 12m
        alertname: ServiceFails
        exp_alerts:
          - exp_labels: { severity: critical, about: orders }
            exp_annotations: { summary: "calls to orders are failing" }
      - eval_time: 12m
        alertname: MessagesGivenUp
        exp_alerts:
          - exp_labels: { severity: warning, about: orders }
            exp_annotations: { summary: "messages from orders were abandoned" }
      - eval_time: 12m
        alertname: NoLeader
        exp_alerts:
          - exp_labels: { severity: critical, about: orders }
            exp_annotations: { summary: "orders has no leader and cannot serve calls" }
      - eval_time: 12m
        alertname: ReplicaLags
        exp_alerts:
          - exp_labels: { severity: warning, about: orders }
            exp_annotations: { summary: "a replica of orders is not catching up" }
      - eval_time: 12m
        alertname: StateDiverged
        exp_alerts:
          - exp_labels: { severity: critical, about: orders }
            exp_annotations: { summary: "a replica of orders has diverged from the others" }
      - eval_time: 12m
        alertname: DiskFull
        exp_alerts:
          - exp_labels: { severity: critical, about: gamma }
            exp_annotations: { summary: "the disk of gamma is full" }
      - eval_time: 12m
        alertname: StorageRunsOut
        exp_alerts:
          - exp_labels: { severity: warning, about: orders }
            exp_annotations: { summary: "orders is close to limits.storage" }
      - eval_time: 12m
        alertname: DeadLetters
        exp_alerts:
          - exp_labels: { severity: warning, about: orders }
            exp_annotations: { summary: "orders has dead letters" }
      - eval_time: 12m
        alertname: Problem
        exp_alerts:
          - exp_labels: { severity: warning, kind: group-waiting, about: carts }
            exp_annotations: { summary: "carts: group-waiting" }

  - name: hosts
    interval: 15s
    input_series:
      - { series: 'up{job="bookshop", instance="alpha"}', values: "1+0x40" }
      - { series: 'up{job="bookshop", instance="beta"}', values: "1+0x3 0+0x36" }
      - { series: 'process_open_fds{job="bookshop", instance="alpha"}', values: "950+0x40" }
      - { series: 'process_max_fds{job="bookshop", instance="alpha"}', values: "1000+0x40" }
    alert_rule_test:
      # A restart takes less time than this, so it raises no alert.
      - { eval_time: 90s, alertname: HostDown }
      - eval_time: 3m
        alertname: HostDown
        exp_alerts:
          - exp_labels: { severity: critical, job: bookshop, instance: beta }
            exp_annotations: { summary: "beta is not responding" }
      - eval_time: 6m
        alertname: FilesRunOut
        exp_alerts:
          - exp_labels: { severity: warning, job: bookshop, instance: alpha }
            exp_annotations: { summary: "alpha has 95% of its file descriptor limit in use (ulimit -n)" }

  - name: services
    interval: 15s
    input_series:
      - { series: 'bookshop_service_duration_seconds_bucket{instance="alpha", service="payment", le="1"}', values: "0+50x60" }
      - { series: 'bookshop_service_duration_seconds_bucket{instance="alpha", service="payment", le="2.5"}', values: "0+100x60" }
      - { series: 'bookshop_service_duration_seconds_bucket{instance="alpha", service="payment", le="+Inf"}', values: "0+100x60" }
      - { series: 'bookshop_service_duration_seconds_bucket{instance="alpha", service="orders", le="1"}', values: "0+100x60" }
      - { series: 'bookshop_service_duration_seconds_bucket{instance="alpha", service="orders", le="+Inf"}', values: "0+100x60" }
      - { series: 'bookshop_service_calls_waiting{instance="alpha", service="payment"}', values: "3+0x60" }
      - { series: 'bookshop_service_calls_waiting{instance="alpha", service="orders"}', values: "3 0 3+0x17 0+0x40" }
    alert_rule_test:
      - eval_time: 14m
        alertname: ServiceSlow
        exp_alerts:
          - exp_labels: { severity: warning, service: payment }
            exp_annotations: { summary: "1 % of calls to payment take longer than 2.47s" }
      - eval_time: 6m
        alertname: CallsWait
        exp_alerts:
          - exp_labels: { severity: warning, instance: alpha, service: payment }
            exp_annotations: { summary: "calls to payment on alpha are constantly queued: limits.concurrency is reached" }

  - name: state
    interval: 15s
    input_series:
      - { series: 'bookshop_group_term{instance="alpha", group="orders"}', values: "3+0x30 4+0x30" }
      - { series: 'bookshop_group_term{instance="alpha", group="database"}', values: "3+1x10 13+0x50" }
      - { series: 'bookshop_group_replica_active{instance="alpha", group="orders", replica="gamma"}', values: "0+0x60" }
      - { series: 'bookshop_group_replica_active{instance="alpha", group="orders", replica="beta"}', values: "1+0x60" }
    alert_rule_test:
      - eval_time: 10m
        alertname: LeaderChangesOften
        exp_alerts:
          - exp_labels: { severity: warning, group: database }
            exp_annotations: { summary: "database had 10 elections in 15 minutes" }
      - eval_time: 6m
        alertname: ReplicaMissing
        exp_alerts:
          - exp_labels: { severity: warning, instance: alpha, group: orders, replica: gamma }
            exp_annotations: { summary: "orders is running without its replica on gamma" }

  - name: queues
    interval: 15s
    input_series:
      - { series: 'bookshop_queue_entries{instance="alpha", service="order-queue", state="ready"}', values: "200+10x120" }
      # A deep queue that is shrinking.
      - { series: 'bookshop_queue_entries{instance="alpha", service="mail", state="ready"}', values: "9000-10x120" }
    alert_rule_test:
      - eval_time: 25m
        alertname: QueueGrows
        exp_alerts:
          - exp_labels: { severity: warning, instance: alpha, service: order-queue, state: ready }
            exp_annotations: { summary: "entries of order-queue arrive faster than they are processed" }

# Alerts that should page an operator (critical) or be investigated the same day (warning).
# docs/operate.md has a section for each.
# Tested by alerts_test.yml: promtool test rules config/prometheus/alerts_test.yml

groups:
  # The problems that `bookshop-host status` lists, with details and a remedy for each. Every host
  # reports on the whole cluster.
  - name: problems
    rules:
      - alert: PeerUnreachable
        expr: max by (about) (bookshop_problems{kind="peer-unreachable"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "other hosts send no calls to {{ $labels.about }}"
      - alert: ClocksDiffer
        expr: max by (about) (bookshop_problems{kind="clocks-differ"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the clock of {{ $labels.about }} differs from that of another host"
      - alert: ServiceDown
        expr: max by (about) (bookshop_problems{kind="service-down"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.about }} is down on one of its hosts"
      # The problem list covers the last 10 to 20 s, so a service with few calls appears in it only
      # intermittently.
      - alert: ServiceFails
        expr: max by (about) (max_over_time(bookshop_problems{kind="calls-fail"}[2m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "calls to {{ $labels.about }} are failing"
      - alert: MessagesGivenUp
        expr: max by (about) (bookshop_problems{kind="messages-given-up"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "messages from {{ $labels.about }} were abandoned"
      - alert: NoLeader
        expr: max by (about) (bookshop_problems{kind="no-leader"}) > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.about }} has no leader and cannot serve calls"
      - alert: ReplicaLags
        expr: max by (about) (bookshop_problems{kind="replica-behind"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "a replica of {{ $labels.about }} is not catching up"
      - alert: StateDiverged
        expr: max by (about) (bookshop_problems{kind="diverged"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "a replica of {{ $labels.about }} has diverged from the others"
      - alert: DiskFull
        expr: max by (about) (bookshop_problems{kind="disk-full"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "the disk of {{ $labels.about }} is full"
      - alert: StorageRunsOut
        expr: max by (about) (bookshop_problems{kind="storage-low"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.about }} is close to limits.storage"
      - alert: DeadLetters
        expr: max by (about) (bookshop_problems{kind="dead-letters"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.about }} has dead letters"
      # All other kinds, with the severity that the host assigns.
      - alert: Problem
        expr: |
          max by (kind, about, severity) (bookshop_problems{
            kind!~"peer-unreachable|clocks-differ|service-down|calls-fail|messages-given-up|no-leader|replica-behind|diverged|disk-full|storage-low|dead-letters"
          }) > 0
        for: 5m
        annotations:
          summary: "{{ $labels.about }}: {{ $labels.kind }}"

  - name: hosts
    rules:
      - alert: HostDown
        expr: up{job="bookshop"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not responding"
      - alert: FilesRunOut
        expr: process_open_fds{job="bookshop"} / process_max_fds{job="bookshop"} > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptor limit in use (ulimit -n)"

  - name: services
    rules:
      - alert: ServiceSlow
        expr: |
          histogram_quantile(0.99, sum by (service, le) (rate(bookshop_service_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of calls to {{ $labels.service }} take longer than {{ $value | humanizeDuration }}"
      - alert: CallsWait
        expr: min_over_time(bookshop_service_calls_waiting[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "calls to {{ $labels.service }} on {{ $labels.instance }} are constantly queued: limits.concurrency is reached"

  - name: state
    rules:
      - alert: LeaderChangesOften
        expr: max by (group) (changes(bookshop_group_term[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} had {{ $value }} elections in 15 minutes"
      - alert: ReplicaMissing
        expr: bookshop_group_replica_active == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} is running without its replica on {{ $labels.replica }}"

  - name: queues
    rules:
      - alert: QueueGrows
        expr: |
          deriv(bookshop_queue_entries{state="ready"}[10m]) > 0
            and min_over_time(bookshop_queue_entries{state="ready"}[10m]) > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "entries of {{ $labels.service }} arrive faster than they are processed"

# Alerts for operators. docs/metrics.md explains each one and how to respond.
groups:
  - name: symphony
    rules:
      - alert: NoLeader
        expr: (max(symphony_leader) or vector(0)) == 0
        for: 15s
        labels: { severity: critical }
        annotations: { summary: Nobody leads. Items and files wait. }

      - alert: TwoLeaders
        # A leader that is cut off may report leadership for one more election timeout, and nodes are scraped at
        # different times.
        expr: sum(symphony_leader) > 1
        for: 20s
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} nodes say that they lead. Only the one at the fence can write." }

      - alert: LeaderMayNotWrite
        # Elected, and not promoted. Only web nodes have a fence.
        expr: max(symphony_leader) == 1 and on() max(symphony_promoted) == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "The leader cannot raise the fence: the database is away, or knows a later term." }

      - alert: ProgramRunsNowhere
        expr: sum(symphony_program_running) == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: The program runs on no node. symphony status says why. }

      - alert: ProgramFails
        expr: increase(symphony_program_failures_total[10m]) > 0
        labels: { severity: warning }
        annotations: { summary: "The program has failed at {{ $labels.instance }}. symphony history says how." }

      - alert: CheckFails
        expr: symphony_check_failing == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} fails its check. symphony status says why." }

      - alert: FloatingAddress
        expr: symphony_dependency_up{dependency=~"floating.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has the alarm {{ $labels.dependency }}. symphony status says why." }

      - alert: Down
        expr: up{job="symphony"} == 0
        for: 30s
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.role }} at {{ $labels.instance }} does not answer." }

      - alert: NotReady
        expr: symphony_ready == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.role }} at {{ $labels.instance }} is not ready. Its /readyz says why." }

      - alert: DatabaseNotShared
        expr: symphony_dependency_up{dependency="shared_database"} == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} could not continue its leader's work. Its /readyz says why." }

      - alert: Retired
        expr: symphony_alarm{kind="retired"} == 1
        labels: { severity: critical }
        annotations: { summary: "Node {{ $labels.node }} has retired: it needs a new id and a new state file." }

      - alert: IdentityAlarm
        expr: symphony_alarm{kind!~"retired|members_differ|clock_went_back|work_failed"} == 1
        labels: { severity: critical }
        annotations: { summary: "Node {{ $labels.node }} is at odds with its cluster ({{ $labels.kind }}). Its log says why." }

      - alert: WorkFailed
        expr: symphony_alarm{kind="work_failed"} == 1
        labels: { severity: warning }
        annotations: { summary: "The leader's work has failed or hung on node {{ $labels.node }}. Its log says why." }

      - alert: MemberSilent
        expr: symphony_member_silent == 1
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} misses a member. Its log and symphony status name it." }

      - alert: RedundancyLost
        expr: symphony_redundancy_lost == 1
        labels: { severity: warning }
        annotations: { summary: "The next failover may fail. The log of node {{ $labels.node }} and symphony status say why." }

      - alert: ReplacementUnfinished
        expr: symphony_replacement_unfinished == 1
        labels: { severity: warning }
        annotations: { summary: "The replacement of a member is not finished. The log of node {{ $labels.node }} names it." }

      - alert: ClockWentBack
        expr: symphony_alarm{kind="clock_went_back"} == 1
        labels: { severity: warning }
        annotations: { summary: "The clock of node {{ $labels.node }} went back. The node gave up its lease and began anew." }

      - alert: MembersDiffer
        expr: symphony_alarm{kind="members_differ"} == 1
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} ignores a peer that began with other members, or is from before a recovery." }

      - alert: DatagramsRefused
        # Restarts and delays do not cause these reasons. They mean a wrong key or configuration, or an attack.
        expr: sum by (node, reason) (rate(symphony_datagrams_refused_total{reason=~"version|cluster|receiver|sender|key|forged"}[1m])) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} refuses datagrams: {{ $labels.reason }}." }

      - alert: WrongToken
        expr: sum(rate(symphony_unauthorized_requests_total[5m])) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "Somebody asks for changes without the API token." }

      - alert: RecordUnsaved
        expr: symphony_state_unsaved == 1
        for: 15s
        labels: { severity: critical }
        annotations: { summary: "Node {{ $labels.node }} cannot save its record, and neither votes nor leads." }

      - alert: QueueGrows
        expr: max(symphony_queue_messages) > 100 and max(deriv(symphony_queue_messages[10m])) >= 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} messages wait, and they do not get fewer." }

      - alert: NoManagerConsumes
        expr: max(symphony_manager_consuming) == 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "No manager consumes the queue. Their logs say why." }

      - alert: DeadLetters
        expr: max(symphony_dead_letters) > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} messages could not be stored: symphony dlq ls." }

      - alert: FilesNotFetched
        expr: time() - max(symphony_manager_ftp_look_timestamp_seconds) > 300
        labels: { severity: warning }
        annotations: { summary: "Nobody has seen the FTP server for {{ $value | humanizeDuration }}." }

      - alert: FileRefused
        # increase() would miss the first event, because the counter does not exist before it.
        expr: sum(symphony_manager_files_total{outcome="refused"}) - (sum(symphony_manager_files_total{outcome="refused"} offset 1h) or vector(0)) > 0
        labels: { severity: warning }
        annotations: { summary: "A file can never be stored: symphony files ls." }

      - alert: SideTaskFails
        expr: symphony_dependency_up{dependency=~"ftp|mail"} == 0 and on (instance) symphony_ready == 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} fails at its {{ $labels.dependency }} server. Its /readyz says why." }

      - alert: MailsDead
        # increase() would miss the first event, because the counter does not exist before it.
        expr: sum(symphony_manager_mails_total{outcome="dead"}) - (sum(symphony_manager_mails_total{outcome="dead"} offset 1h) or vector(0)) > 0
        labels: { severity: warning }
        annotations: { summary: "A mail was given up: symphony mail ls." }

      - alert: ItemRefused
        # increase() would miss the first event, because the counter does not exist before it.
        expr: sum(symphony_scraper_items_refused_total) - (sum(symphony_scraper_items_refused_total offset 1h) or vector(0)) > 0
        labels: { severity: warning }
        annotations: { summary: "The scraper found an item that no queue takes: symphony dlq ls." }

      - alert: UploadsFail
        expr: sum(increase(symphony_scraper_upload_failures_total[15m])) > 3
        labels: { severity: warning }
        annotations: { summary: "The scraper cannot put its files on the FTP server; it keeps them." }

      - alert: CertificateExpires
        expr: symphony_certificate_expiry_timestamp_seconds - time() <= 30 * 24 * 3600
        labels: { severity: warning }
        annotations: { summary: "A certificate of {{ $labels.instance }} ({{ $labels.certificate }}) has at most 30 days left. Its log names the file." }

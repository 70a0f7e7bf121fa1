# Checks when each alert fires, and its text. Run with: promtool test rules rules.test.yml
rule_files: [rules.yml]
evaluation_interval: 5s

tests:
  - name: a healthy cluster raises no alert, even during a failover
    interval: 5s
    input_series:
      - { series: 'up{job="symphony", role="web", instance="web1:8080"}', values: 1x360 }
      - { series: 'symphony_ready{role="web", instance="web1:8080"}', values: 1x360 }
      # The old leader is seen once beside the new one.
      - { series: 'symphony_leader{node="1"}', values: 1x30 1 0x329 }
      - { series: 'symphony_leader{node="2"}', values: 0x29 1x330 }
      - { series: 'symphony_promoted{node="1"}', values: 1x30 0x330 }
      - { series: 'symphony_promoted{node="2"}', values: 0x33 1x326 }
      - { series: 'symphony_alarm{node="1", kind="retired"}', values: 0x360 }
      - { series: 'symphony_alarm{node="1", kind="impostor"}', values: 0x360 }
      - { series: 'symphony_alarm{node="1", kind="members_differ"}', values: 0x360 }
      - { series: 'symphony_state_unsaved{node="1"}', values: 0x360 }
      # Datagrams of a node's earlier incarnation, and one stray forgery.
      - { series: 'symphony_datagrams_refused_total{node="1", reason="session"}', values: 0+9x360 }
      - { series: 'symphony_datagrams_refused_total{node="1", reason="forged"}', values: 0x100 1x259 }
      - { series: 'symphony_unauthorized_requests_total{instance="web1:8080"}', values: 0x100 1x259 }
      # A run of the scraper fills the queue, and it is emptied.
      - { series: symphony_queue_messages, values: 0x60 500-1x300 }
      - { series: symphony_dead_letters, values: 0x360 }
      - { series: symphony_manager_ftp_look_timestamp_seconds, values: 0+5x360 }
      - { series: 'symphony_manager_files_total{outcome="delivered"}', values: 0+1x360 }
      - { series: 'symphony_manager_mails_total{outcome="sent"}', values: 0+1x360 }
      - { series: symphony_scraper_upload_failures_total, values: 0x100 1x259 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: [] }

  - name: nobody leads
    interval: 5s
    input_series:
      - { series: 'symphony_leader{node="1"}', values: 1x11 0x60 }
      - { series: 'symphony_promoted{node="1"}', values: 1x11 0x60 }
    alert_rule_test:
      - { eval_time: 65s, alertname: NoLeader }
      - eval_time: 80s
        alertname: NoLeader
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: Nobody leads. Items and files wait. } }
      - { eval_time: 2m, alertname: LeaderMayNotWrite }

  - name: no node is running
    interval: 5s
    input_series: [{ series: 'up{job="symphony", role="web", instance="web1:8080"}', values: 1 0x60 }]
    alert_rule_test:
      - eval_time: 1m
        alertname: NoLeader
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: Nobody leads. Items and files wait. } }
      - { eval_time: 30s, alertname: Down }
      - eval_time: 1m
        alertname: Down
        exp_alerts:
          - exp_labels: { severity: warning, job: symphony, role: web, instance: "web1:8080" }
            exp_annotations: { summary: "web at web1:8080 does not answer." }

  - name: two lead
    interval: 5s
    input_series:
      - { series: 'symphony_leader{node="1"}', values: 1x60 }
      - { series: 'symphony_leader{node="2"}', values: 0x2 1x57 }
    alert_rule_test:
      - { eval_time: 30s, alertname: TwoLeaders }
      - eval_time: 40s
        alertname: TwoLeaders
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: 2 nodes say that they lead. Only the one at the fence can write. }

  - name: the leader is not promoted
    interval: 5s
    input_series:
      - { series: 'symphony_leader{node="1"}', values: 1x60 }
      - { series: 'symphony_promoted{node="1"}', values: 1 0x60 }
      - { series: 'symphony_promoted{node="2"}', values: 0x60 }
    alert_rule_test:
      - { eval_time: 30s, alertname: LeaderMayNotWrite }
      - eval_time: 1m
        alertname: LeaderMayNotWrite
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "The leader cannot raise the fence: the database is away, or knows a later term."

  - name: nodes report problems
    interval: 5s
    input_series:
      - { series: 'symphony_ready{role="manager", instance="manager:8000"}', values: 1 0x200 }
      - { series: 'symphony_dependency_up{dependency="shared_database", instance="web2:8080"}', values: 1 0x200 }
      - { series: 'symphony_alarm{node="1", kind="retired"}', values: 0 1x200 }
      - { series: 'symphony_alarm{node="2", kind="impostor"}', values: 0 1x200 }
      - { series: 'symphony_alarm{node="3", kind="members_differ"}', values: 0 1x200 }
      - { series: 'symphony_alarm{node="2", kind="clock_went_back"}', values: 0 1x200 }
      - { series: 'symphony_alarm{node="3", kind="work_failed"}', values: 0 1x200 }
      - { series: 'symphony_member_silent{node="1"}', values: 0 1x200 }
      - { series: 'symphony_redundancy_lost{node="1"}', values: 0 1x200 }
      - { series: 'symphony_replacement_unfinished{node="2"}', values: 0 1x200 }
      - { series: 'symphony_state_unsaved{node="3"}', values: 0 1x200 }
      - { series: 'symphony_datagrams_refused_total{node="3", reason="forged"}', values: 0+3x200 }
      - { series: 'symphony_unauthorized_requests_total{instance="web1:8080"}', values: 0+2x200 }
    alert_rule_test:
      - { eval_time: 1m, alertname: NotReady }
      - eval_time: 70s
        alertname: NotReady
        exp_alerts:
          - exp_labels: { severity: warning, role: manager, instance: "manager:8000" }
            exp_annotations: { summary: "manager at manager:8000 is not ready. Its /readyz says why." }
      - eval_time: 70s
        alertname: DatabaseNotShared
        exp_alerts:
          - exp_labels: { severity: critical, dependency: shared_database, instance: "web2:8080" }
            exp_annotations: { summary: "web2:8080 could not continue its leader's work. Its /readyz says why." }
      - eval_time: 5s
        alertname: Retired
        exp_alerts:
          - exp_labels: { severity: critical, node: "1", kind: retired }
            exp_annotations: { summary: "Node 1 has retired: it needs a new id and a new state file." }
      - eval_time: 5s
        alertname: IdentityAlarm
        exp_alerts:
          - exp_labels: { severity: critical, node: "2", kind: impostor }
            exp_annotations: { summary: Node 2 is at odds with its cluster (impostor). Its log says why. }
      - eval_time: 5s
        alertname: WorkFailed
        exp_alerts:
          - exp_labels: { severity: warning, node: "3", kind: work_failed }
            exp_annotations: { summary: "The leader's work has failed or hung on node 3. Its log says why." }
      - eval_time: 5s
        alertname: MemberSilent
        exp_alerts:
          - exp_labels: { severity: warning, node: "1" }
            exp_annotations: { summary: Node 1 misses a member. Its log and symphony status name it. }
      - eval_time: 5s
        alertname: RedundancyLost
        exp_alerts:
          - exp_labels: { severity: warning, node: "1" }
            exp_annotations: { summary: The next failover may fail. The log of node 1 and symphony status say why. }
      - eval_time: 5s
        alertname: ReplacementUnfinished
        exp_alerts:
          - exp_labels: { severity: warning, node: "2" }
            exp_annotations: { summary: The replacement of a member is not finished. The log of node 2 names it. }
      - eval_time: 5s
        alertname: ClockWentBack
        exp_alerts:
          - exp_labels: { severity: warning, node: "2", kind: clock_went_back }
            exp_annotations: { summary: The clock of node 2 went back. The node gave up its lease and began anew. }
      - eval_time: 1m
        alertname: MembersDiffer
        exp_alerts:
          - exp_labels: { severity: warning, node: "3", kind: members_differ }
            exp_annotations:
              summary: "Node 3 ignores a peer that began with other members, or is from before a recovery."
      - eval_time: 30s
        alertname: RecordUnsaved
        exp_alerts:
          - exp_labels: { severity: critical, node: "3" }
            exp_annotations: { summary: "Node 3 cannot save its record, and neither votes nor leads." }
      - eval_time: 3m
        alertname: DatagramsRefused
        exp_alerts:
          - exp_labels: { severity: warning, node: "3", reason: forged }
            exp_annotations: { summary: "Node 3 refuses datagrams: forged." }
      - eval_time: 5m
        alertname: WrongToken
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: Somebody asks for changes without the API token. }

  - name: work is left undone
    interval: 5s
    input_series:
      - { series: symphony_queue_messages, values: 0+1x600 }
      - { series: symphony_dead_letters, values: 0x60 2x500 }
      - { series: symphony_manager_ftp_look_timestamp_seconds, values: 0+5x60 300x500 }
      - { series: 'symphony_manager_files_total{outcome="refused"}', values: _x60 1x900 }
      - { series: 'symphony_manager_mails_total{outcome="dead"}', values: _x60 1x900 }
      - { series: symphony_scraper_items_refused_total, values: _x60 1x900 }
      - { series: symphony_scraper_upload_failures_total, values: 1+1x600 }
    alert_rule_test:
      - { eval_time: 18m, alertname: QueueGrows }
      - eval_time: 20m
        alertname: QueueGrows
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "240 messages wait, and they do not get fewer." }
      - { eval_time: 4m, alertname: DeadLetters }
      - eval_time: 10m
        alertname: DeadLetters
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "2 messages could not be stored: symphony dlq ls." }
      - { eval_time: 10m, alertname: FilesNotFetched }
      - eval_time: 11m
        alertname: FilesNotFetched
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: Nobody has seen the FTP server for 6m 0s. }
      - eval_time: 6m
        alertname: FileRefused
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "A file can never be stored: symphony files ls." }
      # The alert clears after an hour.
      - { eval_time: 70m, alertname: FileRefused }
      - eval_time: 6m
        alertname: MailsDead
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "A mail was given up: symphony mail ls." }
      - eval_time: 6m
        alertname: ItemRefused
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The scraper found an item that no queue takes: symphony dlq ls." }
      - eval_time: 5m
        alertname: UploadsFail
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The scraper cannot put its files on the FTP server; it keeps them." }

  - name: a certificate raises an alert from 30 days before it expires, and after that
    interval: 1m
    input_series:
      # 30 days and 10 minutes, 825 days, and one minute.
      - { series: 'symphony_certificate_expiry_timestamp_seconds{instance="web1:8080", certificate="own"}', values: 2592600x20 }
      - { series: 'symphony_certificate_expiry_timestamp_seconds{instance="web1:8080", certificate="authority"}', values: 71280000x20 }
      - { series: 'symphony_certificate_expiry_timestamp_seconds{instance="web2:8080", certificate="authority"}', values: 60x20 }
    alert_rule_test:
      - eval_time: 9m
        alertname: CertificateExpires
        exp_alerts:
          - &expired
            exp_labels: { severity: warning, instance: "web2:8080", certificate: authority }
            exp_annotations: { summary: "A certificate of web2:8080 (authority) has at most 30 days left. Its log names the file." }
      - eval_time: 11m
        alertname: CertificateExpires
        exp_alerts:
          - *expired
          - exp_labels: { severity: warning, instance: "web1:8080", certificate: own }
            exp_annotations: { summary: "A certificate of web1:8080 (own) has at most 30 days left. Its log names the file." }

  - name: one manager stands by, and later both
    interval: 1m
    input_series:
      - { series: 'symphony_manager_consuming{instance="a:8000"}', values: 1x19 0x20 }
      - { series: 'symphony_manager_consuming{instance="b:8000"}', values: 0x40 }
    alert_rule_test:
      - { eval_time: 29m, alertname: NoManagerConsumes }
      - eval_time: 31m
        alertname: NoManagerConsumes
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "No manager consumes the queue. Their logs say why." }

  - name: a ready manager fails at its mail server
    interval: 1m
    input_series:
      - { series: 'symphony_ready{instance="manager:8000"}', values: 1x30 }
      - { series: 'symphony_dependency_up{instance="manager:8000", dependency="mail"}', values: 1 0x29 }
      - { series: 'symphony_dependency_up{instance="manager:8000", dependency="ftp"}', values: 0x5 1x24 }
    alert_rule_test:
      - { eval_time: 15m, alertname: SideTaskFails }
      - eval_time: 17m
        alertname: SideTaskFails
        exp_alerts:
          - exp_labels: { severity: warning, instance: "manager:8000", dependency: mail }
            exp_annotations: { summary: "manager:8000 fails at its mail server. Its /readyz says why." }

  - name: another machine has the floating address
    interval: 1m
    input_series:
      - { series: 'symphony_dependency_up{instance="node1:8090", dependency="floating_duplicate"}', values: 1x4 0x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: FloatingAddress }
      - eval_time: 7m
        alertname: FloatingAddress
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8090", dependency: floating_duplicate }
            exp_annotations: { summary: "node1:8090 has the alarm floating_duplicate. symphony status says why." }

  - name: the program fails, and its node is unhealthy
    interval: 1m
    input_series:
      - { series: 'symphony_program_running{instance="node1:8090"}', values: 1x4 0x10 }
      - { series: 'symphony_program_failures_total{instance="node1:8090"}', values: 0x4 1x10 }
      - { series: 'symphony_check_failing{instance="node1:8090"}', values: 0x4 1x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: ProgramRunsNowhere }
      - { eval_time: 4m, alertname: ProgramFails }
      - { eval_time: 4m, alertname: CheckFails }
      - eval_time: 7m
        alertname: ProgramRunsNowhere
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: The program runs on no node. symphony status says why. }
      - eval_time: 7m
        alertname: ProgramFails
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8090" }
            exp_annotations: { summary: "The program has failed at node1:8090. symphony history says how." }
      - eval_time: 7m
        alertname: CheckFails
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8090" }
            exp_annotations: { summary: "node1:8090 fails its check. symphony status says why." }

# Prometheus alert rules for Flylight nodes, which serve /metrics at --status ADDR:PORT:
#
#   rule_files: [alerts.yml]
#   scrape_configs: [{job_name: flylight, static_configs: [{targets: ["10.0.0.1:7407", "10.0.0.2:7407"]}]}]
#
# tests/e2e/monitoring/alerts.sh asks a Prometheus that watches real nodes for each of these expressions.
groups:
  - name: flylight
    rules:
      - alert: FlylightNodeDown
        expr: up{job="flylight"} == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} is unreachable: check journalctl -u flynode"
      - alert: FlylightNodeNotReady
        expr: flynode_ready == 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} is running but not ready: run flyrpc doctor"
      - alert: FlylightMemberDead
        expr: max(flynode_members{state=~"dead|left"}) > 0
        for: 2m
        annotations:
          summary: "{{ $value }} nodes are dead or shut down: run flyrpc members"
      - alert: FlylightAppDegraded
        expr: flynode_app_replicas_desired - flynode_app_replicas_healthy > 0
        for: 2m
        annotations:
          summary: "{{ $labels.app }} lacks {{ $value }} healthy replicas: run flyrpc apps show {{ $labels.app }}"
      - alert: FlylightAppUnwell
        expr: sum by (app, owner) (flynode_app_health{health=~"warning|degraded|unknown|down"} or 0 * flynode_app_health) > 0
        for: 30s
        annotations:
          summary: "{{ $labels.app }} has a problem: run flyrpc apps show {{ $labels.app }}"
      - alert: FlylightCertificateEnds
        expr: flynode_certificate_left_seconds < 30 * 86400
        annotations:
          summary: "{{ $labels.instance }} could not renew its certificate: run flyrpc doctor"
      - alert: FlylightRevocationsUnheard
        expr: flynode_revocations_unheard_seconds > 60
        annotations:
          summary: "{{ $labels.instance }} cannot sync revocations and may accept revoked tokens"
      - alert: FlylightAlmostFull
        expr: sum(flynode_cores{use="free"}) / sum(flynode_cores) < 0.1
        for: 10m
        annotations:
          summary: "Less than 10% of the cluster's cores are free"
      - alert: FlylightLogMemory
        expr: flynode_log_memory_bytes / flynode_log_memory_max_bytes > 0.9
        annotations:
          summary: "{{ $labels.instance }} is low on memory for VM and key records: raise --slice-memory"
      - alert: FlylightJunkTokens
        expr: sum by (instance) (rate(flynode_tokens_total{result=~"invalid|junk_again|rate"}[5m])) > 10
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} is receiving many invalid tokens"
      - alert: FlylightOverloaded
        expr: rate(flyrpc_server_all_excess_total[5m]) > 1
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} is overloaded and rejects calls: add more edges"
      - alert: FlylightVolumeBackup
        expr: max by (volume, owner, state) (flynode_volume_backup_age_seconds{state!="ok"})
        for: 1h
        annotations:
          summary: "The backup of volume {{ $labels.volume }} is {{ $labels.state }}: run flyrpc backup status"
      - alert: FlylightBackupFails
        expr: max(flynode_backup_failures) > 1
        annotations:
          summary: "Backups keep failing or are partial: run flyrpc backup status"
      - alert: FlylightBackupOverdue
        expr: min(flynode_backup_overdue_seconds) > 86400
        annotations:
          summary: "A backup has been due for more than a day: run flyrpc backup status"
      - alert: FlylightTendMissing
        expr: max(flynode_machines_untended) > 0
        for: 1m
        annotations:
          summary: "No flyrpc machines tend cleans or checks {{ $value }} machines: run flyrpc doctor"
      - alert: FlylightMachineOverdue
        expr: max(flynode_machines_overdue) > 0
        for: 1m
        annotations:
          summary: "{{ $value }} machines have been cleaning or down for too long: run flyrpc doctor"
      - alert: FlylightChecksFailing
        expr: max(flynode_tenders_failing) > 0
        for: 1m
        annotations:
          summary: "The checks of flyrpc machines tend all fail, or cannot be run: run flyrpc doctor"

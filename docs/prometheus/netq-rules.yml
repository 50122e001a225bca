# Alerting rules for the network metrics of netq. See docs/guides/prometheus.md.
#
# Every server exports the same network, so each rule aggregates over `instance` and `job`, and fires once
# however many servers are scraped. Test changes with: promtool test rules netq-rules.test.yml
groups:
  # Keep this group: it reports when the silence of the other rules means nothing.
  - name: netq-visibility
    rules:
      # A server that is stale, or a replica scraped with role=master, exports neither of these metrics.
      - alert: NetqStateUnavailable
        expr: absent(netq_host_stale) and absent(netq_alerting_up)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No netq server provides the current state of the network.
      - alert: NetqServerStateStale
        expr: max without (job) (netq_state_stale) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The state on netq server {{ $labels.instance }} is out of date.
      - alert: NetqAlertsNotEvaluated
        expr: >-
          max without (instance, job) (netq_alerting_up) == 0
          or max without (instance, job) (netq_alerting_problems) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: netq does not evaluate all of its checks and alerts. Run netq show alerts for the reason.
      # Route this one to a receiver that netq does not use.
      - alert: NetqChannelUnreachable
        expr: max without (instance, job) (netq_channel_unreachable) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No netq server can deliver to the channel {{ $labels.channel }}. Run netq show channels.
      - alert: NetqHostStale
        expr: min without (instance, job) (netq_host_stale) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The state of {{ $labels.hostname }} is unknown, because its agent is silent or over a quota.
      - alert: NetqTableUnreadable
        expr: max without (instance, job) (netq_host_table_unreadable) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The agent on {{ $labels.hostname }} cannot collect the table {{ $labels.table }}.

  # One Prometheus alert for each alert of netq. Omit this group if netq has an Alertmanager channel.
  - name: netq-alerts
    rules:
      - alert: NetqAlert
        expr: >-
          max without (instance, job) (netq_alert_firing) == 1
          unless max without (instance, job) (netq_alert_acknowledged) == 1
        annotations:
          summary: netq alert {{ $labels.id }} is firing on {{ $labels.hostname }}. Run netq show alerts.

  # One alert for each failed object. The alerts of netq report most of the same faults, grouped by cause.
  - name: netq-symptoms
    rules:
      # A port that was never up is unused. The last term keeps the alert once its outage is 10 minutes old.
      - alert: NetqInterfaceDown
        expr: >-
          max without (instance, job) (netq_interface_up) == 0
          and max without (instance, job) (netq_interface_enabled) == 1
          and on (hostname, interface)
          (netq_interface_up offset 10m == 1 or ALERTS{alertname="NetqInterfaceDown"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.hostname }} {{ $labels.interface }} is down."
      - alert: NetqBgpSessionDown
        expr: >-
          max without (instance, job) (netq_bgp_session_up) == 0
          and max without (instance, job) (netq_bgp_session_enabled) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The BGP session of {{ $labels.hostname }} with {{ $labels.peer }} is not established.
      - alert: NetqOspfNeighborNotAdjacent
        expr: max without (instance, job) (netq_ospf_neighbor_up) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.hostname }} cannot form an OSPF adjacency with {{ $labels.peer }}."
      - alert: NetqBfdSessionDown
        expr: >-
          max without (instance, job) (netq_bfd_session_up) == 0
          and max without (instance, job) (netq_bfd_session_enabled) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The BFD session of {{ $labels.hostname }} with {{ $labels.peer }} is down.
      - alert: NetqMlagPeerDown
        expr: max without (instance, job) (netq_mlag_peer_up) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.hostname }} has lost its MLAG peer."
      - alert: NetqProbeLoss
        expr: >-
          max without (instance, job) (netq_probe_ok) == 0
          and max without (instance, job) (netq_probe_answered) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Probes from {{ $labels.hostname }} to {{ $labels.target }} are being lost.
      - alert: NetqSensorFailed
        expr: >-
          max without (instance, job) (netq_sensor_ok) == 0
          and max without (instance, job) (netq_sensor_present) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Sensor {{ $labels.sensor }} of {{ $labels.hostname }} reports a fault.
      - alert: NetqInterfaceErrors
        expr: >-
          max without (instance, job)
          (rate(netq_interface_receive_errors_total[5m]) + rate(netq_interface_transmit_errors_total[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.hostname }} {{ $labels.interface }} has more than one error per second."
      - alert: NetqInterfaceSaturated
        expr: >-
          max without (instance, job)
          (rate(netq_interface_transmit_bytes_total[5m]) / netq_interface_speed_bytes_per_second) > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.hostname }} {{ $labels.interface }} sends at over 90% of its speed."
      # A read-only image is full by design.
      - alert: NetqDiskFull
        expr: >-
          max without (instance, job) (netq_disk_usage_ratio) > 0.9
          unless max without (instance, job) (netq_disk_read_only) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.hostname }} is over 90% full."
      - alert: NetqDiskInodesLow
        expr: >-
          max without (instance, job) (netq_disk_inode_usage_ratio) > 0.9
          unless max without (instance, job) (netq_disk_read_only) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.hostname }} has used over 90% of its inodes."
      - alert: NetqDiskReadOnly
        expr: max without (instance, job) (netq_disk_failed) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.hostname }} has turned read-only."
      - alert: NetqMemoryLow
        expr: max without (instance, job) (netq_host_memory_usage_ratio) > 0.95
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.hostname }} uses over 95% of its memory."
      # An unused port is dark, so only ports that are up count. A dark lane of a working link is unused.
      - alert: NetqOpticsReceivePowerLow
        expr: >-
          max without (instance, job) (min without (lane) (netq_optics_receive_power_watts > 2e-7))
          < max without (instance, job, threshold)
          (netq_optics_receive_power_threshold_watts{threshold="low_warning"})
          and max without (instance, job) (netq_interface_up) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.hostname }} {{ $labels.interface }} receives less light than its vendor allows."

# Unit tests of netq-rules.yml: promtool test rules netq-rules.test.yml
rule_files: [netq-rules.yml]
evaluation_interval: 1m
tests:
  - name: one stale server, then all, then none that answers
    interval: 1m
    input_series:
      - series: netq_state_stale{instance="ts01"}
        values: 1x20 stale
      - series: netq_state_stale{instance="ts02"}
        values: 0x9 1x10 stale
      - series: netq_alerting_up{instance="ts02"}
        values: 1x9 stale
    alert_rule_test:
      - alertname: NetqServerStateStale
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, instance: ts01 }
            exp_annotations:
              summary: The state on netq server ts01 is out of date.
      - alertname: NetqStateUnavailable
        eval_time: 8m
        exp_alerts: []
      - alertname: NetqStateUnavailable
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No netq server provides the current state of the network.
      - alertname: NetqStateUnavailable
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No netq server provides the current state of the network.
  - name: with role=master, the master does not answer and a replica does
    interval: 1m
    input_series:
      - series: netq_state_stale{instance="ts02"}
        values: 0x9
      - series: netq_host_stale{instance="ts01", hostname="leaf01"}
        values: 0x4 stale
    alert_rule_test:
      - alertname: NetqStateUnavailable
        eval_time: 4m
        exp_alerts: []
      - alertname: NetqStateUnavailable
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No netq server provides the current state of the network.
  - name: no server reaches one of two channels
    interval: 1m
    input_series:
      - series: netq_channel_unreachable{instance="ts01", channel="oncall"}
        values: 0x2 1x5
      - series: netq_channel_unreachable{instance="ts02", channel="oncall"}
        values: 0x2 1x5
      - series: netq_channel_unreachable{instance="ts01", channel="chat"}
        values: 0x8
    alert_rule_test:
      - alertname: NetqChannelUnreachable
        eval_time: 2m
        exp_alerts: []
      - alertname: NetqChannelUnreachable
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, channel: oncall }
            exp_annotations:
              summary: No netq server can deliver to the channel oncall. Run netq show channels.
  - name: evaluation stops, and resumes in part
    interval: 1m
    input_series:
      - series: netq_alerting_up{instance="ts01"}
        values: 1x4 0x4 1x9
      - series: netq_alerting_up{instance="ts02"}
        values: 1x4 0x4 1x9
      - series: netq_alerting_problems{instance="ts01"}
        values: 0x4 stale _x4 1x9
      - series: netq_alerting_problems{instance="ts02"}
        values: 0x4 stale _x4 1x9
    alert_rule_test:
      - alertname: NetqAlertsNotEvaluated
        eval_time: 4m
        exp_alerts: []
      - alertname: NetqAlertsNotEvaluated
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: netq does not evaluate all of its checks and alerts. Run netq show alerts for the reason.
      - alertname: NetqAlertsNotEvaluated
        eval_time: 18m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: netq does not evaluate all of its checks and alerts. Run netq show alerts for the reason.
  - name: a stale host and an unreadable table
    interval: 1m
    input_series:
      - series: netq_host_stale{instance="ts01", hostname="leaf01"}
        values: 0 1x9
      - series: netq_host_stale{instance="ts02", hostname="leaf01"}
        values: 0 1x9
      - series: netq_host_table_unreadable{instance="ts01", hostname="leaf02", table="bgp"}
        values: 1x9
      - series: netq_host_table_unreadable{instance="ts02", hostname="leaf02", table="bgp"}
        values: 1x9
    alert_rule_test:
      - alertname: NetqHostStale
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01 }
            exp_annotations:
              summary: The state of leaf01 is unknown, because its agent is silent or over a quota.
      - alertname: NetqTableUnreadable
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf02, table: bgp }
            exp_annotations:
              summary: The agent on leaf02 cannot collect the table bgp.
  - name: an alert is pending, fires and is acknowledged
    interval: 1m
    input_series:
      - series: netq_alert_firing{instance="ts01", id="7", hostname="leaf01", severity="error"}
        values: 0 1 1
      - series: netq_alert_firing{instance="ts02", id="7", hostname="leaf01", severity="error"}
        values: 0 1 1
      - series: netq_alert_acknowledged{instance="ts01", id="7", hostname="leaf01", severity="error"}
        values: 0 0 1
      - series: netq_alert_acknowledged{instance="ts02", id="7", hostname="leaf01", severity="error"}
        values: 0 0 1
    alert_rule_test:
      - alertname: NetqAlert
        eval_time: 0m
        exp_alerts: []
      - alertname: NetqAlert
        eval_time: 1m
        exp_alerts:
          - exp_labels: { id: "7", hostname: leaf01, severity: error }
            exp_annotations:
              summary: netq alert 7 is firing on leaf01. Run netq show alerts.
      - alertname: NetqAlert
        eval_time: 2m
        exp_alerts: []
  - name: a failed port alerts until it is up; an unused or shut down port does not
    interval: 1m
    input_series:
      - series: netq_interface_up{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 1x14 0x44 1
      - series: netq_interface_up{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 1x14 0x44 1
      - series: netq_interface_enabled{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 1x60
      - series: netq_interface_enabled{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 1x60
      - series: netq_interface_up{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 0x60
      - series: netq_interface_up{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 0x60
      - series: netq_interface_enabled{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 1x60
      - series: netq_interface_enabled{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 1x60
      - series: netq_interface_up{instance="ts01", hostname="leaf01", interface="swp3"}
        values: 1x14 0x45
      - series: netq_interface_up{instance="ts02", hostname="leaf01", interface="swp3"}
        values: 1x14 0x45
      - series: netq_interface_enabled{instance="ts01", hostname="leaf01", interface="swp3"}
        values: 1x14 0x45
      - series: netq_interface_enabled{instance="ts02", hostname="leaf01", interface="swp3"}
        values: 1x14 0x45
    alert_rule_test:
      - alertname: NetqInterfaceDown
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, interface: swp1 }
            exp_annotations:
              summary: leaf01 swp1 is down.
      - alertname: NetqInterfaceDown
        eval_time: 55m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, interface: swp1 }
            exp_annotations:
              summary: leaf01 swp1 is down.
      - alertname: NetqInterfaceDown
        eval_time: 60m
        exp_alerts: []
  - name: NetqBgpSessionDown needs netq_bgp_session_enabled
    interval: 1m
    input_series:
      - series: netq_bgp_session_up{instance="ts01", hostname="leaf01", peer="swp1"}
        values: 1 0x9
      - series: netq_bgp_session_up{instance="ts02", hostname="leaf01", peer="swp1"}
        values: 1 0x9
      - series: netq_bgp_session_enabled{instance="ts01", hostname="leaf01", peer="swp1"}
        values: 1x10
      - series: netq_bgp_session_enabled{instance="ts02", hostname="leaf01", peer="swp1"}
        values: 1x10
      - series: netq_bgp_session_up{instance="ts01", hostname="leaf01", peer="swp2"}
        values: 0x10
      - series: netq_bgp_session_up{instance="ts02", hostname="leaf01", peer="swp2"}
        values: 0x10
      - series: netq_bgp_session_enabled{instance="ts01", hostname="leaf01", peer="swp2"}
        values: 0x10
      - series: netq_bgp_session_enabled{instance="ts02", hostname="leaf01", peer="swp2"}
        values: 0x10
    alert_rule_test:
      - alertname: NetqBgpSessionDown
        eval_time: 0m
        exp_alerts: []
      - alertname: NetqBgpSessionDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, peer: swp1 }
            exp_annotations:
              summary: The BGP session of leaf01 with swp1 is not established.
  - name: NetqBfdSessionDown needs netq_bfd_session_enabled
    interval: 1m
    input_series:
      - series: netq_bfd_session_up{instance="ts01", hostname="leaf01", peer="10.0.0.1"}
        values: 1 0x9
      - series: netq_bfd_session_up{instance="ts02", hostname="leaf01", peer="10.0.0.1"}
        values: 1 0x9
      - series: netq_bfd_session_enabled{instance="ts01", hostname="leaf01", peer="10.0.0.1"}
        values: 1x10
      - series: netq_bfd_session_enabled{instance="ts02", hostname="leaf01", peer="10.0.0.1"}
        values: 1x10
      - series: netq_bfd_session_up{instance="ts01", hostname="leaf01", peer="10.0.0.2"}
        values: 0x10
      - series: netq_bfd_session_up{instance="ts02", hostname="leaf01", peer="10.0.0.2"}
        values: 0x10
      - series: netq_bfd_session_enabled{instance="ts01", hostname="leaf01", peer="10.0.0.2"}
        values: 0x10
      - series: netq_bfd_session_enabled{instance="ts02", hostname="leaf01", peer="10.0.0.2"}
        values: 0x10
    alert_rule_test:
      - alertname: NetqBfdSessionDown
        eval_time: 0m
        exp_alerts: []
      - alertname: NetqBfdSessionDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, peer: 10.0.0.1 }
            exp_annotations:
              summary: The BFD session of leaf01 with 10.0.0.1 is down.
  - name: NetqProbeLoss needs netq_probe_answered
    interval: 1m
    input_series:
      - series: netq_probe_ok{instance="ts01", hostname="leaf01", target="10.0.0.1"}
        values: 1 0x9
      - series: netq_probe_ok{instance="ts02", hostname="leaf01", target="10.0.0.1"}
        values: 1 0x9
      - series: netq_probe_answered{instance="ts01", hostname="leaf01", target="10.0.0.1"}
        values: 1x10
      - series: netq_probe_answered{instance="ts02", hostname="leaf01", target="10.0.0.1"}
        values: 1x10
      - series: netq_probe_ok{instance="ts01", hostname="leaf01", target="10.0.0.2"}
        values: 0x10
      - series: netq_probe_ok{instance="ts02", hostname="leaf01", target="10.0.0.2"}
        values: 0x10
      - series: netq_probe_answered{instance="ts01", hostname="leaf01", target="10.0.0.2"}
        values: 0x10
      - series: netq_probe_answered{instance="ts02", hostname="leaf01", target="10.0.0.2"}
        values: 0x10
    alert_rule_test:
      - alertname: NetqProbeLoss
        eval_time: 0m
        exp_alerts: []
      - alertname: NetqProbeLoss
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, target: 10.0.0.1 }
            exp_annotations:
              summary: Probes from leaf01 to 10.0.0.1 are being lost.
  - name: NetqSensorFailed needs netq_sensor_present
    interval: 1m
    input_series:
      - series: netq_sensor_ok{instance="ts01", hostname="leaf01", sensor="fan1"}
        values: 1 0x9
      - series: netq_sensor_ok{instance="ts02", hostname="leaf01", sensor="fan1"}
        values: 1 0x9
      - series: netq_sensor_present{instance="ts01", hostname="leaf01", sensor="fan1"}
        values: 1x10
      - series: netq_sensor_present{instance="ts02", hostname="leaf01", sensor="fan1"}
        values: 1x10
      - series: netq_sensor_ok{instance="ts01", hostname="leaf01", sensor="fan2"}
        values: 0x10
      - series: netq_sensor_ok{instance="ts02", hostname="leaf01", sensor="fan2"}
        values: 0x10
      - series: netq_sensor_present{instance="ts01", hostname="leaf01", sensor="fan2"}
        values: 0x10
      - series: netq_sensor_present{instance="ts02", hostname="leaf01", sensor="fan2"}
        values: 0x10
    alert_rule_test:
      - alertname: NetqSensorFailed
        eval_time: 0m
        exp_alerts: []
      - alertname: NetqSensorFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, sensor: fan1 }
            exp_annotations:
              summary: Sensor fan1 of leaf01 reports a fault.
  - name: OSPF, MLAG and a disk
    interval: 1m
    input_series:
      - series: netq_ospf_neighbor_up{instance="ts01", hostname="leaf01", peer="10.0.0.2"}
        values: 1 0x9
      - series: netq_ospf_neighbor_up{instance="ts02", hostname="leaf01", peer="10.0.0.2"}
        values: 1 0x9
      - series: netq_mlag_peer_up{instance="ts01", hostname="leaf01"}
        values: 1 0x9
      - series: netq_mlag_peer_up{instance="ts02", hostname="leaf01"}
        values: 1 0x9
      - series: netq_disk_usage_ratio{instance="ts01", hostname="leaf01", mountpoint="/var"}
        values: 0.5 0.95x9
      - series: netq_disk_usage_ratio{instance="ts02", hostname="leaf01", mountpoint="/var"}
        values: 0.5 0.95x9
    alert_rule_test:
      - alertname: NetqOspfNeighborNotAdjacent
        eval_time: 2m
        exp_alerts: []
      - alertname: NetqOspfNeighborNotAdjacent
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, peer: 10.0.0.2 }
            exp_annotations:
              summary: leaf01 cannot form an OSPF adjacency with 10.0.0.2.
      - alertname: NetqMlagPeerDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, hostname: leaf01 }
            exp_annotations:
              summary: leaf01 has lost its MLAG peer.
      - alertname: NetqDiskFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, mountpoint: /var }
            exp_annotations:
              summary: /var on leaf01 is over 90% full.
  - name: a read-only image is quiet, unlike used-up inodes, a failed disk and low memory
    interval: 1m
    input_series:
      - series: netq_disk_usage_ratio{instance="ts01", hostname="leaf01", mountpoint="/usr"}
        values: 1x12
      - series: netq_disk_inode_usage_ratio{instance="ts01", hostname="leaf01", mountpoint="/usr"}
        values: 1x12
      - series: netq_disk_read_only{instance="ts01", hostname="leaf01", mountpoint="/usr"}
        values: 1x12
      - series: netq_disk_failed{instance="ts01", hostname="leaf01", mountpoint="/usr"}
        values: 0x12
      - series: netq_disk_inode_usage_ratio{instance="ts01", hostname="leaf01", mountpoint="/var"}
        values: 1x12
      - series: netq_disk_read_only{instance="ts01", hostname="leaf01", mountpoint="/var"}
        values: 0x12
      - series: netq_disk_failed{instance="ts01", hostname="leaf01", mountpoint="/srv"}
        values: 0 1x11
      - series: netq_host_memory_usage_ratio{instance="ts01", hostname="leaf01"}
        values: 0.97x12
    alert_rule_test:
      - alertname: NetqDiskFull
        eval_time: 7m
        exp_alerts: []
      - alertname: NetqDiskInodesLow
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, mountpoint: /var }
            exp_annotations:
              summary: /var on leaf01 has used over 90% of its inodes.
      - alertname: NetqDiskReadOnly
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, mountpoint: /srv }
            exp_annotations:
              summary: /srv on leaf01 has turned read-only.
      - alertname: NetqMemoryLow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01 }
            exp_annotations:
              summary: leaf01 uses over 95% of its memory.
  - name: a counter that reads zero once is quiet
    interval: 1m
    input_series:
      - series: netq_interface_receive_errors_total{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 90000x5 0 90000x10
      - series: netq_interface_transmit_errors_total{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 0x17
    alert_rule_test:
      - alertname: NetqInterfaceErrors
        eval_time: 11m
        exp_alerts: []
      - alertname: NetqInterfaceErrors
        eval_time: 12m
        exp_alerts: []
  - name: the rates of two servers are not added, which would put swp2 over both limits
    interval: 1m
    input_series:
      - series: netq_interface_receive_errors_total{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 0+120x30
      - series: netq_interface_receive_errors_total{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 0+120x30
      - series: netq_interface_transmit_errors_total{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 0x30
      - series: netq_interface_transmit_errors_total{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 0x30
      - series: netq_interface_transmit_bytes_total{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 0+5700x30
      - series: netq_interface_transmit_bytes_total{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 0+5700x30
      - series: netq_interface_speed_bytes_per_second{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 100x30
      - series: netq_interface_speed_bytes_per_second{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 100x30
      - series: netq_interface_receive_errors_total{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 0+36x30
      - series: netq_interface_receive_errors_total{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 0+36x30
      - series: netq_interface_transmit_errors_total{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 0x30
      - series: netq_interface_transmit_errors_total{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 0x30
      - series: netq_interface_transmit_bytes_total{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 0+3600x30
      - series: netq_interface_transmit_bytes_total{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 0+3600x30
      - series: netq_interface_speed_bytes_per_second{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 100x30
      - series: netq_interface_speed_bytes_per_second{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 100x30
    alert_rule_test:
      - alertname: NetqInterfaceErrors
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, interface: swp1 }
            exp_annotations:
              summary: leaf01 swp1 has more than one error per second.
      - alertname: NetqInterfaceSaturated
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, interface: swp1 }
            exp_annotations:
              summary: leaf01 swp1 sends at over 90% of its speed.
  - name: one weak lane on a port that is up
    interval: 1m
    input_series:
      - series: netq_optics_receive_power_watts{instance="ts01", hostname="leaf01", interface="swp1", lane="1"}
        values: 0.001x9
      - series: netq_optics_receive_power_watts{instance="ts02", hostname="leaf01", interface="swp1", lane="1"}
        values: 0.001x9
      - series: netq_optics_receive_power_watts{instance="ts01", hostname="leaf01", interface="swp1", lane="2"}
        values: 0.00001x9
      - series: netq_optics_receive_power_watts{instance="ts02", hostname="leaf01", interface="swp1", lane="2"}
        values: 0.00001x9
      - series: netq_optics_receive_power_threshold_watts{instance="ts01", hostname="leaf01", interface="swp1", threshold="low_warning"}
        values: 0.0001x9
      - series: netq_optics_receive_power_threshold_watts{instance="ts02", hostname="leaf01", interface="swp1", threshold="low_warning"}
        values: 0.0001x9
      - series: netq_interface_up{instance="ts01", hostname="leaf01", interface="swp1"}
        values: 1x9
      - series: netq_interface_up{instance="ts02", hostname="leaf01", interface="swp1"}
        values: 1x9
      - series: netq_optics_receive_power_watts{instance="ts01", hostname="leaf01", interface="swp2", lane="1"}
        values: 0.001x9
      - series: netq_optics_receive_power_watts{instance="ts02", hostname="leaf01", interface="swp2", lane="1"}
        values: 0.001x9
      - series: netq_optics_receive_power_watts{instance="ts01", hostname="leaf01", interface="swp2", lane="2"}
        values: 0.00001x9
      - series: netq_optics_receive_power_watts{instance="ts02", hostname="leaf01", interface="swp2", lane="2"}
        values: 0.00001x9
      - series: netq_optics_receive_power_threshold_watts{instance="ts01", hostname="leaf01", interface="swp2", threshold="low_warning"}
        values: 0.0001x9
      - series: netq_optics_receive_power_threshold_watts{instance="ts02", hostname="leaf01", interface="swp2", threshold="low_warning"}
        values: 0.0001x9
      - series: netq_interface_up{instance="ts01", hostname="leaf01", interface="swp2"}
        values: 0x9
      - series: netq_interface_up{instance="ts02", hostname="leaf01", interface="swp2"}
        values: 0x9
      - series: netq_optics_receive_power_watts{instance="ts01", hostname="leaf01", interface="swp3", lane="1"}
        values: 0.001x9
      - series: netq_optics_receive_power_watts{instance="ts01", hostname="leaf01", interface="swp3", lane="2"}
        values: 0.0000001x9
      - series: netq_optics_receive_power_threshold_watts{instance="ts01", hostname="leaf01", interface="swp3", threshold="low_warning"}
        values: 0.0001x9
      - series: netq_interface_up{instance="ts01", hostname="leaf01", interface="swp3"}
        values: 1x9
    alert_rule_test:
      - alertname: NetqOpticsReceivePowerLow
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, hostname: leaf01, interface: swp1 }
            exp_annotations:
              summary: leaf01 swp1 receives less light than its vendor allows.

# The usual rules for bad cables, with windows of 30 s or a minute in place of the usual five minutes.
groups:
  - name: loss
    rules:
      - alert: PingLossHigh
        # Two of twelve pings.
        expr: avg_over_time(probe_success[1m]) < 0.9
        for: 5s
        labels: { severity: warning }
      - alert: TcpRetransmissionsHigh
        # A switch sends so few segments that one retransmission would exceed the ratio.
        expr: >-
          rate(node_netstat_Tcp_RetransSegs[30s]) / rate(node_netstat_Tcp_OutSegs[30s]) > 0.01
          and rate(node_netstat_Tcp_RetransSegs[30s]) > 1
        for: 5s
        labels: { severity: warning }
      - alert: InterfaceErrors
        expr: >-
          rate(node_network_receive_errs_total{device=~"(swp|eth)[0-9]+"}[30s]) / rate(node_network_receive_packets_total[30s]) > 0.01
          or rate(node_network_transmit_errs_total{device=~"(swp|eth)[0-9]+"}[30s]) / rate(node_network_transmit_packets_total[30s]) > 0.01
        for: 5s
        labels: { severity: warning }
      - alert: InterfaceDrops
        # An idle port would exceed the ratio with a few frames of an unknown protocol.
        expr: >-
          (rate(node_network_receive_drop_total{device=~"(swp|eth)[0-9]+"}[30s]) > 1) / rate(node_network_receive_packets_total[30s]) > 0.01
          or (rate(node_network_transmit_drop_total{device=~"(swp|eth)[0-9]+"}[30s]) > 1) / rate(node_network_transmit_packets_total[30s]) > 0.01
        for: 5s
        labels: { severity: warning }
      - alert: InterfaceFlapping
        expr: increase(node_network_carrier_changes_total{device=~"(swp|eth)[0-9]+"}[30s]) > 3
        for: 5s
        labels: { severity: warning }

# Each rule needs two scrapes in a row, which is the shortest wait that ignores one lost ping.
groups:
  - name: fabric
    rules:
      - alert: PingLost
        expr: probe_success == 0
        for: 5s
        labels: { severity: critical }
      - alert: NodeDown
        expr: up{job="node"} == 0
        for: 5s
        labels: { severity: critical }
      - alert: InterfaceDown
        # A VXLAN device is `unknown` while it works.
        expr: node_network_info{device=~"(swp|eth|br|vni)[0-9].*", operstate=~"down|lowerlayerdown"}
        for: 5s
        labels: { severity: warning }
      - alert: BgpSessionDown
        # 2 is a session that was shut down on purpose.
        expr: min by (node, peer) (frr_bgp_peer_state) == 0
        for: 5s
        labels: { severity: warning }
      - alert: BgpPrefixesLost
        expr: frr_bgp_peer_prefixes_received_count_total == 0 and min_over_time(frr_bgp_peer_prefixes_received_count_total[30s] offset 40s) > 0
        for: 5s
        labels: { severity: warning }
      - alert: OspfAdjacencyLost
        expr: frr_ospf_neighbor_adjacencies{iface=~"swp.*"} == 0
        for: 5s
        labels: { severity: warning }
      - alert: RoutingDaemonDown
        expr: min by (node) (frr_collector_up) == 0 or min by (node) (up{job="frr"}) == 0
        for: 5s
        labels: { severity: warning }

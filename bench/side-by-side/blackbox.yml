modules:
  ping:
    prober: icmp
    timeout: 1s
    icmp: { preferred_ip_protocol: ip4 }
  # Finds an MTU that is too small for the servers' packets.
  full_size_ping:
    prober: icmp
    timeout: 1s
    icmp: { preferred_ip_protocol: ip4, payload_size: 1472, dont_fragment: true }

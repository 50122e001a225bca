import type { Design, DesignNode } from './design.ts'

const guestHost: DesignNode = {
  lacksLldpd: true,
  setup: `ip route add default via 10.40.1.1
ip link add guests up type bridge
ip link add vnet0 up master guests type veth peer name guest0
ip link set guest0 up
ip addr add 192.168.50.1/24 dev guests`,
}

export const hostBridges: Design = {
  name: 'host-bridges',
  summary: 'Two hosts without lldpd or FRR have the same address on a bridge for their guests',
  nodes: {
    gw: { setup: 'echo 1 >/proc/sys/net/ipv4/ip_forward' },
    kvm1: guestHost,
    kvm2: guestHost,
    pc1: { setup: 'ip route add default via 10.40.2.1' },
  },
  segments: [
    ['gw:eth1 10.40.1.1/24', 'kvm1:eth1 10.40.1.11/24', 'kvm2:eth1 10.40.1.12/24'],
    ['gw:eth2 10.40.2.1/24', 'pc1:eth1 10.40.2.9/24'],
  ],
  healthy: { answered: ['kvm1 10.40.1.12', 'kvm1 10.40.2.9', 'pc1 10.40.1.12'] },
  changes: [
    {
      name: 'both hosts have one address on the LAN',
      apply: { kvm1: 'ip addr add 10.40.1.50/24 dev eth1', kvm2: 'ip addr add 10.40.1.50/24 dev eth1' },
      undo: { kvm1: 'ip addr del 10.40.1.50/24 dev eth1', kvm2: 'ip addr del 10.40.1.50/24 dev eth1' },
      answered: ['kvm1 10.40.2.9'],
      findings: { addresses: [/^kvm1 +10\.40\.1\.50\/24 .*also on kvm2 eth1/m] },
    },
  ],
}

import type { Design, DesignNode } from './design.ts'

const SERVICE = '10.30.99.1'

const createSpeaker = (asn: number, routerId: string, peers: readonly string[]) => ({
  daemons: ['bgpd'],
  // See `withoutKernelNexthops`.
  text: `no zebra nexthop kernel enable
router bgp ${asn}
 bgp router-id ${routerId}
 no bgp ebgp-requires-policy
${peers.map((peer) => ` neighbor ${peer} remote-as external\n neighbor ${peer} timers connect 1`).join('\n')}
 address-family ipv4 unicast
  redistribute connected route-map DATA
ip prefix-list DATA permit 10.30.0.0/16 le 32
route-map DATA permit 10
 match ip address prefix-list DATA
`,
})

const createServer = (n: number): DesignNode => ({
  isHost: true,
  setup: `ip addr add ${SERVICE}/32 dev lo`,
  frr: createSpeaker(65100, `10.30.${n}.2`, [`10.30.${n}.1`]),
})

export const anycast: Design = {
  name: 'anycast',
  summary: 'Two servers announce one service address to a router over BGP',
  nodes: {
    r1: {
      setup: 'ip addr add 10.30.0.1/32 dev lo',
      frr: createSpeaker(65001, '10.30.0.1', ['10.30.1.2', '10.30.2.2']),
    },
    web1: createServer(1),
    web2: createServer(2),
    pc1: { setup: 'ip route add default via 10.30.3.1' },
  },
  segments: [
    ...[1, 2].map((n) => [`r1:eth${n} 10.30.${n}.1/24`, `web${n}:eth1 10.30.${n}.2/24`]),
    ['r1:eth3 10.30.3.1/24', 'pc1:eth1 10.30.3.9/24'],
  ],
  healthy: {
    answered: [`pc1 ${SERVICE}`, 'web1 10.30.3.9', 'web2 10.30.3.9'],
    proof: { r1: `test $(ip route show ${SERVICE} | grep -c via) = 2` },
  },
  changes: [
    {
      name: 'one server is drained',
      apply: { web1: `ip addr del ${SERVICE}/32 dev lo` },
      undo: { web1: `ip addr add ${SERVICE}/32 dev lo` },
      answered: [`pc1 ${SERVICE}`],
      proof: { r1: `test $(ip route show ${SERVICE} | grep -c via) = 1` },
    },
  ],
}

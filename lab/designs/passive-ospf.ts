import { type Design, type DesignNode, toVtyshScript } from './design.ts'

const createRouter = (n: number): DesignNode => ({
  frr: {
    daemons: ['ospfd', 'ospf6d'],
    text: `interface eth1
${['ip ospf', 'ipv6 ospf6']
  .flatMap((protocol) =>
    ['area 0', 'network point-to-point', 'hello-interval 1', 'dead-interval 4'].map(
      (line) => ` ${protocol} ${line}`,
    ),
  )
  .join('\n')}
interface eth2
 ip ospf area 0
 ip ospf passive
 ipv6 ospf6 area 0
 ipv6 ospf6 passive
router ospf
 ospf router-id 10.255.0.${n}
router ospf6
 ospf6 router-id 10.255.0.${n}
`,
  },
})

const createHost = (n: number): DesignNode => ({
  setup: `ip route add default via 10.20.${n}.1; ip route add default via fd20:${n}::1`,
})

export const passiveOspf: Design = {
  name: 'passive-ospf',
  summary: 'Two routers announce their LANs from passive ports, with OSPFv2 and OSPFv3',
  nodes: { r1: createRouter(1), r2: createRouter(2), pc1: createHost(1), pc2: createHost(2) },
  segments: [
    ['r1:eth1 10.20.0.0/31', 'r2:eth1 10.20.0.1/31'],
    ...[1, 2].map((n) => [
      `r${n}:eth2 10.20.${n}.1/24 fd20:${n}::1/64`,
      `pc${n}:eth1 10.20.${n}.9/24 fd20:${n}::9/64`,
    ]),
  ],
  healthy: { answered: ['pc1 10.20.2.9', 'pc1 fd20:2::9', 'pc2 fd20:1::1'] },
  changes: [
    {
      name: 'the link between the routers is passive at one end',
      apply: { r1: toVtyshScript('interface eth1', 'ipv6 ospf6 passive') },
      undo: { r1: toVtyshScript('interface eth1', 'no ipv6 ospf6 passive') },
      answered: ['pc1 10.20.2.9'],
      lost: ['pc1 fd20:2::9'],
      findings: { ospf: [/^r2 +eth1 .*No neighbor/m] },
    },
  ],
}

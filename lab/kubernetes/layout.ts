import type { DesignNode, NetworkLayout } from '../designs/design.ts'

export const KUBE_NODES = ['node1', 'node2', 'node3'] as const
export type KubeNode = (typeof KUBE_NODES)[number]

export const CLIENT = 'client'
/** The nodes whose agent does not come from the image. */
export const OTHER_NODES = [CLIENT, 'spine1', 'leaf1', 'leaf2']

const toNumber = (node: KubeNode) => KUBE_NODES.indexOf(node) + 1
export const getNodeAddress = (node: KubeNode): string => `10.40.${toNumber(node)}.2`
export const getPodAddress = (node: KubeNode, host: number): string => `10.244.${toNumber(node)}.${host}`

/** With one hash on both tiers, a leaf would get only the connections that it sends to the same node. */
const SPINE_HASH = 'sysctl -q net.ipv4.fib_multipath_hash_policy=1'
const LEAF_HASH = 'sysctl -q net.ipv4.fib_multipath_hash_policy=3 net.ipv4.fib_multipath_hash_fields=0x11'

/** See `withoutKernelNexthops` for the first line. */
const createSpeaker = (asn: number, routerId: string, peers: readonly string[], ipv4: readonly string[]) => ({
  daemons: ['bgpd'],
  text: `no zebra nexthop kernel enable
ip prefix-list DEFAULT permit 0.0.0.0/0
ip prefix-list DATA permit 10.40.0.0/16 le 32
route-map DATA permit 10
 match ip address prefix-list DATA
router bgp ${asn}
 bgp router-id ${routerId}
 bgp bestpath as-path multipath-relax
 no bgp ebgp-requires-policy
 no bgp network import-check
${peers.map((peer) => ` neighbor ${peer} remote-as external\n neighbor ${peer} timers connect 1`).join('\n')}
 address-family ipv4 unicast
${ipv4.map((line) => `  ${line}`).join('\n')}
`,
})

const REDISTRIBUTE = 'redistribute connected route-map DATA'

function createLeaf(n: number, nodes: readonly KubeNode[]): DesignNode {
  const peers = nodes.map(getNodeAddress)
  const ipv4 = [REDISTRIBUTE, ...peers.map((peer) => `neighbor ${peer} default-originate`)]
  return {
    setup: `ip addr add 10.40.0.${n}/32 dev lo; ${LEAF_HASH}`,
    frr: createSpeaker(65000 + n, `10.40.0.${n}`, [`10.40.1${n}.1`, ...peers], ipv4),
  }
}

/** A node learns only the default route. Like Calico, it announces its pods' block and discards the rest. */
function createKubeNode(node: KubeNode, files: Readonly<Record<string, string>>): DesignNode {
  const leaf = `10.40.${toNumber(node)}.1`
  const block = `${getPodAddress(node, 0)}/24`
  const ipv4 = [`network ${block}`, `neighbor ${leaf} prefix-list DEFAULT in`]
  return {
    setup: `ip route add blackhole ${block}`,
    frr: createSpeaker(65100 + toNumber(node), getNodeAddress(node), [leaf], ipv4),
    files,
    lacksLldpd: true,
  }
}

/** @param files the files in /etc/lab of each Kubernetes node */
export const createLayout = (files: Readonly<Record<string, string>>): NetworkLayout => ({
  nodes: {
    [CLIENT]: { setup: 'ip route add default via 10.40.20.1' },
    spine1: {
      setup: `ip addr add 10.40.0.10/32 dev lo; ${SPINE_HASH}`,
      frr: createSpeaker(65000, '10.40.0.10', ['10.40.11.2', '10.40.12.2'], [REDISTRIBUTE]),
    },
    leaf1: createLeaf(1, ['node1', 'node2']),
    leaf2: createLeaf(2, ['node3']),
    ...Object.fromEntries(KUBE_NODES.map((node) => [node, createKubeNode(node, files)])),
  },
  segments: [
    ['spine1:swp3 10.40.20.1/24', `${CLIENT}:eth1 10.40.20.9/24`],
    ['spine1:swp1 10.40.11.1/30', 'leaf1:swp51 10.40.11.2/30'],
    ['spine1:swp2 10.40.12.1/30', 'leaf2:swp51 10.40.12.2/30'],
    ['leaf1:swp1 10.40.1.1/30', 'node1:eth1 10.40.1.2/30'],
    ['leaf1:swp2 10.40.2.1/30', 'node2:eth1 10.40.2.2/30'],
    ['leaf2:swp1 10.40.3.1/30', 'node3:eth1 10.40.3.2/30'],
  ],
})

import { expect, it } from 'vitest'
import {
  mayHaveHostOnlyBridge,
  type ProbeNode,
  selectEndpoints,
} from '../../../../src/cluster/probes/endpoints.ts'
import { pairEndpoints } from '../../../../src/cluster/probes/pairing.ts'
import { assignedPairsSchema, toPairKey } from '../../../../src/protocol/agent/probe-assignment.ts'

const NOW = 1_000_000

/** Each address is `<interface> <address> [<vrf> [<since>]]`. The agent connects from the first. */
function toNode(hostname: string, lines: readonly string[], vtep?: string): ProbeNode {
  const addresses = lines.map((line) => {
    const [name = '', address = '', vrf = 'default', since = 0] = line.split(' ')
    return { interface: name, address, vrf, since: Number(since) }
  })
  const agentAddress = addresses[0]!.address.split('/')[0]
  return { hostname, addresses, vteps: new Set(vtep ? [vtep] : []), runsRoutingProtocol: false, agentAddress }
}

const toOctets = (n: number) => `${n >> 7}.${(n & 127) + 2}`
const toLeaf = (n: number) =>
  toNode(
    `leaf${n}`,
    [
      `eth0 10.99.${toOctets(n)}/16`,
      `lo 10.0.${toOctets(n)}/32`,
      `lo fd00::${n + 1}/128`,
      'vlan10 10.10.0.1/16',
    ],
    `10.0.${toOctets(n)}`,
  )
const toServer = (n: number) =>
  toNode(`server${n}`, [`eth0 10.98.${toOctets(n)}/16`, `eth1 10.${10 + (n % 2)}.${toOctets(n)}/16`])
const buildFabric = (leaves: number, servers: number) => [
  ...Array.from({ length: leaves }, (_, n) => toLeaf(n)),
  ...Array.from({ length: servers }, (_, n) => toServer(n)),
]
const assign = async (nodes: readonly ProbeNode[]) =>
  pairEndpoints(await selectEndpoints(nodes, [], NOW), new Set(nodes.map(({ hostname }) => hostname)))
const listAddresses = async (node: ProbeNode, ...others: ProbeNode[]) =>
  (await selectEndpoints([node, ...others], [], NOW)).get(node.hostname)!.map(({ address }) => address)

it('skips management, shared, host-local, link-local, secondary and new addresses', async () => {
  const node = toNode('h1', [
    ...['eth0 10.99.0.1/24', 'eth1 10.1.0.5/24', 'eth1 10.1.0.2/24 default 5', 'eth1 fe80::1/64'],
    ...['docker0 172.17.0.1/16', 'lo 10.53.0.1/32', `lo 10.7.0.1/32 default ${NOW - 2000}`],
  ])
  expect(await listAddresses(node, toNode('h2', ['lo 10.53.0.1/32']))).toEqual(['10.1.0.5'])
})

it('skips VRRP addresses, and bridges without an uplink whatever their name', async () => {
  const lines = ['eth0 10.99.0.1/24', 'eth1 10.1.0.1/32', 'guests 10.2.0.1/24', 'br0 10.3.0.1/24']
  const node = {
    ...toNode('h1', lines),
    virtualAddresses: new Set(['10.1.0.1']),
    hostOnlyBridges: new Set(['guests']),
  }
  expect(mayHaveHostOnlyBridge(node)).toBe(true)
  expect(mayHaveHostOnlyBridge(toServer(1))).toBe(false)
  expect(await listAddresses(node)).toEqual(['10.3.0.1'])
})

it('skips IPv4 link-local addresses, and the broadcast address of any subnet in the VRF', async () => {
  const addresses = ['lo 169.254.0.1/32', 'lo 10.1.0.255/32', 'lo 10.2.0.255/32', 'lo 10.3.0.1/32']
  const other = toNode('h2', ['eth0 10.1.0.1/24', 'eth1 10.2.0.1/24 red', 'eth2 10.3.0.0/31'])
  expect(await listAddresses(toNode('h1', addresses), other)).toEqual(['10.2.0.255', '10.3.0.1'])
})

it('uses the management address of a node that has no other', async () => {
  expect(await listAddresses(toNode('h1', ['eth0 10.99.0.1/24', 'docker0 172.17.0.1/16']))).toEqual([
    '10.99.0.1',
  ])
})

it('pairs only addresses of one VRF', async () => {
  const pairs = await assign(
    ['red', 'blue', 'red'].map((vrf, n) => toNode(`h${n}`, [`eth1 10.1.0.${n + 1}/24 ${vrf}`])),
  )
  expect([...pairs.values()].flat().map(toPairKey)).toEqual([
    'red 10.1.0.1 10.1.0.3',
    'red 10.1.0.3 10.1.0.1',
  ])
})

it('gives a small fabric the full mesh', async () => {
  const pairs = await assign(buildFabric(7, 6))
  for (const [hostname, own] of pairs) expect(own).toHaveLength(hostname.startsWith('leaf') ? 2 * 6 : 5 + 7)
})

it('covers every host and VTEP of a large fabric within the budget, and keeps most pairs when one joins', async () => {
  const nodes = buildFabric(60, 940)
  const pairs = await assign(nodes)
  const all = [...pairs.values()].flat()
  const inbound = Map.groupBy(all, ({ targetHostname }) => targetHostname)
  for (const { hostname } of nodes) {
    const own = assignedPairsSchema.parse(pairs.get(hostname))
    const kind = hostname.startsWith('leaf') ? 'vtep' : 'host'
    expect(own.filter((pair) => pair.kind === kind).length).toBeGreaterThan(3)
    expect(inbound.get(hostname)!.filter((pair) => pair.kind === kind).length).toBeGreaterThan(3)
    expect(own.length + inbound.get(hostname)!.length).toBeLessThanOrEqual(42)
  }
  const after = new Set([...(await assign(buildFabric(60, 941))).values()].flat().map(toPairKey))
  expect(all.filter((pair) => !after.has(toPairKey(pair))).length).toBeLessThan(all.length / 50)
})

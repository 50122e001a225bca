import type { Row } from '../src/tables/core/table.ts'
import type { NodeTables } from './clos.ts'
import { objectRow } from './synthetic-node.ts'

/** The objects per table of an EVPN leaf. */
export const LARGE_LEAF_OBJECTS = { link: 20, route: 10_000, neighbor: 4000, mac: 4000 } as const
export const LARGE_LEAF_VRFS = ['default', 'red', 'blue', 'green'] as const
const VLANS = 40
const SERVER_PORTS = 16

/**
 * Generates the leaves of one fabric, `leaf1` to `leaf<count>`, one at a time. All know the same endpoints.
 * Each endpoint is local to one leaf, and remote on the others.
 */
export function* generateLargeLeaves(count: number): Generator<readonly [hostname: string, NodeTables]> {
  for (let leaf = 0; leaf < count; leaf++) yield [`leaf${leaf + 1}`, buildLargeLeaf(leaf, count)]
}

/** @param leaf the zero-based number of the leaf, out of `count` */
export function buildLargeLeaf(leaf: number, count: number): NodeTables {
  const build = (table: keyof typeof LARGE_LEAF_OBJECTS, toRow: (i: number) => Row): [string, Row[]] => [
    table,
    Array.from({ length: LARGE_LEAF_OBJECTS[table] }, (_, i) => toRow(i)),
  ]
  const isLocal = (i: number) => i % count === leaf
  const toVtep = (i: number) => `10.255.${(i % count) >> 8}.${(i % count) & 255}`
  return [
    build('link', (i) => ({ ...objectRow('link', i, 9216), macAddress: formatMac(1, leaf * 256 + i) })),
    build('route', (i) => ({
      vrf: LARGE_LEAF_VRFS[i % LARGE_LEAF_VRFS.length]!,
      prefix: formatPrefix(i),
      type: 'unicast',
      metric: isLocal(i) ? 0 : 20,
      origin: isLocal(i),
      protocol: isLocal(i) ? 'kernel' : 'bgp',
      nexthops: isLocal(i) ? [`vlan${toVlan(i)}`] : ['169.254.0.1: swp19', '169.254.0.1: swp20'],
    })),
    build('neighbor', (i) => ({
      ipAddress: `10.1.${i >> 8}.${i & 255}`,
      interface: `vlan${toVlan(i)}`,
      macAddress: formatMac(0, i),
      vrf: LARGE_LEAF_VRFS[i % LARGE_LEAF_VRFS.length]!,
      remote: !isLocal(i),
    })),
    build('mac', (i) => ({
      macAddress: formatMac(0, i),
      vlan: toVlan(i),
      bridge: 'bridge',
      origin: false,
      egressPort: isLocal(i) ? `swp${(i % SERVER_PORTS) + 1}` : `vni${toVlan(i)}`,
      vtep: isLocal(i) ? null : toVtep(i),
      remote: !isLocal(i),
    })),
  ]
}

const toVlan = (endpoint: number) => 100 + (endpoint % VLANS)

/** A default route per VRF, host routes up to route 7,999, and then networks. */
function formatPrefix(i: number): string {
  if (i < LARGE_LEAF_VRFS.length) return '0.0.0.0/0'
  return i < 8000 ? `10.1.${i >> 8}.${i & 255}/32` : `10.${i >> 8}.${i & 255}.0/24`
}

function formatMac(block: number, n: number): string {
  const bytes = [2, 0, block, n >> 16, (n >> 8) & 255, n & 255]
  return bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':')
}

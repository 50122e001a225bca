import { addPathWarning, pathWarnings } from './dispositions.ts'
import { getPathMtu, limitMtu, type PartialPath, type TracePath, updateLastHop } from './path.ts'
import type { NetworkSnapshot, VniMapping } from './snapshot.ts'

/** What VXLAN puts around a frame: Ethernet 14, IP 20 or 40, UDP 8, VXLAN 8 bytes. */
const getVxlanOverhead = (vtep: string) => (vtep.includes(':') ? 70 : 50)

/** The VNI into which a VXLAN interface sends the frames of a VLAN. */
export function findVni(
  network: NetworkSnapshot,
  hostname: string,
  name: string,
  vlan: number | null,
): VniMapping | undefined {
  const mappings = network.vnis(hostname).filter((candidate) => candidate.interface === name)
  return (
    mappings.find((candidate) => candidate.vlan === vlan) ?? (mappings.length === 1 ? mappings[0] : undefined)
  )
}

/**
 * The way of a frame that has passed a tunnel, with the MTU that this leaves it.
 * @param before the way to the tunnel; `path` is the one through it
 */
export function applyTunnelMtu(
  network: NetworkSnapshot,
  mapping: VniMapping,
  vtep: string,
  before: PartialPath,
  path: TracePath,
): PartialPath {
  const { end: _, ...passed } = path
  const [first, ...further] = passed.hops.slice(before.hops.length - 1)
  const findLocalMtu = (name: string | null) =>
    network.links(first!.hostname).get(name ?? '')?.mtu ?? Infinity
  const underlayMtu = Math.min(findLocalMtu(first!.outPort), getPathMtu({ hops: further }) ?? Infinity)
  const mtu = Math.min(underlayMtu - getVxlanOverhead(vtep), findLocalMtu(mapping.interface))
  const decapsulated = limitMtu(
    updateLastHop(passed, { inTunnel: mapping.vni, inRouterIf: null, inVrf: null }),
    mtu,
  )
  return mtu < (getPathMtu(before) ?? 0)
    ? addPathWarning(decapsulated, pathWarnings.create('tunnel-mtu', { vni: mapping.vni, mtu }))
    : decapsulated
}

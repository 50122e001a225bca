import { remarked, remarks } from './dispositions.ts'
import { mtuOf, noted, type Path, type Trail, through } from './path.ts'
import type { Network, Vni } from './snapshot.ts'

/** What VXLAN puts around a frame: Ethernet 14, IP 20 or 40, UDP 8, VXLAN 8 bytes. */
const overheadOf = (vtep: string) => (vtep.includes(':') ? 70 : 50)

/** The VNI into which a VXLAN interface sends the frames of a VLAN. */
export function vniOf(
  network: Network,
  hostname: string,
  name: string,
  vlan: number | null,
): Vni | undefined {
  const own = network.vnis(hostname).filter((one) => one.interface === name)
  return own.find((one) => one.vlan === vlan) ?? (own.length === 1 ? own[0] : undefined)
}

/**
 * The way of a frame that has passed a tunnel, with the MTU that this leaves it.
 * @param before the way to the tunnel; `path` is the one through it
 */
export function tunnelled(network: Network, own: Vni, vtep: string, before: Trail, path: Path): Trail {
  const { end: _, ...passed } = path
  const [first, ...further] = passed.hops.slice(before.hops.length - 1)
  const mtuThere = (name: string | null) => network.links(first!.hostname).get(name ?? '')?.mtu ?? Infinity
  const below = Math.min(mtuThere(first!.outPort), mtuOf({ hops: further }) ?? Infinity)
  const mtu = Math.min(below - overheadOf(vtep), mtuThere(own.interface))
  const trail = through(noted(passed, { inTunnel: own.vni, inRouterIf: null, inVrf: null }), mtu)
  return mtu < (mtuOf(before) ?? 0)
    ? remarked(trail, remarks.create('tunnel-mtu', { vni: own.vni, mtu }))
    : trail
}

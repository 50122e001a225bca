import { itemsOf, numberOf, objectsOf, textOf } from '../core/json.ts'
import { scriptSource } from '../core/script.ts'

/**
 * Which VLAN is which VNI on a VXLAN interface that carries all VNIs. A `bridge` or a kernel that does not
 * know the question has no such interface.
 */
export const tunnelSource = scriptSource(
  'vlan tunnels',
  `command -v bridge >/dev/null || exit 0
bridge -compressvlans -j vlan tunnelshow 2>/dev/null || echo '[]'`,
  { triggers: ['link'], isAnnounced: true },
)

/** VLANs and the VNIs that they are, one by one from the first of each. */
export interface TunnelRange {
  readonly port: string
  readonly vlan: number
  readonly vni: number
  /** The last VNI. */
  readonly last: number
}

/** From the output of `tunnelSource`. Throws an Error with one sentence if it is something else. */
export function tunnelRanges(output: string | undefined): TunnelRange[] {
  const ports = output?.trim() ? itemsOf(output, tunnelSource.argv, ['ifname']) : []
  return ports.flatMap((port) =>
    objectsOf(port, 'tunnels').map((tunnel) => {
      const [vlan = 0, vni = 0] = ['vlan', 'tunid'].map((field) => numberOf(tunnel, field))
      return { port: textOf(port, 'ifname')!, vlan, vni, last: numberOf(tunnel, 'tunidEnd') ?? vni }
    }),
  )
}

/**
 * The VLAN of a VNI on a VXLAN interface as the kernel says it; null: it has none; undefined: the kernel says
 * nothing.
 */
export type VlanOf = (port: string, vni: number) => number | null | undefined

/** From the output of `tunnelSource`. VLANs of a bridge that knows none are none. */
export function vlansOfVnis(output: string | undefined, aware: (port: string) => boolean): VlanOf {
  const ranges = tunnelRanges(output)
  return (port, vni) => {
    if (!aware(port)) return null
    const known = ranges.filter((range) => range.port === port)
    const range = known.find((one) => one.vni <= vni && vni <= one.last)
    if (range) return range.vlan + vni - range.vni
    return known.length === 0 ? undefined : null
  }
}

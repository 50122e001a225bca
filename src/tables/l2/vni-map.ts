import { getNumber, getObjects, getString, parseJsonObjects } from '../core/json.ts'
import { scriptSource } from '../core/script.ts'

/**
 * Which VLAN is which VNI on a VXLAN interface that carries all VNIs. A `bridge` or a kernel that does not
 * know the question has no such interface.
 */
export const vlanTunnelSource = scriptSource(
  'vlan tunnels',
  `command -v bridge >/dev/null || exit 0
bridge -compressvlans -j vlan tunnelshow 2>/dev/null || echo '[]'`,
  { triggers: ['link'], isEventDriven: true },
)

/** VLANs and the VNIs that they are, one by one from the first of each. */
export interface VlanVniRange {
  readonly port: string
  readonly vlan: number
  readonly vni: number
  /** The last VNI. */
  readonly last: number
}

/** From the output of `tunnelSource`. Throws an Error with one sentence if it is something else. */
export function parseVlanVniRanges(output: string | undefined): VlanVniRange[] {
  const ports = output?.trim() ? parseJsonObjects(output, vlanTunnelSource.argv, ['ifname']) : []
  return ports.flatMap((port) =>
    getObjects(port, 'tunnels').map((tunnel) => {
      const [vlan = 0, vni = 0] = ['vlan', 'tunid'].map((field) => getNumber(tunnel, field))
      return { port: getString(port, 'ifname')!, vlan, vni, last: getNumber(tunnel, 'tunidEnd') ?? vni }
    }),
  )
}

/**
 * The VLAN of a VNI on a VXLAN interface as the kernel says it; null: it has none; undefined: the kernel says
 * nothing.
 */
export type VlanByVniLookup = (port: string, vni: number) => number | null | undefined

/** From the output of `tunnelSource`. VLANs of a bridge that knows none are none. */
export function createVlanByVniLookup(
  output: string | undefined,
  isVlanAware: (port: string) => boolean,
): VlanByVniLookup {
  const ranges = parseVlanVniRanges(output)
  return (port, vni) => {
    if (!isVlanAware(port)) return null
    const portRanges = ranges.filter((range) => range.port === port)
    const range = portRanges.find((entry) => entry.vni <= vni && vni <= entry.last)
    if (range) return range.vlan + vni - range.vni
    return portRanges.length === 0 ? undefined : null
  }
}

import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import { DEFINE_TRY_LISTING, hasFailedListing, selectListedJson } from '../core/failed-listing.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getNumber, getObjectList, getString } from '../core/json-getters.ts'

/** Lists the VLAN-to-VNI map of single VXLAN devices. A system that lacks the command has none. */
export const vlanTunnelSource: ExecSource = {
  ...defineScriptSource(
    'vlan tunnels',
    `command -v bridge >/dev/null || exit 0
${DEFINE_TRY_LISTING}
try_listing bridge -compressvlans -j vlan tunnelshow`,
    { triggers: ['link'], isEventDriven: true },
  ),
  subject: 'vxlan',
  findUnseen: (output) => (hasFailedListing(output) ? 'vni-map' : undefined),
}

/** Maps consecutive VLANs, starting at `vlan`, to consecutive VNIs, starting at `vni`. */
export interface VlanVniRange {
  readonly port: string
  readonly vlan: number
  readonly vni: number
  /** The last VNI of the range. */
  readonly last: number
}

/** Parses the output of `vlanTunnelSource`. */
export function parseVlanVniRanges(output: string | undefined): VlanVniRange[] {
  const json = selectListedJson(output)
  const ports = json ? parseJsonObjects(repairIproute4Tunnels(json), vlanTunnelSource, ['ifname']) : []
  return ports.flatMap((port) =>
    getObjectList(port, 'tunnels').map((tunnel) => {
      const vlan = getNumber(tunnel, 'vlan') ?? 0
      const vni = getNumber(tunnel, 'tunid') ?? 0
      return { port: getString(port, 'ifname')!, vlan, vni, last: getNumber(tunnel, 'tunidEnd') ?? vni }
    }),
  )
}

/** iproute2 4.20 opens one array too many for each port, and aborts before it closes the list. */
function repairIproute4Tunnels(output: string): string {
  const repaired = output.replaceAll('"vlans":["tunnel":', '"tunnels":')
  return repaired === output ? output : repaired.replace(/\}[[\]\s]*$/, '}]')
}

/** Returns the VLAN of a VNI on a device: null if it has none, undefined if the kernel has no map. */
export type VlanByVniLookup = (port: string, vni: number) => number | null | undefined

/** Builds the lookup from the output of `vlanTunnelSource`. A bridge that is not VLAN-aware has no VLANs. */
export function createVlanByVniLookup(
  output: string | undefined,
  isVlanAware: (port: string) => boolean,
): VlanByVniLookup {
  const ranges = parseVlanVniRanges(output)
  return (port, vni) => {
    if (!isVlanAware(port)) return null
    const portRanges = ranges.filter((range) => range.port === port)
    const range = portRanges.find((candidate) => candidate.vni <= vni && vni <= candidate.last)
    if (range) return range.vlan + vni - range.vni
    return portRanges.length === 0 ? undefined : null
  }
}

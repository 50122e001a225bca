import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { vxlanTable } from '../../../tables/l2/vxlan.ts'
import {
  DEFINE_TRY_LISTING,
  hasFailedListing,
  removeFailureMarks,
  selectListedJson,
} from '../core/failed-listing.ts'
import { parseJsonObjects, unexpectedOutputError } from '../core/json.ts'
import { getNumber, getObjectList, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { bridgeVlanSource, parsePortVlans } from '../link/bridge-vlans.ts'
import {
  createVlanAwareLookup,
  interfaceSource,
  type LinuxLink,
  parseInterfaces,
} from '../link/interface-source.ts'
import { parseVlanVniRanges, vlanTunnelSource } from './vni-map.ts'

/** Without the `bridge` program there is no output, which is not the same as empty lists. */
const LISTED_MARK = 'listed'

/**
 * Prints the flood lists (all-zero FDB entries), then the VNIs of devices that carry several. This dumps the
 * whole FDB, so other FDB changes do not trigger it, and it exits early if the host has no VXLAN device.
 */
const floodSource: ExecSource = {
  ...defineScriptSource(
    'flood lists',
    `for port in /sys/class/net/*/uevent; do
  read -r type 2>/dev/null <"$port" && [ "$type" = DEVTYPE=vxlan ] && break
done
[ "$type" = DEVTYPE=vxlan ] && command -v bridge >/dev/null || exit 0
echo ${LISTED_MARK}
{ bridge fdb show || echo failed; } | grep -E '^(00:00:00:00:00:00 |failed)'
${DEFINE_TRY_LISTING}
try_listing bridge -j vni show`,
    { triggers: ['flood'] },
  ),
  subject: 'vxlan',
  findUnseen: (output) => (hasFailedListing(output) ? 'vni-map' : undefined),
}

export const linuxVxlanTable = defineLinuxTable(vxlanTable, {
  sources: [interfaceSource, bridgeVlanSource, vlanTunnelSource, floodSource],
  parse: ([interfaces, vlans, tunnels, flooding]) =>
    interfaces === undefined ? [] : toVxlanRows(parseInterfaces(interfaces), { vlans, tunnels, flooding }),
})

type VxlanOutputs = Readonly<Record<'vlans' | 'tunnels' | 'flooding', string | undefined>>

function toVxlanRows(interfaces: LinuxLink[], { vlans, tunnels, flooding }: VxlanOutputs): Row[] {
  const isVlanAware = createVlanAwareLookup(interfaces)
  const ports = parsePortVlans(vlans)
  const ranges = parseVlanVniRanges(tunnels)
  const { lists, vnis } = parseFloodLists(flooding ?? '')
  // A device keeps its `remote` after the FDB entry that floods to it is deleted.
  const isListed = flooding?.startsWith(LISTED_MARK) === true
  return interfaces
    .filter(({ kind }) => kind === 'vxlan')
    .flatMap((device) => {
      const { name, data } = device
      const floodTargets = (vni: number) => [name, `${name} ${vni}`].flatMap((key) => lists.get(key) ?? [])
      const row = (vni: number, vlan: number | null): Row => ({
        vni,
        interface: name,
        protocol: getProtocol(device),
        vtepIp: dropUnsetAddress(getString(data, 'local') ?? getString(data, 'local6')),
        vlan,
        replicationList: [
          ...new Set([...(isListed ? [] : getStaticRemotes(device)), ...floodTargets(vni)]),
        ].sort(naturalCompare),
      })
      const id = getNumber(data, 'id')
      if (data.external !== true)
        return id === undefined ? [] : [row(id, isVlanAware(name) ? (ports.get(name)?.pvid ?? null) : null)]
      const mapped = ranges.filter(({ port }) => port === name).flatMap(expandRange)
      const unmapped = vnis.filter(({ port }) => port === name).flatMap(expandRange)
      return [...mapped, ...unmapped].map(({ vni, vlan }) => row(vni, vlan))
    })
}

/** A real range cannot have more VNIs than there are VLANs. */
const MAX_VNIS_PER_RANGE = 4096

function expandRange({ vni, last, vlan }: { vni: number; last: number; vlan: number | null }) {
  const length = Math.min(Math.max(last - vni + 1, 0), MAX_VNIS_PER_RANGE)
  return Array.from({ length }, (_, i) => ({ vni: vni + i, vlan: vlan === null ? null : vlan + i }))
}

/** Returns the remote VTEP or multicast group configured on the device. */
function getStaticRemotes({ data }: LinuxLink): string[] {
  return ['remote', 'remote6', 'group', 'group6'].flatMap(
    (field) => dropUnsetAddress(getString(data, field)) ?? [],
  )
}

function getProtocol({ data, port, masterKind }: LinuxLink): string {
  if ('group' in data || 'group6' in data) return 'multicast'
  // iproute2 5 prints only `external` for a single VXLAN device, so fall back to the bridge port's flag.
  return (data.learning ?? port.learning) === false && masterKind === 'bridge' ? 'EVPN' : 'static'
}

interface FloodLists {
  /** VTEP addresses, keyed by `interface` or `interface vni`. */
  readonly lists: ReadonlyMap<string, readonly string[]>
  readonly vnis: readonly { port: string; vni: number; last: number; vlan: null }[]
}

/** Parses the output of `floodSource`. */
function parseFloodLists(output: string): FloodLists {
  const lists = new Map<string, string[]>()
  const [entries = '', ...rest] = `\n${output}`.split(/^(?=\[)/m)
  const lines = removeFailureMarks(entries).split('\n')
  for (const line of lines.filter((text) => !['', LISTED_MARK].includes(text.trim()))) {
    const port = /^00:00:00:00:00:00 dev (\S+) /.exec(line)?.[1]
    if (port === undefined)
      throw unexpectedOutputError(floodSource, `expected a flood list entry, got "${line.slice(0, 60)}"`)
    const to = / dst (\S+)/.exec(line)?.[1]
    const vni = / src_vni (\d+)/.exec(line)?.[1]
    const key = vni === undefined ? port : `${port} ${vni}`
    if (to !== undefined) lists.set(key, [...(lists.get(key) ?? []), to])
  }
  const json = selectListedJson(rest.join(''))
  const ports = json ? parseJsonObjects(json, floodSource, ['ifname']) : []
  const vnis = ports.flatMap((port) =>
    getObjectList(port, 'vnis').flatMap((range) => {
      const vni = getNumber(range, 'vni')
      const last = getNumber(range, 'vniEnd') ?? vni
      return vni === undefined ? [] : [{ port: getString(port, 'ifname')!, vni, last: last!, vlan: null }]
    }),
  )
  return { lists, vnis }
}

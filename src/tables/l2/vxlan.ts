import { naturalCompare } from '../../text/format/natural-sort.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { isAsked, THEN, word } from '../core/filters.ts'
import { itemsOf, numberOf, objectsOf, textOf, unexpected } from '../core/json.ts'
import { scriptSource } from '../core/script.ts'
import type { Row, Table } from '../core/table.ts'
import { vlanSource, vlansOf } from '../link/bridge-vlans.ts'
import { type Interface, interfaceSource, interfacesOf, vlanAware } from '../link/ip-link.ts'
import { tunnelRanges, tunnelSource } from './vni-map.ts'

/**
 * To whom a VXLAN interface floods what has no one address: its entries without an address. Out of all that a
 * bridge knows, so not at every change, and only where there is such an interface. Then the VNIs of
 * interfaces that carry several.
 */
const floodSource = scriptSource(
  'flooding lists',
  `for port in /sys/class/net/*/uevent; do
  read -r type 2>/dev/null <"$port" && [ "$type" = DEVTYPE=vxlan ] && break
done
[ "$type" = DEVTYPE=vxlan ] && command -v bridge >/dev/null || exit 0
{ bridge fdb show || echo failed; } | grep -E '^(00:00:00:00:00:00 |failed)'
bridge -j vni show 2>/dev/null || :`,
)
const keys = ['vni', 'interface']

/**
 * VNIs of this host's VXLAN interfaces, with the addresses that get what is flooded in each. `protocol` is
 * who fills that list. A bridge's port that does not learn by itself is EVPN's.
 */
export const vxlan: Table = {
  name: 'vxlan',
  sources: [interfaceSource, vlanSource, tunnelSource, floodSource],
  fields: ['vni', 'interface', 'protocol', 'vtepIp', 'vlan', 'replicationList'],
  types: { integer: ['vni', 'vlan'], list: ['replicationList'] },
  keys,
  parse: ([interfaces, vlans, tunnels, flooding]) =>
    interfaces === undefined
      ? []
      : distinct(keys, vxlanRows(interfacesOf(interfaces), { vlans, tunnels, flooding })),
  shows: [
    {
      name: 'vxlan',
      usage: `show vxlan [vni <text-vni>] ${THEN} [count] [json]`,
      summary: 'VNIs: their VLAN, and the VTEPs that get what is flooded',
      columns: [
        hostname,
        column('VNI', 'vni'),
        column('Protocol', 'protocol'),
        column('VTEP IP', 'vtepIp', '-'),
        column('VLAN', 'vlan', '-'),
        column('Replication List', 'replicationList', '-'),
        lastChanged,
      ],
      filter: (args) => {
        const vni = word(args, 'text-vni')
        return ({ row }) => isAsked(vni, String(row.vni))
      },
    },
  ],
}

type Outputs = Readonly<Record<'vlans' | 'tunnels' | 'flooding', string | undefined>>

function vxlanRows(interfaces: readonly Interface[], { vlans, tunnels, flooding }: Outputs): Row[] {
  const aware = vlanAware(interfaces)
  const ports = vlans === undefined ? new Map() : vlansOf(vlans)
  const ranges = tunnelRanges(tunnels)
  const { lists, vnis } = floodingOf(flooding ?? '')
  return interfaces
    .filter(({ kind }) => kind === 'vxlan')
    .flatMap((one) => {
      const { name, data } = one
      const listed = (vni: number) => [...(lists.get(name) ?? []), ...(lists.get(`${name} ${vni}`) ?? [])]
      const row = (vni: number, vlan: number | null): Row => ({
        vni,
        interface: name,
        protocol: protocolOf(one),
        vtepIp: textOf(data, 'local') ?? textOf(data, 'local6') ?? null,
        vlan,
        replicationList: [...new Set([...remotesOf(one), ...listed(vni)])].sort(naturalCompare),
      })
      const id = numberOf(data, 'id')
      if (data.external !== true)
        return id === undefined ? [] : [row(id, aware(name) ? (ports.get(name)?.pvid ?? null) : null)]
      const mapped = ranges.filter(({ port }) => port === name).flatMap(oneByOne)
      const others = vnis.filter(({ port }) => port === name).flatMap(oneByOne)
      return [...mapped, ...others].map(({ vni, vlan }) => row(vni, vlan))
    })
}

/** More VNIs than there are VLANs are no range that somebody made. */
const MOST = 4096

function oneByOne({ vni, last, vlan }: { vni: number; last: number; vlan: number | null }) {
  const length = Math.min(Math.max(last - vni + 1, 0), MOST)
  return Array.from({ length }, (_, i) => ({ vni: vni + i, vlan: vlan === null ? null : vlan + i }))
}

/** One other end, or a group, that an interface was made with. */
function remotesOf({ data }: Interface): string[] {
  return ['remote', 'remote6', 'group', 'group6'].flatMap((field) => textOf(data, field) ?? [])
}

function protocolOf({ data, port, masterKind }: Interface): string {
  if ('group' in data || 'group6' in data) return 'multicast'
  // iproute2 5 says no more of a single device than that it is `external`.
  return (data.learning ?? port.learning) === false && masterKind === 'bridge' ? 'EVPN' : 'static'
}

interface Flooding {
  /** Addresses by the interface, or by the interface and the VNI. */
  readonly lists: ReadonlyMap<string, readonly string[]>
  readonly vnis: readonly { port: string; vni: number; last: number; vlan: null }[]
}

/** From the output of `floodSource`. */
function floodingOf(output: string): Flooding {
  const lists = new Map<string, string[]>()
  const lines = output.split('\n').filter((line) => line.trim() !== '')
  const json = lines.findIndex((line) => line.startsWith('['))
  for (const line of json < 0 ? lines : lines.slice(0, json)) {
    const port = /^00:00:00:00:00:00 dev (\S+) /.exec(line)?.[1]
    if (port === undefined)
      throw unexpected(floodSource.argv, `no entry of a flooding list but "${line.slice(0, 60)}"`)
    const to = / dst (\S+)/.exec(line)?.[1]
    const vni = / src_vni (\d+)/.exec(line)?.[1]
    const key = vni === undefined ? port : `${port} ${vni}`
    if (to !== undefined) lists.set(key, [...(lists.get(key) ?? []), to])
  }
  const ports = json < 0 ? [] : itemsOf(lines.slice(json).join('\n'), floodSource.argv, ['ifname'])
  const vnis = ports.flatMap((port) =>
    objectsOf(port, 'vnis').flatMap((range) => {
      const vni = numberOf(range, 'vni')
      const last = numberOf(range, 'vniEnd') ?? vni
      return vni === undefined ? [] : [{ port: textOf(port, 'ifname')!, vni, last: last!, vlan: null }]
    }),
  )
  return { lists, vnis }
}

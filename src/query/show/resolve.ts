import type { Warning } from '../../model/messages/warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { createNameFilter, parseVlanArgument, stringArgument } from '../../tables/core/filters.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { normalizeIp } from '../../text/net/ip.ts'
import { isInRanges } from '../../text/parse/ranges.ts'
import { buildAgentWarnings } from '../core/agent-warnings.ts'
import { MissingRowTracker } from '../core/collection-warnings.ts'
import { buildHostWarnings, createHostFilter, type QueryHandler, renderResultTable } from '../core/handler.ts'
import { stringSchema } from '../core/json-schema.ts'
import { buildUnknownValueWarning } from '../core/not-found-warnings.ts'

const FIELDS = ['address', 'hostname', 'interface', 'vrf'] as const

/** Who has these addresses. A gateway's may be on several nodes, a MAC address on several interfaces. */
export const resolveHandler: QueryHandler = {
  name: builtinQueries.resolve.name,
  command: {
    line: builtinQueries.resolve,
    records: { name: 'owners', fields: Object.fromEntries(FIELDS.map((field) => [field, stringSchema])) },
  },
  async execute(asked, { store }, at) {
    const [agents, health] = await Promise.all([
      store.agents(createHostFilter(asked.hostname)),
      store.health(),
    ])
    const hostnames = agents.map(({ hostname }) => hostname).sort(naturalCompare)
    const inVrf = createNameFilter(asked.args, 'vrf')
    const missing = new MissingRowTracker()
    const [addresses = [], links = []] = await store.rows(
      [addressTable.name, linkTable.name],
      hostnames,
      missing.record,
    )
    const rows = [...addresses, ...links]
    const ofVrf = rows.filter(({ row }) => inVrf(row.vrf))
    const vlan = parseVlanArgument(asked.args)
    const asking = vlan === undefined ? ofVrf : ofVrf.filter(inVlan(vlan, links))
    const owners = Map.groupBy(asking, addressOf)
    const found = [...new Set((stringArgument(asked.args, 'addresses') ?? '').split(','))].flatMap((one) =>
      (owners.get(normalizeIp(one.toLowerCase())) ?? []).map(({ hostname, row }) => ({
        ...{ address: one, hostname, interface: String(row.interface), vrf: String(row.vrf) },
      })),
    )
    const listing = {
      name: 'owners',
      count: found.length,
      isTruncated: missing.isTruncated,
      headers: ['Address', 'Hostname', 'Interface', 'VRF'],
      cells: () => found.map((owner) => FIELDS.map((field) => owner[field])),
      records: () => found,
    }
    const about = [
      ...buildReplicaWarnings(health, at),
      ...buildHostWarnings(agents, asked.hostname, health),
      ...buildAgentWarnings(agents, health, at, ['Rotten', 'Waiting']),
      ...missing.warnings,
      ...(owners.size > 0 ? [] : unknownVrf(stringArgument(asked.args, 'vrf'), rows)),
    ]
    return renderResultTable(listing, asked, about, health, at)
  },
}

/** Whether a row is of an interface that has this VLAN, or of a gateway that lies on such a one. */
function inVlan(vlan: number, links: readonly StoredRow[]): (stored: StoredRow) => boolean {
  const placeOf = ({ hostname, row }: StoredRow, field = 'interface') => `${hostname} ${row[field]}`
  const having = links.filter(
    ({ row }) => row.pvid === vlan || (Array.isArray(row.vlans) && isInRanges(row.vlans, vlan)),
  )
  const places = new Set(having.map((one) => placeOf(one)))
  for (const one of links)
    if (one.row.type === 'macvlan' && places.has(placeOf(one, 'parent'))) places.add(placeOf(one))
  return (stored) => places.has(placeOf(stored))
}

/** What is to be said where nobody has an interface in the VRF that was named. */
function unknownVrf(value: string | undefined, rows: readonly StoredRow[]): Warning[] {
  const vrfs = new Set(rows.map(({ row }) => String(row.vrf)))
  if (value === undefined || vrfs.size === 0) return []
  return [buildUnknownValueWarning('VRF', value, vrfs)]
}

/** Of an interface its MAC address, of an address this itself, without the length of its prefix. */
const addressOf = ({ row }: StoredRow) => String(row.address ?? row.macAddress).split('/')[0]!

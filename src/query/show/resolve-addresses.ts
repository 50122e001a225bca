import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { parsePrefix } from '../../base/text/net/ip.ts'
import { parseTypedHostAddress } from '../../base/text/net/typed-address.ts'
import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { preferAccepted } from '../../network/state/address-claims.ts'
import type { QueryWarning } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { createNameFilter, getStringArgument, parseVlanArgument } from '../../tables/core/filters.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { buildAgentWarnings } from '../core/agent-warnings.ts'
import { MissingRowTracker } from '../core/collection-warnings.ts'
import { defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import { createEnumSchema, stringSchema } from '../core/json-schema.ts'
import { buildUnknownValueWarning } from '../core/not-found-warnings.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { findServiceNames, type ServiceName } from './service-names.ts'

const OWNER_FIELDS = ['address', 'hostname', 'interface', 'vrf'] as const

const RESOLVE_SCHEMA = {
  name: 'owners',
  columns: defineColumns({ address: 'Address', hostname: 'Hostname', interface: 'Interface', vrf: 'VRF' }),
  fields: {
    ...Object.fromEntries(OWNER_FIELDS.map((field) => [field, stringSchema])),
    service: { ...stringSchema, description: 'Only with an address of Kubernetes: its service' },
    role: { ...createEnumSchema('address', 'endpoint'), description: 'Only with a service' },
  },
}

type Owner = Readonly<Record<(typeof OWNER_FIELDS)[number], string>> & Partial<ServiceName>

/**
 * Handles `netq resolve`: finds the owners of addresses. A gateway address can be on several nodes, and a MAC
 * address on several interfaces.
 */
export const resolveAddressHandler = defineQuery(
  builtinQueries.resolve,
  RESOLVE_SCHEMA,
  async (params, { store }, at) => {
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    const hostnames = agents.map(({ hostname }) => hostname).sort(naturalCompare)
    const matchesVrf = createNameFilter(params.args, 'vrf')
    const missing = new MissingRowTracker()
    const tables = [addressTable.name, linkTable.name]
    const [addresses = [], links = []] = await store.rows(tables, hostnames, missing.record)
    const rows = [...addresses, ...links]
    const vrfRows = rows.filter(({ row }) => matchesVrf(row.vrf))
    const vlan = parseVlanArgument(params.args)
    const candidateRows = vlan === undefined ? vrfRows : vrfRows.filter(createVlanFilter(vlan, links))
    const rowsByAddress = Map.groupBy(candidateRows, getRowAddress)
    const inputs = new Set((getStringArgument(params.args, 'addresses') ?? '').split(','))
    const normalize = (address: string) => parseTypedHostAddress(address) ?? address
    const unowned = [...inputs].map(normalize).filter((one) => parsePrefix(one) && !rowsByAddress.has(one))
    const wanted = new Set(vlan === undefined && matchesVrf('default') ? unowned : [])
    const services = await findServiceNames(store, hostnames, wanted, missing.record)
    const unaccepted = new Set(agents.flatMap((agent) => (agent.unaccepted ? agent.hostname : [])))
    const hosts = { isAccepted: (hostname: string) => !unaccepted.has(hostname) }
    const owners = [...inputs].flatMap((address): Owner[] => [
      ...preferAccepted(rowsByAddress.get(normalize(address)) ?? [], hosts).map(({ hostname, row }) => {
        return { address, hostname, interface: String(row.interface), vrf: String(row.vrf) }
      }),
      ...(services.get(normalize(address)) ?? []).map((name) => {
        return { address, hostname: '-', interface: '-', vrf: 'default', ...name }
      }),
    ])
    const hasServices = services.size > 0
    const resultTable = {
      name: 'owners',
      count: owners.length,
      isTruncated: missing.isTruncated,
      headers: [...toHeaders(RESOLVE_SCHEMA.columns), ...(hasServices ? ['Service'] : [])],
      cells: () =>
        owners.map((owner) => [
          ...OWNER_FIELDS.map((field) => owner[field]),
          ...(hasServices ? [formatService(owner)] : []),
        ]),
      records: () => owners,
    }
    const warnings = [
      ...hostWarnings,
      ...buildAgentWarnings(agents, health, at, ['Rotten', 'Waiting']),
      ...missing.warnings,
      ...(rowsByAddress.size > 0 ? [] : buildUnknownVrfWarnings(getStringArgument(params.args, 'vrf'), rows)),
    ]
    return renderResultTable(resultTable, params, warnings, { health, at })
  },
)

const formatService = ({ service = '-', role }: Owner) =>
  role === 'endpoint' ? `endpoint of ${service}` : service

/** Matches the rows of interfaces that carry the VLAN, and of macvlan gateways on top of those. */
function createVlanFilter(vlan: number, links: readonly StoredRow[]): (stored: StoredRow) => boolean {
  const toInterfaceKey = ({ hostname, row }: StoredRow, field = 'interface') => `${hostname} ${row[field]}`
  const vlanLinks = links.filter(
    ({ row }) => row.pvid === vlan || (Array.isArray(row.vlans) && isInRanges(row.vlans, vlan)),
  )
  const interfaceKeys = new Set(vlanLinks.map((linkRow) => toInterfaceKey(linkRow)))
  for (const linkRow of links)
    if (linkRow.row.type === 'macvlan' && interfaceKeys.has(toInterfaceKey(linkRow, 'parent')))
      interfaceKeys.add(toInterfaceKey(linkRow))
  return (stored) => interfaceKeys.has(toInterfaceKey(stored))
}

/** Warns if no host has an interface in the requested VRF. */
function buildUnknownVrfWarnings(value: string | undefined, rows: readonly StoredRow[]): QueryWarning[] {
  const vrfs = new Set(rows.map(({ row }) => String(row.vrf)))
  if (value === undefined || vrfs.size === 0) return []
  return [buildUnknownValueWarning('VRF', value, vrfs)]
}

/** Returns the MAC address of a link row, or the IP address of an address row without its prefix length. */
const getRowAddress = ({ row }: StoredRow) => String(row.address ?? row.macAddress).split('/')[0]!

import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { HostResolver, parseMacAddress } from '../../base/text/net/neighbor-identity.ts'
import { indexOtherNames } from '../../network/state/network-state.ts'
import { PeerResolver } from '../../network/state/peer-resolver.ts'
import { listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { AgentRecord, StoreReader } from '../../protocol/read-model.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { buildCollectionWarnings, MissingRowTracker } from '../core/collection-warnings.ts'
import { defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import { createArraySchema, nullableStringSchema, stringSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'

const COLUMNS = defineColumns({ name: 'Neighbor', chassisId: 'Chassis ID', seenOn: 'Seen On' })
const FIELDS = {
  name: { ...stringSchema, description: 'the system name that the neighbor advertises' },
  chassisId: nullableStringSchema,
  seenOn: {
    ...createArraySchema(stringSchema),
    description: 'the ports that hear it, as hostname:interface',
  },
}
const HINT =
  'netq does not contact them. To poll one, run: netq add device <address> credential <credential-name>\n'

/** Handles `show devices candidates`: the LLDP neighbors that have no agent and are not polled. */
export const deviceCandidatesHandler = defineQuery(
  builtinQueries['device-candidates'],
  { name: 'candidates', columns: COLUMNS, fields: FIELDS },
  async (params, { store, devices }, at) => {
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    const missing = new MissingRowTracker()
    const [rows = []] = await store.rows(
      [lldpTable.name],
      agents.map(({ hostname }) => hostname),
      missing.record,
    )
    const added = (await devices()).map(({ name }) => name)
    const unmonitored = await selectUnmonitored(store, rows, await store.agents(), added)
    // Unconfigured devices share a default name.
    const neighbors = Map.groupBy(unmonitored, ({ row }) => `${row.peerHostname}\n${row.peerChassisId ?? ''}`)
    const records = [...neighbors.values()]
      .map((sightings) => ({
        name: String(sightings[0]!.row.peerHostname),
        chassisId: String(sightings[0]!.row.peerChassisId ?? '') || null,
        seenOn: sightings.map(({ hostname, row }) => `${hostname}:${row.interface}`).sort(naturalCompare),
      }))
      .sort((a, b) => naturalCompare(a.name, b.name))
    const unreadable = listUnreadableTables(agents, lldpTable.name)
    const warnings = [
      ...hostWarnings,
      ...buildCollectionWarnings(agents, health, at, new Set([lldpTable.name]), unreadable),
      ...missing.warnings,
    ]
    const table = {
      name: 'candidates',
      count: records.length,
      isTruncated: missing.isTruncated,
      headers: toHeaders(COLUMNS),
      cells: () =>
        records.map(({ name, chassisId, seenOn }) => [name, chassisId ?? '-', formatShortList(seenOn)]),
      records: () => records,
    }
    const result = renderResultTable(table, params, warnings, { health, at, unreadable })
    const hasHint = 'blocks' in result && records.length > 0 && params.args.count !== true
    return hasHint ? { ...result, blocks: [...result.blocks, HINT] } : result
  },
)

async function selectUnmonitored(
  store: StoreReader,
  neighbors: readonly StoredRow[],
  nodes: readonly AgentRecord[],
  deviceNames: readonly string[],
): Promise<StoredRow[]> {
  const hostnames = nodes.map(({ hostname }) => hostname)
  const otherNames = indexOtherNames(new Map(nodes.map((node) => [node.hostname, node])))
  const listAdvertised = () => neighbors.map(({ row }) => String(row.peerHostname))
  const hosts = new HostResolver([...hostnames, ...deviceNames], listAdvertised, otherNames)
  const unnamed = neighbors.filter(({ row }) => hosts.resolve(String(row.peerHostname)) === undefined)
  // The interfaces of all nodes are read only if a MAC address can still identify a neighbor.
  const mayBeKnown = (name: string) =>
    parseMacAddress(name) !== undefined || hosts.listCandidates(name).length > 0
  if (!unnamed.some(({ row }) => mayBeKnown(String(row.peerHostname)))) return unnamed
  const links: StoredRow[] = []
  for await (const { rows } of store.scan([linkTable.name], hostnames, { ignoresKeys: true }))
    for (const stored of rows) links.push({ ...stored, row: { macAddress: stored.row.macAddress ?? '' } })
  const peers = new PeerResolver(
    {
      allRows: () => links,
      rows: () => undefined,
      identifyRows: () => undefined,
      findLink: () => undefined,
      isPolled: () => false,
      // Here it matters only whether a neighbor has an agent, not which one.
      isAccepted: () => true,
    },
    hosts,
  )
  return unnamed.filter(({ row }) => peers.resolveHost(row) === undefined)
}

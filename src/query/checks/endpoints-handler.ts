import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import {
  ENDPOINT_KINDS,
  ENDPOINT_STATES,
  type EndpointCoverage,
  listEndpointCoverage,
} from '../../checks/reachability/endpoint-coverage.ts'
import { listBaselineWarnings } from '../../checks/reachability.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { parsePrefixArgument } from '../../tables/core/filters.ts'
import { type BlockContent, joinSections } from '../core/blocks.ts'
import { buildResultJson, defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import {
  createArraySchema,
  createEnumSchema,
  nullableStringSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { loadReachability } from './baseline-handler.ts'

const SCHEMA = {
  name: 'endpoints',
  columns: defineColumns({
    name: 'Endpoint',
    kind: 'Kind',
    address: 'Address',
    vrf: 'VRF',
    attachedTo: 'Attached To',
    state: 'State',
    paths: 'Paths',
    verifiedPaths: 'Verified',
    reason: 'Reason',
  }),
  fields: {
    name: stringSchema,
    kind: createEnumSchema(...ENDPOINT_KINDS),
    address: stringSchema,
    vrf: nullableStringSchema,
    mac: nullableStringSchema,
    attachedTo: {
      ...createArraySchema(stringSchema),
      description: 'Each a hostname and, if it has one, a port',
    },
    state: createEnumSchema(...ENDPOINT_STATES),
    paths: { ...numberSchema, description: 'The number of sources whose round trip to it is expected' },
    verifiedPaths: { ...numberSchema, description: 'Those that netq follows from end to end, and that work' },
    reason: nullableStringSchema,
  },
  extraFields: {
    endpointCount: numberSchema,
    verifiedEndpointCount: numberSchema,
    pathCount: numberSchema,
    verifiedPathCount: numberSchema,
  },
}

/** Handles `show endpoints`. A hostname selects the endpoints on the node and behind it. */
export const endpointsHandler = defineQuery(builtinQueries.endpoints, SCHEMA, async (params, sources, at) => {
  const { agents, health, hostWarnings } = await readSelectedHosts(sources.store, params, at)
  const selected = new Set(agents.map(({ hostname }) => hostname))
  const { args } = params
  const snapshot = await loadReachability(sources, at)
  const prefix = parsePrefixArgument(args, getIpVersion(`${args.ip ?? args['ip/prefixlen']}`))
  const rank = ({ state }: EndpointCoverage) => ENDPOINT_STATES.indexOf(state)
  const records = listEndpointCoverage(snapshot)
    .filter(
      ({ nodes, address }) =>
        nodes.some((name) => selected.has(name)) &&
        (!prefix || containsSubnet(prefix, parsePrefix(address)!)),
    )
    .sort((a, b) => rank(a) - rank(b) || naturalCompare(`${a.name} ${a.address}`, `${b.name} ${b.address}`))
    .map(({ ports, nodes, ...record }) => ({
      ...record,
      attachedTo: ports.length > 0 ? ports.map(formatPort) : nodes,
    }))
  const totals = {
    endpointCount: records.filter(({ state }) => state !== 'off').length,
    verifiedEndpointCount: records.filter(({ state }) => state === 'verified').length,
    pathCount: records.reduce((sum, { paths }) => sum + paths, 0),
    verifiedPathCount: records.reduce((sum, { verifiedPaths }) => sum + verifiedPaths, 0),
  }
  const warnings = [...hostWarnings, ...listBaselineWarnings(Baseline.of(snapshot.baseline), snapshot)]
  const summary = `Verified: ${totals.verifiedEndpointCount} of ${totals.endpointCount} endpoints, ${totals.verifiedPathCount} of ${totals.pathCount} paths\n`
  if (args.json === true) {
    const content = { endpoints: args.summary === true ? [] : records, ...totals }
    return { json: buildResultJson(content, {}, warnings, { health, at }), warnings }
  }
  if (args.summary === true) return { text: summary, warnings }
  const cells = () =>
    records.map((one) => [
      one.name,
      one.kind,
      one.address,
      one.vrf ?? '-',
      formatShortList(one.attachedTo),
      one.state,
      String(one.paths),
      String(one.verifiedPaths),
      one.reason ?? '',
    ])
  const table = {
    name: SCHEMA.name,
    count: records.length,
    headers: toHeaders(SCHEMA.columns),
    cells,
    records: () => records,
  }
  const { blocks } = renderResultTable(table, params, warnings) as BlockContent
  return { blocks: joinSections([blocks, summary]), warnings }
})

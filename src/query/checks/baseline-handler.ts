import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { bgpLossTest } from '../../checks/bgp.ts'
import { carrierTest } from '../../checks/carrier.ts'
import { toCheckFinding } from '../../checks/engine/evaluate.ts'
import { selectIntentRows } from '../../checks/flows/intent-rules.ts'
import { isisLossTest } from '../../checks/isis.ts'
import { selectAlertLosses } from '../../checks/monitor/accepted-failures.ts'
import {
  type LossSelector,
  planAcceptance,
  planImmediateLearning,
  planUndo,
} from '../../checks/monitor/baseline-edits.ts'
import { ospfLossTest } from '../../checks/ospf.ts'
import { createTally, evaluatePairs } from '../../checks/reachability/forwarding-paths.ts'
import { neededHostsTest } from '../../checks/reachability/needed-hosts.ts'
import { listBaselineWarnings, reachabilityCheck } from '../../checks/reachability.ts'
import { lostRedundancyTest } from '../../checks/redundancy/lost-redundancy.ts'
import { ripLossTest } from '../../checks/rip.ts'
import { ADJACENCY_TABLES } from '../../network/expectations/adjacencies.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { type DestinationKey, getSourceHost } from '../../network/expectations/baseline-keys.ts'
import { selectReachabilityRows, takeCensus } from '../../network/expectations/load-rows.ts'
import { NetworkModel } from '../../network/state/network-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { BaselineEditReply } from '../../protocol/checks/baseline.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { IntentRule } from '../../settings/intent/schema.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { Table } from '../../tables/core/table.ts'
import {
  defineQuery,
  type QueryDataSources,
  type QueryParams,
  readSelectedHosts,
  renderResultTable,
  type SerializedQueryResult,
} from '../core/handler.ts'
import { createEnumSchema, nullableStringSchema, numberSchema, stringSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { ALL_CHECKS } from './index.ts'

const ADJACENCY_TESTS = [bgpLossTest, ospfLossTest, isisLossTest, ripLossTest]

const KIND_TITLES = {
  router: 'loopback',
  host: 'host',
  address: 'host',
  route: 'prefix',
  discard: 'discard route',
  adjacency: 'adjacency',
  table: 'table',
  endpoint: 'host without agent',
  outside: 'outside',
  gateway: 'next hop',
  announcement: 'announcement',
  mtu: 'MTU',
  clamp: 'MSS clamp',
  flow: 'flow',
  service: 'flow from outside',
  kube: 'Kubernetes service',
  transient: 'host that comes and goes',
} as const

const SCHEMA = {
  name: 'baseline',
  columns: defineColumns({
    kind: 'Kind',
    destination: 'Destination',
    vrf: 'VRF',
    origins: 'Origin',
    sources: 'Sources',
    detail: 'Detail',
  }),
  fields: {
    kind: createEnumSchema(...new Set(Object.values(KIND_TITLES)), 'never worked'),
    destination: stringSchema,
    vrf: nullableStringSchema,
    origins: {
      type: 'array',
      items: stringSchema,
      description: 'The nodes that the destination is on or behind',
    },
    sources: { ...numberSchema, description: 'Number of sources; with `never-worked`, of pairs' },
    detail: { ...stringSchema, description: 'Some of the sources; with `never-worked`, the reason' },
  },
}

interface BaselineRecord extends Record<string, unknown> {
  readonly kind: string
  readonly destination: string
  readonly vrf: string | null
  readonly origins: readonly string[]
  readonly sources: number
  readonly detail: string
}

/** Handles `show baseline`. A hostname selects the destinations that the node is a source or an origin of. */
export const baselineHandler = defineQuery(builtinQueries.baseline, SCHEMA, async (params, sources, at) => {
  const { agents, health, hostWarnings } = await readSelectedHosts(sources.store, params, at)
  const selected = new Set(agents.map(({ hostname }) => hostname))
  const baseline = Baseline.of(await sources.store.baseline())
  const records =
    params.args['never-worked'] === true
      ? listNeverWorked(await loadReachability(sources, at), selected)
      : listExpected(baseline, selected)
  const cells = () =>
    records.map((record) => [
      record.kind,
      record.destination,
      record.vrf ?? '-',
      formatShortList(record.origins) || '-',
      String(record.sources),
      record.detail,
    ])
  const table = {
    name: SCHEMA.name,
    count: records.length,
    headers: toHeaders(SCHEMA.columns),
    cells,
    records: () => records,
  }
  return renderResultTable(table, params, [...hostWarnings, ...listBaselineWarnings(baseline)], {
    health,
    at,
  })
})

function listExpected({ expectations }: Baseline, selected: ReadonlySet<string>): BaselineRecord[] {
  const groups = Map.groupBy(expectations, ([, { sources }]) => sources)
  const records = [...groups].flatMap(([sources, entries]) => {
    const hostnames = [...new Set(sources.values().map(getSourceHost))].sort(naturalCompare)
    const isSelected = (names: readonly string[]) => names.some((name) => selected.has(name))
    const hasSelected = isSelected(hostnames)
    const detail = formatShortList(hostnames)
    return entries.flatMap(([key, { origins, size }]) => {
      const { kind } = key
      if (kind === 'redundancy' || kind === 'port' || kind === 'vacant') return []
      const { vrf, prefix } =
        key.kind === 'table'
          ? { vrf: key.vrf, prefix: `${size!.outside} outside IPv${key.version} prefixes` }
          : {
              vrf: 'vrf' in key ? key.vrf : null,
              prefix: nameDestination(key),
            }
      const record = {
        kind: KIND_TITLES[kind],
        destination: prefix,
        vrf,
        origins,
        sources: kind === 'route' ? hostnames.length : sources.size,
        detail,
      }
      return hasSelected || isSelected(origins) ? record : []
    })
  })
  const toOrder = ({ kind, vrf, destination }: BaselineRecord) => `${kind} ${vrf} ${destination}`
  return records.sort((a, b) => naturalCompare(toOrder(a), toOrder(b)))
}

function nameDestination(key: DestinationKey): string {
  if (key.kind === 'kube') return `${key.service} ${formatEndpoint(key.ip, key.port)}`
  if ('port' in key) return formatEndpoint(key.ip, key.port)
  return 'prefix' in key ? key.prefix : key.kind === 'endpoint' || key.kind === 'address' ? key.ip : key.name
}

function listNeverWorked(snapshot: NetworkState, selected: ReadonlySet<string>): BaselineRecord[] {
  const neverWorked = createTally(snapshot)
  evaluatePairs(snapshot, { neverWorked })
  return neverWorked
    .listByDestination()
    .filter(({ destination, nodes }) => [destination.hostname, ...nodes].some((name) => selected.has(name)))
    .map(({ destination, finding: { about, reason, examplePath } }) => ({
      kind: 'never worked',
      destination: destination.ip,
      vrf: examplePath!.vrf,
      origins: [destination.hostname],
      sources: Number(about.pairs),
      detail: `from ${examplePath!.from}: ${reason}`,
    }))
}

interface FurtherRows {
  readonly otherTables?: readonly Table[]
  readonly rules?: readonly IntentRule[]
  readonly findsHosts?: boolean
}

export async function loadReachability(
  { store, model: getModel }: QueryDataSources,
  at: number,
  { otherTables = [], rules = [], findsHosts = false }: FurtherRows = {},
): Promise<NetworkState> {
  const [agents, health] = await Promise.all([store.agents(), store.health()])
  const model = (await getModel?.()) ?? new NetworkModel()
  const small = await model.takeSnapshot(
    store,
    [...reachabilityCheck.reads, ...ADJACENCY_TABLES, ...otherTables],
    {
      agents,
      health,
      at,
    },
  )
  const selector = model.createSelector(store)
  if (findsHosts) await takeCensus(small, selector, Infinity)
  return rules.length > 0 ? selectIntentRows(small, selector, rules) : selectReachabilityRows(small, selector)
}

/** Serves `EDIT_BASELINE_QUERY`. */
export async function executeBaselineEdit(
  { args }: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<SerializedQueryResult> {
  const reply = await planCommand(args, sources, at)
  return { type: 'json', body: `${JSON.stringify(reply)}\n`, warnings: [] }
}

async function planCommand(
  args: QueryParams['args'],
  sources: QueryDataSources,
  at: number,
): Promise<BaselineEditReply> {
  const undone = getStringArgument(args, 'undo')
  if (undone !== undefined) return planUndo(await sources.store.baseline(), undone)
  const isChosen = await selectLosses(args, sources)
  const snapshot = await loadReachability(sources, at, { findsHosts: !isChosen })
  if (!isChosen) return planImmediateLearning(snapshot)
  const otherTests = [...ADJACENCY_TESTS, lostRedundancyTest, carrierTest, neededHostsTest]
  return planAcceptance(snapshot, isChosen, otherTests, getStringArgument(args, 'name'))
}

async function selectLosses(
  args: QueryParams['args'],
  sources: QueryDataSources,
): Promise<LossSelector | undefined> {
  const lossId = getStringArgument(args, 'accept')
  const alertId = getStringArgument(args, 'alert')
  if (lossId !== undefined) return ({ about }) => lossId === 'all' || about.lossId === lossId
  if (alertId === undefined) return undefined
  const isOfAlert = selectAlertLosses(alertId, (await sources.alertMembers?.('all')) ?? [])
  return (finding, hostname, test) => {
    const check = ALL_CHECKS.find(({ tests }) => tests.includes(test))!
    return isOfAlert(toCheckName(check.line), toCheckFinding(check, test, hostname, finding))
  }
}

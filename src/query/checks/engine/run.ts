import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import { toCheckName } from '../../../model/queries/check-specs.ts'
import { buildReplicaWarnings } from '../../../store/read/staleness.ts'
import { createNameFilter, stringArgument } from '../../../tables/core/filters.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import {
  buildHostWarnings,
  createHostFilter,
  type QueryParams,
  type QuerySources,
} from '../../core/handler.ts'
import { buildUnknownValueWarning } from '../../core/not-found-warnings.ts'
import { flapsTest, loadLinkFlaps } from '../builtin/flaps.ts'
import { runTestQueries } from '../custom/sql-check.ts'
import { type CheckResult, evaluateCheck } from './evaluate.ts'
import { buildScopeWarnings, selectHosts, selectTests } from './scope.ts'
import { CheckSnapshot } from './snapshot.ts'
import { SuppressionFilter } from './suppression.ts'
import type { CheckDefinition } from './types.ts'

/** What was judged, by what, and what is to be known before it is believed. */
export interface CheckRun {
  readonly results: readonly CheckResult[]
  readonly snapshot: CheckSnapshot
  readonly notes: readonly Warning[]
}

/**
 * Judges the hosts that were asked for, by one reading of all tables that these checks need, and the
 * telemetry servers, where a check is of them.
 */
export async function runChecks(
  checks: readonly CheckDefinition[],
  params: QueryParams,
  sources: QuerySources,
  at: number,
): Promise<CheckRun> {
  const { store, suppressions, servers, history } = sources
  const needsServers = checks.some(isServerCheck)
  const extraWarnings: Warning[] = []
  const [agents, health, suppressed, view] = await Promise.all([
    store.agents(),
    store.health(),
    // The past can be judged while the store does not answer: then everything counts.
    suppressions().catch(() => []),
    needsServers
      ? servers().catch((error: unknown) => {
          extraWarnings.push(queryWarnings.create('servers-unknown', { why: (error as Error).message }))
        })
      : undefined,
  ])
  const vrf = stringArgument(params.args, 'vrf')
  const selectors = checks.map((check) => selectTests(check, params))
  const tests = checks.flatMap((check, i) => check.tests.filter((_, number) => selectors[i]!(number)))
  const tables = [
    ...checks.flatMap(({ reads }) => reads),
    ...tests.flatMap(({ needs }) => needs),
    // By LLDP it is known who is at the other end, by the interfaces which VRFs there are.
    ...(params.args.explain === true ? [lldpTable] : []),
    ...(vrf === undefined ? [] : [linkTable]),
  ]
  const inVrf = createNameFilter(params.args, 'vrf')
  const vrfs = new Set<string>()
  const loaded = await CheckSnapshot.load(tables, store, agents, health, at, ({ row }) => {
    if (typeof row.vrf === 'string') vrfs.add(row.vrf)
    // What is of no VRF, such as who is at the other end of a cable, is of each.
    return row.vrf === undefined || inVrf(row.vrf)
  })
  if (vrf !== undefined && vrfs.size > 0 && ![...vrfs].some(inVrf))
    extraWarnings.push(buildUnknownValueWarning('VRF', vrf, vrfs))
  const snapshot = loaded.with({
    ...(view ? { servers: view } : {}),
    ...(tests.includes(flapsTest) ? { flaps: await loadLinkFlaps(loaded, history) } : {}),
    queryResults: await runTestQueries(tests, loaded, sources),
  })
  const { hostnames, unknownHosts } = selectHosts(agents, params)
  const matches = createHostFilter(params.hostname)
  const nodes = [...hostnames, ...unknownHosts]
  const addresses = (view?.servers ?? []).map(({ server }) => server).filter(matches)
  const matchingAgents = agents.filter(({ hostname }) => matches(hostname))
  const filters = checks.map(({ line }) => new SuppressionFilter(suppressed, toCheckName(line), at))
  const results = checks.map((check, i) =>
    evaluateCheck(
      check,
      snapshot,
      isServerCheck(check) ? addresses : [...nodes, ...listExtraNodes(check, params, snapshot)],
      selectors[i]!,
      filters[i]!.findSuppression,
    ),
  )
  return {
    snapshot,
    results,
    notes: [
      // Of the servers this server's copy of the store says nothing.
      ...(checks.every(isServerCheck)
        ? []
        : [
            ...buildReplicaWarnings(health, at),
            ...buildHostWarnings(matchingAgents, params.hostname, health),
            ...buildScopeWarnings(hostnames.length, agents.length),
          ]),
      ...extraWarnings,
      ...filters.flatMap((item, i) => item.buildWarnings(isUnscoped(params) ? results[i] : undefined)),
    ],
  }
}

/** What a check judges besides the agents' nodes, unless some of these were asked for. */
function listExtraNodes(
  { listExtraNodes }: CheckDefinition,
  { hostname, args }: QueryParams,
  snapshot: CheckSnapshot,
): Set<string> {
  if (hostname !== undefined || args.hostnames !== undefined) return new Set()
  return new Set(listExtraNodes?.((name) => snapshot.resolveHost(name) !== undefined))
}

const isServerCheck = ({ target }: CheckDefinition) => target === 'servers'
/** Whether everything is asked for that a check can judge. */
const isUnscoped = ({ hostname, args }: QueryParams) =>
  [hostname, args.hostnames, args.tests, args.vrf].every((item) => item === undefined)

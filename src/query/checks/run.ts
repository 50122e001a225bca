import {
  type CheckResult,
  evaluateTests,
  isAdvisory,
  isCutShort,
  WHOLE_NETWORK,
} from '../../checks/engine/evaluate.ts'
import { selectHosts, selectTests } from '../../checks/engine/selection.ts'
import type { CheckDefinition, CheckTest } from '../../checks/engine/types.ts'
import { AcceptanceMatcher, ActiveAcceptances } from '../../checks/monitor/acceptance-matcher.ts'
import { listBaselineWarnings } from '../../checks/reachability.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { NetworkModel } from '../../network/state/network-model.ts'
import { NetworkState } from '../../network/state/network-state.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { createNameFilter, getStringArgument } from '../../tables/core/filters.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { buildNotProvidedWarnings, MissingRowTracker } from '../core/collection-warnings.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryDataSources,
  type QueryParams,
} from '../core/handler.ts'
import { buildUnknownValueWarning } from '../core/not-found-warnings.ts'
import { isApplicable } from './applicability.ts'
import { buildScopeWarnings } from './scope-warnings.ts'

/** The results of a run, the snapshot they are based on, and warnings about its data. */
export interface CheckRun {
  readonly results: readonly CheckResult[]
  readonly snapshot: NetworkState
  readonly warnings: readonly QueryWarning[]
}

/** Loads one snapshot of the tables that the checks need, and evaluates the selected hosts or servers. */
export async function runChecks(
  checks: readonly CheckDefinition[],
  params: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<CheckRun> {
  const { store, acceptances, servers, lease } = sources
  const needsServers = checks.some(isServerCheck)
  const extraWarnings: QueryWarning[] = []
  const [agents, health, records, members, view] = await Promise.all([
    store.agents(),
    store.health(),
    // History can be checked while the store is down. No failures are accepted then.
    acceptances().catch(() => []),
    sources.alertMembers?.('accepted').catch(() => []),
    needsServers
      ? servers().catch((error: unknown) => {
          extraWarnings.push(queryWarnings.create('servers-unknown', { why: (error as Error).message }))
        })
      : undefined,
  ])
  const vrf = getStringArgument(params.args, 'vrf')
  const selectors = checks.map((check) => selectTests(check, params.args))
  const tests = checks.flatMap((check, i) => check.tests.filter((_, number) => selectors[i]!(number)))
  const tables = [
    ...checks.flatMap(({ reads }) => reads),
    ...tests.flatMap(({ needs }) => needs),
    // `explain` finds peers through LLDP; the `vrf` filter finds the VRFs through the interfaces.
    ...(params.args.explain === true ? [lldpTable] : []),
    ...(vrf === undefined ? [] : [linkTable]),
  ]
  const inVrf = createNameFilter(params.args, 'vrf')
  const vrfs = new Set<string>()
  const matchesVrf = ({ row }: StoredRow) => {
    if (typeof row.vrf === 'string') vrfs.add(row.vrf)
    // Rows without a VRF, such as LLDP neighbors, apply to every VRF.
    return row.vrf === undefined || inVrf(row.vrf)
  }
  const missing = new MissingRowTracker()
  const onMalformed = (hostname: string) => missing.record(hostname, 'no-row')
  const model = (await sources.model?.()) ?? new NetworkModel()
  const large = tables.filter(({ isLarge }) => isLarge)
  const small = tables.filter(({ isLarge }) => !isLarge)
  let tableData =
    vrf === undefined
      ? await model.takeSnapshot(store, small, { agents, health, at }, onMalformed)
      : await NetworkState.load(tables, store, agents, health, at, {
          onMissing: missing.record,
          matches: matchesVrf,
        })
  for (const selectRows of new Set(tests.map((test) => test.selectRows))) {
    if (selectRows) tableData = await selectRows(tableData, model.createSelector(store, onMalformed))
    if (lease) tableData = tableData.detach()
    await lease?.giveWay()
  }
  const loaded = new Map<unknown, unknown>()
  const loadBesideModel = async () => {
    // Whole large tables are too large to keep.
    if (vrf === undefined && large.length > 0)
      tableData = await tableData.loadMore([...new Set(large)], tableData.hostnames, store, {
        onMissing: missing.record,
      })
    for (const [load, users] of Map.groupBy(tests, (test) => test.load))
      if (load) loaded.set(load, await load(tableData, sources, users))
  }
  await (lease?.releaseDuring(loadBesideModel) ?? loadBesideModel())
  if (vrf !== undefined && vrfs.size > 0 && ![...vrfs].some(inVrf))
    extraWarnings.push(buildUnknownValueWarning('VRF', vrf, vrfs))
  const snapshot = tableData.with({ loaded, ...(view && { servers: view }) })
  let latest = { snapshot, interruptions: 0, selectRows: undefined as CheckTest['selectRows'] }
  // The notes and `explain` need the paths, which a test with nothing to find does not load.
  let reported = snapshot
  // After a poll, a test of paths takes the newer rows. Older ones would undo the update of the graph.
  const prepareTest = async ({ selectRows }: CheckTest) => {
    await lease?.giveWay()
    if (!selectRows || !lease?.interruptions) return snapshot
    const { interruptions } = lease
    if (latest.interruptions !== interruptions || latest.selectRows !== selectRows) {
      const newer = await model.takeSnapshot(store, small, { agents, health, at })
      const selected = await selectRows(newer, model.createSelector(store))
      latest = { snapshot: selected.detach().with({ loaded }), interruptions, selectRows }
      if (selected !== newer) reported = latest.snapshot
    }
    return latest.snapshot
  }
  const matches = createHostFilter(params)
  const { hostnames, unknownHosts } = selectHosts(agents, params.args, matches)
  const nodes = [...hostnames, ...unknownHosts]
  const addresses = (view?.servers ?? []).map(({ server }) => server).filter(matches)
  const matchingAgents = agents.filter(({ hostname }) => matches(hostname))
  const active = new ActiveAcceptances(records, members, at)
  const matchers = checks.map(({ line }) => new AcceptanceMatcher(active, toCheckName(line), snapshot))
  const results: CheckResult[] = []
  for (const [i, check] of checks.entries()) {
    const hosts = isServerCheck(check) ? addresses : [...nodes, ...listExtraNodes(check, params, snapshot)]
    const steps = evaluateTests(check, snapshot, hosts, selectors[i]!, matchers[i]!.findAcceptance)
    let step = steps.next()
    while (!step.done) step = steps.next(await prepareTest(step.value))
    results.push(step.value)
  }
  const nodeWarnings = [
    ...buildReplicaWarnings(health, at),
    ...buildUnknownHostWarnings(matchingAgents, params.hostname, health),
    ...buildScopeWarnings(hostnames.length, agents.length),
    ...missing.warnings,
  ]
  const warnings = [
    // Server checks do not read the local replica, so its staleness is irrelevant to them.
    ...(checks.every(isServerCheck) ? [] : nodeWarnings),
    ...extraWarnings,
    ...checks.flatMap((check, i) => buildUncountedWarnings(check, results[i]!)),
    ...(checks.length === 1 ? (checks[0]!.listWarnings?.(health, reported, results[0]!.failed) ?? []) : []),
    ...(checks.length > 1 && checks.some((check, i) => check.listLimits && isApplicable(check, results[i]!))
      ? listBaselineWarnings(Baseline.of(snapshot.baseline), snapshot)
      : []),
    ...(checks.length === 1
      ? buildNotProvidedWarnings(
          matchingAgents.filter(({ hostname, info }) => info.device && nodes.includes(hostname)),
          tests.flatMap(({ needs }) => needs),
        )
      : []),
    ...matchers.flatMap((matcher) => matcher.buildWarnings()),
  ]
  return { snapshot: reported, results, warnings }
}

/** Keeps a verdict from being read as covering the items that were not evaluated, or do not count. */
function buildUncountedWarnings(
  { line }: CheckDefinition,
  { unknown, accepted }: CheckResult,
): QueryWarning[] {
  const items = unknown.filter(isAdvisory).length
  const check = toCheckName(line)
  const failures = accepted.length
  const cut = unknown.filter((finding) => isCutShort(finding) && finding.about !== WHOLE_NETWORK)
  return [
    ...(cut[0] ? [queryWarnings.create('cut-short', { check, items: cut.length, why: cut[0].reason })] : []),
    ...(items > 0 ? [queryWarnings.create('unverified', { check, items })] : []),
    ...(failures > 0 ? [queryWarnings.create('accepted', { check, failures })] : []),
  ]
}

/** Returns the nodes without an agent that a check covers, unless the query selects hosts. */
function listExtraNodes(check: CheckDefinition, { hostname, args }: QueryParams, snapshot: NetworkState) {
  if (hostname !== undefined || args.hostnames !== undefined) return []
  return new Set(check.listExtraNodes?.((name) => snapshot.resolveHost(name) !== undefined))
}

const isServerCheck = ({ target }: CheckDefinition) => target === 'servers'

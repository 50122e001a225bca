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
import { flaps, lostLinks } from '../builtin/flaps.ts'
import { selectedBy } from '../custom/sql-check.ts'
import { judge, type Result } from './evaluate.ts'
import { hostsAsked, notAskedNotes, testsAsked } from './scope.ts'
import { Evidence } from './snapshot.ts'
import { Suppressing } from './suppression.ts'
import type { Check } from './types.ts'

/** What was judged, by what, and what is to be known before it is believed. */
export interface Judgement {
  readonly results: readonly Result[]
  readonly evidence: Evidence
  readonly notes: readonly Warning[]
}

/**
 * Judges the hosts that were asked for, by one reading of all tables that these checks need, and the
 * telemetry servers, where a check is of them.
 */
export async function judgement(
  checks: readonly Check[],
  asked: QueryParams,
  from: QuerySources,
  at: number,
): Promise<Judgement> {
  const { store, suppressions, servers, history } = from
  const ofServers = checks.some(isOfServers)
  const unknown: Warning[] = []
  const [agents, health, suppressed, view] = await Promise.all([
    store.agents(),
    store.health(),
    // The past can be judged while the store does not answer: then everything counts.
    suppressions().catch(() => []),
    ofServers
      ? servers().catch((error: unknown) => {
          unknown.push(queryWarnings.create('servers-unknown', { why: (error as Error).message }))
        })
      : undefined,
  ])
  const vrf = stringArgument(asked.args, 'vrf')
  const asks = checks.map((check) => testsAsked(check, asked))
  const tests = checks.flatMap((check, i) => check.tests.filter((_, number) => asks[i]!(number)))
  const tables = [
    ...checks.flatMap(({ reads }) => reads),
    ...tests.flatMap(({ needs }) => needs),
    // By LLDP it is known who is at the other end, by the interfaces which VRFs there are.
    ...(asked.args.explain === true ? [lldpTable] : []),
    ...(vrf === undefined ? [] : [linkTable]),
  ]
  const inVrf = createNameFilter(asked.args, 'vrf')
  const vrfs = new Set<string>()
  const read = await Evidence.read(tables, store, agents, health, at, ({ row }) => {
    if (typeof row.vrf === 'string') vrfs.add(row.vrf)
    // What is of no VRF, such as who is at the other end of a cable, is of each.
    return row.vrf === undefined || inVrf(row.vrf)
  })
  if (vrf !== undefined && vrfs.size > 0 && ![...vrfs].some(inVrf))
    unknown.push(buildUnknownValueWarning('VRF', vrf, vrfs))
  const evidence = read.with({
    ...(view ? { servers: view } : {}),
    ...(tests.includes(flaps) ? { flaps: await lostLinks(read, history) } : {}),
    selected: await selectedBy(tests, read, from),
  })
  const { hostnames, strangers } = hostsAsked(agents, asked)
  const fits = createHostFilter(asked.hostname)
  const nodes = [...hostnames, ...strangers]
  const addresses = (view?.servers ?? []).map(({ server }) => server).filter(fits)
  const here = agents.filter(({ hostname }) => fits(hostname))
  const suppressing = checks.map(({ line }) => new Suppressing(suppressed, toCheckName(line), at))
  const results = checks.map((check, i) =>
    judge(
      check,
      evidence,
      isOfServers(check) ? addresses : [...nodes, ...nodesBesides(check, asked, evidence)],
      asks[i]!,
      suppressing[i]!.by,
    ),
  )
  return {
    evidence,
    results,
    notes: [
      // Of the servers this server's copy of the store says nothing.
      ...(checks.every(isOfServers)
        ? []
        : [
            ...buildReplicaWarnings(health, at),
            ...buildHostWarnings(here, asked.hostname, health),
            ...notAskedNotes(hostnames.length, agents.length),
          ]),
      ...unknown,
      ...suppressing.flatMap((one, i) => one.notes(isWhole(asked) ? results[i] : undefined)),
    ],
  }
}

/** What a check judges besides the agents' nodes, unless some of these were asked for. */
function nodesBesides({ nodes }: Check, { hostname, args }: QueryParams, evidence: Evidence): Set<string> {
  if (hostname !== undefined || args.hostnames !== undefined) return new Set()
  return new Set(nodes?.((name) => evidence.hostCalled(name) !== undefined))
}

const isOfServers = ({ of }: Check) => of === 'servers'
/** Whether everything is asked for that a check can judge. */
const isWhole = ({ hostname, args }: QueryParams) =>
  [hostname, args.hostnames, args.tests, args.vrf].every((one) => one === undefined)

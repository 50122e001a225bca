import type { CheckMonitor } from '../../checks/monitor/monitor.ts'
import { forEachTransition } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import { AFTERMATH_MS, STEP_MS } from '../../protocol/alerts/timing.ts'
import {
  type CauseReply,
  type CheckProgress,
  type EventChange,
  eventChangeSchema,
} from '../../protocol/checks/continuous-checks.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { findTable } from '../../tables/index.ts'
import { formatPort } from '../changes/causes/failed-ports.ts'
import type { FailureOnset } from '../changes/causes/rank.ts'
import type { QueryDataSources, QueryParams, SerializedQueryResult } from '../core/handler.ts'
import { explainFailures } from './explain-failures.ts'
import { toProbableCause } from './explanation-report.ts'

/** For each of the two phases of the search, during which no test runs. */
const CAUSE_SEARCH_TIMEOUT_MS = 1500
/** The history of more takes longer to read than a page waits, so that of the failing nodes goes first. */
const MAX_HOSTS_IN_ONE_SEARCH = 50

/** Serves `CONTINUOUS_CHECKS_QUERY`. It is not a `QueryHandler`, because those keep no state. */
export async function executeContinuousQuery(
  monitor: CheckMonitor,
  { args }: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<SerializedQueryResult> {
  const digests = typeof args.causeOf === 'string' ? args.causeOf.split(',') : undefined
  const cause =
    digests &&
    (await monitor.findCause(new Set(digests), sources, at, async (failing, snapshot) => {
      const events = eventChangeSchema.array().parse(JSON.parse(getStringArgument(args, 'events') ?? '[]'))
      const range = sources.history.openRange({ from: 0, to: at }, at)
      const leads = events.flatMap((event) => readEventOnset(event, range) ?? [])
      const search = async (within: AvailableHistoryRange) =>
        toProbableCause(await explainFailures(failing, snapshot, within, CAUSE_SEARCH_TIMEOUT_MS, leads), at)
      if (range.hosts.length > MAX_HOSTS_IN_ONE_SEARCH) {
        const hosts = [...failing.flatMap(({ failed }) => failed), ...events].map(({ hostname }) => hostname)
        const nearby = await search({ ...range, from: Math.max(range.from, at - AFTERMATH_MS), hosts })
        if (nearby && !nearby.isTentative) return nearby
      }
      const found = await search(range)
      // The change that raised an event only repeats it.
      return failing.length === 0 && found?.isTentative ? undefined : found
    }))
  const reply: CauseReply | CheckProgress = digests
    ? { ...(cause && { cause }) }
    : await monitor.poll(Number(getStringArgument(args, 'sequence')), sources, at)
  return { type: 'json', body: `${JSON.stringify(reply)}\n`, warnings: [] }
}

/** Returns undefined if the history does not have the change yet. */
function readEventOnset(
  { hostname, table, key, since, port, peer = hostname }: EventChange,
  { file }: AvailableHistoryRange,
): FailureOnset | undefined {
  // The servers' own rows, such as the one for an unreadable table, are no changes of the network.
  if (!findTable(table)) return undefined
  const triggers: ParsedChange[] = []
  const scan = { from: since - STEP_MS, to: since + STEP_MS, isKeyWanted: (other: string) => other === key }
  forEachTransition(file, hostname, [table], scan, (transition) => {
    const change = parseTransition(transition)
    if (change) triggers.push(change)
  })
  if (triggers.length === 0) return undefined
  const place = { hosts: [hostname, peer], ...(port !== undefined && { port: formatPort(hostname, port) }) }
  return { at: since, changed: triggers[0]!.changed, triggers, ...place, text: key, isHostLocal: false }
}

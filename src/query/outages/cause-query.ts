import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import { SKEW_MS } from '../../protocol/alerts/timing.ts'
import type { CauseReply } from '../../protocol/checks/continuous-checks.ts'
import { getDetectionTime, type Outage } from '../../protocol/outages/outage.ts'
import { OUTAGE_CAUSE_QUERY } from '../../protocol/query/specs.ts'
import { type CauseRow, foldCauses } from '../changes/causes/fold.ts'
import { type RankedChange, rankCauses } from '../changes/causes/rank.ts'
import { toProbableCause } from '../checks/explanation-report.ts'
import type { QueryDataSources, QueryHandler } from '../core/handler.ts'
import { LOST_CABLES, toOnset } from '../trace/history/edits.ts'
import type { PathInterval } from '../trace/history/intervals.ts'
import { isDrop } from '../trace/history/outcome.ts'
import { REPLAY_LIMITS, replayPath } from '../trace/history/replay.ts'
import { createTracer } from '../trace/request.ts'

const SEARCH_TIMEOUT_MS = 2000

/** Ranks the changes around the start of an outage. Throws an API error if the history lacks that time. */
export async function rankOutageCauses(
  outage: Outage,
  { history }: Pick<QueryDataSources, 'history'>,
  now: number,
): Promise<readonly CauseRow[]> {
  const { start, end, hostname, title } = outage
  const detectedAt = getDetectionTime(outage)
  // With the repair in view, the cause would rank as a change that was undone.
  const to = Math.min(now, end ? Math.max(detectedAt, (start.time + end.time) / 2) : now)
  const range = history.openRange({ from: 0, to: Math.round(to) }, now)
  const named = new Set(outage.namedNodes)
  const hosts = [hostname, ...range.hosts.filter((name) => named.has(name))]
  const drops = outage.isSampled ? [] : await replayDrops(outage, range)
  const unmodeled = { triggers: [], isUnmodeled: true, hosts, text: title, isHostLocal: false }
  const onsets =
    drops.length > 0
      ? drops.map(toOnset).map((onset) => ({ ...onset, hosts: [...hosts, ...onset.hosts] }))
      : [...new Set([start.time, detectedAt])].map((at) => ({ ...unmodeled, at, changed: at }))
  const { changes } = await rankCauses(onsets, range, LOST_CABLES, performance.now() + SEARCH_TIMEOUT_MS)
  // Without a drop in the model, only a change on the node of the fault is a lead.
  const isLead = ({ change }: RankedChange) => drops.length > 0 || change.hostname === hostname
  return foldCauses(changes.map((one) => (isLead(one) ? one : { ...one, isPlausible: false })))
}

/** Finds the changes that broke one of the lost paths. The checks cannot, because the loss may be over. */
async function replayDrops(
  { start, examplePath }: Outage,
  range: AvailableHistoryRange,
): Promise<PathInterval[]> {
  if (!examplePath) return []
  const { from: source, to, vlan, vrf, protocol, port } = examplePath
  const destination = vlan ? { mac: to, '1-4096': vlan } : { ip: to }
  const packet = { vrf, ...(protocol && { 'ip-protocol': protocol }), ...(port && { 'dst-port': port }) }
  const trace = createTracer({ args: { source, ...destination, ...packet } })
  const marginMs = (start.uncertaintyMs ?? 0) + SKEW_MS
  const wanted = {
    from: Math.max(range.from, Math.round(start.time - marginMs)),
    to: Math.min(range.to, Math.round(start.time + marginMs)),
  }
  const { intervals } = await replayPath(wanted, { ...range, ...wanted }, trace, {
    ...REPLAY_LIMITS,
    wallMs: SEARCH_TIMEOUT_MS,
  })
  return intervals.filter((interval) => isDrop(interval) && interval.changes.length > 0)
}

export const outageCauseHandler: QueryHandler = {
  name: OUTAGE_CAUSE_QUERY,
  async execute({ args }, sources, at) {
    const outage = (await sources.outages()).outages.get(String(args.id))
    const cause = outage && toProbableCause({ causes: await rankOutageCauses(outage, sources, at) }, at)
    return { json: { ...(cause && { cause }) } satisfies CauseReply, warnings: [] }
  },
}

import type { CauseReply } from '../../contracts/alerts/continuous-checks.ts'
import { listOutageNodes } from '../../contracts/alerts/earlier-releases.ts'
import { getDetectionTime, type Outage } from '../../contracts/outages/outage.ts'
import { OUTAGE_CAUSE_QUERY } from '../../contracts/queries/specs.ts'
import { type CauseRow, foldCauses } from '../changes/causes/fold.ts'
import { rankCauses } from '../changes/causes/rank.ts'
import { toProbableCause } from '../checks/explanation-report.ts'
import type { QueryDataSources, QueryHandler } from '../core/handler.ts'

const SEARCH_TIMEOUT_MS = 2000
const NO_CABLING = { neighbors: [], findFarEnd: () => undefined }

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
  const named = new Set(listOutageNodes(outage))
  const hosts = [hostname, ...range.hosts.filter((name) => named.has(name))]
  const onsets = [...new Set([start.time, detectedAt])].map((at) => ({
    at,
    changed: at,
    hosts,
    text: title,
    isHostLocal: false,
  }))
  return foldCauses(
    (await rankCauses(onsets, range, NO_CABLING, performance.now() + SEARCH_TIMEOUT_MS)).changes,
  )
}

export const outageCauseHandler: QueryHandler = {
  name: OUTAGE_CAUSE_QUERY,
  async execute({ args }, sources, at) {
    const outage = (await sources.outages()).outages.get(String(args.id))
    const cause = outage && toProbableCause({ causes: await rankOutageCauses(outage, sources, at) }, at)
    return { json: { ...(cause && { cause }) } satisfies CauseReply, warnings: [] }
  },
}

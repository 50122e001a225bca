import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { StoreHealth } from '../../model/queries/store-reader.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../client/replication.ts'

type Copy = Pick<StoreHealth, 'isMaster' | 'markerTime' | 'past'>

/**
 * Whether this server's copy is too old to be taken for the state of now. Times in milliseconds since the
 * epoch.
 */
export function isReplicaStale(copy: Pick<Copy, 'markerTime'>, now: number): boolean {
  return now - copy.markerTime > MASTER_HEARTBEAT_STALE_MS
}

/** What an operator has to know before believing the answer, of this server's copy and its clock. */
export function buildReplicaWarnings(copy: Copy, now: number): Warning[] {
  return [...(copy.past ? pastNotes(copy.past) : []), ...buildStalenessWarnings(copy, now)]
}

function pastNotes({ at, server, gap }: NonNullable<Copy['past']>): Warning[] {
  const known = queryWarnings.create('as-of', { time: formatIsoSeconds(at), server })
  if (!gap) return [known]
  return [
    known,
    queryWarnings.create('past-unknown', {
      from: formatIsoSeconds(gap.from),
      until: formatIsoSeconds(gap.until),
      why: gap.why,
    }),
  ]
}

/** Of that, only whether the copy reaches up to this moment. */
export function buildStalenessWarnings(copy: Copy, now: number): Warning[] {
  const seconds = (now - copy.markerTime) / 1000
  if (copy.isMaster && isReplicaStale(copy, now))
    return [queryWarnings.create('no-writes', copy.markerTime > 0 ? { seconds } : {})]
  if (copy.markerTime <= 0) return [queryWarnings.create('no-copy')]
  if (isReplicaStale(copy, now))
    return [queryWarnings.create('stale', { seconds, ...(copy.past ? { ofPast: true } : {}) })]
  if (copy.markerTime - now > MASTER_HEARTBEAT_STALE_MS)
    return [queryWarnings.create('clock-behind', { seconds: -seconds })]
  return []
}

import type { Redis } from 'ioredis'
import { type FailoverWriteGap, formatWriteGap } from '../../../base/text/format/failover-write-gap.ts'
import { formatTable } from '../../../base/text/format/table.ts'
import { getEntryTime, parseLogEntry, type RawStreamEntry } from '../../../protocol/core/batch.ts'
import { parseEntryTime } from '../../../protocol/core/entry-id.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../../../protocol/core/heartbeat-timing.ts'
import { parseMasterChangeCause } from '../../../protocol/messages/failover-causes.ts'
import { buildStoreKeys } from '../../../store/client/keys.ts'
import { parseFieldPairs } from '../../redis/admin-connections.ts'

/**
 * One master change. After a full stop the same server may be reelected, so `from` can equal `to`. Times are
 * Unix milliseconds by the new master's clock.
 */
export interface MasterChange extends Partial<FailoverWriteGap> {
  readonly time: number
  readonly from: string
  readonly to: string
  readonly why: string
  readonly epoch: number
  /** Number of batches that agents resent because they had received no acknowledgment. */
  readonly resent: number
}

/** Time after a master change during which resent batches are attributed to it. */
const RESEND_WINDOW_MS = 30_000

/**
 * Reads the last `count` master changes, newest first. The write gap is the longest time without a write
 * between the old master's last heartbeat and the new master's first. Heartbeats are a second apart; log
 * entries in between make it exact. It is absent for the first master and where the log has been trimmed.
 */
export async function readMasterChanges(redis: Redis, prefix: string, count = 100): Promise<MasterChange[]> {
  const keys = buildStoreKeys(prefix)
  const changes: MasterChange[] = []
  for (const event of await redis.xrevrange(keys.events, '+', '-', 'COUNT', count))
    changes.push(await readMasterChange(redis, keys.log, event, RESEND_WINDOW_MS))
  return changes
}

const lastChanges = new WeakMap<Redis, { readonly id: string; readonly change: MasterChange }>()

/**
 * Reads the newest master change, without its resent batches. Every notifier polls it, so the log entries
 * around it are read only once per connection.
 */
export async function readLastMasterChange(
  redis: Redis,
  prefix: string,
): Promise<Omit<MasterChange, 'resent'> | undefined> {
  const keys = buildStoreKeys(prefix)
  const [event] = await redis.xrevrange(keys.events, '+', '-', 'COUNT', 1)
  if (!event) return undefined
  const known = lastChanges.get(redis)
  if (known?.id === event[0]) return known.change
  const change = await readMasterChange(redis, keys.log, event, 0)
  lastChanges.set(redis, { id: event[0], change })
  return change
}

async function readMasterChange(
  redis: Redis,
  logKey: string,
  [id, flat]: RawStreamEntry,
  resendWindowMs: number,
): Promise<MasterChange> {
  const fields = parseFieldPairs(flat)
  const time = getEntryTime({ id, clockTime: Number(fields.get('at') ?? parseEntryTime(id)) })
  const leadMs = Number(fields.get('lead') ?? 0)
  const last = Number(fields.get('last') || 0)
  const range = [last + leadMs, time + leadMs + resendWindowMs] as const
  const entries =
    last > 0
      ? ((await redis.xrange(logKey, ...range, 'COUNT', 20_000)) as RawStreamEntry[])
          .map(parseLogEntry)
          // Skip the servers' own entries, which the new master writes as soon as it is promoted.
          .filter(({ seq }) => seq !== 0)
      : []
  const points = [last, ...entries.map(getEntryTime).filter((t) => t <= time), time]
  return {
    time,
    from: fields.get('from') ?? '',
    to: fields.get('to') ?? '',
    why: fields.get('why') ?? '',
    epoch: Number(fields.get('epoch') ?? 0),
    ...(last > 0 && fields.get('from') ? computeWriteGap(points, fields.get('why') ?? '') : {}),
    resent: entries.filter((entry) => entry.resent).length,
  }
}

export function formatFailoverHistory(changes: readonly MasterChange[]): string {
  if (changes.length === 0) return 'The master has never changed.\n'
  return formatTable(
    ['When (UTC)', 'From', 'To', 'Why', 'Epoch', 'Write Gap', 'Batches Sent Again'],
    changes.map((change) => [
      new Date(change.time).toISOString().slice(0, 19).replace('T', ' '),
      change.from || '-',
      change.to,
      change.why,
      String(change.epoch),
      hasWriteGap(change) ? formatWriteGap(change) : '-',
      String(change.resent),
    ]),
  )
}

/** Timestamps are Unix seconds, durations are seconds, and unknown values are null. */
export function toFailoverHistoryJson(changes: readonly MasterChange[]): object {
  return {
    changes: changes.map((change) => {
      const { time, from, to, why, epoch, resent } = change
      const known = hasWriteGap(change) ? change : undefined
      return {
        time: time / 1000,
        from,
        to,
        why,
        epoch,
        gapSeconds: known && !known.stopped ? known.gap / 1000 : null,
        stopSeconds: known?.stopped ? known.gap / 1000 : null,
        exact: known?.exact ?? null,
        resent,
      }
    }),
  }
}

function hasWriteGap(change: Partial<FailoverWriteGap>): change is FailoverWriteGap {
  return change.gap !== undefined
}

/** Finds the longest interval between points: heartbeats at both ends, agent writes in between. */
function computeWriteGap(points: readonly number[], causeText: string): FailoverWriteGap {
  const gaps = points.slice(1).map((point, i) => point - points[i]!)
  const gap = Math.max(...gaps)
  const index = gaps.indexOf(gap)
  return { gap, exact: index > 0 && index < gaps.length - 1, stopped: hadStoppedBefore(causeText, gap) }
}

/**
 * Returns true if writes had stopped before the master changed. A switchover completes or aborts within
 * seconds, and the old master writes heartbeats until then, so a longer gap began earlier.
 */
function hadStoppedBefore(causeText: string, gap: number): boolean {
  const cause = parseMasterChangeCause(causeText)
  return cause === 'election' || (cause === 'switchover' && gap > MASTER_HEARTBEAT_STALE_MS)
}

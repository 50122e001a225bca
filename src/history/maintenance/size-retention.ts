import { rmSync, statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import { BYTES_PER_GB, resolveLimits } from '../../model/settings/limits.ts'
import type { Log } from '../../platform/log.ts'
import { CLUSTER, NEWCOMER } from '../ingest/agent-snapshots.ts'
import type { HistoryFile } from '../storage/history-db.ts'
import { asideOf } from './recover.ts'
import { forget } from './time-retention.ts'

/** The past takes this share of the disk at most, and leaves that share of it free. */
const MOST = 1 / 3
const FREE = 0.05
/** Where that is too little, so much of it is used after others have gone. */
const AFTER = 0.9
/** Of what is more than an operator's limit so much stays each time: that may have been mistyped. */
const AFTER_LIMIT = 0.998
/** Bytes given back to the disk at once. */
const AT_ONCE = 100 * 2 ** 20

/** How many bytes the past at `path` may take of its disk now. */
export function roomFor(file: HistoryFile, path: string): number {
  return Math.min(resolveLimits(file.limits())['past-gigabytes'] * BYTES_PER_GB, roomOnDisk(file, path))
}

function roomOnDisk(file: HistoryFile, path: string): number {
  const { bavail, blocks, bsize } = statfsSync(dirname(path))
  return Math.min(MOST * blocks * bsize, file.bytes() + (bavail - FREE * blocks) * bsize)
}

/** Keeps the past within its share of the disk at `path`. */
export function makeRoom(file: HistoryFile, path: string, log: Log): void {
  if (usedBytes(file) > roomOnDisk(file, path)) rmSync(asideOf(path), { force: true, recursive: true })
  const most = roomFor(file, path)
  if (usedBytes(file) > most) {
    share(file, Math.min(AFTER * roomOnDisk(file, path), AFTER_LIMIT * usedBytes(file)), log)
  }
  if (file.pragma('freelist_count') > 0 && file.bytes() > most)
    file.shrink(Math.ceil(AT_ONCE / file.pragma('page_size')))
}

/**
 * Makes the past of those hosts shorter that have most of it, until all of it has so many bytes. One that
 * changes all the time thus forgets its own past, and that of the others stays.
 */
export function share(file: HistoryFile, bytes: number, log: Log): void {
  const sizes = sizesOf(file)
  sizes.delete(CLUSTER)
  // Indexes, what is not sealed yet, and the record of the cluster take room that no host can give.
  const besides = [...sizes.values()].reduce((left, size) => left - size, usedBytes(file))
  const level = levelOf([...sizes.values()], bytes - besides)
  const large: string[] = []
  file.atomically(() => {
    for (const [host, size] of sizes)
      if (size > level && shorten(file, host, size - level) > 0) large.push(host)
  })
  const [first] = large
  if (first === undefined) return
  const others = large.length > 1 ? ` and ${large.length - 1} more hosts` : ''
  log.warning(`the past has all the room that it may take: that of ${first}${others} is shortened here`)
}

/** How many bytes the past of each host takes; that of the cluster has the host ''. */
export function sizesOf(file: HistoryFile): Map<string, number> {
  const rows = file.all(
    `select host, sum(size) as size from (select host, length(bytes) as size from piece
       union all select host, length(record) from agent) group by host`,
  )
  return new Map(rows.map(({ host, size }) => [String(host), Number(size)]))
}

/** How much each may have, so that all have so much together. */
export function levelOf(sizes: readonly number[], all: number): number {
  let left = all
  const rising = [...sizes].sort((a, b) => a - b)
  for (const [i, size] of rising.entries()) {
    const level = left / (rising.length - i)
    if (size > level) return level
    left -= size
  }
  return Number.POSITIVE_INFINITY
}

/**
 * Forgets so many bytes of the oldest of one host: whoever asks for that time is told. A piece can go where
 * the next one of its table begins, and so the newest never does.
 * @returns how many pieces that were
 */
function shorten(file: HistoryFile, host: string, bytes: number): number {
  let [freed, since] = [0, 0]
  for (const { until, size } of file.each(
    `select * from (
       select lead(ms) over (partition by tbl order by ms, id) as until, size
         from (select id, tbl, ms, length(bytes) as size from piece where host = ?)
       union all select lead(ms) over (order by ms), length(record) from agent where host = ?)
     where until is not null order by until`,
    ...[host, host],
  )) {
    freed += Number(size)
    since = Number(until)
    if (freed >= bytes) break
  }
  return since === 0 ? 0 : forgetBefore(file, host, since)
}

/**
 * Forgets what was of one host before a moment, and keeps that it did; ms since the epoch.
 * @returns how many pieces that were
 */
export function forgetBefore(file: HistoryFile, host: string, since: number): number {
  const [first] = file.all('select min(ms) as ms from agent where host = ?', host)
  const pieces = forget(file, since, host)
  file.setShortened(host, since)
  const [now] = file.all('select ms, record from agent where host = ? order by ms limit 1', host)
  if (!now || Number(first?.ms) >= since) return pieces
  file.run('delete from agent where host = ? and ms = ?', host, Number(now.ms))
  file.addAgent(host, Number(first?.ms), JSON.stringify(NEWCOMER))
  file.addAgent(host, Math.max(since, Number(now.ms)), String(now.record))
  return pieces
}

/** Of its bytes those that hold something. */
export const usedBytes = (file: HistoryFile) =>
  file.bytes() - file.pragma('freelist_count') * file.pragma('page_size')

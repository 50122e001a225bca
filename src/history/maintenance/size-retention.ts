import { rmSync, statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Logger } from '../../base/platform/log.ts'
import { BYTES_PER_GB, resolveLimits } from '../../protocol/values/limits.ts'
import { CLUSTER_STATUS_PSEUDO_HOST, PLACEHOLDER_AGENT_STATUS } from '../ingest/agent-status-recorder.ts'
import { toQuarantinePath } from '../storage/corruption-recovery.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import { pruneBefore } from './time-retention.ts'

const MAX_DISK_FRACTION = 1 / 3
const MIN_FREE_FRACTION = 0.05
/** When the disk is the limit, prune down to this fraction of the disk budget. */
const DISK_PRUNE_TARGET = 0.9
/** Fraction retained per pass while over the configured limit: gradual, so that a typo can be corrected. */
const LIMIT_PRUNE_TARGET = 0.998
const VACUUM_BATCH_BYTES = 100 * 2 ** 20

/** Returns the smaller of the configured limit and the disk budget, in bytes. */
export function readSizeLimit(db: HistoryDb, path: string): number {
  const configured = resolveLimits(db.metadata.readLimits())['past-gigabytes'] * BYTES_PER_GB
  return Math.min(configured, readDiskBudget(db, path))
}

function readDiskBudget(db: HistoryDb, path: string): number {
  const { bavail, blocks, bsize } = statfsSync(dirname(path))
  const available = db.bytes() + (bavail - MIN_FREE_FRACTION * blocks) * bsize
  return Math.min(MAX_DISK_FRACTION * blocks * bsize, available)
}

/** Prunes the history to its size limit and returns free pages to the file system. */
export function enforceSizeLimit(db: HistoryDb, path: string, log: Logger): void {
  if (readUsedBytes(db) > readDiskBudget(db, path))
    rmSync(toQuarantinePath(path), { force: true, recursive: true })
  const limitBytes = readSizeLimit(db, path)
  if (readUsedBytes(db) > limitBytes) {
    const diskTarget = DISK_PRUNE_TARGET * readDiskBudget(db, path)
    pruneLargestHosts(db, Math.min(diskTarget, LIMIT_PRUNE_TARGET * readUsedBytes(db)), log)
  }
  if (db.sql.pragma('freelist_count') > 0 && db.bytes() > limitBytes)
    db.sql.releaseFreePages(Math.ceil(VACUUM_BATCH_BYTES / db.sql.pragma('page_size')))
}

/**
 * Prunes the hosts with the most history until the total is `bytes`. A noisy host thus loses its own history,
 * not that of other hosts.
 */
export function pruneLargestHosts(db: HistoryDb, bytes: number, log: Logger): void {
  const sizes = readHostSizes(db)
  sizes.delete(CLUSTER_STATUS_PSEUDO_HOST)
  // Indexes, uncompacted entries and the cluster's records cannot be pruned per host.
  const overheadBytes = [...sizes.values()].reduce((remaining, size) => remaining - size, readUsedBytes(db))
  const quota = computeFairQuota([...sizes.values()], bytes - overheadBytes)
  const pruned: string[] = []
  db.sql.writeTransaction(() => {
    for (const [host, size] of sizes)
      if (size > quota && pruneHostBytes(db, host, size - quota) > 0) pruned.push(host)
  })
  const [first] = pruned
  if (first === undefined) return
  const suffix = pruned.length > 1 ? ` and ${pruned.length - 1} more hosts` : ''
  log.warning(`history size limit reached; pruned the oldest data of ${first}${suffix}`)
}

/** Returns the bytes of history per host, including CLUSTER_STATUS_PSEUDO_HOST. */
export function readHostSizes(db: HistoryDb): Map<string, number> {
  const rows = db.sql.all(
    `select host, sum(size) as size from (select host, length(bytes) as size from piece
       union all select host, length(record) from agent) group by host`,
  )
  return new Map(rows.map(({ host, size }) => [String(host), Number(size)]))
}

/** Returns the per-host cap at which the sizes add up to `budget` (max-min fairness). */
export function computeFairQuota(sizes: readonly number[], budget: number): number {
  let remaining = budget
  const ascending = [...sizes].sort((a, b) => a - b)
  for (const [i, size] of ascending.entries()) {
    const quota = remaining / (ascending.length - i)
    if (size > quota) return quota
    remaining -= size
  }
  return Number.POSITIVE_INFINITY
}

/**
 * Prunes about `bytes` of a host's oldest history. A chunk can be deleted only if it has a successor, so the
 * newest of each table remains.
 * @returns the number of chunks deleted
 */
function pruneHostBytes(db: HistoryDb, host: string, bytes: number): number {
  let freed = 0
  let cutoff = 0
  for (const { until, size } of db.sql.iterate(
    `select * from (
       select lead(ms) over (partition by tbl order by ms, id) as until, size
         from (select id, tbl, ms, length(bytes) as size from piece where host = ?)
       union all select lead(ms) over (order by ms), length(record) from agent where host = ?)
     where until is not null order by until`,
    ...[host, host],
  )) {
    freed += Number(size)
    cutoff = Number(until)
    if (freed >= bytes) break
  }
  return cutoff === 0 ? 0 : pruneHostBefore(db, host, cutoff)
}

/**
 * Prunes a host's history before `cutoff` and records the cutoff, so that queries report it.
 * @returns the number of chunks deleted
 */
export function pruneHostBefore(db: HistoryDb, host: string, cutoff: number): number {
  const [first] = db.sql.all('select min(ms) as ms from agent where host = ?', host)
  const chunks = pruneBefore(db, cutoff, host)
  db.metadata.setHostCutoff(host, cutoff)
  const [oldestRecord] = db.sql.all('select ms, record from agent where host = ? order by ms limit 1', host)
  if (!oldestRecord || Number(first?.ms) >= cutoff) return chunks
  db.sql.run('delete from agent where host = ? and ms = ?', host, Number(oldestRecord.ms))
  db.agents.add(host, Number(first?.ms), JSON.stringify(PLACEHOLDER_AGENT_STATUS))
  db.agents.add(host, Math.max(cutoff, Number(oldestRecord.ms)), String(oldestRecord.record))
  return chunks
}

/** The file size minus free pages. */
export const readUsedBytes = (db: HistoryDb) =>
  db.bytes() - db.sql.pragma('freelist_count') * db.sql.pragma('page_size')

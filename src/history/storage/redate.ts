import { CLOCK_TOLERANCE_MS } from '../../base/platform/clock.ts'
import { decodeChunk, encodeChunk } from './chunk.ts'
import { OPEN_RANGE_END } from './coverage-metadata.ts'
import { getNextPosition, LOG_ID_PREFIX } from './entry-position.ts'
import type { HistoryDb } from './history-db.ts'

type TimeMap = (ms: number) => number

/**
 * Moves what was recorded after `from` to other times, and drops the gaps among it.
 * Call it in a transaction.
 * @param toNewTime keeps the order, moves all times in one direction, and returns no time before `from`
 */
export function redateHistory(db: HistoryDb, from: number, toNewTime: TimeMap): void {
  const move: TimeMap = (ms) => (ms > from ? toNewTime(ms) : ms)
  const { sql, metadata } = db
  redateEntries(db, from, move)
  redateChunks(db, from, move)
  const records = sql.all('select * from agent where ms > ? order by ms', from)
  sql.run('delete from agent where ms > ?', from)
  for (const { host, ms, record } of records) db.agents.add(String(host), move(Number(ms)), String(record))
  sql.run('delete from gap where ms >= ?', from)
  sql.run('update gap set until = ? where until > ?', from, from)
  metadata.moveTimes(move)
  metadata.setCorruptRanges(
    metadata.readCorruptRanges().map((range) => ({
      ...range,
      from: move(range.from),
      until: range.until === OPEN_RANGE_END ? range.until : move(range.until),
    })),
  )
}

/** A change is never later than its record. It moves forward with one that was made at once. */
function moveChangeTime(changed: number, at: number, movedAt: number): number {
  const isFollowing = movedAt > at && at - changed <= CLOCK_TOLERANCE_MS
  return Math.min(isFollowing ? changed + movedAt - at : changed, movedAt)
}

function redateEntries({ sql }: HistoryDb, from: number, move: TimeMap): void {
  const [kept] = sql.all('select ms, n from entry where ms <= ? order by ms desc, n desc limit 1', from)
  let position = kept ? `${kept.ms}-${kept.n}` : '0-0'
  const entries = sql.all('select id, ms, changed from entry where ms > ? order by id', from).map((row) => {
    position = getNextPosition(position, move(Number(row.ms)))
    const [ms = 0, n = 0] = position.split('-').map(Number)
    const changed = moveChangeTime(Number(row.changed), Number(row.ms), ms)
    return { id: Number(row.id), ms, n, changed, isLater: ms > Number(row.ms) }
  })
  // Positions are unique, so an entry must not move onto one that has yet to move.
  if (entries[0]?.isLater) entries.reverse()
  for (const { id, ms, n, changed } of entries)
    sql.run(
      `update entry set ms = ?1, n = ?2, changed = ?3,
         text = iif(instr(text, ?4) > 0, text, text || ?4 || ms || '-' || n) where id = ?5`,
      ...[ms, n, changed, LOG_ID_PREFIX, id],
    )
}

function redateChunks(db: HistoryDb, from: number, move: TimeMap): void {
  // A chunk that starts earlier has later changes only if some were compacted, which the settled time delays.
  const hasLaterChanges = db.metadata.readCompactedUntil() > from
  const ids = db.sql.all(
    `select id from piece where ms > ?1 or ?2 and not exists (select 1 from piece as next
       where next.host = piece.host and next.tbl = piece.tbl and next.ms > piece.ms and next.ms <= ?1)`,
    ...[from, Number(hasLaterChanges)],
  )
  for (const { id } of ids) {
    const [{ ms, bytes } = {}] = db.sql.all('select ms, bytes from piece where id = ?', Number(id))
    const { base, changes } = decodeChunk(bytes as Uint8Array, Number(id))
    if (Number(ms) <= from && changes.every(({ at }) => at <= from)) continue
    for (const [key, { taken, changed, row }] of base)
      base.set(key, { taken: move(taken), changed: moveChangeTime(changed, taken, move(taken)), row })
    const moved = changes.map((change) => {
      const at = move(change.at)
      return at === change.at
        ? change
        : { ...change, at, changed: moveChangeTime(change.changed, change.at, at) }
    })
    const values = [move(Number(ms)), encodeChunk({ base, changes: moved }), Number(id)]
    db.sql.run('update piece set ms = ?, bytes = ? where id = ?', ...values)
  }
}

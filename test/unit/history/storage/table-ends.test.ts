import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { ChunkScrubber } from '../../../../src/history/maintenance/chunk-scrubber.ts'
import { forEachTransition } from '../../../../src/history/read/change-scan.ts'
import { encodeChunk } from '../../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'

const encodeChangeAt = (at: number) =>
  encodeChunk({ base: new Map(), changes: [{ at, changed: at, key: 'swp1', row: '{}' }] })

function createHistory() {
  const folder = mkdtempSync(join(tmpdir(), 'ends-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const open = (isReadOnly = false) => {
    const db = new HistoryDb(join(folder, 'history.db'), isReadOnly)
    onTestFinished(() => db.close())
    return db
  }
  const db = open()
  db.addChunk({ host: 'leaf01', table: 'link', ms: 10, bytes: encodeChangeAt(20) })
  return { db, open }
}

/** Returns the times of the changes after `from`, and whether the scan opened a chunk. */
function scan(db: HistoryDb, from: number) {
  const openChunk = vi.spyOn(db, 'openChunkAt').mockClear()
  const times: number[] = []
  forEachTransition(db, 'leaf01', ['link'], { from, to: 100 }, ({ at }) => times.push(at))
  return { times, hasOpened: openChunk.mock.calls.length > 0 }
}

test('a scan skips a table whose last change precedes its range', () => {
  const { db } = createHistory()
  expect(scan(db, 19)).toEqual({ times: [20], hasOpened: true })
  expect(scan(db, 20)).toEqual({ times: [], hasOpened: false })
})

test('a chunk that an earlier release rewrites is scanned, until the scrubber has found its end', () => {
  const { db } = createHistory()
  db.sql.run('update piece set bytes = ?', encodeChangeAt(30))
  expect(scan(db, 20).times).toEqual([30])
  expect(scan(db, 30).hasOpened).toBe(true)
  new ChunkScrubber(createLog('history', 'error')).step(db)
  expect(scan(db, 30).hasOpened).toBe(false)
})

test('a file of an earlier release can be read, and its first writer ends the chain of its backups', () => {
  const { db, open } = createHistory()
  for (const event of ['insert', 'update', 'delete']) db.sql.run(`drop trigger table_end_${event}`)
  db.sql.run('drop table table_end')
  const readPositions = () => db.sql.all('select seq, nonce from journal')
  const positions = readPositions()
  expect(scan(open(true), 19).times).toEqual([20])

  expect(scan(open(), 19).times).toEqual([20])
  for (const position of positions) expect(readPositions()).not.toContainEqual(position)
})

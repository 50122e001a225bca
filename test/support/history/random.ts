import fc from 'fast-check'
import { compactHostLog } from '../../../src/history/ingest/compactor.ts'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import type { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'

export const HOSTS = ['leaf01', 'leaf02']
export const TABLES = ['link', 'route']

const table = fc.constantFrom(...TABLES)
const key = fc.constantFrom('a', 'b', 'c')
/** An undefined value deletes the row. */
const line = fc.record({ table, key, value: fc.option(fc.nat(99), { nil: undefined }) })

/** A few changes of one host, optionally followed by compaction. */
const step = fc.record({
  host: fc.constantFrom(...HOSTS),
  after: fc.nat(3),
  compacts: fc.boolean(),
  /** The server misses this step and takes a new baseline. */
  isMissed: fc.integer({ min: 0, max: 9 }).map((n) => n === 0),
  // Undefined stands for a decommission, which is an entry of its own.
  lines: fc.oneof(
    { weight: 1, arbitrary: fc.constant(undefined) },
    { weight: 12, arbitrary: fc.array(line, { minLength: 1, maxLength: 4 }) },
  ),
})
export const steps = fc.array(step, { maxLength: 40 })

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

/** The rows of all hosts, keyed by `<host> <table> <key>`. */
export type Rows = ReadonlyMap<string, string>

/**
 * Records the steps, and returns the expected rows at each timestamp from a plain replay.
 * @param away the range of steps in which this server saw only writes that a failover discarded
 */
export function recordSteps(
  db: HistoryDb,
  steps: readonly Step[],
  away: readonly [number, number] = [0, 0],
): [ms: number, rows: Rows][] {
  db.metadata.setStartTime(0)
  let lastKnownMs = 0
  const expected = new Map<string, string>()
  const states: [ms: number, rows: Rows][] = [[0, new Map()]]
  let ms = 1
  let n = 0
  for (const [i, { host, after, compacts, isMissed, lines }] of steps.entries()) {
    if (i <= away[0]) lastKnownMs = ms
    ms += after
    n++
    if (!lines)
      for (const name of [...expected.keys()].filter((name) => name.startsWith(`${host} `)))
        expected.delete(name)
    const text = lines?.map(({ table, key, value }) => {
      const row = `{"value":${value}}`
      if (value === undefined) expected.delete(`${host} ${table} ${key}`)
      else expected.set(`${host} ${table} ${key}`, row)
      return value === undefined
        ? batchLineEncoders.delete(table, key)
        : batchLineEncoders.put(table, key, row)
    }) ?? ['X\tdecommissioned']
    if (i >= away[0] && i < away[1]) {
      const lost = {
        id: `${ms}-${n}`,
        host,
        seq: n,
        changed: ms,
        text: batchLineEncoders.put('link', 'a', '{"value":-1}'),
      }
      if (ms > lastKnownMs) db.appendEntry(lost)
      if (i < away[1] - 1) continue
      takeBaseline(db, expected, ms)
      if (away[0] === 0) db.metadata.setStartTime(ms)
      else if (ms > lastKnownMs)
        db.metadata.addGap({ from: lastKnownMs, until: ms, why: 'the server was down' })
    } else if (isMissed) takeBaseline(db, expected, ms)
    else db.appendEntry({ id: `${ms}-${n}`, host, seq: n, changed: ms, text: text.join('\n') })
    if (states.at(-1)![0] === ms) states.pop()
    states.push([ms, new Map(expected)])
    if (compacts) for (const name of HOSTS) compactHostLog(db, name, ms - 1)
  }
  return states
}

/** Takes a baseline, as a server does after a long outage. */
function takeBaseline(db: HistoryDb, rows: Rows, ms: number): void {
  for (const host of HOSTS) {
    compactHostLog(db, host, Number.MAX_SAFE_INTEGER)
    for (const table of TABLES) {
      const tableRows = [...rows].filter(([name]) => name.startsWith(`${host} ${table} `))
      const base = new Map(
        tableRows.map(([name, row]) => [name.split(' ')[2]!, { taken: ms, changed: ms, row }]),
      )
      db.addChunk({ host, table, ms, bytes: encodeChunk({ base, changes: [] }) })
    }
  }
}

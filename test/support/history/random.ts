import fc from 'fast-check'
import { compactHost } from '../../../src/history/ingest/compactor.ts'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import type { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { batchLines } from '../../../src/model/protocol/batch.ts'

export const HOSTS = ['leaf01', 'leaf02']
export const TABLES = ['link', 'route']

const [table, key] = [fc.constantFrom(...TABLES), fc.constantFrom('a', 'b', 'c')]
/** A row has a value, or is gone. */
const line = fc.record({ table, key, value: fc.option(fc.nat(99), { nil: undefined }) })

/** A few changes of one host, or what makes a server pack what it has. */
const step = fc.record({
  host: fc.constantFrom(...HOSTS),
  after: fc.nat(3),
  seals: fc.boolean(),
  /** Nobody is told of it, and the past starts over with the rows of then. */
  isMissed: fc.integer({ min: 0, max: 9 }).map((n) => n === 0),
  // The servers' word that a host was decommissioned is an entry by itself.
  lines: fc.oneof(
    { weight: 1, arbitrary: fc.constant(undefined) },
    { weight: 12, arbitrary: fc.array(line, { minLength: 1, maxLength: 4 }) },
  ),
})
export const steps = fc.array(step, { maxLength: 40 })

type Step = typeof step extends fc.Arbitrary<infer One> ? One : never

/** The rows of all hosts, by `<host> <table> <key>`. */
export type Rows = ReadonlyMap<string, string>

/**
 * Writes down these steps. @returns what there was after each moment, by a plain replay
 * @param away in the steps from the first number up to the second this server heard nothing but what a lost
 * master gave out
 */
export function written(
  file: HistoryDb,
  steps: readonly Step[],
  away: readonly [number, number] = [0, 0],
): [ms: number, rows: Rows][] {
  file.setStartTime(0)
  let known = 0
  const truth = new Map<string, string>()
  const moments: [ms: number, rows: Rows][] = [[0, new Map()]]
  let ms = 1
  let n = 0
  for (const [i, { host, after, seals, isMissed, lines }] of steps.entries()) {
    if (i <= away[0]) known = ms
    ms += after
    n++
    if (!lines)
      for (const name of [...truth.keys()].filter((name) => name.startsWith(`${host} `))) truth.delete(name)
    const text = lines?.map(({ table, key, value }) => {
      const row = `{"value":${value}}`
      if (value === undefined) truth.delete(`${host} ${table} ${key}`)
      else truth.set(`${host} ${table} ${key}`, row)
      return value === undefined ? batchLines.delete(table, key) : batchLines.put(table, key, row)
    }) ?? ['X\tdecommissioned']
    if (i >= away[0] && i < away[1]) {
      const lost = {
        id: `${ms}-${n}`,
        host,
        seq: n,
        changed: ms,
        text: batchLines.put('link', 'a', '{"value":-1}'),
      }
      if (ms > known) file.appendEntry(lost)
      if (i < away[1] - 1) continue
      beginAnew(file, truth, ms)
      if (away[0] === 0) file.setStartTime(ms)
      else if (ms > known) file.addGap({ from: known, until: ms, why: 'it was away' })
    } else if (isMissed) beginAnew(file, truth, ms)
    else file.appendEntry({ id: `${ms}-${n}`, host, seq: n, changed: ms, text: text.join('\n') })
    if (moments.at(-1)![0] === ms) moments.pop()
    moments.push([ms, new Map(truth)])
    if (seals) for (const one of HOSTS) compactHost(file, one, ms - 1)
  }
  return moments
}

/** As a server does that was away for too long. */
function beginAnew(file: HistoryDb, rows: Rows, ms: number): void {
  for (const host of HOSTS) {
    compactHost(file, host, Number.MAX_SAFE_INTEGER)
    for (const table of TABLES) {
      const own = [...rows].filter(([name]) => name.startsWith(`${host} ${table} `))
      const base = new Map(own.map(([name, row]) => [name.split(' ')[2]!, { taken: ms, changed: ms, row }]))
      file.addChunk({ host, table, ms, bytes: encodeChunk({ base, changes: [] }) })
    }
  }
}

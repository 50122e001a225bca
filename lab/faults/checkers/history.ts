import { forEachTransition, type HistoryRange } from '../../../src/history/read/change-scan.ts'
import { readStateAt } from '../../../src/history/read/snapshot-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseBatchLine } from '../../../src/model/protocol/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../../src/model/protocol/entry-id.ts'
import type { LabServer } from '../../cluster/server.ts'
import { until } from '../../util/until.ts'
import type { Step } from '../../verify/log-verifier.ts'
import type { StateModel } from '../../verify/state-model.ts'
import { Random } from '../random.ts'

/** Moments of a round that are looked at, and those of earlier rounds that are looked at again. */
const MOMENTS = 50
/** How long the past may take until it has all of the log, in milliseconds. */
const FOLLOWED_MS = 30_000
/** What the agents of the harness have. */
const TABLE = 'link'

/** What an agent made in a round, in the order in which it was taken, and its rows before that. */
export interface Taken {
  readonly host: string
  readonly before: StateModel
  readonly steps: readonly Step[]
}

/** The rows of an agent at a moment, as a text. */
interface Moment {
  readonly host: string
  readonly at: number
  readonly rows: string
}

interface Past {
  readonly name: string
  readonly file: HistoryDb
}

/**
 * Holds the pasts of the servers against what the journals of the agents make of it, in the order of the log,
 * and against each other.
 */
export class Pasts {
  private readonly random = new Random(1)
  /** What was right once has to stay so. */
  private kept: readonly Moment[] = []
  private end = 0

  /**
   * What is wrong after a round, a sentence each.
   * @param last the id of the newest entry of the log
   * @param restored the log is not the one that the round had: the servers are held against each other alone
   */
  async faults(
    servers: readonly LabServer[],
    taken: readonly Taken[],
    last: string,
    restored: boolean,
  ): Promise<string[]> {
    const late = () => servers.filter(({ paths }) => isEntryBefore(cursorIn(paths.history), last))
    await until('the pasts have all of the log', () => late().length === 0, FOLLOWED_MS).catch(() => {})
    if (late().length > 0) return late().map(({ name }) => `the past of ${name} does not follow the log`)
    const pasts = servers.map(({ name, paths }) => ({ name, file: new HistoryDb(paths.history, true) }))
    try {
      const round = { from: this.end, to: parseEntryTime(last) }
      this.end = round.to
      const chosen = this.random
        .shuffled([...new Set(taken.flatMap(({ steps }) => steps.map(({ at }) => at)))])
        .slice(0, MOMENTS)
        .map((at) => {
          const one = this.random.one(taken)
          return { host: one.host, at, rows: linesIn(foldOf(one, at).rows) }
        })
      const found = this.kept.flatMap((moment) => pasts.flatMap((past) => wrongAt(past, moment)))
      if (restored) return [...found, ...chosen.flatMap((moment) => unequalAt(pasts, moment))]
      this.kept = this.random.shuffled([...this.kept, ...chosen]).slice(0, MOMENTS)
      found.push(...chosen.flatMap((moment) => pasts.flatMap((past) => wrongAt(past, moment))))
      return [...found, ...pasts.flatMap((past) => taken.flatMap((one) => wrongChanges(past, one, round)))]
    } finally {
      for (const { file } of pasts) file.close()
    }
  }
}

/** The file is opened for each look: a server that has just joined puts its own aside, and begins another. */
function cursorIn(path: string): string {
  let file: HistoryDb | undefined
  try {
    file = new HistoryDb(path, true)
    return file.readCheckpoint()?.cursor ?? '0-0'
  } catch {
    return '0-0'
  } finally {
    file?.close()
  }
}

const linesIn = (rows: ReadonlyMap<string, string>) =>
  [...rows]
    .map(([key, row]) => `${key} ${row}`)
    .sort()
    .join('\n')

/** By brute force: the rows of an agent after everything that was taken up to a moment, and each change. */
function foldOf({ before, steps }: Taken, until: number) {
  const model = before.copy()
  const rows = new Map([...before.rows].map(([place, row]) => [place.slice(TABLE.length + 1), row]))
  const changes: { readonly at: number; readonly text: string }[] = []
  for (const { at, payload } of steps) {
    if (at > until) break
    for (const change of model.apply(payload).map(parseBatchLine)) {
      if (change?.op !== 'P' && change?.op !== 'D') continue
      const row = change.op === 'P' ? change.row : undefined
      if (rows.get(change.key) === row) continue
      changes.push({ at, text: `${at} ${change.key} ${rows.get(change.key)} -> ${row}` })
      if (row === undefined) rows.delete(change.key)
      else rows.set(change.key, row)
    }
  }
  return { rows, changes }
}

function rowsIn({ file }: Past, host: string, at: number): string {
  return linesIn(new Map([...readStateAt(file, host, TABLE, at)].map(([key, { row }]) => [key, row])))
}

/** Whether a server says that it knows all of this while. */
function knows({ file }: Past, { from, to }: HistoryRange): boolean {
  const begin = file.readStartTime()
  return (
    begin !== undefined && begin <= from && !file.readGaps().some((gap) => gap.from < to && gap.until > from)
  )
}

function wrongAt(past: Past, { host, at, rows }: Moment): string[] {
  if (!knows(past, { from: at, to: at }) || rowsIn(past, host, at) === rows) return []
  return [`the past of ${past.name} has other rows of ${host} at ${at} than its journal`]
}

function unequalAt(pasts: readonly Past[], { host, at }: Omit<Moment, 'rows'>): string[] {
  const [first, ...others] = pasts.filter((past) => knows(past, { from: at, to: at }))
  return others
    .filter((other) => rowsIn(other, host, at) !== rowsIn(first!, host, at))
    .map((other) => `the pasts of ${first!.name} and ${other.name} differ in ${host} at ${at}`)
}

/** Whether each change of a round is there, and once. */
function wrongChanges(past: Past, taken: Taken, { from, to }: HistoryRange): string[] {
  const span = { from: Math.max(from, past.file.readStartTime() ?? to), to }
  if (!knows(past, span)) return []
  const found: string[] = []
  forEachTransition(past.file, taken.host, [TABLE], span, ({ at, key, before, after }) =>
    found.push(`${at} ${key} ${before} -> ${after}`),
  )
  const made = foldOf(taken, to).changes.flatMap(({ at, text }) => (at > span.from ? [text] : []))
  if (found.toSorted().join('\n') === made.toSorted().join('\n')) return []
  const odd = found.find((one) => !made.includes(one)) ?? made.find((one) => !found.includes(one))
  return [
    `the past of ${past.name} has ${found.length} changes of ${taken.host}, ${made.length} were made: ${odd}`,
  ]
}

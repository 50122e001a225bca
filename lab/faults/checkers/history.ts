import { forEachTransition, type HistoryRange } from '../../../src/history/read/change-scan.ts'
import { readStateAt } from '../../../src/history/read/snapshot-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseBatchLine } from '../../../src/model/protocol/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../../src/model/protocol/entry-id.ts'
import type { LabServer } from '../../cluster/server.ts'
import { until } from '../../util/until.ts'
import type { AppliedBatch } from '../../verify/log-verifier.ts'
import type { StateModel } from '../../verify/state-model.ts'
import { Random } from '../random.ts'

/** Moments of a round that are looked at, and those of earlier rounds that are looked at again. */
const SAMPLES_PER_ROUND = 50
/** How long the past may take until it has all of the log, in milliseconds. */
const CATCH_UP_TIMEOUT_MS = 30_000
/** What the agents of the harness have. */
const TABLE = 'link'

/** What an agent made in a round, in the order in which it was taken, and its rows before that. */
export interface AppliedBatches {
  readonly host: string
  readonly before: StateModel
  readonly steps: readonly AppliedBatch[]
}

/** The rows of an agent at a moment, as a text. */
interface StateSample {
  readonly host: string
  readonly at: number
  readonly rows: string
}

interface ServerHistory {
  readonly name: string
  readonly file: HistoryDb
}

/**
 * Holds the pasts of the servers against what the journals of the agents make of it, in the order of the log,
 * and against each other.
 */
export class HistoryChecker {
  private readonly random = new Random(1)
  /** What was right once has to stay so. */
  private verifiedSamples: readonly StateSample[] = []
  private end = 0

  /**
   * What is wrong after a round, a sentence each.
   * @param last the id of the newest entry of the log
   * @param restored the log is not the one that the round had: the servers are held against each other alone
   */
  async findViolations(
    servers: readonly LabServer[],
    applied: readonly AppliedBatches[],
    last: string,
    restored: boolean,
  ): Promise<string[]> {
    const late = () => servers.filter(({ paths }) => isEntryBefore(readCursor(paths.history), last))
    await until('the pasts have all of the log', () => late().length === 0, CATCH_UP_TIMEOUT_MS).catch(
      () => {},
    )
    if (late().length > 0) return late().map(({ name }) => `the past of ${name} does not follow the log`)
    const histories = servers.map(({ name, paths }) => ({ name, file: new HistoryDb(paths.history, true) }))
    try {
      const round = { from: this.end, to: parseEntryTime(last) }
      this.end = round.to
      const chosen = this.random
        .shuffle([...new Set(applied.flatMap(({ steps }) => steps.map(({ at }) => at)))])
        .slice(0, SAMPLES_PER_ROUND)
        .map((at) => {
          const one = this.random.pick(applied)
          return { host: one.host, at, rows: formatRows(replay(one, at).rows) }
        })
      const found = this.verifiedSamples.flatMap((sample) =>
        histories.flatMap((history) => checkSample(history, sample)),
      )
      if (restored) return [...found, ...chosen.flatMap((sample) => compareServers(histories, sample))]
      this.verifiedSamples = this.random
        .shuffle([...this.verifiedSamples, ...chosen])
        .slice(0, SAMPLES_PER_ROUND)
      found.push(...chosen.flatMap((sample) => histories.flatMap((history) => checkSample(history, sample))))
      return [
        ...found,
        ...histories.flatMap((history) => applied.flatMap((one) => checkChanges(history, one, round))),
      ]
    } finally {
      for (const { file } of histories) file.close()
    }
  }
}

/** The file is opened for each look: a server that has just joined puts its own aside, and begins another. */
function readCursor(path: string): string {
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

const formatRows = (rows: ReadonlyMap<string, string>) =>
  [...rows]
    .map(([key, row]) => `${key} ${row}`)
    .sort()
    .join('\n')

/** By brute force: the rows of an agent after everything that was taken up to a moment, and each change. */
function replay({ before, steps }: AppliedBatches, until: number) {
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

function readRows({ file }: ServerHistory, host: string, at: number): string {
  return formatRows(new Map([...readStateAt(file, host, TABLE, at)].map(([key, { row }]) => [key, row])))
}

/** Whether a server says that it knows all of this while. */
function covers({ file }: ServerHistory, { from, to }: HistoryRange): boolean {
  const begin = file.readStartTime()
  return (
    begin !== undefined && begin <= from && !file.readGaps().some((gap) => gap.from < to && gap.until > from)
  )
}

function checkSample(history: ServerHistory, { host, at, rows }: StateSample): string[] {
  if (!covers(history, { from: at, to: at }) || readRows(history, host, at) === rows) return []
  return [`the past of ${history.name} has other rows of ${host} at ${at} than its journal`]
}

function compareServers(
  histories: readonly ServerHistory[],
  { host, at }: Omit<StateSample, 'rows'>,
): string[] {
  const [first, ...others] = histories.filter((history) => covers(history, { from: at, to: at }))
  return others
    .filter((other) => readRows(other, host, at) !== readRows(first!, host, at))
    .map((other) => `the pasts of ${first!.name} and ${other.name} differ in ${host} at ${at}`)
}

/** Whether each change of a round is there, and once. */
function checkChanges(history: ServerHistory, applied: AppliedBatches, { from, to }: HistoryRange): string[] {
  const span = { from: Math.max(from, history.file.readStartTime() ?? to), to }
  if (!covers(history, span)) return []
  const found: string[] = []
  forEachTransition(history.file, applied.host, [TABLE], span, ({ at, key, before, after }) =>
    found.push(`${at} ${key} ${before} -> ${after}`),
  )
  const expected = replay(applied, to).changes.flatMap(({ at, text }) => (at > span.from ? [text] : []))
  if (found.toSorted().join('\n') === expected.toSorted().join('\n')) return []
  const mismatch =
    found.find((one) => !expected.includes(one)) ?? expected.find((one) => !found.includes(one))
  return [
    `the past of ${history.name} has ${found.length} changes of ${applied.host}, ${expected.length} were made: ${mismatch}`,
  ]
}

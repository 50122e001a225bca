import { forEachTransition, type HistoryRange } from '../../../src/history/read/change-scan.ts'
import { readStateAt } from '../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseBatchLine } from '../../../src/protocol/core/batch.ts'
import { isEntryBefore } from '../../../src/protocol/core/entry-id.ts'
import type { LabServer } from '../../cluster/server.ts'
import { until } from '../../util/until.ts'
import type { AppliedBatch } from '../../verify/log-verifier.ts'
import type { StateModel } from '../../verify/state-model.ts'
import { Random } from '../random.ts'

/** Timestamps sampled per round; as many from earlier rounds are rechecked. */
const SAMPLES_PER_ROUND = 50
/** Time allowed for history to consume the whole log. */
const CATCH_UP_TIMEOUT_MS = 30_000
/** Exceeds the smallest clock jump, whose wrong times could otherwise pass for right ones. */
const CLOCK_MARGIN_MS = 15_000
/** The only table of the synthetic agents. */
const TABLE = 'link'

/** An agent's batches of one round in the order applied, and its rows before them. */
export interface AppliedBatches {
  readonly host: string
  readonly before: StateModel
  readonly steps: readonly AppliedBatch[]
}

/** An agent's expected rows at one timestamp. */
interface StateSample {
  readonly host: string
  readonly at: number
  readonly rows: string
}

interface ServerHistory {
  readonly name: string
  readonly file: HistoryDb
}

/** Verifies each server's history against a replay of the agents' journals, and against the other servers. */
export class HistoryChecker {
  private readonly random = new Random(1)
  /** A verified sample must stay correct. */
  private verifiedSamples: readonly StateSample[] = []
  private end = 0

  /**
   * Returns one message per violation in this round.
   * @param last ID of the newest log entry
   * @param restored a restore replaced the log, so the servers are only compared with each other
   * @param clocksRightSince the time, in ms since the epoch, at which a clock was last corrected
   */
  async findViolations(
    servers: readonly LabServer[],
    batches: readonly AppliedBatches[],
    last: string,
    restored: boolean,
    clocksRightSince = Number.NEGATIVE_INFINITY,
  ): Promise<string[]> {
    const late = () => servers.filter(({ paths }) => isEntryBefore(readCursor(paths.history), last))
    await until('history has consumed the log', () => late().length === 0, CATCH_UP_TIMEOUT_MS).catch(
      () => {},
    )
    if (late().length > 0) return late().map(({ name }) => `the history of ${name} does not follow the log`)
    const histories = servers.map(({ name, paths }) => ({ name, file: new HistoryDb(paths.history, true) }))
    try {
      const trustedFrom = clocksRightSince + CLOCK_MARGIN_MS
      const applied = batches.map((one) => skipDoubtfulSteps(one, trustedFrom))
      const from = Math.max(this.end, trustedFrom)
      const round = { from, to: Math.max(from, ...applied.map(({ steps }) => steps.at(-1)?.at ?? 0)) }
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

/** Keeps the steps since the clocks are right. The earlier ones have no true time, and only set the rows. */
function skipDoubtfulSteps({ host, before, steps }: AppliedBatches, trustedFrom: number): AppliedBatches {
  if (trustedFrom < 0) return { host, before, steps }
  const count =
    1 + steps.findLastIndex(({ at }, i) => at <= trustedFrom || at > (steps[i + 1]?.at ?? Date.now()))
  const model = before.copy()
  for (const { payload } of steps.slice(0, count)) model.apply(payload)
  return { host, before: model, steps: steps.slice(count) }
}

/** Reopens the file on each poll, because a joining server archives its history and starts a new file. */
function readCursor(path: string): string {
  let file: HistoryDb | undefined
  try {
    file = new HistoryDb(path, true)
    return file.metadata.readCheckpoint()?.cursor ?? '0-0'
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

/** Replays an agent's batches up to a timestamp; returns its rows and every change. */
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

/** True if the server claims a host's complete history for the time range. A full disk prunes it. */
function covers({ file }: ServerHistory, host: string, { from, to }: HistoryRange): boolean {
  const begin = file.metadata.readStartTime()
  return (
    begin !== undefined &&
    begin <= from &&
    file.metadata.readRetentionStart(host)(TABLE) <= from &&
    !file.metadata.readGaps().some((gap) => gap.from < to && gap.until > from)
  )
}

function checkSample(history: ServerHistory, { host, at, rows }: StateSample): string[] {
  if (!covers(history, host, { from: at, to: at }) || readRows(history, host, at) === rows) return []
  return [`the history of ${history.name} differs from the journal of ${host} at ${at}`]
}

function compareServers(
  histories: readonly ServerHistory[],
  { host, at }: Omit<StateSample, 'rows'>,
): string[] {
  const [first, ...others] = histories.filter((history) => covers(history, host, { from: at, to: at }))
  return others
    .filter((other) => readRows(other, host, at) !== readRows(first!, host, at))
    .map((other) => `the histories of ${first!.name} and ${other.name} differ in ${host} at ${at}`)
}

/** Checks that each change of the round is recorded exactly once. */
function checkChanges(history: ServerHistory, applied: AppliedBatches, { from, to }: HistoryRange): string[] {
  const span = { from: Math.max(from, history.file.metadata.readStartTime() ?? to), to }
  if (!covers(history, applied.host, span)) return []
  const found: string[] = []
  forEachTransition(history.file, applied.host, [TABLE], span, ({ at, key, before, after }) =>
    found.push(`${at} ${key} ${before} -> ${after}`),
  )
  const expected = replay(applied, to).changes.flatMap(({ at, text }) => (at > span.from ? [text] : []))
  if (found.toSorted().join('\n') === expected.toSorted().join('\n')) return []
  const mismatch =
    found.find((one) => !expected.includes(one)) ?? expected.find((one) => !found.includes(one))
  return [
    `the history of ${history.name} has ${found.length} changes of ${applied.host}, ${expected.length} expected: ${mismatch}`,
  ]
}

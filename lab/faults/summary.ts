import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { monotonicMs } from '../verify/agent-journal.ts'
import { CheckTally, EXTERNAL_CHECKS } from './checkers/tally.ts'
import { type FaultRunOptions, formatRerunCommand, isPartialRun } from './options.ts'
import type { RoundResult } from './round.ts'

const PRINTED_EVENTS = 12
/** A lost log makes one violation per batch. */
const PRINTED_VIOLATIONS = 30

/** Formats a monotonic time as the time of day. */
const formatClock = (time: number) => new Date(Date.now() - monotonicMs() + time).toISOString().slice(11, 21)

type Output = { write(text: string): unknown }

/** Prints the progress and the totals of a fault injection run. */
export class RunSummary {
  readonly tally = new CheckTally((violation) => this.print(`  VIOLATION ${violation}`))
  private readonly options: FaultRunOptions
  private readonly startedAt = monotonicMs()
  private readonly out: Output
  private round = 0
  private rounds = 0
  private faults = 0
  private violations = 0
  private acknowledged = 0
  private lost = 0
  private duplicated = 0
  private rolledBack = 0
  private gap = 0
  private convergenceMs = 0
  private readonly failed: number[] = []

  constructor(options: FaultRunOptions, out: Output = process.stdout) {
    this.options = options
    this.out = out
  }

  begin(round: number): void {
    this.round = round
    this.tally.takeViolations()
  }

  /** Prints a line with the time of day, by which the servers' logs can be searched. */
  print(line: string, time = monotonicMs()): void {
    this.out.write(`S${this.options.seed} R${this.round} ${formatClock(time)}  ${line}\n`)
  }

  /** Saves what an operator saw during a failed round, and prints the end of it. */
  reportEvents(events: readonly { readonly time: number; readonly text: string }[], folder: string): void {
    mkdirSync(folder, { recursive: true })
    writeFileSync(
      join(folder, 'seen.log'),
      events.map(({ time, text }) => `${formatClock(time)}  ${text}\n`).join(''),
    )
    for (const { time, text } of events.slice(-PRINTED_EVENTS)) this.print(`  seen: ${text}`, time)
  }

  /** @returns true if the round passed */
  add(result: RoundResult): boolean {
    this.rounds += 1
    this.faults += result.faultsDone
    this.acknowledged += result.acknowledged
    this.lost += result.lost
    this.duplicated += result.duplicated
    this.rolledBack += result.rolledBack
    this.gap = Math.max(this.gap, result.gap)
    this.convergenceMs = Math.max(this.convergenceMs, result.convergenceMs)
    const passed = result.faults.length === 0 && !this.tally.hasViolations
    const rolledBack = result.rolledBack > 0 ? `, rolled back by a restore ${result.rolledBack}` : ''
    this.print(
      `CHECK ${passed ? 'passed' : 'FAILED'}: acknowledged ${result.acknowledged}, lost ${result.lost}, duplicated ${result.duplicated}${rolledBack}, longest write gap ${result.gap} ms, converged after ${result.convergenceMs} ms`,
    )
    for (const fault of result.faults.slice(0, PRINTED_VIOLATIONS)) this.print(`  VIOLATION ${fault}`)
    const omitted = result.faults.length - PRINTED_VIOLATIONS
    if (omitted > 0) this.print(`  and ${omitted} more, of which the last is: ${result.faults.at(-1)}`)
    if (!passed) this.fail()
    return passed
  }

  /** Records a round that could not be verified. */
  recordAborted(reason: string): void {
    this.rounds += 1
    this.print(`  VIOLATION the round was aborted: ${reason}`)
    this.fail()
  }

  /**
   * @param folder directory of the failed rounds
   * @returns the exit status
   */
  end(folder: string): number {
    const { seed } = this.options
    const minutes = ((monotonicMs() - this.startedAt) / 60_000).toFixed(0)
    this.out.write(
      `\nSeed ${seed}, ${minutes} min: ${this.rounds} rounds, ${this.faults} faults, ${this.violations} rounds with a violation.\n` +
        `Changes: acknowledged ${this.acknowledged}, lost ${this.lost}, duplicated ${this.duplicated}, rolled back by a restore ${this.rolledBack}.\n` +
        `Longest write gap ${this.gap} ms, slowest convergence ${this.convergenceMs} ms.\n` +
        `Checks applied: ${this.tally.formatCounts()}.\n`,
    )
    const unplanned: readonly string[] = this.options.episodes === 'held' ? EXTERNAL_CHECKS : []
    const unapplied = isPartialRun(this.options)
      ? []
      : this.tally.listUnapplied().filter((check) => !unplanned.includes(check))
    if (unapplied.length > 0)
      this.out.write(`The run failed, because these checks never applied: ${unapplied.join(', ')}.\n`)
    for (const round of this.failed)
      this.out.write(
        `Round ${round} failed: seen.log, journals, logs and data are in ${folder}/round-${round}. Rerun: ${formatRerunCommand(this.options, round)}\n`,
      )
    return this.violations + unapplied.length === 0 ? 0 : 1
  }

  private fail(): void {
    this.violations += 1
    this.failed.push(this.round)
  }
}

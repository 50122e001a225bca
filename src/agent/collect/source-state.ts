import type { TableSource } from '../../tables/core/table.ts'
import type { SourceResult } from '../sources/exec.ts'
import { describeSource } from '../sources/exec.ts'
import type { ThrottledLog } from './throttled-log.ts'

/**
 * A burst of events is one reading: it begins this long after the burst's last event, but so late at most.
 */
const DEBOUNCE_MS = 50
const MAX_DEBOUNCE_MS = 250
/** What the kernel tells of is read at one in so many periodic readings: each 5 minutes. */
const EVENT_DRIVEN_POLL_CYCLES = 20
/** Whether what is not installed has come is looked at one in so many: each minute. */
const ABSENT_POLL_CYCLES = 4
/** What failed is tried again at one in so many at the latest, however rarely it is read. */
const MAX_RETRY_CYCLES = 2

/** What is known of one program of one or more tables. Times are milliseconds of performance.now(). */
export class SourceState {
  readonly source: TableSource
  /** The last output; kept only for tables that need several programs. Undefined: not installed. */
  output: string | undefined
  status: 'unread' | 'read' | 'missing' | 'absent' = 'unread'
  /** Why it is unread or missing, in a sentence; undefined: it was not run yet. */
  problem: string | undefined
  /** No triggered reading before this. */
  notBefore = 0
  /** When its first and last unserved trigger came. */
  private due: { readonly first: number; readonly last: number } | undefined
  /** Whether a trigger is being served. */
  private isServingTrigger = false
  /** Whether it was ever there since the agent was started. */
  private wasInstalled = false

  constructor(source: TableSource) {
    this.source = source
  }

  get isDue(): boolean {
    return this.due !== undefined
  }

  /** Whether something has happened that its output does not tell yet. */
  get hasPendingChanges(): boolean {
    return this.isDue || this.isServingTrigger
  }

  /** When a triggered reading may begin; never, if none is due. */
  get earliestStart(): number {
    const { due, notBefore } = this
    return due
      ? Math.max(Math.min(due.first + MAX_DEBOUNCE_MS, due.last + DEBOUNCE_MS), notBefore)
      : Number.POSITIVE_INFINITY
  }

  /**
   * At one in how many periodic readings the program runs.
   * @param netlinkMode whether the kernel is heard, and whether the table then follows what it says
   */
  cyclesPerPoll(netlinkMode: 'followed' | 'heard' | false): number {
    const { pollEvery = 1, isEventDriven } = this.source
    if (this.status === 'absent') return ABSENT_POLL_CYCLES
    if (this.status !== 'read') return Math.min(pollEvery, MAX_RETRY_CYCLES)
    if (netlinkMode === 'followed') return EVENT_DRIVEN_POLL_CYCLES
    return netlinkMode && isEventDriven ? EVENT_DRIVEN_POLL_CYCLES : pollEvery
  }

  /** @param delayMs how much later what it is read for has happened */
  markDue(delayMs = 0): void {
    const at = performance.now() + delayMs
    if (this.status !== 'absent') this.due = { first: this.due?.first ?? at, last: at }
  }

  begin(): void {
    this.isServingTrigger = this.isDue
    this.due = undefined
  }

  /** Takes what became of a run, and reports it if it is a trouble. */
  recordResult(result: SourceResult, log: ThrottledLog): void {
    this.isServingTrigger = false
    const program = describeSource(this.source.argv)
    if (result.kind === 'absent') {
      // What it would tell is not there only if it never was: a program may be missing while its package is
      // upgraded, or by an accident, and what it told may be so still.
      this.status = this.wasInstalled ? 'missing' : 'absent'
      this.output = undefined
      if (this.wasInstalled) {
        this.problem = `${program} is no longer installed (if this is intended, run: netq config restart agent)`
        log.warn(`${this.problem}; keeping the previous data`)
      } else log.warn(`${program} is not installed; its data is not collected`)
      return
    }
    this.wasInstalled = true
    if (result.kind === 'output') {
      this.status = 'read'
      this.output = result.text
      this.problem = undefined
      return
    }
    log.warn(`${result.message}; keeping the previous data`)
    // The text may have been forgotten, so it cannot serve the parsing of another program's news.
    this.status = 'unread'
    this.problem = result.message
  }
}

/** What is the same of sources that share one run. */
export const toSourceKey = (argv: readonly string[]) => JSON.stringify(argv)

import type { TableSource } from '../../tables/core/table.ts'
import type { SourceResult } from '../sources/exec.ts'
import { describeSource } from '../sources/exec.ts'
import type { ThrottledLog } from './throttled-log.ts'

/**
 * A burst of events is one reading: it begins this long after the burst's last event, but so late at most.
 */
const QUIET = 50
const PATIENCE = 250
/** What the kernel tells of is read at one in so many periodic readings: each 5 minutes. */
const RARELY = 20
/** Whether what is not installed has come is looked at one in so many: each minute. */
const SELDOM = 4
/** What failed is tried again at one in so many at the latest, however rarely it is read. */
const AGAIN = 2

/** What is known of one program of one or more tables. Times are milliseconds of performance.now(). */
export class SourceState {
  readonly source: TableSource
  /** The last output; kept only for tables that need several programs. Undefined: not installed. */
  text: string | undefined
  state: 'unread' | 'read' | 'missing' | 'absent' = 'unread'
  /** Why it is unread or missing, in a sentence; undefined: it was not run yet. */
  problem: string | undefined
  /** No triggered reading before this. */
  notBefore = 0
  /** When its first and last unserved trigger came. */
  private due: { readonly first: number; readonly last: number } | undefined
  /** Whether a trigger is being served. */
  private serving = false
  /** Whether it was ever there since the agent was started. */
  private seen = false

  constructor(source: TableSource) {
    this.source = source
  }

  get isDue(): boolean {
    return this.due !== undefined
  }

  /** Whether something has happened that its output does not tell yet. */
  get hasPendingChanges(): boolean {
    return this.isDue || this.serving
  }

  /** When a triggered reading may begin; never, if none is due. */
  get earliestStart(): number {
    const { due, notBefore } = this
    return due
      ? Math.max(Math.min(due.first + PATIENCE, due.last + QUIET), notBefore)
      : Number.POSITIVE_INFINITY
  }

  /**
   * At one in how many periodic readings the program runs.
   * @param told whether the kernel is heard, and whether the table then follows what it says
   */
  cyclesPerPoll(told: 'followed' | 'heard' | false): number {
    const { pollEvery = 1, isEventDriven } = this.source
    if (this.state === 'absent') return SELDOM
    if (this.state !== 'read') return Math.min(pollEvery, AGAIN)
    if (told === 'followed') return RARELY
    return told && isEventDriven ? RARELY : pollEvery
  }

  /** @param inMs how much later what it is read for has happened */
  markDue(inMs = 0): void {
    const at = performance.now() + inMs
    if (this.state !== 'absent') this.due = { first: this.due?.first ?? at, last: at }
  }

  begin(): void {
    this.serving = this.isDue
    this.due = undefined
  }

  /** Takes what became of a run, and reports it if it is a trouble. */
  recordResult(outcome: SourceResult, reporter: ThrottledLog): void {
    this.serving = false
    const program = describeSource(this.source.argv)
    if (outcome.kind === 'absent') {
      // What it would tell is not there only if it never was: a program may be missing while its package is
      // upgraded, or by an accident, and what it told may be so still.
      this.state = this.seen ? 'missing' : 'absent'
      this.text = undefined
      if (this.seen) {
        this.problem = `${program} is no longer installed (if this is intended, run: netq config restart agent)`
        reporter.warn(`${this.problem}; keeping the previous data`)
      } else reporter.warn(`${program} is not installed; its data is not collected`)
      return
    }
    this.seen = true
    if (outcome.kind === 'output') {
      this.state = 'read'
      this.text = outcome.text
      this.problem = undefined
      return
    }
    reporter.warn(`${outcome.message}; keeping the previous data`)
    // The text may have been forgotten, so it cannot serve the parsing of another program's news.
    this.state = 'unread'
    this.problem = outcome.message
  }
}

/** What is the same of sources that share one run. */
export const toSourceKey = (argv: readonly string[]) => JSON.stringify(argv)

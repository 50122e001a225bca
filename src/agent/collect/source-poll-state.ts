import type { LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import { describeUnseenSubject } from '../../protocol/agent/missing-tools.ts'
import type { SourceSubject, TableSource } from '../../tables/core/source-definitions.ts'
import type { SourceReadResult } from '../sources/exec.ts'
import type { NodeAccess } from '../sources/node-access.ts'
import { mayHaveSubject } from '../sources/subjects.ts'
import type { ThrottledLog } from '../throttled-log.ts'

/** A burst of triggers causes one poll, this long after the last one or MAX_DEBOUNCE_MS after the first. */
const DEBOUNCE_MS = 50
const MAX_DEBOUNCE_MS = 250
/** Sources covered by netlink events are polled every 5 minutes. */
const EVENT_DRIVEN_POLL_CYCLES = 20
/** Sources that are not installed are checked every minute. */
const ABSENT_POLL_CYCLES = 4
/** A failed source is retried within this many cycles, whatever its normal interval. */
const MAX_RETRY_CYCLES = 2
/** The agent's packages depend on these programs, and every node has something for them to list. */
const REQUIRED_PROGRAMS: readonly string[] = ['ip', 'bridge']

/** Poll state of one source, which several tables may share. Times are in performance.now() milliseconds. */
export class SourcePollState {
  readonly source: TableSource
  /** The latest output, retained only for tables with several sources. Undefined if not installed. */
  output: string | undefined
  status: 'unread' | 'read' | 'missing' | 'absent' = 'unread'
  /** Reason for the status `unread` or `missing`. Undefined before the first poll. */
  problem: string | undefined
  /** End of the cooldown for triggered polls. */
  notBefore = 0
  /** Times of the first and last pending trigger. */
  private due: { readonly first: number; readonly last: number } | undefined
  private isServingTrigger = false
  /** Explains the part of the latest output that could not be read. */
  gap: string | undefined
  /** What the node may have, and the latest poll could not list. */
  unseen: SourceSubject | undefined
  /** Time of the extra poll that the latest output asked for. */
  repeatAt = Number.POSITIVE_INFINITY
  /** True once the source has been found since the agent started. */
  private wasInstalled = false

  constructor(source: TableSource) {
    this.source = source
  }

  get isDue(): boolean {
    return this.due !== undefined
  }

  private get subject(): SourceSubject | undefined {
    return this.source.kind === 'exec' ? this.source.subject : undefined
  }

  private get isOptional(): boolean {
    return this.source.kind === 'exec' && this.source.isOptional === true
  }

  /** True if there was a trigger that the output does not reflect yet. No table waits for optional detail. */
  get hasPendingChanges(): boolean {
    return !this.isOptional && (this.isDue || this.isServingTrigger)
  }

  /** Earliest start of a triggered poll; infinity if none is due. */
  get earliestStart(): number {
    const { due, notBefore } = this
    if (!due) return Number.POSITIVE_INFINITY
    return Math.max(Math.min(due.first + MAX_DEBOUNCE_MS, due.last + DEBOUNCE_MS), notBefore)
  }

  /** Returns N, where the source runs every Nth cycle. `netlinkMode` is false without a subscription. */
  cyclesPerPoll(netlinkMode: 'incremental' | 'triggers' | false): number {
    const { pollEvery = 1, isEventDriven } = this.source
    if (this.status === 'absent') return ABSENT_POLL_CYCLES
    if (this.status !== 'read') return Math.min(pollEvery, MAX_RETRY_CYCLES)
    if (netlinkMode === 'incremental') return EVENT_DRIVEN_POLL_CYCLES
    return netlinkMode && isEventDriven ? EVENT_DRIVEN_POLL_CYCLES : pollEvery
  }

  /** @param delayMs expected delay until the change shows in the source's output */
  markDue(delayMs = 0): void {
    const at = performance.now() + delayMs
    // Even without its program, a source must notice that its subject has appeared.
    if (this.status !== 'absent' || this.subject) this.due = { first: this.due?.first ?? at, last: at }
  }

  begin(): void {
    this.isServingTrigger = this.isDue
    this.due = undefined
    this.repeatAt = Number.POSITIVE_INFINITY
  }

  /** Records the result of a poll and logs any failure. */
  recordResult(result: SourceReadResult, log: ThrottledLog): void {
    this.isServingTrigger = false
    const program = getProgramName(this.source)
    this.gap = result.kind === 'output' ? result.gap : undefined
    if (this.gap !== undefined) log.warn(this.gap)
    this.unseen = this.findUnseen(result)
    if (this.unseen) log.warn(describeUnseenSubject(this.unseen))
    if (this.isOptional && result.kind !== 'output') {
      if (result.kind === 'failed') log.warn(`${result.message}; its data is unknown`)
      this.status = result.kind === 'absent' ? 'absent' : 'read'
      this.output = undefined
      return
    }
    if (result.kind === 'absent' && !this.wasInstalled && REQUIRED_PROGRAMS.includes(program)) {
      this.status = 'missing'
      this.problem = `${program} is not installed (apt-get install iproute2)`
      log.warn(this.problem)
      return
    }
    if (result.kind === 'absent') {
      // Absence means "no rows" only if the program was never there. It may vanish during a package upgrade
      // or by accident, while its earlier data is still valid.
      this.status = this.wasInstalled ? 'missing' : 'absent'
      this.output = undefined
      if (this.wasInstalled) {
        this.problem = `${program} was removed; if intended, run: netq config restart agent`
        log.warn(`${this.problem}; keeping the previous data`)
      } else if (!this.subject) log.warn(`${program} is not installed; its data is not collected`)
      return
    }
    if (!('wasSkipped' in result)) this.wasInstalled = true
    if (result.kind === 'output') {
      this.status = 'read'
      this.output = result.text
      this.problem = undefined
      this.repeatAt =
        performance.now() + (this.source.repeatAfterMs?.(result.text) ?? Number.POSITIVE_INFINITY)
      return
    }
    log.warn(`${result.message}; keeping the previous data`)
    // The previous output may have been freed, so it cannot be parsed together with another source's.
    this.status = 'unread'
    this.problem = result.message
  }

  private findUnseen(result: SourceReadResult): SourceSubject | undefined {
    if (this.source.kind !== 'exec' && this.source.kind !== 'tcx') return undefined
    if (result.kind === 'output') return this.source.findUnseen?.(result.text)
    if (result.kind === 'absent') return result.unseen
    // Any other source that fails makes its table unreadable.
    return this.isOptional ? this.subject : undefined
  }
}

/** Sources with the same key share one poll. */
export function toSourceKey(source: TableSource): string {
  if (source.kind === 'sysctl' || source.kind === 'bird' || source.kind === 'tcx')
    return JSON.stringify([source.kind, source.name])
  if (source.kind === 'vty') return JSON.stringify([source.kind, source.daemon, source.command])
  return JSON.stringify([source.kind, source.kind === 'socket' ? [source.socket, source.path] : source.argv])
}

/** Names a source in "not installed" messages: its program, daemon or script name. */
function getProgramName(source: TableSource): string {
  if (source.kind === 'vty') return 'vtysh'
  if (source.kind === 'exec' && source.requiresProgram) return source.requiresProgram
  return 'name' in source ? source.name : (source.scriptName ?? source.argv[0] ?? '')
}

/** Lists what the sources of a table could not list, also of a daemon that none of them reaches. */
export async function listUnseen(
  table: LinuxTableDefinition,
  states: readonly SourcePollState[],
  node: NodeAccess,
): Promise<SourceSubject[]> {
  const subjects = new Set(states.flatMap(({ unseen }) => unseen ?? []))
  const isRead = states.every(({ status }) => status === 'read' || status === 'absent')
  const daemon = isRead ? table.findUnanswered?.(states.map(({ output }) => output)) : undefined
  if (daemon && (await mayHaveSubject(daemon, node))) subjects.add(daemon)
  return [...subjects]
}

/** How long a state must last before netq has to report it, and how long a failover may take. */
export const PROMISE_MS = 30_000

/** Only the external episode has these. */
export const EXTERNAL_CHECKS = ['false alarm', 'external'] as const

/** The checks of what an operator sees. Each applies only under its own condition. */
export const OPERATOR_CHECKS = [
  'redundancy',
  'naming',
  'paging',
  'recovery',
  'true time',
  'settings',
  'detection',
  'delivery',
  'receivers',
  ...EXTERNAL_CHECKS,
] as const
export type OperatorCheck = (typeof OPERATOR_CHECKS)[number]

/** Counts how often each check applied in a run, and collects the violations of the current round. */
export class CheckTally {
  private readonly counts = new Map<OperatorCheck, number>()
  private readonly onViolation: (message: string) => void
  private readonly violations: string[] = []

  /** @param onViolation called at once, while the state that explains it lasts */
  constructor(onViolation: (message: string) => void) {
    this.onViolation = onViolation
  }

  /** Records that a check applied. @param violation undefined if it passed */
  record(check: OperatorCheck, violation: string | undefined): void {
    this.counts.set(check, (this.counts.get(check) ?? 0) + 1)
    if (violation === undefined) return
    this.violations.push(`${check}: ${violation}`)
    this.onViolation(`${check}: ${violation}`)
  }

  get hasViolations(): boolean {
    return this.violations.length > 0
  }

  /** Returns the violations since the last call. */
  takeViolations(): string[] {
    return this.violations.splice(0)
  }

  listUnapplied(): OperatorCheck[] {
    return OPERATOR_CHECKS.filter((check) => !this.counts.has(check))
  }

  formatCounts(): string {
    return OPERATOR_CHECKS.map((check) => `${check} ${this.counts.get(check) ?? 0}`).join(', ')
  }
}

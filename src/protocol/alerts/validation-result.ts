export interface ValidationSchedule {
  /** The name of the check, such as `bgp`, or TRACE_CHECK. */
  readonly check: string
  /** The interval in milliseconds. */
  readonly every: number
}

/** The result of one run of a validation. */
export interface ValidationResult extends ValidationSchedule {
  readonly verdict: 'passed' | 'failed' | 'unknown'
  /** The time of the run, in epoch milliseconds by the master's clock. */
  readonly at: number
  /** The number of items checked, such as sessions, and how many of them failed or were unknown. */
  readonly judged: number
  readonly failed: number
  readonly unknown: number
  /** A description of the first failed or unknown item. */
  readonly what?: string
  /** The command that shows the details, if it is not `netq check <check>`. */
  readonly command?: string
  /** The start of the current failure, in epoch milliseconds. */
  readonly since?: number
  /** True if the result produces no events. */
  readonly quiet?: true
}

/** A scheduled validation with its latest result, which is absent until it has run. */
export interface ValidationStatus extends ValidationSchedule {
  readonly name: string
  readonly result?: ValidationResult
}

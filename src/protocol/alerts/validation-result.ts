export interface ValidationSchedule {
  /** The name of the check, such as `bgp`, or TRACE_CHECK. */
  readonly check: string
  /** The interval of the rows of its history, in milliseconds. */
  readonly every: number
}

/** The result of a validation at one time. */
export interface ValidationResult extends ValidationSchedule {
  readonly verdict: 'passed' | 'failed' | 'unknown'
  /** In epoch milliseconds by the master's clock. */
  readonly at: number
  /** The number of items checked, such as sessions, and how many of them failed or were unknown. */
  readonly judged: number
  readonly failed: number
  readonly unknown: number
  /** A description of the first failed or unknown item. */
  readonly what?: string
  /** The start of the current failure, in epoch milliseconds. */
  readonly since?: number
}

/** A validation with its result, which is absent until one is recorded. */
export interface ValidationStatus extends ValidationSchedule {
  readonly name: string
  readonly result?: ValidationResult
  /** Set for a `VerdictRecord`. Without it, the result is of one run that an earlier release made. */
  readonly isRecord?: true
}

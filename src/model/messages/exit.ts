/**
 * The exit statuses of every command of netq: one rule for people, scripts and load balancers. It is
 * documented in docs/operations.md, in the manual page and in `netq help`.
 */
export const EXIT = {
  /** It was done, or answered. */
  success: 0,
  /** The answer is no: refused, not found, not in order. Nothing was changed. */
  negative: 1,
  /** It cannot be judged or taken now: no writes, or not known whether anything was changed. */
  indeterminate: 2,
  /** It was not understood, or nobody answers. */
  failed: 3,
} as const

/**
 * A command that was understood and is not carried out: the exit status is `EXIT.no`. The message is one
 * sentence for the operator: what is wrong, that nothing was changed, what to do. Other errors of a server
 * are faults, and say `EXIT.failed`.
 */
export class UserError extends Error {}

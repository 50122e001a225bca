/**
 * The exit statuses of all commands, as documented in docs/reference/cli.md, the man page and `netq help`.
 */
export const EXIT_STATUS = {
  success: 0,
  /** The request was rejected, its subject was not found, or a check failed. Nothing was changed. */
  negative: 1,
  /** The result is unknown, or the cluster accepts no writes. A change may or may not have been applied. */
  indeterminate: 2,
  /** The command is invalid, or no daemon responded. */
  failed: 3,
} as const

/**
 * A valid command that is rejected, with exit status `EXIT_STATUS.negative`. The message tells the operator
 * what is wrong, that nothing was changed, and what to do. Any other error exits with `EXIT_STATUS.failed`.
 */
export class UserError extends Error {}

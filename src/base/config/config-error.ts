/** A validation error at one location in a config file. */
export interface ConfigIssue {
  readonly path: string
  /** Absent if the issue concerns the whole file. */
  readonly line?: number
  /** The field of a form that has the mistake, such as `rule.hostname`. */
  readonly field?: string
  readonly message: string
}

/** Carries all issues found in the configuration. */
export class ConfigError extends Error {
  readonly issues: readonly ConfigIssue[]

  constructor(issues: readonly ConfigIssue[], options?: ErrorOptions) {
    super(issues.map(formatIssue).join('\n'), options)
    this.issues = issues
  }

  /** One line per issue, with its file and line number. */
  get lines(): string[] {
    return this.issues.map(formatIssue)
  }
}

export function formatIssue({ path, line, message }: ConfigIssue): string {
  return `${path}${line === undefined ? '' : `, line ${line}`}: ${message}`
}

/** The stored form of a user-defined check from checks.d. */
export type CustomCheck = CustomTableCheck | CustomSqlCheck

interface CustomCheckBase {
  /** The name of the file that defines the check. */
  readonly name: string
  /** The message shown for a failure. */
  readonly message: string
}

export interface CustomSqlCheck extends CustomCheckBase {
  /** SQL that selects the failures. It must return a `hostname` column. */
  readonly query: string
}

export interface CustomTableCheck extends CustomCheckBase {
  /** The table's name in the store. */
  readonly table: string
  /** Hostnames or globs, separated by commas. */
  readonly hosts: string
  /**
   * Conditions by field (base/text/net/filter-condition.ts), of which any one must match. `where` selects
   * rows, and `must` tests them.
   */
  readonly where: Readonly<Record<string, readonly string[]>>
  readonly must: Readonly<Record<string, readonly string[]>>
  /** The minimum number of selected rows on each host. */
  readonly atLeast: number
}

/** What a table check selects at present. */
export interface CustomCheckCoverage {
  readonly name: string
  readonly hosts: number
  readonly rows: number
  /** False if the table was too large to read, so that `rows` is a lower bound. */
  readonly complete: boolean
  /** The parts of the check that match nothing. */
  readonly problems: readonly string[]
}

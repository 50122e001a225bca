/** A check that operators have written: a file in checks.d, as the store keeps it. */
export type CustomCheck = CustomTableCheck | CustomSqlCheck

interface CustomCheckBase {
  /** That of its file. */
  readonly name: string
  /** What an operator is told of a failure. */
  readonly message: string
}

export interface CustomSqlCheck extends CustomCheckBase {
  /** SQL that selects what is wrong, with a column `hostname`. */
  readonly query: string
}

export interface CustomTableCheck extends CustomCheckBase {
  /** The table in the store. */
  readonly table: string
  /** A host, or a pattern. */
  readonly hosts: string
  /** Which rows it judges, and what must be so: conditions by field (text/parse/condition.ts). One has to fit. */
  readonly where: Readonly<Record<string, readonly string[]>>
  readonly must: Readonly<Record<string, readonly string[]>>
  /** Each of the hosts must have so many of these rows. */
  readonly atLeast: number
}

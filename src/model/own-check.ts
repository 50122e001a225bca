/** A check that operators have written: a file in checks.d, as the store keeps it. */
export interface OwnCheck {
  /** That of its file. */
  readonly name: string
  /** The table in the store. */
  readonly table: string
  /** A host, or a pattern. */
  readonly hosts: string
  /** Which rows it judges, and what must be so: conditions by field (text/condition.ts). One has to fit. */
  readonly where: Readonly<Record<string, readonly string[]>>
  readonly must: Readonly<Record<string, readonly string[]>>
  /** Each of the hosts must have so many of these rows. */
  readonly atLeast: number
  /** What an operator is told of a failure. */
  readonly message: string
}

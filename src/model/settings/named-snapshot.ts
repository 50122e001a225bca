/** A point in time that an operator has named. Times are in epoch milliseconds. */
export interface NamedSnapshot {
  readonly name: string
  readonly time: number
  /** By the clock of the server that created it. */
  readonly created: number
  /** The user and server that created it: `alice on 10.0.0.5`. */
  readonly by: string
}

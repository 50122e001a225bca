/** A time that an operator has named, as the store keeps it. Times are in milliseconds since the epoch. */
export interface NamedSnapshot {
  readonly name: string
  readonly time: number
  /** When it got its name, by the clock of the server where that was. */
  readonly created: number
  /** By whom, and on which server: `alice on 10.0.0.5`. */
  readonly by: string
}

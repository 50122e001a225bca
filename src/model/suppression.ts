/** Failures that checks are not to count for a while, as the store keeps it. */
export interface Suppression {
  readonly name: string
  /** Milliseconds since the epoch, by the clock of the server where it was made. */
  readonly created: number
  /** By whom, and on which server: `alice on 10.0.0.5`. */
  readonly by: string
  /** The name of the check, such as `bgp`. */
  readonly check: string
  /** Numbers of its tests, `0,2-4`; absent: all. */
  readonly tests?: string
  /** A host, or a glob over hosts; absent: all. */
  readonly hostname?: string
  /**
   * A glob over what fails there (a peer, an interface), and over the reason, or, as `peerName=swp5*`, over
   * one column alone; absent: everything.
   */
  readonly about?: string
  /** Until when, ms since the epoch; absent: until what failed has changed. */
  readonly until?: number
}

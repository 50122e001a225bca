/** What the layouts of both maps and the routing of their lines share. */

/** A line keeps this distance from the nodes that it passes, so a layout leaves twice that between two. */
export const CLEARANCE_PX = 4

export interface Point {
  readonly x: number
  readonly y: number
}

export interface Area extends Point {
  readonly width: number
  readonly height: number
}

export interface Floor<Key> {
  readonly boxes: ReadonlyMap<Key, Area>
  /** A line goes around these, unless it ends in one beside them. */
  readonly racks: readonly Area[]
  readonly width: number
  /** The free space above the first row and below the last. */
  readonly margin: number
}

/** The distance between the positions of consecutive new lines, which leaves room for insertions. */
const POSITION_STEP = 1024

export interface LinePlace {
  readonly position: number
  /** How often the line has changed places with others. */
  readonly moves: number
}

/** Numbers the lines of successive versions of a text, so that an edit changes as few numbers as possible. */
export class LineOrder {
  private places = new Map<string, LinePlace>()

  /** @param lines distinct lines, in their current order */
  update(lines: readonly string[]): LinePlace[] {
    const previous = lines.map((line) => this.places.get(line))
    const unmoved = findLongestAscendingRun(previous.map((place) => place?.position))
    const positions = fillPositions(
      previous.map((place, i) => (unmoved.has(i) ? place!.position : undefined)),
    )
    const places = previous.map((place, i) => ({
      position: positions[i]!,
      moves: place ? place.moves + (unmoved.has(i) ? 0 : 1) : 0,
    }))
    this.places = new Map(lines.map((line, i) => [line, places[i]!]))
    return places
  }
}

/** Returns the indexes of a longest increasing subsequence, by patience sorting. */
function findLongestAscendingRun(values: readonly (number | undefined)[]): Set<number> {
  const ends: number[] = []
  const predecessors = new Map<number, number | undefined>()
  for (const [index, value] of values.entries()) {
    if (value === undefined) continue
    // Searching from the end takes one step for a line that is still in order.
    const length = ends.findLastIndex((end) => values[end]! < value) + 1
    predecessors.set(index, ends[length - 1])
    ends[length] = index
  }
  const run = new Set<number>()
  for (let index = ends.at(-1); index !== undefined; index = predecessors.get(index)) run.add(index)
  return run
}

/** Spreads the lines without a position between their neighbors, or renumbers all if there is no room. */
function fillPositions(kept: readonly (number | undefined)[]): number[] {
  const positions: number[] = []
  while (positions.length < kept.length) {
    let end = positions.length
    while (end < kept.length && kept[end] === undefined) end++
    const low = positions.at(-1) ?? 0
    const high = kept[end]
    const count = end - positions.length
    const step = high === undefined ? POSITION_STEP : Math.floor((high - low) / (count + 1))
    if (step === 0) return kept.map((_, i) => (i + 1) * POSITION_STEP)
    for (let i = 1; i <= count; i++) positions.push(low + i * step)
    if (high !== undefined) positions.push(high)
  }
  return positions
}

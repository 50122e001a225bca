import { pluralize } from '../../base/text/format/plurals-and-periods.ts'

/** Bounds a stored row. One lost leaf can involve every other node. */
const MAX_STORED_NAMES = 32

/** Some nodes, of which only the first may be named. */
export interface NodeList {
  readonly names: readonly string[]
  readonly count: number
}

export function toNodeList(hostnames: Iterable<string>): NodeList {
  const names = [...new Set(hostnames)]
  return { names, count: names.length }
}

/** The count is an estimate if a list was shortened. */
export function uniteNodes(lists: readonly NodeList[]): NodeList {
  const { names } = toNodeList(lists.flatMap((list) => list.names))
  // A node that one list leaves out may still be missing.
  const least = names.length + (lists.every(isWhole) ? 0 : 1)
  return { names, count: lists.reduce((most, { count }) => Math.max(most, count), least) }
}

export const shortenNodes = ({ names, count }: NodeList): NodeList => ({
  names: names.slice(0, MAX_STORED_NAMES),
  count,
})

const isWhole = ({ names, count }: NodeList): boolean => names.length === count

/** A node that is not named may be any. */
export const mayIncludeNode = (list: NodeList, matches: (hostname: string) => boolean): boolean =>
  !isWhole(list) || list.names.some(matches)

export const hasOnlyNodes = (list: NodeList, matches: (hostname: string) => boolean): boolean =>
  list.count > 0 && isWhole(list) && list.names.every(matches)

/** Formats `leaf01, leaf02 and 7 other nodes`. */
export function formatNodes({ names, count }: NodeList, maxNamed = MAX_STORED_NAMES): string {
  const named = names.slice(0, count === maxNamed + 1 ? undefined : maxNamed)
  return (
    named.join(', ') + (count > named.length ? ` and ${pluralize(count - named.length, 'other node')}` : '')
  )
}

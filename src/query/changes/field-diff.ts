import { subtractList } from '../../base/text/parse/subtract-list.ts'
import { formatCell } from '../../tables/core/columns.ts'
import type { Row } from '../../tables/core/table.ts'

const EMPTY_VALUE_TEXT = 'none'

/**
 * Formats a changed value as `up -> down`. For a compound value (`VLANs: 10, MTU: 1500`) it shows only the
 * parts that differ: `MTU: 1500 -> 9000`, or `+swp3` and `-swp3` for added and removed parts.
 */
export function formatValueChange(before: string, after: string): string {
  const oldValue = splitParts(before)
  const newValue = splitParts(after)
  const added = subtractList(newValue, oldValue)
  const removed = subtractList(oldValue, newValue)
  if (![before, after].some(isCompoundValue) || added.length + removed.length === 0)
    return `${before || EMPTY_VALUE_TEXT} -> ${after || EMPTY_VALUE_TEXT}`
  const isSingleSwap = added.length === 1 && removed.length === 1
  if (isSingleSwap && getLabel(removed[0]!) !== getLabel(added[0]!)) return `${removed[0]} -> ${added[0]}`
  // Group by label, reversed for pop(), to stay linear: any host can push a row with 100,000 parts.
  const addedByLabel = Map.groupBy(added.toReversed(), getLabel)
  const descriptions = removed.map((part) => {
    const label = getLabel(part)
    const replacement = label === '' && !isSingleSwap ? undefined : addedByLabel.get(label)?.pop()
    return replacement === undefined ? `-${part}` : `${part} -> ${replacement.slice(label.length)}`
  })
  const unpaired = new Set([...addedByLabel.values()].flat())
  return [...descriptions, ...added.filter((part) => unpaired.has(part)).map((part) => `+${part}`)].join(', ')
}

const splitParts = (text: string) => (text === '' ? [] : text.split(', '))
const getLabel = (part: string) => /^[^:]+: /.exec(part)?.[0] ?? ''
/** Returns true if the text has several parts, or a labeled one. */
export const isCompoundValue = (text: string) => text.includes(', ') || getLabel(text) !== ''

/** Formats each changed field: `state: up -> down`, or `reason: Interface down` if it was empty. */
export function formatFieldChanges(before: Row, after: Row, fields: readonly string[]): string[] {
  return fields
    .filter((field) => JSON.stringify(before[field]) !== JSON.stringify(after[field]))
    .map((field) => {
      const oldValue = formatCell(before[field])
      const newValue = formatCell(after[field])
      return `${humanizeFieldName(field)}: ${oldValue === '' ? newValue : formatValueChange(oldValue, newValue)}`
    })
}

/** Converts `peerHostname` to `peer hostname`. */
export const humanizeFieldName = (field: string) =>
  field.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)

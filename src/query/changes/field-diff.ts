import { formatCell } from '../../tables/core/columns.ts'
import type { Row } from '../../tables/core/table.ts'
import { subtractList } from '../../text/parse/difference.ts'

/** What stands where there is nothing. */
const EMPTY_VALUE_TEXT = 'none'

/**
 * How a text was and is: `up -> down`. Of one that has parts (`VLANs: 10, MTU: 1500`) only those that differ:
 * `MTU: 1500 -> 9000`, and `+swp3` or `-swp3` for one that is new or gone.
 */
export function formatValueChange(before: string, after: string): string {
  const [oldValue, newValue] = [splitParts(before), splitParts(after)]
  const [added, removed] = [subtractList(newValue, oldValue), subtractList(oldValue, newValue)]
  if (![before, after].some(isCompoundValue) || added.length + removed.length === 0)
    return `${before || EMPTY_VALUE_TEXT} -> ${after || EMPTY_VALUE_TEXT}`
  const isSingleSwap = added.length === 1 && removed.length === 1
  if (isSingleSwap && getLabel(removed[0]!) !== getLabel(added[0]!)) return `${removed[0]} -> ${added[0]}`
  // By label, the next one last: any host may push a row with a hundred thousand parts.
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
/** Whether a text has several parts, or one with a label. */
export const isCompoundValue = (text: string) => text.includes(', ') || getLabel(text) !== ''

/**
 * The fields of a row that differ, each by its name in words: `state: up -> down`; `reason: Interface down`
 * for one that had no value.
 */
export function formatFieldChanges(before: Row, after: Row, fields: readonly string[]): string[] {
  return fields
    .filter((field) => JSON.stringify(before[field]) !== JSON.stringify(after[field]))
    .map((field) => {
      const [oldValue, newValue] = [formatCell(before[field]), formatCell(after[field])]
      return `${humanizeFieldName(field)}: ${oldValue === '' ? newValue : formatValueChange(oldValue, newValue)}`
    })
}

/** `peerHostname` is `peer hostname`. */
const humanizeFieldName = (field: string) => field.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)

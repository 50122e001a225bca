import { formatCell } from '../../tables/core/columns.ts'
import type { Row } from '../../tables/core/table.ts'
import { subtractList } from '../../text/parse/difference.ts'

/** What stands where there is nothing. */
const NONE = 'none'

/**
 * How a text was and is: `up -> down`. Of one that has parts (`VLANs: 10, MTU: 1500`) only those that differ:
 * `MTU: 1500 -> 9000`, and `+swp3` or `-swp3` for one that is new or gone.
 */
export function formatValueChange(before: string, after: string): string {
  const [was, is] = [partsOf(before), partsOf(after)]
  const [come, gone] = [subtractList(is, was), subtractList(was, is)]
  if (![before, after].some(isCompoundValue) || come.length + gone.length === 0)
    return `${before || NONE} -> ${after || NONE}`
  const isOne = come.length === 1 && gone.length === 1
  if (isOne && labelOf(gone[0]!) !== labelOf(come[0]!)) return `${gone[0]} -> ${come[0]}`
  // By label, the next one last: any host may push a row with a hundred thousand parts.
  const next = Map.groupBy(come.toReversed(), labelOf)
  const told = gone.map((part) => {
    const label = labelOf(part)
    const now = label === '' && !isOne ? undefined : next.get(label)?.pop()
    return now === undefined ? `-${part}` : `${part} -> ${now.slice(label.length)}`
  })
  const left = new Set([...next.values()].flat())
  return [...told, ...come.filter((part) => left.has(part)).map((part) => `+${part}`)].join(', ')
}

const partsOf = (text: string) => (text === '' ? [] : text.split(', '))
const labelOf = (part: string) => /^[^:]+: /.exec(part)?.[0] ?? ''
/** Whether a text has several parts, or one with a label. */
export const isCompoundValue = (text: string) => text.includes(', ') || labelOf(text) !== ''

/**
 * The fields of a row that differ, each by its name in words: `state: up -> down`; `reason: Interface down`
 * for one that had no value.
 */
export function formatFieldChanges(before: Row, after: Row, fields: readonly string[]): string[] {
  return fields
    .filter((field) => JSON.stringify(before[field]) !== JSON.stringify(after[field]))
    .map((field) => {
      const [was, is] = [formatCell(before[field]), formatCell(after[field])]
      return `${inWords(field)}: ${was === '' ? is : formatValueChange(was, is)}`
    })
}

/** `peerHostname` is `peer hostname`. */
const inWords = (field: string) => field.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)

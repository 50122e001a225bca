import { copyText, memoizeOrderedText, memoizeText } from '../../base/text/text-cache.ts'
import type { Row } from '../../tables/core/table.ts'
import { findTable } from '../../tables/index.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { parseRow } from './stored-row.ts'

type RowParser = (json: string) => Row | undefined

/**
 * Returns the parser of each table for one scan. The nodes of a fabric report many equal rows, which are
 * parsed once and then shared. The rows of the MAC and neighbor tables are too many to be cached, and
 * those of the link table differ in their MAC addresses.
 */
export function createRowParsers(): (table: string) => RowParser {
  const parseRoute = createRouteParser()
  const parseSmallRow = memoizeText(parseRow)
  return (table) => {
    if (table === routeTable.name) return parseRoute
    return table === linkTable.name || findTable(table)?.isLarge ? parseRow : parseSmallRow
  }
}

/**
 * Nodes have the same prefixes, and the routes of a node have few distinct next hops. So the VRF and prefix
 * of a row and its other fields are parsed separately, each once per distinct text.
 */
function createRouteParser(): RowParser {
  const findHead = memoizeOrderedText((text): RouteHead => {
    const fields = parseRow(`${text}}`)
    return { fields: fields && Object.keys(fields).join() === 'vrf,prefix' ? fields : undefined }
  })
  const parseTail = memoizeText((text): RouteTail => {
    const fields = parseRow(`{${text}`)
    const isTail = fields && !('vrf' in fields || 'prefix' in fields)
    // Copying one object is several times as fast as merging two.
    return { text: copyText(text), template: isTail ? parseRow(`{"vrf":"","prefix":"",${text}`) : undefined }
  })
  let tail: RouteTail | undefined
  return (json) => {
    const split = json.indexOf(',"type":')
    // After `{` alone the comma is a syntax error, which neither half would show.
    const head = split > 0 && json[1] === '"' ? findHead(json.slice(0, split)) : undefined
    if (!head?.fields) return parseRow(json)
    // Comparing is cheaper than hashing. An overlay route is the same on all leaves, and most underlay routes
    // of a leaf have the same next hops.
    const text = json.slice(split + 1)
    if (text === head.tail?.text) return head.row
    if (text !== tail?.text) tail = parseTail(text)
    head.tail = tail
    head.row = tail.template
      ? { ...tail.template, vrf: head.fields.vrf!, prefix: head.fields.prefix! }
      : parseRow(json)
    return head.row
  }
}

interface RouteTail {
  readonly text: string
  /** A row with these fields, and a blank VRF and prefix. */
  readonly template: Row | undefined
}

/** A VRF and a prefix, with the last row that had them. */
interface RouteHead {
  readonly fields: Row | undefined
  tail?: RouteTail
  row?: Row | undefined
}

/** NetBox's cables: the CSV export of its list, the CSV for its import, and the JSON of its REST API. */

import * as z from 'zod'
import { ConfigError } from '../../../base/config/config-error.ts'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { parseCsvTable } from '../../../base/text/parse/csv.ts'
import { parseJsonObject } from '../../../base/text/parse/json.ts'
import { createExpectedCable } from '../../../settings/blueprint/schema.ts'
import { type ParsedLinks, quoteSource } from './links.ts'
import { mayHaveCableHeads, toEnglishTerm } from './netbox-languages.ts'

interface CableEnd {
  readonly device: string
  readonly port: string
  /** Such as `dcim.interface`. The export of the list has none. */
  readonly type?: string | undefined
}

interface Cable {
  readonly ends: readonly CableEnd[]
  readonly status?: string | undefined
  readonly type?: string | undefined
  readonly line?: number
}

const NOT_AN_INTERFACE =
  /^(con(sole)?|aux|serial|tty\w*|psu?|pem|pwr|power|outlet|inlet|front|rear)(?![a-z])/i
/** Whole words, so that `dispatch01` and `cpanel` are servers. */
const PATCH_PANEL = /(patch|fib(er|re)).?(panel|feld|bay)|((?<![a-z])(patch|panel)|^(pp|odf))(?![a-z])/i

/** Returns why LLDP cannot confirm a cable. */
function explainSkip({ ends, status, type }: Cable): string | undefined {
  if (status && !['connected', 'true'].includes(toEnglishTerm(status)))
    return 'that NetBox does not list as connected'
  const isInterface = (end: CableEnd) =>
    end.device &&
    end.port &&
    (end.type
      ? /interface$/i.test(end.type)
      : !NOT_AN_INTERFACE.test(end.port) && !PATCH_PANEL.test(end.device))
  if (/^(power|usb)$/i.test(type ?? '') || !ends.every(isInterface))
    return 'to a patch panel, circuit, console or power port'
  return ends.some(({ port }) => port.includes(',')) ? 'with several ports at one end' : undefined
}

/** As the import of devices spells it. */
const toHostname = ({ device }: CableEnd) => device.replace(/\s+/g, '-')

function toLinks(path: string, cables: readonly Cable[]): ParsedLinks {
  const result: ParsedLinks = { links: [], issues: [], warnings: [], skippedPorts: 0 }
  for (const [reason, group] of Map.groupBy(cables, explainSkip)) {
    if (reason) {
      const example = quoteSource(group[0]!.ends.map(({ device, port }) => `${device} ${port}`).join(' -- '))
      result.warnings.push({
        path,
        message: `skipped ${pluralize(group.length, 'cable')} ${reason}, such as ${example}`,
      })
      continue
    }
    for (const {
      ends: [a, b],
      line = 1,
    } of group)
      result.links.push({
        cable: createExpectedCable([toHostname(a!), a!.port, toHostname(b!), b!.port], {}),
        hasOwnOptions: false,
        toIssue: (message) => ({ path, line, message }),
      })
  }
  return result
}

/** A cable without a label is called `#12`, which is not a comment. */
const COMMENT_LINE = /^\s*#(?!\d)/

const isHeader = (cells: readonly string[]) =>
  cells.map(toEnglishTerm).some((head) => head === 'terminationa' || head === 'sideaname')

/** Returns undefined unless the text has the columns of NetBox's cables. */
export function parseCableCsv(path: string, text: string): ParsedLinks | undefined {
  const table = mayHaveCableHeads(text) ? parseCsvTable(text, isHeader, COMMENT_LINE) : undefined
  if (!table) return undefined
  const refuse = (line: number, message: string): never => {
    throw new ConfigError([{ path, line, message }])
  }
  if (table.mistake) refuse(table.mistake.line, table.mistake.problem)
  const header = table.rows[0]!
  const heads = header.cells.map(toEnglishTerm)
  const find = (...names: string[]) => heads.findIndex((head) => names.includes(head))
  const sides = ['a', 'b'].map((side) => ({
    device: find(`device${side}`, `side${side}`, `side${side}device`),
    port: find(`termination${side}`, `side${side}name`),
    type: find(`side${side}type`),
  }))
  if (sides.some(({ device, port }) => device < 0 || port < 0))
    refuse(
      header.line,
      'expected the columns Device A, Termination A, Device B and Termination B; in NetBox, export All Data',
    )
  const last = table.rows.at(-1)!
  if (!text.endsWith('\n') && last.cells.length <= heads.findLastIndex(Boolean))
    refuse(last.line, 'the file ends in the middle of this row; export it again')
  const rows = table.rows.filter(({ cells }) => !isHeader(cells))
  return toLinks(
    path,
    rows.map(({ line, cells }) => ({
      line,
      status: cells[find('status')],
      type: cells[find('type')],
      ends: sides.map(({ device, port, type }) => ({
        device: stripLabel(cells[device]),
        port: stripLabel(cells[port]),
        type: cells[type],
      })),
    })),
  )
}

/** NetBox appends a port's label, and a device's asset tag, in parentheses. */
const stripLabel = (cell = '') => cell.replace(/ \([^()]*\)$/, '')

const terminationsSchema = z.array(
  z.object({
    object_type: z.string(),
    object: z.object({
      name: z.string().nullish(),
      device: z.object({ name: z.string().nullish() }).nullish(),
    }),
  }),
)
const pageSchema = z.object({
  count: z.number().optional(),
  next: z.string().nullish(),
  previous: z.string().nullish(),
  results: z.array(
    z.object({
      id: z.number().optional(),
      a_terminations: terminationsSchema,
      b_terminations: terminationsSchema,
      status: z.object({ value: z.string() }).nullish(),
    }),
  ),
})

/** Splits out the outermost objects of a JSON text, which may follow each other or be in an array. */
function splitJsonObjects(text: string): string[] {
  const objects: string[] = []
  let depth = 0
  let start = 0
  let isQuoted = false
  for (const { 0: token, index } of text.matchAll(/\\.|["{}]/g)) {
    if (token === '"') isQuoted = !isQuoted
    if (isQuoted) continue
    if (token === '{' && depth++ === 0) start = index
    if (token === '}' && --depth === 0) objects.push(text.slice(start, index + 1))
  }
  return depth === 0 ? objects : []
}

/** Returns undefined unless the text is one or more responses of `/api/dcim/cables/`. */
export function parseCableJson(path: string, text: string): ParsedLinks | undefined {
  if (!text.includes('"a_terminations"')) return undefined
  const pages = z.array(pageSchema).min(1).safeParse(splitJsonObjects(text).map(parseJsonObject)).data
  if (!pages) return undefined
  const listed = pages.flatMap(({ results }) => results)
  const cables = [...new Map(listed.map((cable) => [cable.id ?? cable, cable])).values()]
  const hasBothEnds = pages.some(({ next }) => !next) && pages.some(({ previous }) => !previous)
  if (!hasBothEnds || pages.some(({ count = 0 }) => count > cables.length)) {
    const part = pages.length === 1 ? 'one page' : 'some pages'
    const message = `this is only ${part} of the cables; export them as CSV, or put all pages into the file, by following each \`next\``
    throw new ConfigError([{ path, message }])
  }
  return toLinks(
    path,
    cables.map((cable) => ({
      status: cable.status?.value,
      ends: [cable.a_terminations, cable.b_terminations].map((ports) => ({
        device: ports[0]?.object.device?.name ?? '',
        port: ports.map(({ object }) => object.name).join(),
        type: ports[0]?.object_type,
      })),
    })),
  )
}

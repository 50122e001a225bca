import { EXIT_STATUS } from '../../base/messages/exit-status.ts'
import { formatTable, toPrintable } from '../../base/text/format/table.ts'
import { type ParsedTable, parseTableText } from '../../base/text/parse/table-text.ts'
import { SITE_FAILURES } from '../../settings/sites/failure.ts'
import { MAX_TOTAL_BYTES } from './answer.ts'
import type { MergedOutcome, SiteOutcome } from './outcome.ts'

interface MergedTable {
  readonly title: string
  readonly headers: readonly string[]
  readonly rows: string[][]
  /** The widest cell of each column, without the Site column. */
  widths: readonly number[]
}

/**
 * Joins the tables that have the same title and headers, under a Site column. Every other line is printed
 * after the names of the sites that sent it.
 */
export function mergeText(outcome: MergedOutcome, hasVerdict: boolean): string {
  const tables = new Map<string, MergedTable>()
  const ordered: MergedTable[] = []
  const sitesByLine = new Map<string, { readonly line: string; readonly names: string[] }>()
  for (const { site, answer } of outcome.sites) {
    const blocks = parseTableText(String(answer?.content ?? ''))
    // A report of several lines, such as one alert, stays together.
    const isReport = blocks.filter((block) => typeof block === 'string').length > MAX_SHARED_LINES
    let position = 0
    for (const [i, block] of blocks.entries()) {
      if (typeof block === 'string') {
        if (isTitle(block) && typeof blocks[i + 1] === 'object') continue
        // A number after several names would read as their total.
        const key = isReport || /\b\d+\b/.test(block) ? `${site}\n${i}` : block
        const names = sitesByLine.get(key)?.names ?? []
        sitesByLine.set(key, { line: block, names: names.includes(site) ? names : [...names, site] })
        continue
      }
      const before = blocks[i - 1]
      const title = typeof before === 'string' && isTitle(before) ? before : ''
      const key = JSON.stringify([title, block.headers])
      let table = tables.get(key)
      if (!table || !fitsInto(table, block)) {
        table = { title, headers: ['Site', ...block.headers], rows: [], widths: [] }
        // Failures stay above the table of tests, even if only a later site has any.
        ordered.splice(tables.has(key) ? ordered.indexOf(tables.get(key)!) + 1 : position, 0, table)
      }
      table.widths = measureColumns(block, table.widths)
      for (const cells of block.rows) table.rows.push([site, ...cells])
      position = ordered.indexOf(table) + 1
      tables.set(key, table)
    }
  }
  const lines = [...sitesByLine.values()].map(({ line, names }) => `${names.join(', ')}: ${line}`)
  const sections = [
    toLines(lines),
    ...ordered.map(({ title, headers, rows }) => toLines([title]) + formatTable(headers, rows)),
    hasVerdict ? formatVerdicts(outcome) : formatMissingSites(outcome),
  ]
  return sections.filter((section) => section !== '').join('\n')
}

const measureColumns = ({ headers, rows }: ParsedTable, minimums: readonly number[]) =>
  headers.map((_, i) => rows.reduce((max, cells) => Math.max(max, cells[i]!.length), minimums[i] ?? 0))

/** A wide cell of one site pads every row of the others, so a table that would be too large is not joined. */
function fitsInto({ rows, widths }: MergedTable, block: ParsedTable): boolean {
  const width = measureColumns(block, widths).reduce((sum, one) => sum + one, 0)
  return (rows.length + block.rows.length) * width <= MAX_TOTAL_BYTES
}

const MAX_SHARED_LINES = 4
const isTitle = (line: string) => line.endsWith(':')
const toLines = (lines: readonly string[]) => lines.map((line) => line && `${toPrintable(line)}\n`).join('')

const toVerdict = (exit: number) =>
  exit === EXIT_STATUS.success ? 'passed' : exit === EXIT_STATUS.negative ? 'failed' : 'unknown'

function describeVerdict({ state, answer }: SiteOutcome): string {
  if (state === 'no-match') return 'no match'
  return state === 'answered' ? toVerdict(answer!.exit) : `unknown: it ${SITE_FAILURES[state]}`
}

function formatVerdicts({ sites, exit }: MergedOutcome): string {
  const rows = sites.map((one) => [one.site, describeVerdict(one)])
  return `${formatTable(['Site', 'Verdict'], rows)}\nOverall verdict: ${toVerdict(exit)}\n`
}

/** Standard output may be all that a script or a hurried operator sees. */
function formatMissingSites({ sites, isComplete }: MergedOutcome): string {
  if (isComplete) return ''
  const missing = sites.filter(({ problem }) => problem !== undefined).map(({ site }) => site)
  const reason = missing.length > 0 ? `no answer from ${missing.join(', ')}` : 'a site has only outdated data'
  return `The result is unknown: ${reason}.\n`
}

import { formatTable, toPrintable } from '../../base/text/format/table.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { SITE_FAILURES } from '../../protocol/values/site-failures.ts'
import { type Block, formatBlocks, type TableBlock } from '../core/blocks.ts'
import { MAX_TOTAL_BYTES } from './answer.ts'
import type { MergedOutcome, SiteOutcome } from './outcome.ts'

const MAX_SHARED_LINES = 4

interface SiteBlocks {
  readonly site: string
  readonly blocks: readonly Block[]
}

interface MergedTable extends TableBlock {
  readonly rows: string[][]
  /** The widest cell of each column, without the Site column. */
  widths: readonly number[]
  lastSite: string
}

/** Prints the answers of all sites as one text. */
export function formatSiteReport(outcome: MergedOutcome, hasVerdict: boolean): string {
  const sites = outcome.sites.flatMap(({ site, answer }) =>
    answer && 'blocks' in answer ? { site, blocks: answer.blocks } : [],
  )
  const sections = [
    mergeLines(sites),
    ...mergeTables(sites).map((table) => formatBlocks([table])),
    ...outcome.sites.map(formatUnmerged),
    hasVerdict ? formatVerdicts(outcome) : formatMissingSites(outcome),
  ]
  return sections.filter((section) => section !== '').join('\n')
}

/** Prints each line that is not part of a table after the names of the sites that sent it. */
function mergeLines(sites: readonly SiteBlocks[]): string {
  const sitesByLine = new Map<string, { readonly line: string; readonly names: Set<string> }>()
  for (const { site, blocks } of sites) {
    const lines = blocks
      .flatMap((block) => (typeof block === 'string' ? block.split('\n') : []))
      .filter(Boolean)
    // A report of several lines, such as one alert, stays together.
    const isReport = lines.length > MAX_SHARED_LINES
    for (const [i, line] of lines.entries()) {
      // A number after several names would read as their total.
      const key = isReport || /\b\d+\b/.test(line) ? `${site}\n${i}` : line
      const names = sitesByLine.get(key)?.names ?? new Set<string>()
      sitesByLine.set(key, { line, names: names.add(site) })
    }
  }
  return toLines([...sitesByLine.values()].map(({ line, names }) => `${[...names].join(', ')}: ${line}`))
}

/** Joins the tables of different sites that have the same title and headers, under a Site column. */
function mergeTables(sites: readonly SiteBlocks[]): MergedTable[] {
  const tables = new Map<string, MergedTable>()
  const ordered: MergedTable[] = []
  for (const { site, blocks } of sites) {
    let position = 0
    for (const block of blocks.filter((one) => typeof one !== 'string')) {
      const key = JSON.stringify([block.title, block.headers])
      let table = tables.get(key)
      if (!table || table.lastSite === site || !fitsInto(table, block)) {
        // Failures stay above the table of tests, even if only a later site has any.
        const index = table ? ordered.indexOf(table) + 1 : position
        table = { ...block, headers: ['Site', ...block.headers], rows: [], widths: [], lastSite: site }
        ordered.splice(index, 0, table)
      }
      table.widths = measureColumns(block, table.widths)
      table.lastSite = site
      for (const cells of block.rows) table.rows.push([site, ...cells])
      position = ordered.indexOf(table) + 1
      tables.set(key, table)
    }
  }
  return ordered
}

const measureColumns = ({ headers, rows }: TableBlock, minimums: readonly number[]) =>
  headers.map((_, i) => rows.reduce((max, cells) => Math.max(max, cells[i]!.length), minimums[i] ?? 0))

/** A wide cell of one site pads every row of the others, so a table that would be too large is not joined. */
function fitsInto({ rows, widths }: MergedTable, block: TableBlock): boolean {
  const width = measureColumns(block, widths).reduce((sum, one) => sum + one, 0)
  return (rows.length + block.rows.length) * width <= MAX_TOTAL_BYTES
}

const formatUnmerged = ({ site, answer }: SiteOutcome): string =>
  answer && 'text' in answer ? toLines([`${site}:`, ...answer.text.trimEnd().split('\n')]) : ''

const toLines = (lines: readonly string[]) => lines.map((line) => `${toPrintable(line)}\n`).join('')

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

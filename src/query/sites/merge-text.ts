import { EXIT_STATUS } from '../../model/messages/exit-status.ts'
import { SITE_FAILURES } from '../../model/sites/failure.ts'
import { formatTable, toPrintable } from '../../text/format/table.ts'
import { parseTableText } from '../../text/parse/table-text.ts'
import type { MergedOutcome, SiteOutcome } from './outcome.ts'

interface MergedTable {
  readonly title: string
  readonly headers: readonly string[]
  readonly rows: string[][]
}

/**
 * Joins the tables that have the same title and headers, under a Site column. Every other line is printed
 * once, after the names of the sites that sent it.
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
        const key = isReport ? `${site}\n${i}` : block
        const names = sitesByLine.get(key)?.names ?? []
        sitesByLine.set(key, { line: block, names: names.includes(site) ? names : [...names, site] })
        continue
      }
      const before = blocks[i - 1]
      const title = typeof before === 'string' && isTitle(before) ? before : ''
      const key = JSON.stringify([title, block.headers])
      const table = tables.get(key) ?? { title, headers: ['Site', ...block.headers], rows: [] }
      for (const cells of block.rows) table.rows.push([site, ...cells])
      // Failures stay above the table of tests, even if only a later site has any.
      if (!tables.has(key)) ordered.splice(position, 0, table)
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

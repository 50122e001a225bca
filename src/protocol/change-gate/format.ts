import { formatAge } from '../../base/text/format/duration.ts'
import { formatJunit, type JunitCase } from '../../base/text/format/junit.ts'
import {
  formatMarkdownHeading,
  formatMarkdownList,
  formatMarkdownTable,
} from '../../base/text/format/markdown.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { ChangeJson } from './change.ts'
import {
  countFindings,
  FINDING_STATUSES,
  type GateFinding,
  type GateSection,
  SECTION_TITLES,
} from './report.ts'

const SUMMARY_HEADERS = ['Section', 'Verdict', 'Findings']
const FINDING_HEADERS = ['Status', 'Kind', 'Hostname', 'What', 'Detail']
const OUTCOMES = {
  open: 'is open, and has no result yet',
  passed: 'passed',
  failed: 'failed',
  unknown: 'could not be verified',
}

/** Formats a report as text, or in the format that the arguments name. */
export function formatChangeReport(change: ChangeJson, { markdown, junit }: QueryArguments): string {
  return (markdown ? formatAsMarkdown : junit ? formatAsJunit : formatAsText)(change)
}

export const formatHeadline = ({ name, state }: ChangeJson): string => `Change ${name} ${OUTCOMES[state]}`

export const formatSectionCounts = (section: GateSection): string =>
  FINDING_STATUSES.flatMap((status) => (section[status] > 0 ? `${section[status]} ${status}` : [])).join(
    ', ',
  ) || 'none'

export const formatFindingDetail = ({ detail, note }: GateFinding): string =>
  note ? `${detail} (${note})` : detail

export function listChangeFacts(
  change: ChangeJson,
  formatTime: (ms: number) => string = formatIsoSeconds,
): string[] {
  const { began, ended } = change
  return Object.entries({
    Began: `${formatTime(1000 * began)}, by ${change.by}`,
    Ended: ended && `${formatTime(1000 * ended)}, after ${formatAge(1000 * (ended - began))}`,
    Nodes: change.nodes,
    Comment: change.comment,
    Expected: change.expect.join(' '),
    'Expected, but not found': change.unmatched.join(' '),
    Ignored: change.ignore.join(' '),
  }).flatMap(([label, value]) => (value ? `${label}: ${value}` : []))
}

/** Returns each section with its listed findings, and a sentence about the others, if any. */
export function listReportParts({ sections, findings }: ChangeJson) {
  return sections.map((section) => {
    const listed = findings.filter((finding) => finding.section === section.section)
    const omitted = countFindings(section) - listed.length
    const remainder = omitted > 0 ? `Not listed: ${omitted} more.\n` : ''
    return { section, title: SECTION_TITLES[section.section], listed, remainder }
  })
}

const toSummaryCells = (section: GateSection) => [
  SECTION_TITLES[section.section],
  section.verdict,
  formatSectionCounts(section),
]

const toFindingCells = (finding: GateFinding) =>
  [finding.status, finding.kind, finding.hostname, finding.what, formatFindingDetail(finding)].map(
    (cell) => cell || '-',
  )

function formatTables(
  change: ChangeJson,
  toTable: typeof formatTable,
  toHeading: (title: string) => string,
): string[] {
  if (change.sections.length === 0) return []
  const details = listReportParts(change)
    .filter(({ listed }) => listed.length > 0)
    .flatMap(({ title, listed, remainder }) => [
      toHeading(title) + toTable(FINDING_HEADERS, listed.map(toFindingCells)),
      remainder,
    ])
  return [toTable(SUMMARY_HEADERS, change.sections.map(toSummaryCells)), ...details.filter(Boolean)]
}

function formatAsText(change: ChangeJson): string {
  const { name, state } = change
  const advice =
    state === 'open'
      ? `To end it: netq change end ${name}\n`
      : `After a repair, or to declare findings: netq change end ${name} again [expect <kind>@<nodes>:<what>]\n`
  return [
    `${formatHeadline(change)}.\n${listChangeFacts(change).join('\n')}\n`,
    ...formatTables(change, formatTable, (title) => `${title}:\n`),
    ...(state === 'passed' ? [] : [advice]),
  ].join('\n')
}

function formatAsMarkdown(change: ChangeJson): string {
  return [
    formatMarkdownHeading(1, formatHeadline(change)),
    formatMarkdownList(listChangeFacts(change)),
    ...formatTables(change, formatMarkdownTable, (title) => `${formatMarkdownHeading(2, title)}\n`),
  ].join('\n')
}

function formatAsJunit(change: ChangeJson): string {
  const cases = listReportParts(change).map(
    ({ section, title, listed, remainder }): JunitCase => ({
      name: `${change.name}: ${title}`,
      verdict: section.verdict,
      message:
        section.failed + section.unknown > 0
          ? formatSectionCounts(section)
          : 'the network did not settle, or data is missing',
      details: listed.length > 0 ? formatTable(FINDING_HEADERS, listed.map(toFindingCells)) + remainder : '',
    }),
  )
  if (cases.length === 0)
    cases.push({ name: change.name, verdict: 'unknown', message: formatHeadline(change) })
  return formatJunit([{ name: 'netq.change', cases, output: listChangeFacts(change).join('\n') }])
}

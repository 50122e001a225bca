import { type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { toCheckName } from '../../model/queries/check-specs.ts'
import { pluralize } from '../../text/format/prose.ts'
import type { QueryContent, QueryParams } from '../core/handler.ts'
import type { CheckFinding, CheckResult } from './engine/evaluate.ts'
import type { CheckSnapshot } from './engine/snapshot.ts'
import type { CheckDefinition, SummaryCounter } from './engine/types.ts'

interface NumberedReport {
  readonly check: CheckDefinition
  readonly result: CheckResult
  readonly snapshot: CheckSnapshot
}

const NODE_COUNTERS: readonly SummaryCounter[] = ['nodes', 'judgedNodes', 'failedNodes', 'unknownNodes']

/**
 * Renders the per-test format of NetQ 2.4 and later. Scripts look for `passed` in it, so unknown findings are
 * listed as unverified and do not pass.
 */
export function renderNumbered(
  report: NumberedReport,
  notes: readonly Warning[],
  { args }: QueryParams,
  formatFindings: (findings: readonly CheckFinding[]) => string,
): QueryContent {
  return args.json === true
    ? { json: toNumberedJson(report, notes) }
    : { text: formatNumbered(report, formatFindings) }
}

function summarizeNodes({ result: { hostnames, failed, counts }, snapshot }: NumberedReport) {
  const rotten = hostnames.filter((name) => (snapshot.getLiveness(name)?.status ?? 'Fresh') !== 'Fresh')
  return { checked: counts.judgedNodes, all: hostnames.length, rotten, failed: listHosts(failed) }
}

const listHosts = (findings: readonly CheckFinding[]) => [
  ...new Set(findings.map(({ hostname }) => hostname)),
]
const listAdditionalFields = ({ check }: NumberedReport) =>
  check.summary.filter(([, , counted]) => !NODE_COUNTERS.includes(counted))
const filterByTest = (name: string, all: readonly CheckFinding[]) => all.filter(({ test }) => test === name)

function formatNumbered(
  report: NumberedReport,
  formatFindings: (findings: readonly CheckFinding[]) => string,
): string {
  const { check, result } = report
  const { checked, all, rotten, failed } = summarizeNodes(report)
  const nodes = [
    ...[['Total nodes', all] as const, ['Checked nodes', checked] as const],
    ...[['Failed nodes', failed.length] as const, ['Rotten nodes', rotten.length] as const],
    ['Warning nodes', 0] as const,
  ]
  const additional = listAdditionalFields(report).map(
    ([label, , counted]) => [label, result.counts[counted]] as const,
  )
  const tests = result.tests.map(({ name, verdict, failed, unknown }): [string, string] => {
    const counts = `0 warnings, ${pluralize(failed, 'error')}`
    return [
      `${name} Test`,
      verdict === 'failed' ? counts : unknown > 0 ? `unknown, ${unknown} unverified` : verdict,
    ]
  })
  const details = result.tests.flatMap(({ name }) => {
    const [errors, unverified] = [filterByTest(name, result.failed), filterByTest(name, result.unknownByTest)]
    return [
      ...(errors.length > 0 ? [`${name} Test details:\n${formatFindings(errors)}`] : []),
      ...(unverified.length > 0 ? [`${name} Test unverified:\n${formatFindings(unverified)}`] : []),
    ]
  })
  return [
    `${toCheckName(check.line)} check result summary:\n`,
    alignColons(nodes),
    ...(additional.length > 0 ? [`Additional summary:\n${alignColons(additional)}`] : []),
    alignColons(tests),
    ...details,
  ].join('\n')
}

function alignColons(lines: readonly (readonly [string, string | number])[]): string {
  const width = Math.max(...lines.map(([name]) => name.length))
  return lines.map(([name, value]) => `${name.padEnd(width)} : ${value}\n`).join('')
}

function toNumberedJson(report: NumberedReport, notes: readonly Warning[]): object {
  const { check, result } = report
  const { checked, all, rotten, failed } = summarizeNodes(report)
  const tests = result.tests.map(({ name, verdict }) => [
    `${name} Test`,
    {
      passed: verdict === 'passed',
      enabled: verdict !== 'skipped',
      errors: filterByTest(name, result.failed).map(toNumberedRecord),
      warnings: [],
      unverified: filterByTest(name, result.unknownByTest).map(toNumberedRecord),
      suppressed_errors: filterByTest(name, result.suppressed).map(toNumberedRecord),
      suppressed_warnings: [],
      suppressed_unverified: [],
    },
  ])
  return {
    ...warningsToJson(notes),
    validation: toCheckName(check.line),
    verdict: result.verdict,
    tests: Object.fromEntries(tests),
    summary: {
      ...{ checked_cnt: checked, total_cnt: all, rotten_node_cnt: rotten.length },
      ...{ failed_node_cnt: failed.length, warn_node_cnt: 0 },
    },
    additional_summary: Object.fromEntries(
      listAdditionalFields(report).map(([label, , counted]) => [toSnakeCase(label), result.counts[counted]]),
    ),
    ...{ failed_node_set: failed, rotten_node_set: rotten, warn_node_set: [] },
  }
}

function toNumberedRecord({ hostname, about, reason, since }: CheckFinding): object {
  const subject = Object.entries(about).map(([key, value]) => [toSnakeCase(key), value])
  const changed = since === undefined ? null : since / 1000
  return { hostname, ...Object.fromEntries(subject), reason, last_changed: changed }
}

const toSnakeCase = (name: string) =>
  name
    .replace(/([a-z])([A-Z])/g, '$1_$2')
    .replaceAll(' ', '_')
    .toLowerCase()

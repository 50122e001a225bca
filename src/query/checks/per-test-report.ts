/**
 * The per-test output format of NetQ 2.4 and later. Scripts look for `passed` in it, so unknown findings are
 * listed as unverified and do not pass. Notes are its warnings.
 */

import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { type CheckFinding, type CheckResult, listFindingHosts } from '../../checks/engine/evaluate.ts'
import type { CheckDefinition } from '../../checks/engine/types.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'

export interface PerTestReportInput {
  readonly check: CheckDefinition
  readonly result: CheckResult
  readonly snapshot: NetworkState
}

function summarizeNodes({ result: { hostnames, failed, notes, counts }, snapshot }: PerTestReportInput) {
  const rotten = hostnames.filter((name) => (snapshot.getLiveness(name)?.status ?? 'Fresh') !== 'Fresh')
  const hosts = { rotten, failed: listFindingHosts(failed), noted: listFindingHosts(notes) }
  return { checked: counts.checkedNodes, total: hostnames.length, ...hosts }
}

const listItemCounts = ({ check, result }: PerTestReportInput) =>
  check.summary.flatMap(([label, , counter]) =>
    counter.endsWith('Items') ? [[label, result.counts[counter]] as const] : [],
  )
const filterByTest = (name: string, findings: readonly CheckFinding[]) =>
  findings.filter((f) => f.test === name)

export function formatPerTestReport(
  report: PerTestReportInput,
  formatFindings: (findings: CheckFinding[]) => string,
) {
  const { check, result } = report
  const { checked, total, rotten, failed, noted } = summarizeNodes(report)
  const nodes = {
    'Total nodes': total,
    'Checked nodes': checked,
    'Failed nodes': failed.length,
    'Rotten nodes': rotten.length,
    'Warning nodes': noted.length,
  }
  const additional = listItemCounts(report)
  const tests = result.tests.map(({ name, verdict, failed, unknown }): [string, string] => {
    const warnings = pluralize(filterByTest(name, result.notes).length, 'warning')
    if (verdict === 'failed') return [`${name} Test`, `${warnings}, ${pluralize(failed, 'error')}`]
    return [`${name} Test`, unknown > 0 ? `unknown, ${unknown} unverified` : verdict]
  })
  const details = result.tests.flatMap(({ name }) => {
    const errors = filterByTest(name, result.failed)
    const notes = filterByTest(name, result.notes)
    const unverified = filterByTest(name, result.unknownByTest)
    return [
      ...(errors.length > 0 ? [`${name} Test details:\n${formatFindings(errors)}`] : []),
      ...(notes.length > 0 ? [`${name} Test warnings:\n${formatFindings(notes)}`] : []),
      ...(unverified.length > 0 ? [`${name} Test unverified:\n${formatFindings(unverified)}`] : []),
    ]
  })
  return [
    `${toCheckName(check.line)} check result summary:\n`,
    alignColons(Object.entries(nodes)),
    ...(additional.length > 0 ? [`Additional summary:\n${alignColons(additional)}`] : []),
    alignColons(tests),
    ...details,
  ].join('\n')
}

function alignColons(lines: readonly (readonly [string, string | number])[]): string {
  const width = Math.max(...lines.map(([name]) => name.length))
  return lines.map(([name, value]) => `${name.padEnd(width)} : ${value}\n`).join('')
}

export function toPerTestJson(report: PerTestReportInput): object {
  const { check, result } = report
  const { checked, total, rotten, failed, noted } = summarizeNodes(report)
  const tests = result.tests.map(({ name, verdict }) => [
    `${name} Test`,
    {
      passed: verdict === 'passed',
      enabled: verdict !== 'skipped',
      errors: filterByTest(name, result.failed).map(toNumberedRecord),
      warnings: filterByTest(name, result.notes).map(toNumberedRecord),
      unverified: filterByTest(name, result.unknownByTest).map(toNumberedRecord),
      suppressed_errors: filterByTest(name, [...result.suppressed, ...result.accepted]).map(toNumberedRecord),
      suppressed_warnings: [],
      suppressed_unverified: [],
    },
  ])
  const itemCounts = listItemCounts(report).map(([label, count]) => [toSnakeCase(label), count])
  return {
    validation: toCheckName(check.line),
    verdict: result.verdict,
    tests: Object.fromEntries(tests),
    summary: {
      checked_cnt: checked,
      total_cnt: total,
      rotten_node_cnt: rotten.length,
      failed_node_cnt: failed.length,
      warn_node_cnt: noted.length,
    },
    additional_summary: Object.fromEntries(itemCounts),
    failed_node_set: failed,
    rotten_node_set: rotten,
    warn_node_set: noted,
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

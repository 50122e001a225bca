import { type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { toCheckName } from '../../model/queries/check-specs.ts'
import { pluralize } from '../../text/format/plural.ts'
import type { QueryContent, QueryParams } from '../core/handler.ts'
import type { Found, Result } from './engine/evaluate.ts'
import type { Evidence } from './engine/snapshot.ts'
import type { Check, Counted } from './engine/types.ts'

/** What is to be said in the form of NetQ 2.4 and later, in which each test stands by itself. */
interface Judged {
  readonly check: Check
  readonly result: Result
  readonly evidence: Evidence
}

const OF_NODES: readonly Counted[] = ['nodes', 'judgedNodes', 'failedNodes', 'unknownNodes']

/**
 * The answer in that form, whose scripts find `passed` where all is well. What could not be judged has not
 * passed: it is among the unverified.
 * @param tableOf what was found, as a table
 */
export function numbered(
  judged: Judged,
  notes: readonly Warning[],
  { args }: QueryParams,
  tableOf: (found: readonly Found[]) => string,
): QueryContent {
  return args.json === true ? { json: numberedJson(judged, notes) } : { text: screenOf(judged, tableOf) }
}

function nodesOf({ result: { hostnames, failed, counts }, evidence }: Judged) {
  const rotten = hostnames.filter((name) => (evidence.heard(name)?.status ?? 'Fresh') !== 'Fresh')
  return { checked: counts.judgedNodes, all: hostnames.length, rotten, failed: namesOf(failed) }
}

const namesOf = (found: readonly Found[]) => [...new Set(found.map(({ hostname }) => hostname))]
const more = ({ check }: Judged) => check.summary.filter(([, , counted]) => !OF_NODES.includes(counted))
const named = (name: string, all: readonly Found[]) => all.filter(({ test }) => test === name)

function screenOf(judged: Judged, tableOf: (found: readonly Found[]) => string): string {
  const { check, result } = judged
  const { checked, all, rotten, failed } = nodesOf(judged)
  const nodes = [
    ...[['Total nodes', all] as const, ['Checked nodes', checked] as const],
    ...[['Failed nodes', failed.length] as const, ['Rotten nodes', rotten.length] as const],
    ['Warning nodes', 0] as const,
  ]
  const things = more(judged).map(([label, , counted]) => [label, result.counts[counted]] as const)
  const tests = result.tests.map(({ name, verdict, failed, unknown }): [string, string] => {
    const counts = `0 warnings, ${pluralize(failed, 'error')}`
    return [
      `${name} Test`,
      verdict === 'failed' ? counts : unknown > 0 ? `unknown, ${unknown} unverified` : verdict,
    ]
  })
  const details = result.tests.flatMap(({ name }) => {
    const [errors, open] = [named(name, result.failed), named(name, result.open)]
    return [
      ...(errors.length > 0 ? [`${name} Test details:\n${tableOf(errors)}`] : []),
      ...(open.length > 0 ? [`${name} Test unverified:\n${tableOf(open)}`] : []),
    ]
  })
  return [
    `${toCheckName(check.line)} check result summary:\n`,
    aligned(nodes),
    ...(things.length > 0 ? [`Additional summary:\n${aligned(things)}`] : []),
    aligned(tests),
    ...details,
  ].join('\n')
}

/** Lines of a name and a value, with the colons below each other. */
function aligned(lines: readonly (readonly [string, string | number])[]): string {
  const width = Math.max(...lines.map(([name]) => name.length))
  return lines.map(([name, value]) => `${name.padEnd(width)} : ${value}\n`).join('')
}

function numberedJson(judged: Judged, notes: readonly Warning[]): object {
  const { check, result } = judged
  const { checked, all, rotten, failed } = nodesOf(judged)
  const tests = result.tests.map(({ name, verdict }) => [
    `${name} Test`,
    {
      passed: verdict === 'passed',
      enabled: verdict !== 'skipped',
      errors: named(name, result.failed).map(numberedRecord),
      warnings: [],
      unverified: named(name, result.open).map(numberedRecord),
      suppressed_errors: named(name, result.suppressed).map(numberedRecord),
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
      more(judged).map(([label, , counted]) => [snake(label), result.counts[counted]]),
    ),
    ...{ failed_node_set: failed, rotten_node_set: rotten, warn_node_set: [] },
  }
}

function numberedRecord({ hostname, about, reason, since }: Found): object {
  const named = Object.entries(about).map(([key, value]) => [snake(key), value])
  const changed = since === undefined ? null : since / 1000
  return { hostname, ...Object.fromEntries(named), reason, last_changed: changed }
}

/** `peerHostname` and `Total Sessions` as `peer_hostname` and `total_sessions`. */
const snake = (name: string) =>
  name
    .replace(/([a-z])([A-Z])/g, '$1_$2')
    .replaceAll(' ', '_')
    .toLowerCase()

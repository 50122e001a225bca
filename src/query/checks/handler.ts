import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { EPOCH_SECONDS_DESCRIPTION } from '../../model/protocol/console.ts'
import { formatAge } from '../../text/format/duration.ts'
import { formatTable } from '../../text/format/table.ts'
import {
  CHANGE_SUMMARY_HEADERS,
  changeSummaryFields,
  formatChangeRows,
  toChangeSummaryJson,
} from '../changes/summary.ts'
import type { QueryContent, QueryHandler, QueryParams } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { against, type Comparison, comparedSchema } from './compare.ts'
import type { Found, Result, SuppressedFailure } from './engine/evaluate.ts'
import { judgement } from './engine/run.ts'
import type { Check, Verdict } from './engine/types.ts'
import { type Explanation, explain } from './explain.ts'
import { numbered } from './render-numbered.ts'

/** The exit status of a check, for pipelines. */
export const EXIT_OF: Readonly<Record<Verdict, number>> = {
  passed: EXIT.success,
  failed: EXIT.negative,
  unknown: EXIT.indeterminate,
}
export const VERDICTS: readonly Verdict[] = ['passed', 'failed', 'unknown']

/** The question that a check is. */
export function questionOf(declared: Check): QueryHandler {
  return {
    name: declared.line.name,
    command: { line: declared.line, records: recordsOf(declared) },
    hasVerdict: true,
    async execute(asked, from, at) {
      const { args } = asked
      if (args.numbered === true && (args.explain === true || args.against === true))
        throw new ApiError(apiErrors.create('numbered-alone'))
      const check = (await declared.prepared?.(from)) ?? declared
      const judged = await judgement([check], asked, from, at)
      const { results, evidence, notes } = judged
      const [result] = results as [Result]
      const compared =
        asked.args.against === true ? await against([check], judged, asked, from, at) : undefined
      const explained =
        asked.args.explain === true && result.failed.length > 0
          ? await explain(check, result.failed, evidence, from.history.openRange({ from: 0, to: at }, at))
          : undefined
      const lacks = check.lacks ? [check.lacks] : []
      const all = [...notes, ...lacks, ...(explained?.notes ?? []), ...(compared?.notes ?? [])]
      const content =
        asked.args.numbered === true
          ? numbered({ check, result, evidence }, all, asked, (found) =>
              tableOf(check, found, changedAgo(at)),
            )
          : contentOf({ check, result, explained, compared, at }, all, asked)
      return { ...content, notes: all, exit: compared?.exit ?? EXIT_OF[result.verdict] }
    },
  }
}

interface Checked {
  readonly check: Check
  readonly result: Result
  /** Where it was asked for, and something failed. */
  readonly explained: Explanation | undefined
  /** Where an earlier moment was named. */
  readonly compared: Comparison | undefined
  readonly at: number
}

function contentOf(checked: Checked, notes: readonly Warning[], { args }: QueryParams): QueryContent {
  return args.json === true
    ? { json: checkJson(checked, notes) }
    : { text: checked.compared?.text ?? screenOf(checked) }
}

function screenOf({ check, result, explained, at }: Checked): string {
  const { counts, failed, suppressed, unknown, verdict, tests } = result
  const changed = changedAgo(at)
  const summary = check.summary.map(([label, , counted]) => `${label}: ${counts[counted]}`).join(', ')
  const nothing = verdict === 'unknown' && unknown.length === 0 ? 'There was nothing to judge.\n' : ''
  return [
    `${summary}\n${nothing}`,
    ...(failed.length > 0 ? [tableOf(check, failed, explained ? failingFor(explained, at) : changed)] : []),
    ...(explained ? [whatChanged(explained, at)] : []),
    ...(suppressed.length > 0 ? [`Suppressed:\n${tableOf(check, suppressed, suppressedBy)}`] : []),
    ...(unknown.length > 0 ? [`Not judged:\n${tableOf(check, unknown, changed)}`] : []),
    formatTable(
      ['Test', 'Name', 'Verdict', 'Judged', 'Failed', 'Unknown'],
      tests.map(({ number, name, verdict: one, ...counted }) => [
        ...[String(number), name, one],
        ...[counted.judged, counted.failed, counted.unknown].map(String),
      ]),
    ),
  ].join('\n')
}

/** The last column of a table. */
interface Last<One extends Found = Found> {
  readonly head: string
  cell(found: One): string
}

const changedAgo = (at: number): Last => ({
  head: 'Last Changed',
  cell: ({ since }) => (since === undefined ? '-' : formatAge(at - since)),
})

const suppressedBy: Last<SuppressedFailure> = { head: 'Suppressed By', cell: ({ by }) => by }

function failingFor({ begun, reach }: Explanation, at: number): Last {
  const cell = (found: Found) => {
    const beginning = begun.get(found)
    return beginning ? formatAge(at - beginning.changed) : `over ${formatAge(at - reach)}`
  }
  return { head: 'Failing For', cell }
}

function whatChanged({ begun, changes }: Explanation, at: number): string {
  if (begun.size === 0) return 'When that began is not known, and so neither what changed before.\n'
  if (changes.length === 0) return 'Nothing else is known to have changed there in the minute before.\n'
  return `What changed on both ends in the minute before:\n${formatTable(CHANGE_SUMMARY_HEADERS, formatChangeRows(changes, at))}`
}

function tableOf<One extends Found>({ columns }: Check, found: readonly One[], last: Last<One>): string {
  const told = columns.filter(([, key]) => found.some(({ about }) => about[key] !== undefined))
  return formatTable(
    ['Hostname', ...told.map(([head]) => head), 'Reason', last.head],
    found.map((one) => [
      one.hostname,
      ...told.map(([, key]) => one.about[key] ?? '-'),
      one.reason,
      last.cell(one),
    ]),
  )
}

function checkJson({ check, result, explained, compared }: Checked, notes: readonly Warning[]): object {
  const failingSince = (found: Found) => {
    const beginning = explained?.begun.get(found)
    return explained ? { failingSince: beginning ? beginning.changed / 1000 : null } : {}
  }
  return {
    ...warningsToJson(notes),
    ...{ verdict: result.verdict, judged: result.counts.things },
    failedNodes: result.failed.map((found) => ({ ...foundRecord(check, found), ...failingSince(found) })),
    ...(explained ? { changes: explained.changes.map(toChangeSummaryJson) } : {}),
    ...(compared ? { against: compared.records } : {}),
    ...(result.suppressed.length > 0
      ? {
          suppressedNodes: result.suppressed.map((one) => ({
            ...foundRecord(check, one),
            suppressedBy: one.by,
          })),
        }
      : {}),
    unknownNodes: result.unknown.map((found) => foundRecord(check, found)),
    summary: Object.fromEntries(check.summary.map(([, key, counted]) => [key, result.counts[counted]])),
    tests: result.tests,
    truncatedResult: false,
  }
}

function foundRecord({ columns }: Check, { hostname, about, reason, since, test }: Found): object {
  const named = Object.fromEntries(columns.map(([, key]) => [key, about[key] ?? null]))
  return { hostname, ...named, reason, test, lastChanged: since === undefined ? null : since / 1000 }
}

const verdict = createEnumSchema(...VERDICTS)

function recordsOf(check: Check): ResultSchema {
  const about = Object.fromEntries(check.columns.map(([, key]) => [key, nullableStringSchema]))
  const fields = {
    hostname: stringSchema,
    ...about,
    reason: stringSchema,
    test: stringSchema,
    lastChanged: nullableTimestampSchema,
  }
  const counted = { judged: numberSchema, failed: numberSchema, unknown: numberSchema }
  const tests = {
    number: numberSchema,
    name: stringSchema,
    verdict: createEnumSchema(...VERDICTS, 'skipped'),
    ...counted,
  }
  const since = {
    ...nullableTimestampSchema,
    description: `only with explain: ${EPOCH_SECONDS_DESCRIPTION}; null: before all that is known`,
  }
  const changes = { ...changeSummaryFields, lastChanged: timestampSchema }
  return {
    name: 'failedNodes',
    fields: { ...fields, failingSince: since },
    extraFields: {
      changes: {
        type: 'array',
        items: { type: 'object', properties: changes },
        description: 'only with explain: on both ends, in the minute before',
      },
      against: comparedSchema,
      verdict,
      judged: { ...numberSchema, description: 'how many things, such as sessions' },
      suppressedNodes: {
        type: 'array',
        items: { type: 'object', properties: { ...fields, suppressedBy: stringSchema } },
        description: 'only where a suppression has to do with it',
      },
      unknownNodes: { type: 'array', items: { type: 'object', properties: fields } },
      summary: {
        type: 'object',
        properties: Object.fromEntries(check.summary.map(([, key]) => [key, numberSchema])),
      },
      tests: { type: 'array', items: { type: 'object', properties: tests } },
    },
  }
}

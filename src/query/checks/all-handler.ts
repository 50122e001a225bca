import { warningsToJson } from '../../model/messages/warnings.ts'
import { checkSpecs, toCheckName } from '../../model/queries/check-specs.ts'
import { formatTable } from '../../text/format/table.ts'
import { subtractList } from '../../text/parse/difference.ts'
import type { QueryHandler, QueryParams } from '../core/handler.ts'
import { createEnumSchema, numberSchema, stringSchema } from '../core/json-schema.ts'
import { compareWithEarlier, comparisonSchema } from './compare.ts'
import { LINK_COLUMNS } from './engine/link-pairs.ts'
import { runChecks } from './engine/run.ts'
import type { CheckDefinition } from './engine/types.ts'
import { CHECK_VERDICTS, EXIT_BY_VERDICT } from './handler.ts'
import { ALL_CHECKS } from './index.ts'

/** Handles `netq check all`: runs every check on one snapshot and prints a line for each. */
export const checkAllHandler: QueryHandler = {
  name: checkSpecs.all.name,
  command: {
    line: checkSpecs.all,
    records: {
      name: 'checks',
      fields: {
        check: stringSchema,
        verdict: createEnumSchema(...CHECK_VERDICTS),
        judged: numberSchema,
        failed: numberSchema,
        unknown: numberSchema,
      },
      extraFields: { against: comparisonSchema, verdict: createEnumSchema(...CHECK_VERDICTS) },
    },
  },
  hasVerdict: true,
  async execute(params, sources, at) {
    const declared = ALL_CHECKS.filter(({ target }) => target === undefined || isUnscopedLiveQuery(params))
    // A check whose inputs cannot be loaded has no tests, and so reports unknown.
    const prepared = await Promise.all(
      declared.map(async (item) => (await item.prepare?.(sources).catch(() => item)) ?? item),
    )
    // Skip checks that the operator has not configured.
    const runnable = prepared.filter(({ missingInput }) => missingInput === undefined)
    const run = await runChecks(runnable, params, sources, at)
    const { results } = run
    const comparison =
      params.args.against === true ? await compareWithEarlier(runnable, run, params, sources, at) : undefined
    const notes = [...run.notes, ...(comparison?.notes ?? [])]
    const rows = results.map(({ verdict, counts, failed, unknown }, i) => ({
      check: toCheckName(runnable[i]!.line),
      verdict,
      judged: counts.things,
      failed: failed.length,
      unknown: unknown.length,
    }))
    const hasPorts = rows.some(({ check, judged: run }) => check === 'interfaces' && run > 0)
    const absent = rows.filter(
      ({ judged: run, unknown }, i) => run + unknown === 0 && mayBeAbsent(runnable[i]!, hasPorts),
    )
    const counted = absent.some(({ check }) => check === 'agents') ? rows : subtractList(rows, absent)
    const verdict =
      (['failed', 'unknown'] as const).find((item) => counted.some((row) => row.verdict === item)) ?? 'passed'
    const footnote =
      counted.length < rows.length
        ? `Not used in this network (not counted): ${absent.map(({ check }) => check).join(', ')}\n`
        : ''
    const json = {
      ...warningsToJson(notes),
      verdict,
      checks: rows,
      ...(comparison ? { against: comparison.records } : {}),
      truncatedResult: false,
    }
    const cells = rows.map((row) => [
      row.check,
      row.verdict,
      ...[row.judged, row.failed, row.unknown].map(String),
    ])
    return {
      ...(params.args.json === true
        ? { json }
        : {
            text:
              comparison?.text ??
              `${formatTable(['Check', 'Verdict', 'Judged', 'Failed', 'Unknown'], cells)}\n${footnote}For details, run: netq check <name>\n`,
          }),
      warnings: notes,
      exit: comparison?.exit ?? EXIT_BY_VERDICT[verdict],
    }
  },
}

/**
 * True if a check with nothing to evaluate means that the feature is unused, as when no node runs OSPF. Link
 * checks are the exception: ports without LLDP neighbors still have cables.
 */
const mayBeAbsent = ({ target, tests, columns }: CheckDefinition, hasPorts: boolean) =>
  target === undefined && tests.length > 0 && !(hasPorts && columns === LINK_COLUMNS)

/** Server checks run only in such queries: servers have no history and are not hosts. */
const isUnscopedLiveQuery = ({ hostname, args }: QueryParams) =>
  [hostname, args.hostnames, args.around, args.against].every((item) => item === undefined)

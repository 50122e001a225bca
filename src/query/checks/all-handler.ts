import { warningsToJson } from '../../model/messages/warnings.ts'
import { checkSpecs, toCheckName } from '../../model/queries/check-specs.ts'
import { formatTable } from '../../text/format/table.ts'
import { subtractList } from '../../text/parse/difference.ts'
import type { QueryHandler, QueryParams } from '../core/handler.ts'
import { createEnumSchema, numberSchema, stringSchema } from '../core/json-schema.ts'
import { against, comparedSchema } from './compare.ts'
import { ENDS } from './engine/link-pairs.ts'
import { judgement } from './engine/run.ts'
import type { Check } from './engine/types.ts'
import { EXIT_OF, VERDICTS } from './handler.ts'
import { checks } from './index.ts'

/** All checks at once, of one reading of the store: what to look at first. */
export const allQuestion: QueryHandler = {
  name: checkSpecs.all.name,
  command: {
    line: checkSpecs.all,
    records: {
      name: 'checks',
      fields: {
        check: stringSchema,
        verdict: createEnumSchema(...VERDICTS),
        judged: numberSchema,
        failed: numberSchema,
        unknown: numberSchema,
      },
      extraFields: { against: comparedSchema, verdict: createEnumSchema(...VERDICTS) },
    },
  },
  hasVerdict: true,
  async execute(asked, from, at) {
    const declared = checks.filter(({ of }) => of === undefined || asksAll(asked))
    // Where it cannot be read what they judge by, they have no test, and are unknown.
    const prepared = await Promise.all(
      declared.map(async (one) => (await one.prepared?.(from).catch(() => one)) ?? one),
    )
    // What operators have not said is not missed.
    const all = prepared.filter(({ lacks }) => lacks === undefined)
    const judged = await judgement(all, asked, from, at)
    const { results } = judged
    const compared = asked.args.against === true ? await against(all, judged, asked, from, at) : undefined
    const notes = [...judged.notes, ...(compared?.notes ?? [])]
    const rows = results.map(({ verdict, counts, failed, unknown }, i) => ({
      check: toCheckName(all[i]!.line),
      verdict,
      judged: counts.things,
      failed: failed.length,
      unknown: unknown.length,
    }))
    const hasPorts = rows.some(({ check, judged }) => check === 'interfaces' && judged > 0)
    const absent = rows.filter(
      ({ judged, unknown }, i) => judged + unknown === 0 && mayLack(all[i]!, hasPorts),
    )
    const counted = absent.some(({ check }) => check === 'agents') ? rows : subtractList(rows, absent)
    const verdict =
      (['failed', 'unknown'] as const).find((one) => counted.some((row) => row.verdict === one)) ?? 'passed'
    const besides =
      counted.length < rows.length
        ? `Not in this network, and not counted: ${absent.map(({ check }) => check).join(', ')}\n`
        : ''
    const json = {
      ...warningsToJson(notes),
      verdict,
      checks: rows,
      ...(compared ? { against: compared.records } : {}),
      truncatedResult: false,
    }
    const cells = rows.map((row) => [
      row.check,
      row.verdict,
      ...[row.judged, row.failed, row.unknown].map(String),
    ])
    return {
      ...(asked.args.json === true
        ? { json }
        : {
            text:
              compared?.text ??
              `${formatTable(['Check', 'Verdict', 'Judged', 'Failed', 'Unknown'], cells)}\n${besides}What is behind a line: netq check <name>\n`,
          }),
      notes,
      exit: compared?.exit ?? EXIT_OF[verdict],
    }
  },
}

/**
 * Whether a network may have nothing that a check judges: where all nodes say that they have no OSPF, nothing
 * of it is unknown. But ports on which LLDP hears nobody have cables all the same.
 */
const mayLack = ({ of, tests, columns }: Check, hasPorts: boolean) =>
  of === undefined && tests.length > 0 && !(hasPorts && columns === ENDS)

/** Whether it is asked of everything as it is now: of the servers no past is kept, and they are no hosts. */
const asksAll = ({ hostname, args }: QueryParams) =>
  [hostname, args.hostnames, args.around, args.against].every((one) => one === undefined)

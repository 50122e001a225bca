import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { Acceptance, AcceptanceUse } from '../../settings/acceptances/schema.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
import {
  booleanSchema,
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'

const COLUMNS = defineColumns({
  name: 'Acceptance',
  what: 'What',
  findings: 'Findings',
  until: 'Until',
  by: 'By',
  comment: 'Comment',
})

const FIELDS = {
  name: stringSchema,
  kind: createEnumSchema('alert', 'loss', 'suppression', 'change', 'removal'),
  what: stringSchema,
  findings: { ...numberSchema, description: 'Number of findings that it covers now' },
  editedBaseline: { ...booleanSchema, description: 'True if undoing it restores a part of the baseline' },
  created: timestampSchema,
  until: nullableTimestampSchema,
  by: stringSchema,
  comment: nullableStringSchema,
}

/** Handles `show acceptances`: those that are in effect, oldest first. */
export const acceptancesHandler = defineQuery(
  builtinQueries.acceptances,
  { name: 'acceptances', columns: COLUMNS, fields: FIELDS },
  async (params, { store, acceptanceUses }, at) => {
    const [uses, health] = await Promise.all([acceptanceUses(at), store.health()])
    const records = uses.filter(({ isInEffect }) => isInEffect).map(toRecord)
    const resultTable = {
      name: 'acceptances',
      count: records.length,
      headers: toHeaders(COLUMNS),
      cells: () => records.map(toCells),
      records: () => records,
    }
    return renderResultTable(resultTable, params, buildReplicaWarnings(health, at), { health, at })
  },
)

function toRecord({ acceptance, findings, canRestore }: AcceptanceUse) {
  const { name, selector, created, until, by, comment = null } = acceptance
  return {
    name,
    kind: selector.kind === 'pattern' ? 'suppression' : selector.kind,
    what: describeSelector(selector),
    findings,
    editedBaseline: canRestore,
    created: created / 1000,
    until: until === undefined ? null : until / 1000,
    by,
    comment,
  }
}

function describeSelector(selector: Acceptance['selector']): string {
  if (selector.kind === 'alert') return `alert ${selector.id}${selector.summary && `: ${selector.summary}`}`
  if (selector.kind === 'loss') return `loss ${selector.id}`
  if (selector.kind === 'change') return `change ${selector.change}: ${selector.expect.join(' ')}`
  if (selector.kind === 'removal') return `removed by change ${selector.change}: ${selector.expect.join(' ')}`
  const { check, tests, hostname, about } = selector
  return Object.entries({ check: toCheckKeyword(check), include: tests, hostname, about })
    .flatMap(([word, value]) => (value === undefined ? [] : [word, value]))
    .join(' ')
}

function toCells(record: ReturnType<typeof toRecord>): string[] {
  const { name, what, findings, editedBaseline, until, by, comment } = record
  return [
    name,
    what,
    editedBaseline ? `${findings}, and the baseline` : String(findings),
    until === null ? '-' : formatIsoSeconds(1000 * until),
    by,
    comment ?? '-',
  ]
}

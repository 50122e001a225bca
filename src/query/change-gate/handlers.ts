import { truncatePrintable } from '../../base/text/format/table.ts'
import { createNodeMatcher } from '../../base/text/net/node-selector.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import {
  type ChangeSummaryJson,
  toChangeJson,
  toChangeSummaryJson,
} from '../../protocol/change-gate/change.ts'
import { formatChangeReport } from '../../protocol/change-gate/format.ts'
import {
  FINDING_STATUSES,
  GATE_VERDICTS,
  SECTION_NAMES,
  toGateExitStatus,
} from '../../protocol/change-gate/report.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { warningsToJson } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import {
  createHostFilter,
  defineQuery,
  type QueryHandler,
  readSelectedHosts,
  renderResultTable,
} from '../core/handler.ts'
import {
  createArraySchema,
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { createListSchema, defineColumns, toHeaders } from '../core/result-columns.ts'

const LIST_COLUMNS = defineColumns({
  name: 'Change',
  state: 'State',
  nodes: 'Nodes',
  began: 'Began',
  ended: 'Ended',
  by: 'By',
  comment: 'Comment',
})

const SUMMARY_FIELDS = {
  name: stringSchema,
  state: createEnumSchema('open', ...GATE_VERDICTS),
  nodes: nullableStringSchema,
  began: timestampSchema,
  ended: nullableTimestampSchema,
  by: stringSchema,
  comment: nullableStringSchema,
}

const section = createEnumSchema(...SECTION_NAMES)

const REPORT_SCHEMA: ResultSchema = {
  name: 'findings',
  columns: defineColumns({
    status: 'Status',
    kind: 'Kind',
    hostname: 'Hostname',
    what: 'What',
    detail: 'Detail',
  }),
  fields: {
    section,
    status: createEnumSchema(...FINDING_STATUSES),
    kind: stringSchema,
    hostname: stringSchema,
    what: stringSchema,
    detail: stringSchema,
    note: { ...stringSchema, description: 'why the finding does not count' },
  },
  extraFields: {
    ...SUMMARY_FIELDS,
    expect: createArraySchema(stringSchema),
    ignore: createArraySchema(stringSchema),
    unmatched: {
      ...createArraySchema(stringSchema),
      description: 'the patterns of `expect` that matched nothing',
    },
    sections: createListSchema(
      {
        section,
        verdict: createEnumSchema(...GATE_VERDICTS),
        ...Object.fromEntries(FINDING_STATUSES.map((status) => [status, numberSchema])),
      },
      defineColumns({ section: 'Section', verdict: 'Verdict' }),
    ),
  },
}

/** Handles `change list`. A hostname selects the changes that name that node, or none. */
export const changeListHandler = defineQuery(
  builtinQueries['change-list'],
  { name: 'changes', columns: LIST_COLUMNS, fields: SUMMARY_FIELDS },
  async (params, { store, plannedChanges }, at) => {
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    const records = (await plannedChanges())
      .filter(
        ({ nodes = '*' }) =>
          params.hostname === undefined ||
          nodes.split(',').some((pattern) => agents.some(createNodeMatcher(pattern))),
      )
      .map(toChangeSummaryJson)
    const table = {
      name: 'changes',
      count: records.length,
      headers: toHeaders(LIST_COLUMNS),
      cells: () => records.map(toCells),
      records: () => records,
    }
    return renderResultTable(table, params, hostWarnings, { health, at })
  },
)

function toCells({ name, state, nodes, began, ended, by, comment }: ChangeSummaryJson): string[] {
  const times = [began, ended].map((time) => (time === null ? '-' : formatIsoSeconds(1000 * time)))
  return [name, state, nodes ?? '-', ...times, by, comment ?? '-']
}

/** Handles `change report`. A hostname narrows the listed findings, but not the verdicts or the counts. */
export const changeReportHandler: QueryHandler = {
  ...defineQuery(
    builtinQueries['change-report'],
    REPORT_SCHEMA,
    async (params, { store, plannedChanges }, at) => {
      const name = String(params.args['change-name'])
      const change = (await plannedChanges()).find((candidate) => candidate.name === name)
      if (!change) throw new ApiError(apiErrors.create('unknown-change', { name: truncatePrintable(name) }))
      const { hostWarnings: warnings } = await readSelectedHosts(store, params, at)
      const whole = toChangeJson(change)
      const matchesHost = createHostFilter(params)
      const json = {
        ...whole,
        findings: whole.findings.filter(({ hostname }) => hostname === '' || matchesHost(hostname)),
      }
      const outcome = { warnings, exit: toGateExitStatus(json) }
      if (params.args.json === true) return { json: { ...warningsToJson(warnings), ...json }, ...outcome }
      return { text: formatChangeReport(json, params.args), ...outcome }
    },
  ),
  hasVerdict: true,
}

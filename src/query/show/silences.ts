import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { formatRule } from '../../protocol/alerts/notifications.ts'
import { selectRuleHosts } from '../../protocol/notifier/rule-hosts.ts'
import { hasSilenceEnded, type SilenceJson, toSilenceJson } from '../../protocol/notifier/silence.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { createHostFilter, defineQuery, renderResultTable } from '../core/handler.ts'
import {
  createArraySchema,
  createEnumSchema,
  labelsSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'

const MAX_LISTED_NODES = 3

const COLUMNS = defineColumns({
  name: 'Silence',
  state: 'State',
  rule: 'Rule',
  hostnames: 'Nodes',
  from: 'From',
  until: 'Until',
  by: 'By',
  comment: 'Comment',
})

export const SILENCE_FIELDS = {
  name: stringSchema,
  state: createEnumSchema('active', 'scheduled'),
  rule: labelsSchema,
  hostnames: { ...createArraySchema(stringSchema), description: 'the nodes that the rule matches now' },
  from: nullableTimestampSchema,
  until: timestampSchema,
  by: nullableStringSchema,
  comment: nullableStringSchema,
  weekly: {
    ...nullableStringSchema,
    description: 'the time zone in which it recurs; the times are those of its present or next window',
  },
}

/** Handles `show silences`: those that have not ended, in the order of their start. */
export const silencesHandler = defineQuery(
  builtinQueries.silences,
  { name: 'silences', columns: COLUMNS, fields: SILENCE_FIELDS },
  async (params, { store }, at) => {
    const [silences, agents, health] = await Promise.all([store.silences(), store.agents(), store.health()])
    const matchesHost = createHostFilter(params)
    const records = silences
      .filter((silence) => !hasSilenceEnded(silence, at))
      .map((silence) => toSilenceJson(silence, selectRuleHosts(silence.rule, agents), at))
      .filter(({ hostnames }) => params.hostname === undefined || hostnames.some(matchesHost))
      .sort((a, b) => (a.from ?? 0) - (b.from ?? 0))
    const resultTable = {
      name: 'silences',
      count: records.length,
      headers: toHeaders(COLUMNS),
      cells: () => records.map(toCells),
      records: () => records,
    }
    return renderResultTable(resultTable, params, buildReplicaWarnings(health, at), { health, at })
  },
)

function toCells({ name, state, rule, hostnames, from, until, by, comment, weekly }: SilenceJson): string[] {
  const nodes = hostnames.length > MAX_LISTED_NODES ? `${hostnames.length} nodes` : hostnames.join(', ')
  const times = [from, until].map((time) => (time === null ? '-' : formatIsoSeconds(1000 * time)))
  return [
    name,
    weekly ? `${state} (weekly, ${weekly})` : state,
    formatRule(rule),
    nodes || 'none',
    ...times,
    by ?? '-',
    comment ?? '-',
  ]
}

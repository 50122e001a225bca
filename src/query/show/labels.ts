import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { isLabelSelector } from '../../base/text/net/node-selector.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { listLabeledNodes, type NodeLabels } from '../../settings/labels/node-labels.ts'
import { LABEL_SOURCES } from '../../settings/labels/schema.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  type QueryHandler,
  renderResultTable,
} from '../core/handler.ts'
import { booleanSchema, createEnumSchema, nullableStringSchema, stringSchema } from '../core/json-schema.ts'
import { selectLabeledHosts } from '../core/label-selection.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'

const COLUMNS = defineColumns({
  hostname: 'Hostname',
  key: 'Key',
  value: 'Value',
  source: 'Source',
  hasAgent: 'Agent',
  overrides: 'Overrides',
})

const LABELS_SCHEMA = {
  name: 'labels',
  columns: COLUMNS,
  fields: {
    hostname: stringSchema,
    key: stringSchema,
    value: stringSchema,
    source: createEnumSchema(...LABEL_SOURCES),
    hasAgent: { ...booleanSchema, description: 'false if the name belongs to no agent, or is ambiguous' },
    overrides: { ...nullableStringSchema, description: 'the different values from other sources' },
  },
}

/** Handles `show labels`: one record per node and key, also for names that have no agent yet. */
export const labelsHandler: QueryHandler = {
  ...defineQuery(builtinQueries.labels, LABELS_SCHEMA, async (params, { store, storedLabels }, at) => {
    const [stored, agents, health] = await Promise.all([storedLabels(), store.agents(), store.health()])
    const all = listLabeledNodes(stored, agents)
    const { hostname } = params
    const selectedHosts = isLabelSelector(hostname)
      ? await selectLabeledHosts(params, all, { store }, at)
      : undefined
    const matches = createHostFilter({ hostname, selectedHosts })
    const nodes = all.filter((node) => matches(node.hostname))
    const records = nodes.sort((a, b) => naturalCompare(a.hostname, b.hostname)).flatMap(toRecords)
    const warnings = [
      ...buildReplicaWarnings(health, at),
      ...(nodes.length === 0 ? buildUnknownHostWarnings([], hostname, health) : []),
    ]
    const cells = () =>
      records.map(({ hostname, key, value, source, hasAgent, overrides }) => [
        ...[hostname, key, value, source],
        hasAgent ? 'yes' : 'no',
        overrides ?? '-',
      ])
    const table = { name: 'labels', count: records.length, headers: toHeaders(COLUMNS), cells }
    return renderResultTable({ ...table, records: () => records }, params, warnings, { health, at })
  }),
  resolvesSelector: true,
}

function toRecords({ hostname, hasAgent, labels = {}, sources }: NodeLabels) {
  return Object.entries(labels).map(([key, value]) => {
    const setters = sources.filter(({ labels }) => Object.hasOwn(labels, key))
    const overrides = setters
      .filter(({ labels }) => labels[key] !== value)
      .map(({ source, labels }) => `${labels[key]} (${source})`)
    return {
      hostname,
      key,
      value,
      source: setters[0]!.source,
      hasAgent,
      overrides: overrides.join(', ') || null,
    }
  })
}

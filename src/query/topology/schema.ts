import { DEVICE_STATES } from '../../protocol/poller/device-state.ts'
import {
  CABLE_STATES,
  FAULT_ROLES,
  NODE_LEVELS,
  PROBLEM_SOURCES,
  SLOW_TOPOLOGY_PARTS,
} from '../../protocol/query/topology.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  type JsonSchema,
  labelsSchema,
  nullableNumberSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { createListSchema, defineColumns, withFormat } from '../core/result-columns.ts'

const describe = (schema: JsonSchema, description: string): JsonSchema => ({ ...schema, description })
const describeList = (fields: object, titles: Readonly<Record<string, string>>, description: string) =>
  describe(createListSchema(fields, defineColumns(titles)), description)
const createCountsSchema = (keys: readonly string[]) =>
  createObjectSchema(Object.fromEntries(keys.map((key) => [key, numberSchema])))

const state = createEnumSchema(...CABLE_STATES)
const tier = describe(nullableNumberSchema, '0 for servers, 1 for leaves, 2 for spines; null if unknown')
const parts = createArraySchema(createEnumSchema(...SLOW_TOPOLOGY_PARTS))
const problems = describe(
  createArraySchema(
    createObjectSchema({
      source: createEnumSchema(...PROBLEM_SOURCES),
      name: stringSchema,
      level: createEnumSchema('warning', 'bad'),
      hostname: stringSchema,
      interface: nullableStringSchema,
      message: stringSchema,
      alertId: nullableStringSchema,
    }),
  ),
  'Up to 6, worst first',
)

export const NODE_TITLES = { hostname: 'Hostname', problems: 'Node Problem' }
const percent = withFormat(nullableNumberSchema, 'percent')

const linkFields = {
  hostname: stringSchema,
  interface: stringSchema,
  peerHostname: describe(nullableStringSchema, 'null in a summary, for a port without a known neighbor'),
  peerInterface: nullableStringSchema,
  state,
  reason: stringSchema,
  since: nullableTimestampSchema,
  bitsPerSecond: describe(
    withFormat(nullableNumberSchema, 'bits-per-second'),
    'In the busier direction; null if unknown',
  ),
  utilization: describe(percent, "Percent of the port's speed; null if unknown"),
  problems,
}
const lossyPathFields = {
  hostname: stringSchema,
  peerHostname: nullableStringSchema,
  target: stringSchema,
  lossPercent: numberSchema,
}

/** Describes the types in protocol/query/topology.ts. */
export const TOPOLOGY_SCHEMA: ResultSchema = {
  name: 'links',
  columns: defineColumns({
    hostname: 'Hostname',
    interface: 'Interface',
    peerHostname: 'Peer Hostname',
    peerInterface: 'Peer Interface',
    state: 'State',
    bitsPerSecond: 'Traffic',
    utilization: 'Util',
    reason: 'Reason',
  }),
  fields: linkFields,
  extraFields: {
    nodes: describeList(
      {
        hostname: stringSchema,
        agentStatus: describe(nullableStringSchema, 'Fresh, Waiting or Rotten; null without an agent'),
        deviceState: describe(createEnumSchema(...DEVICE_STATES), 'Only for a polled device'),
        tier,
        labels: describe(labelsSchema, 'Absent if the node has none'),
        level: createEnumSchema(...NODE_LEVELS),
        utilization: describe(percent, 'Of the busiest port, in percent'),
        lossPercent: nullableNumberSchema,
        problems,
      },
      NODE_TITLES,
      'Not with `summary`',
    ),
    faults: describeList(
      {
        alertId: stringSchema,
        summary: stringSchema,
        cause: nullableStringSchema,
        culprit: describe(nullableStringSchema, 'The node to repair; null if only effects are known'),
        victims: createArraySchema(stringSchema),
        lostPaths: describe(createArraySchema(createArraySchema(stringSchema)), 'Up to 6 pairs of ends'),
        isSevere: describe(booleanSchema, 'true if traffic is or may be lost'),
      },
      { alertId: 'Alert', culprit: 'Culprit', summary: 'Summary' },
      'Not with `summary`: the open alerts, worst first',
    ),
    groups: describeList(
      {
        tier,
        hostname: describe(nullableStringSchema, 'null for several nodes'),
        levels: createCountsSchema(NODE_LEVELS),
        roles: createCountsSchema(FAULT_ROLES),
        worstHostname: stringSchema,
        reason: stringSchema,
      },
      { hostname: 'Hostname', reason: 'Reason' },
      'Only with `summary`: single nodes, and the other nodes of each tier',
    ),
    groupLinks: describeList(
      {
        from: numberSchema,
        to: numberSchema,
        links: numberSchema,
        state,
        hostname: stringSchema,
        reason: stringSchema,
        alertId: nullableStringSchema,
      },
      { hostname: 'Hostname', state: 'State', reason: 'Reason' },
      'Only with `summary`: the worst link between two groups, which `from` and `to` index',
    ),
    groupPaths: describeList(
      { from: numberSchema, to: numberSchema },
      { from: 'From', to: 'To' },
      'Only with `summary`: up to 6 pairs of groups that have lost traffic between them',
    ),
    unexplained: describe(
      createObjectSchema({
        links: createArraySchema(createObjectSchema(linkFields)),
        linkCount: numberSchema,
        lossyPaths: createArraySchema(createObjectSchema(lossyPathFields)),
        lossyPathCount: numberSchema,
      }),
      'Only with `summary`: the 5 worst link problems and lossy paths that no open alert accounts for',
    ),
    lossyPaths: describeList(
      lossyPathFields,
      { hostname: 'Hostname', peerHostname: 'Peer Hostname', target: 'Target', lossPercent: 'Loss' },
      'The worst end-to-end probe loss between two nodes; up to 100, or 5 with `summary`',
    ),
    counts: createObjectSchema({
      nodes: numberSchema,
      links: createCountsSchema(CABLE_STATES),
      measuredLinks: numberSchema,
      lossyPaths: numberSchema,
    }),
    checksComplete: describe(booleanSchema, 'false if failing checks may be missing'),
    pending: describe(parts, 'The inputs that are still being read; query again for them'),
    unavailable: describe(parts, 'The inputs that cannot be read'),
    ageSeconds: describe(numberSchema, 'How long ago the state was read'),
    trafficAgeSeconds: nullableNumberSchema,
  },
}

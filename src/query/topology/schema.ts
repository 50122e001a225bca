import {
  LINK_STATES,
  NODE_LEVELS,
  PROBLEM_SOURCES,
  SLOW_TOPOLOGY_PARTS,
} from '../../model/protocol/topology.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  type JsonSchema,
  nullableNumberSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
} from '../core/json-schema.ts'

const describe = (schema: JsonSchema, description: string): JsonSchema => ({ ...schema, description })
const createListSchema = (fields: object, description: string) =>
  describe(createArraySchema(createObjectSchema(fields)), description)
const createCountsSchema = (keys: readonly string[]) =>
  createObjectSchema(Object.fromEntries(keys.map((key) => [key, numberSchema])))

const state = createEnumSchema(...LINK_STATES)
const tier = describe(nullableNumberSchema, '0 for servers, 1 for leaves, 2 for spines; null if unknown')
const parts = createArraySchema(createEnumSchema(...SLOW_TOPOLOGY_PARTS))
const problems = createListSchema(
  {
    ...{ source: createEnumSchema(...PROBLEM_SOURCES), name: stringSchema },
    ...{ level: createEnumSchema('warning', 'bad'), hostname: stringSchema, interface: nullableStringSchema },
    ...{ message: stringSchema, alertId: nullableStringSchema },
  },
  'Up to 6, worst first',
)

/** Describes the types in model/protocol/topology.ts. */
export const TOPOLOGY_SCHEMA: ResultSchema = {
  name: 'links',
  fields: {
    ...{ hostname: stringSchema, interface: stringSchema },
    peerHostname: describe(nullableStringSchema, 'null in a summary, for a port without a known neighbor'),
    ...{ peerInterface: nullableStringSchema, state, reason: stringSchema, since: nullableTimestampSchema },
    bitsPerSecond: describe(nullableNumberSchema, 'In the busier direction; null if unknown'),
    utilization: describe(nullableNumberSchema, "Percent of the port's speed; null if unknown"),
    problems,
  },
  extraFields: {
    nodes: createListSchema(
      {
        hostname: stringSchema,
        agentStatus: describe(nullableStringSchema, 'Fresh, Waiting or Rotten; null without an agent'),
        ...{ tier, level: createEnumSchema(...NODE_LEVELS) },
        utilization: describe(nullableNumberSchema, 'Of the busiest port, in percent'),
        ...{ lossPercent: nullableNumberSchema, problems },
      },
      'Not with `summary`',
    ),
    groups: createListSchema(
      {
        ...{ tier, hostname: describe(nullableStringSchema, 'null for several nodes') },
        ...{ levels: createCountsSchema(NODE_LEVELS), worstHostname: stringSchema, reason: stringSchema },
      },
      'Only with `summary`: single nodes, and the other nodes of each tier',
    ),
    groupLinks: createListSchema(
      {
        from: numberSchema,
        to: numberSchema,
        links: numberSchema,
        state,
        hostname: stringSchema,
        reason: stringSchema,
      },
      'Only with `summary`: the worst link between two groups, which `from` and `to` index',
    ),
    lossyPaths: createListSchema(
      {
        hostname: stringSchema,
        peerHostname: nullableStringSchema,
        target: stringSchema,
        lossPercent: numberSchema,
      },
      'The worst end-to-end probe loss between two nodes; up to 100, or 5 with `summary`',
    ),
    counts: createObjectSchema({
      ...{ nodes: numberSchema, links: createCountsSchema(LINK_STATES) },
      ...{ measuredLinks: numberSchema, lossyPaths: numberSchema },
    }),
    checksComplete: describe(booleanSchema, 'false if failing checks may be missing'),
    pending: describe(parts, 'The inputs that are still being read; query again for them'),
    unavailable: describe(parts, 'The inputs that cannot be read'),
    ageSeconds: describe(numberSchema, 'How long ago the state was read'),
    trafficAgeSeconds: nullableNumberSchema,
  },
}

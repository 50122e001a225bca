import {
  ADDRESS_USES,
  NODE_STATUSES,
  PROBLEM_CODES,
  PROBLEM_LEVELS,
} from '../../protocol/query/node-records.ts'
import { pendingAgentJsonSchema } from '../core/agent-warnings.ts'
import {
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  nullableStringSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns } from '../core/result-columns.ts'
import { AGENTS_SCHEMA } from '../show/agents.ts'

const { labels, unaccepted, device, ntpSync, sysUptime, agentUptime, lastChanged } = AGENTS_SCHEMA.fields

export const NODES_SCHEMA = {
  name: 'node-summary',
  columns: defineColumns({
    hostname: 'Hostname',
    status: 'Status',
    addresses: 'Addresses',
    model: 'Model',
    os: 'OS',
    labels: 'Labels',
    problems: 'Problems',
  }),
  fields: {
    hostname: stringSchema,
    status: createEnumSchema(...NODE_STATUSES),
    problems: {
      ...createArraySchema(
        createObjectSchema({
          code: createEnumSchema(...PROBLEM_CODES),
          level: createEnumSchema(...PROBLEM_LEVELS),
          title: stringSchema,
          reason: stringSchema,
          advice: stringSchema,
          command: { ...nullableStringSchema, description: 'the command with which the advice ends' },
        }),
      ),
      description: "those of the node's reporting, worst first; faults of the network are alerts",
    },
    role: { ...nullableStringSchema, description: 'the label role' },
    addresses: {
      ...createArraySchema(
        createObjectSchema({
          address: stringSchema,
          interface: nullableStringSchema,
          use: createEnumSchema(...ADDRESS_USES),
        }),
      ),
      description: 'a few: those for management and on loopbacks, or others if it has no loopback address',
    },
    model: nullableStringSchema,
    os: nullableStringSchema,
    labels,
    asking: pendingAgentJsonSchema,
    unaccepted,
    device,
    version: nullableStringSchema,
    ntpSync,
    sysUptime,
    agentUptime,
    lastChanged,
  },
}

import { z } from 'zod'
import { replaceFile } from '../../base/platform/files.ts'
import { readVersionedFile } from '../../base/platform/versioned-files.ts'
import {
  assignedPairsSchema,
  flowProbeSchema,
  MAX_FLOW_PROBES,
} from '../../protocol/agent/probe-assignment.ts'
import { parseJsonWithSchema, type SchemaOutput } from '../../protocol/values/schemas.ts'
import { FLOW_PROBE_STATES, PROBE_STATES } from '../../tables/l3/probe.ts'
import { MAX_GATEWAYS } from './local-network.ts'

const stateSchema = z.object({
  /** The version of the assignment. */
  version: z.string(),
  assigned: assignedPairsSchema,
  gateways: z
    .array(z.object({ vrf: z.string(), source: z.string(), target: z.string(), prefix: z.string() }))
    .max(MAX_GATEWAYS),
  /** By the key of the pair. */
  results: z.record(
    z.string(),
    z.object({
      state: z.enum(PROBE_STATES),
      lossPercent: z.int().min(0).max(100).nullable(),
      rttMs: z.int().nullable(),
      sustainedLossPercent: z.int().min(0).max(100).optional(),
      mtu: z.int().min(68).max(65_535).optional(),
      losesLargePackets: z.boolean().optional(),
    }),
  ),
  flows: z
    .array(flowProbeSchema.extend({ state: z.enum(FLOW_PROBE_STATES).optional() }))
    .max(MAX_FLOW_PROBES)
    .optional(),
})

/** What the prober needs to continue after a restart, even if no server can be reached. */
export type ProberState = SchemaOutput<typeof stateSchema>

/** Returns undefined if probes have never been on. Throws if the file is corrupt. */
export function readProberState(file: string): ProberState | undefined {
  const text = readVersionedFile('agent-probes', file)
  return text === undefined ? undefined : parseJsonWithSchema(stateSchema, text, `${file} is corrupt`)
}

export function writeProberState(file: string, state: ProberState): void {
  replaceFile(file, `${JSON.stringify(state)}\n`)
}

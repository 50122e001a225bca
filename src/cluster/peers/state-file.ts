import { z } from 'zod'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { ipSchema, serverOrderSchema } from '../../protocol/values/schemas.ts'

const schema = z.object({
  desired: z
    .object({ order: serverOrderSchema, clusterId: z.string(), generation: z.number(), formed: z.boolean() })
    .optional(),
  /** A change that an operator requested on this server and that is still pending. */
  proposal: z
    .object({
      id: z.string(),
      order: serverOrderSchema,
      base: z.number(),
      at: z.number(),
      restore: z.string().optional(),
      cancelled: ipSchema.optional(),
    })
    .optional(),
  /** The cluster that was dissolved on this server, kept to inform its former members. */
  left: z.object({ clusterId: z.string(), generation: z.number(), order: serverOrderSchema }).optional(),
  /** Pinned certificate fingerprints of the peers, by address. */
  pins: z.record(z.string(), z.string()),
  /**
   * The addresses that join only by their join line, with its expiry in epoch milliseconds. An entry without
   * one stands for a line that another server has issued.
   */
  invited: z.record(z.string(), z.object({ until: z.number().optional() })).optional(),
  /** The last epoch in which this server voted, and its candidate. */
  vote: z.object({ epoch: z.number(), to: z.string() }),
})

export type PersistedClusterState = z.infer<typeof schema>
type JsonObject = Readonly<Record<string, unknown>>

/** The content of cluster.json. */
export interface ClusterStateFile {
  /** The keys that this release knows. Only these are acted on and reported to peers. */
  readonly state: PersistedClusterState
  /** All keys, including those that a later release added. */
  readonly json: JsonObject
}

/**
 * The fields that identify each nested record. An unknown key describes the record that it was written in,
 * so it is dropped when that record is replaced.
 */
const IDENTIFYING_FIELDS = {
  desired: ['clusterId', 'generation'],
  proposal: ['id'],
  left: ['clusterId', 'generation'],
  vote: ['epoch'],
} as const

/** Returns undefined if the text is corrupt. */
export function parseStateFile(text: string | undefined): ClusterStateFile | undefined {
  const json = parseJsonObject(text)
  const state = schema.safeParse(json).data
  return json && state && { state, json }
}

export const formatStateFile = ({ json }: ClusterStateFile): string => `${JSON.stringify(json, null, 2)}\n`

/** The file for a new state, with the unknown keys of the previous file that still apply. */
export function updateStateFile(previous: ClusterStateFile, state: PersistedClusterState): ClusterStateFile {
  const json: Record<string, unknown> = { ...state, ...pickUnknown(previous.json, previous.state) }
  for (const [name, fields] of Object.entries(IDENTIFYING_FIELDS)) {
    const before = recordAt(previous.state, name)
    const after = recordAt(state, name)
    if (before && after && fields.every((field) => before[field] === after[field]))
      json[name] = { ...after, ...pickUnknown(recordAt(previous.json, name)!, before) }
  }
  return { state, json }
}

/**
 * Detects a key name changed by corruption, which would otherwise pass for a key of a later release. The copy
 * is written first, so an intact file never has an unknown key in place of one that the copy has.
 */
export function hasCorruptKey(file: ClusterStateFile, copy: ClusterStateFile): boolean {
  const inFile = listKeys(file.json)
  const expected = [...listKeys(file.state), ...listKeys(copy.json)]
  const hasUnexpected = inFile.some((key) => !expected.includes(key))
  return hasUnexpected && listKeys(copy.state).some((key) => !inFile.includes(key))
}

function listKeys(json: JsonObject): string[] {
  const nested = Object.keys(IDENTIFYING_FIELDS).flatMap((name) =>
    Object.keys(recordAt(json, name) ?? {}).map((key) => `${name}.${key}`),
  )
  return [...Object.keys(json), ...nested]
}

const recordAt = (json: JsonObject, name: string) => json[name] as JsonObject | undefined

const pickUnknown = (all: JsonObject, known: JsonObject): JsonObject =>
  Object.fromEntries(Object.entries(all).filter(([key]) => !Object.hasOwn(known, key)))

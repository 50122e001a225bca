import { z } from 'zod'
import { serverOrderSchema } from '../../model/schemas.ts'
import { parseJsonObject } from '../../platform/versioned-files.ts'

const schema = z.object({
  desired: z
    .object({ order: serverOrderSchema, clusterId: z.string(), generation: z.number(), formed: z.boolean() })
    .optional(),
  /** What an operator asked for on this server and is not carried out yet. */
  proposal: z
    .object({
      id: z.string(),
      order: serverOrderSchema,
      base: z.number(),
      at: z.number(),
      restore: z.string().optional(),
      cancelled: z.ipv4().optional(),
    })
    .optional(),
  /** The cluster that ended on this server: its former members are told. */
  left: z.object({ clusterId: z.string(), generation: z.number(), order: serverOrderSchema }).optional(),
  /** Certificates' fingerprints of the servers that this one was told of, by address, as first seen. */
  pins: z.record(z.string(), z.string()),
  /** The last epoch in which this server gave its vote, and to whom. */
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
    const [before, after] = [recordAt(previous.state, name), recordAt(state, name)]
    if (before && after && fields.every((field) => before[field] === after[field]))
      json[name] = { ...after, ...pickUnknown(recordAt(previous.json, name)!, before) }
  }
  return { state, json }
}

/**
 * Whether corruption changed the name of a key, which would otherwise pass for a key of a later release. The
 * copy is written first, so a file never has an unknown key in place of one that the copy has.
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

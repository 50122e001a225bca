import { createHmac } from 'node:crypto'
import { z } from 'zod'
import { type SchemaOutput, safeNameSchema } from '../../base/messages/schemas.ts'

/** The request header in which a node names its host: `<hostname>`, or `<hostname> <credential>`. */
export const NODE_IDENTITY_HEADER = 'netq-node'

/** The header with the node's read key (agent-login.ts). */
export const NODE_KEY_HEADER = 'netq-node-key'

/** What a node's netqd presents with a query. An agent without a secret has no credential. */
export interface NodeIdentity {
  readonly hostname: string
  readonly credential?: string
}

export const formatNodeIdentity = ({ hostname, credential }: NodeIdentity): string =>
  credential === undefined ? hostname : `${hostname} ${credential}`

/** Returns undefined if the text is malformed. */
export function parseNodeIdentity(text: string): NodeIdentity | undefined {
  const [, hostname, credential] = /^([a-z\d][\w.-]{0,252})(?: ([\da-f]{64}))?$/.exec(text) ?? []
  return hostname === undefined ? undefined : { hostname, ...(credential ? { credential } : {}) }
}

/**
 * Derives a node's read credential from the SHA-1 of its agent's secret. The store holds that digest, so a
 * server can verify the credential. Writing takes the secret itself, which neither of them reveals.
 */
export const deriveReadCredential = (secretDigest: string, hostname: string): string =>
  createHmac('sha256', secretDigest).update(`netq read access ${hostname}`).digest('hex')

/** netqd remembers this many anonymous readers, for this long. */
export const MAX_ANONYMOUS_READERS = 1000
export const ANONYMOUS_READER_TTL_MS = 7 * 86_400_000

/** The clients that read while access was open, and that `enrolled` would refuse. Ages are in ms. */
export type AnonymousReaders = SchemaOutput<typeof anonymousReadersSchema>
export const anonymousReadersSchema = z.object({
  /** The list is complete for this long: since netqd started, or since it last had to drop a reader. */
  observedMs: z.number(),
  /** True if the limit on readers, and not the start of netqd, determines `observedMs`. */
  isTruncated: z.boolean(),
  readers: z
    .array(z.object({ address: safeNameSchema, queries: z.number(), idleMs: z.number() }))
    .max(MAX_ANONYMOUS_READERS),
})

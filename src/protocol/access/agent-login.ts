import { createHmac, hash } from 'node:crypto'
import { z } from 'zod'
import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import { ipSchema, optionalField } from '../values/schemas.ts'

/** An agent's Redis user is this prefix and its hostname. */
export const AGENT_USER_PREFIX = 'agent:'

/** The owner of a hostname whose agent was revoked (store/lua/logins.lua). */
export const REVOKED_OWNER = 'revoked'

/** What an agent derives from its secret. The servers keep only the verifiers, which reveal neither key. */
export interface AgentLogin {
  readonly password: string
  /** Lets the node's netqd query port 9002. */
  readonly readKey: string
  /** The SHA-256 of both, separated by a space. */
  readonly verifiers: string
}

export function deriveAgentLogin(secret: string): AgentLogin {
  const derive = (purpose: string) => createHmac('sha256', secret).update(purpose).digest('hex')
  const password = derive('netq store login')
  const readKey = derive('netq read key')
  return { password, readKey, verifiers: `${hash('sha256', password)} ${hash('sha256', readKey)}` }
}

const sha1Schema = z.string().regex(/^[0-9a-f]{40}$/)

export type LoginEdit = z.infer<typeof loginEditSchema>
export const loginEditSchema = z.discriminatedUnion('do', [
  z.object({ do: z.literal('revoke'), host: z.string().max(253) }),
  // Names the digests of the agent secret and the enrollment token on a server's own disk.
  z.object({
    do: z.literal('record-server'),
    server: ipSchema,
    fingerprint: z.string().regex(FINGERPRINT_PATTERN),
    secret: sha1Schema,
    token: sha1Schema.or(z.literal('-')),
  }),
  // Gives a hostname to a member's own agent, if `owner` still has it.
  z.object({
    do: z.literal('enroll-server'),
    host: z.string().regex(/^[a-z\d][\w.-]{0,252}$/),
    server: ipSchema,
    fingerprint: z.string().regex(FINGERPRINT_PATTERN),
    secret: sha1Schema,
    owner: z.string().max(40),
  }),
  z.object({ do: z.literal('revoke-server'), fingerprint: z.string().regex(FINGERPRINT_PATTERN) }),
])

export type LoginEditResult = z.infer<typeof loginEditResultSchema>
export const loginEditResultSchema = z.object({
  revoked: optionalField(z.array(z.string().max(253))),
  /** The hosts that were revoked when their server left, and are admitted again now that it is back. */
  readmitted: optionalField(z.array(z.string().max(253))),
  /** True if a member's agent has got a hostname that it did not have. */
  isEnrolled: optionalField(z.boolean()),
})

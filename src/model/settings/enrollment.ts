import type { ApiToken, TokenOutcome } from './api-token.ts'

/**
 * How hosts that the servers do not know yet are let in: all, those with a token, or by an operator's word.
 */
export const ENROLLMENT_MODES = ['open', 'token', 'approve'] as const
export type EnrollmentMode = (typeof ENROLLMENT_MODES)[number]

export const ENROLLMENT_MODE_DESCRIPTIONS: Readonly<Record<EnrollmentMode, string>> = {
  open: 'New hosts enroll automatically.',
  token: 'New hosts need an enrollment token or operator approval.',
  approve: 'New hosts need operator approval.',
}

/** An agent that asks for a host name which it may not have; times are by the master's clock, ms. */
export interface PendingAgent {
  readonly hostname: string
  readonly since: number
  /** When it asked last; it does so every 10 s. */
  readonly asked: number
  /** SHA-1 of its secret; undefined: it has none, as of build f0105f5. */
  readonly digest?: string
  /** Where it is, as it says itself; undefined: it does not say. */
  readonly address?: string
}

/**
 * What has not asked for so long is no more shown, and forgotten when there is need (lua/admission.lua); ms.
 */
export const PENDING_AGENT_TTL_MS = 600_000
/** So many are listed. */
export const MAX_PENDING_AGENTS = 1000
/** What has not asked for so long is not there now; ms. */
export const PENDING_AGENT_ACTIVE_MS = 60_000

/** What the master is asked for. */
export type EnrollmentEdit =
  | { readonly do: 'choose'; readonly choice: EnrollmentMode }
  /** Of each the digest of its secret, whole or the beginning; `-`: it has none. */
  | { readonly do: 'accept'; readonly agents: readonly { readonly host: string; readonly digest: string }[] }
  /** `digest` is the SHA-1 of the token, in hex. */
  | { readonly do: 'add'; readonly digest: string; readonly token: ApiToken }
  | { readonly do: 'del'; readonly name: string }

/** What became of it; `changed` are the hosts for which another agent asked, or none any more. */
export interface EnrollmentOutcome {
  readonly outcome: TokenOutcome
  readonly changed: readonly string[]
}

/* The messages between cts-auth and netq-pam: one JSON value per line, on standard input and output. */

import type { LoginMessage, LoginPrompt } from '../console/console-api.ts'
import type { UserRole } from '../values/roles.ts'

/** The first line that netq-pam reads. Each later line is a string: the answer to a prompt. */
export type PamRequest =
  | { readonly login: PamLogin }
  | { readonly account: string }
  | { readonly recheck: readonly AccountCheck[] }

export interface PamLogin {
  readonly user: string
  readonly password: string
  readonly address?: string | undefined
}

/** An account as it was at login. */
export interface AccountBaseline {
  /** Null if only PAM knows the account, as with RADIUS. */
  readonly uid: number | null
  /** True if it is in /etc/passwd. */
  readonly isLocal: boolean
  /** True if its password was locked already, so that PAM must have verified it in another way. */
  readonly isPasswordLocked: boolean
}

/** A response to `login`, with PAM's new messages. Only a prompt is followed by another response. */
export type PamLoginStep = { readonly messages: readonly LoginMessage[] } & (
  | { readonly prompt: LoginPrompt; readonly isKnownAccount: boolean }
  | { readonly why: string; readonly isKnownAccount?: boolean; readonly lacksGroup?: true }
  | { readonly role: UserRole; readonly baseline: AccountBaseline }
)

/** The response to `account`. */
export interface AccountLookupResponse {
  /** Absent if the account is in none of netq's groups. */
  readonly role?: UserRole | undefined
}

export interface AccountCheck {
  readonly user: string
  readonly address?: string | undefined
  /** Absent if the user logged in on another server. The account must then exist on this one. */
  readonly baseline?: AccountBaseline
}

/**
 * `denied`: by PAM's `account` rules. `no-role`: it is in none of netq's groups. `unknown`: the directory did
 * not answer.
 */
export type AccountStatus = 'active' | 'locked' | 'deleted' | 'denied' | 'no-role' | 'unknown'

/** `recheck` has one response for each check, in any order. */
export interface AccountCheckResponse {
  readonly index: number
  readonly status: AccountStatus
}

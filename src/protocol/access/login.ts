/* The login messages from the console to cts-auth. */

import type { LoginMessage, PendingLoginPrompt, SessionEndReason } from '../console/console-api.ts'
import type { UserRole } from '../values/roles.ts'

/** The browser's IP address, on each request that the console makes to cts-auth for a user. */
export const CLIENT_ADDRESS_HEADER = 'netq-client-address'

/** The user of a session, and their rights on this server. */
export interface ConsoleAccount {
  readonly user: string
  /** True if the role is `administrator`. */
  readonly administers: boolean
  readonly role: UserRole
}

interface AcceptedLogin extends ConsoleAccount {
  readonly ok: true
  /** The token that the browser sends with every request. */
  readonly session: string
}

export type LoginResponse = { readonly messages?: readonly LoginMessage[] } & (
  | AcceptedLogin
  | {
      readonly ok: false
      readonly why: string
      /** Present if the login has not failed, but waits for an answer. */
      readonly prompt?: PendingLoginPrompt
    }
)

export type SessionLookupResponse =
  | {
      readonly user?: undefined
      /** Absent if the session is invalid or was logged out. */
      readonly ended?: SessionEndReason
    }
  | ConsoleAccount

/** The time for a user to log in at the provider. */
export const SSO_LOGIN_TIMEOUT_MS = 600_000

interface RefusedLogin {
  readonly ok: false
  readonly why: string
}

/** `pending` is the sealed state of the login, which the browser keeps in a cookie. */
export type SsoStartResponse =
  | { readonly ok: true; readonly url: string; readonly pending: string }
  | RefusedLogin

export type SsoFinishResponse = (AcceptedLogin & { readonly returnTo: string }) | RefusedLogin

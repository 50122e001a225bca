/* The login messages from the console to cts-auth. */

import type { LoginMessage, PendingLoginPrompt, SessionEndReason } from './console-api.ts'

/** The browser's IP address, on each request that the console makes to cts-auth for a user. */
export const CLIENT_ADDRESS_HEADER = 'netq-client-address'

/** POST /v1/log-in on cts-auth: authenticates an account. For the console and administrators only. */
export interface LoginRequest {
  readonly user: string
  readonly password: string
}

/** POST /v1/log-in also takes the answer to a prompt, from the address that started the login. */
export interface LoginAnswerRequest {
  readonly conversation: string
  readonly answer: string
}

export type LoginResponse = { readonly messages?: readonly LoginMessage[] } & (
  | {
      readonly ok: true
      readonly user: string
      /** True if the user may make changes, as root and the group `netq` may. */
      readonly administers: boolean
      /** The token that the browser sends with every request. */
      readonly session: string
    }
  | {
      readonly ok: false
      readonly why: string
      /** Present if the login has not failed, but waits for an answer. */
      readonly prompt?: PendingLoginPrompt
    }
)

/** POST /v1/log-in/session on cts-auth looks up a session. POST /v1/log-in/end revokes it on all servers. */
export interface SessionRequest {
  readonly session: string
}

export type SessionLookupResponse =
  | {
      readonly user?: undefined
      /** Absent if the session is invalid or was logged out. */
      readonly ended?: SessionEndReason
    }
  | {
      readonly user: string
      /** True if an administrator logged in on this very server. */
      readonly administers: boolean
    }

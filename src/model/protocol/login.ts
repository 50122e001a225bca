/* The login messages from the console to cts-auth, and from cts-auth to netq-pam. */

/** The browser's IP address, on each request that the console makes to cts-auth for a user. */
export const CLIENT_ADDRESS_HEADER = 'netq-client-address'

/** POST /v1/log-in on cts-auth: authenticates a local account. For the console and administrators only. */
export interface LoginRequest {
  readonly user: string
  readonly password: string
}

export type LoginResponse =
  | {
      readonly ok: true
      readonly user: string
      /** True if the user may make changes, as root and the group `netq` may. */
      readonly administers: boolean
    }
  | { readonly ok: false; readonly why: string }

/** A LoginResponse with the session token, which the browser sends with every request. */
export type LoginSessionResponse =
  | (Extract<LoginResponse, { ok: true }> & { readonly session: string })
  | Extract<LoginResponse, { ok: false }>

/** Asks netq-pam for the current permissions of an account that is already logged in. */
export interface AccountLookupRequest {
  readonly account: string
}

export interface AccountLookupResponse {
  /** See LoginResponse. */
  readonly administers: boolean
}

/** POST /v1/log-in/session on cts-auth looks up a session. POST /v1/log-in/end revokes it on all servers. */
export interface SessionRequest {
  readonly session: string
}

/** Empty if the session is unknown, expired or revoked. */
export type SessionLookupResponse =
  | { readonly user?: undefined }
  | {
      readonly user: string
      /** True if an administrator logged in on this very server. */
      readonly administers: boolean
    }

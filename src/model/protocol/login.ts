/* What the console asks of cts-auth of those who log in, and cts-auth of netq-pam. */

/**
 * POST /v1/log-in on cts-auth: a log-in to the console with an account of this server. For the console, and
 * for administrators.
 */
export interface LoginRequest {
  readonly user: string
  readonly password: string
}

export type LoginResponse =
  | {
      readonly ok: true
      readonly user: string
      /** Whether the user may change anything, as root and the group `netq` may. */
      readonly administers: boolean
    }
  | { readonly ok: false; readonly why: string }

/** The same with the session that the log-in began: what the browser keeps, and shows each time. */
export type LoginSessionResponse =
  | (Extract<LoginResponse, { ok: true }> & { readonly session: string })
  | Extract<LoginResponse, { ok: false }>

/** What cts-auth asks netq-pam of who is logged in already: what the account may do now. */
export interface AccountRequest {
  readonly account: string
}

export interface AccountResponse {
  /** As in LogInAnswer. */
  readonly administers: boolean
}

/**
 * POST on cts-auth: /v1/log-in/session, whose session this is; /v1/log-in/end, after a log-out: it is
 * nobody's any more, on all servers of the cluster.
 */
export interface SessionRequest {
  readonly session: string
}

/** Empty: nobody's, or not any more. */
export type SessionLookupResponse =
  | { readonly user?: undefined }
  | {
      readonly user: string
      /** Whether the log-in was on this server, with an account that may change things. */
      readonly administers: boolean
    }

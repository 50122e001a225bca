/**
 * The web console's own API, in addition to the REST API. The browser bundle imports this file, so it may
 * import only types. Times are in epoch seconds, and null means unknown.
 */

import type { UserRole } from '../values/roles.ts'

/** The console serves HTTPS. The plain port, which NetQ uses, only redirects to it. */
export const CONSOLE_PORT = 9443
export const CONSOLE_PLAIN_PORT = 9000

/** The OpenAPI description that marks a timestamp field. The console shows such fields as ages. */
export const EPOCH_SECONDS_DESCRIPTION = 'seconds since the epoch'

/** Response of GET /console/session. */
export interface ConsoleSession {
  readonly user: string
  /** True if the role is `administrator`. */
  readonly administers: boolean
  /** What the user may do through this server. */
  readonly role: UserRole
  readonly server: string
  readonly version: string
  /** A line of text to show above every page. */
  readonly notice?: string
}

/** Response of GET /console/login, which needs no session: the ways to log in besides a password. */
export interface ConsoleLoginMethods {
  readonly sso: boolean
}

/** Request of POST /console/sso/start. The response is the `url` of the provider's login page. */
export interface SsoStartRequest {
  /** The console's origin, as the browser sees it. */
  readonly origin: string
  /** The page to show after the login. */
  readonly returnTo: string
}

/** The page to which the provider sends the browser. It posts its `query` to /console/sso/finish. */
export const SSO_CALLBACK_PATH = '/sso/callback'

/** Response of POST /console/sso/finish. */
export type SsoSession = ConsoleSession & Pick<SsoStartRequest, 'returnTo'>

/** A question of PAM after the password. */
export interface LoginPrompt {
  readonly text: string
  /** True if the answer may be shown while it is typed. */
  readonly echo: boolean
}

export interface PendingLoginPrompt extends LoginPrompt {
  /** POST /console/session takes this and `answer`, in place of `user` and `password`. */
  readonly conversation: string
}

/** A message of a PAM module for the user. */
export interface LoginMessage {
  readonly text: string
  readonly isError: boolean
}

/** The facts of an error of POST /console/session. A successful response may have `messages` too. */
export interface LoginDialog {
  readonly prompt?: PendingLoginPrompt
  readonly messages?: readonly LoginMessage[]
}

/** Why a session has ended other than by logout: the fact `ended` of the error `no-session`. */
export const SESSION_END_MESSAGES = {
  expired: 'Your session has expired. Log in again.',
  locked: 'Your session has ended because your account was locked, removed or denied access.',
  unverified: 'Your session has ended because the server could not check your account for too long.',
  unwatched: 'The server that verified your login can no longer confirm it. Log in again.',
  reconfigured: 'Your session has ended because the single sign-on setting was changed. Log in again.',
  displaced: 'Your session has ended because too many sessions were open. Log in again.',
} as const
export type SessionEndReason = keyof typeof SESSION_END_MESSAGES

/**
 * POST /console/command: the arguments after `netq`. Streams CommandOutputChunk lines, the exit status last.
 */
export interface ConsoleCommandRequest {
  readonly words: readonly string[]
}

/** A chunk of a command's stdout or stderr, or its exit status. */
export type CommandOutputChunk =
  | { readonly out: string }
  | { readonly err: string }
  | { readonly exit: number }

/**
 * Request of POST /console/action: an administrative command, without `yes`, `dry-run` or `json`. The
 * response streams one AdminActionEvent per line and ends with the result.
 */
export interface AdminActionRequest extends ConsoleCommandRequest {
  /** If true, only reports the plan, and fails if the command has none. If false, confirms the command. */
  readonly preview: boolean
}

/** A progress step or an error, with a code from the message catalogs. */
export interface AdminActionStep {
  readonly code: string
  readonly facts: Readonly<Record<string, unknown>>
  readonly sentence: string
}

export interface AdminActionResult {
  /** `previewed`: nothing was changed, and the action can be applied. `unknown`: it may have been applied. */
  readonly outcome: 'succeeded' | 'previewed' | 'failed' | 'unknown'
}

export type AdminActionEvent = { readonly step: AdminActionStep } | { readonly result: AdminActionResult }

/** Response of GET /console/completion?word=...&word=...: completions for the last word. */
export interface ConsoleCompletion {
  readonly candidates: readonly string[]
}

/** Response of GET /console/cluster: the cluster state as this server sees it. */
export interface ConsoleClusterStatus {
  /** The reporting server, and the time of the report. */
  readonly self: string
  readonly at: number
  /** True if HA is on. */
  readonly formed: boolean
  /** The result of `netq config ts check`. */
  readonly state: 'in order' | 'degraded' | 'no writes' | 'not known'
  readonly writesTaken: boolean | null
  readonly reasons: readonly string[]
  /** Those of the reasons that are about a channel that gets no pages. Absent if there are none. */
  readonly channelProblems?: readonly string[]
  readonly servers: readonly ConsoleServerStatus[]
  /** A short summary of the agents; null if the local store is unavailable. */
  readonly agents: string | null
  /** The names of the sites, with this cluster first. Absent unless another site is configured. */
  readonly sites?: readonly string[]
  /** The Sentinels that agree on the master, the total, and the quorum. Null if HA is off. */
  readonly sentinels: { readonly agree: number; readonly all: number; readonly needed: number } | null
}

export interface ConsoleServerStatus {
  readonly server: string
  readonly role: string
  readonly status: string
  /** 0 for healthy, 1 for transient, 2 if an operator must act. */
  readonly grade: 0 | 1 | 2 | null
  readonly since: number | null
  /** True if the process responds. */
  readonly redis: boolean | null
  readonly sentinel: boolean | null
  /** The number of Fresh agents that have reported to this server since it became the master. */
  readonly agents: number | null
  /** For a replica, the time since the master last heard from it. */
  readonly lagSeconds: number | null
  /** The total number of batches applied. The console derives a rate from successive values. */
  readonly applied: number | null
  readonly version: string | null
  /** Memory and disk usage in bytes. */
  readonly room: {
    readonly memoryUsed: number
    readonly memoryMax: number
    readonly diskFree: number
    readonly diskTotal: number
  } | null
}

/** Response of GET /console/changes: recent changes of master, newest first. */
export interface ConsoleMasterChanges {
  readonly changes: readonly {
    readonly time: number
    /** Empty if there was no previous master. */
    readonly from: string
    readonly to: string
    readonly why: string
    /** The duration of the write outage, if known. */
    readonly gapSeconds: number | null
    /** Batches that agents resent because they got no reply. Each was applied only once. */
    readonly resent: number
  }[]
}

/** The console serves the manual below this path. */
export const MANUAL_PATH = '/docs/'

export interface ActionField {
  readonly label: string
  /** Initial value. */
  readonly value?: string
  readonly hint?: string
  /** Suggested values; alternatively, `completeAfter` fetches the completions that follow these CLI words. */
  readonly suggestions?: readonly string[]
  readonly completeAfter?: readonly string[]
  readonly optional?: true
}

export type FieldValues = Readonly<Record<string, string>>

/** An administrative action: a `netq` command, and the form fields that supply its arguments. */
export interface AdminAction {
  /** In the imperative: `Switch over to 10.0.0.6`. */
  readonly title: string
  /** One or two sentences on the effect of the action. */
  readonly description?: string
  readonly fields?: Readonly<Record<string, ActionField>>
  /** Builds the command line, without `netq`. */
  toWords(values: FieldValues): readonly string[]
  /** A command that must succeed before that one runs. */
  readonly firstWords?: readonly string[]
  /** A recommended command that also runs before it, unless the user clears its checkbox. */
  readonly offer?: { readonly label: string; readonly words: readonly string[] }
  /** The command supports a preview, which the user must see before applying it. */
  readonly hasPreview?: true
  /** Styles the submit button as a warning. */
  readonly isDestructive?: true
}

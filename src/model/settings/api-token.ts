import type { NamedSnapshot } from './named-snapshot.ts'
import type { Suppression } from './suppression.ts'
import type { Validation } from './validation.ts'

/** The stored metadata of a REST API token. The token itself is never stored. */
export interface ApiToken {
  readonly name: string
  /** In epoch milliseconds, by the clock of the server that created it. */
  readonly created: number
  /** The user and server that created it: `alice on 10.0.0.5`. */
  readonly by: string
}

/** An edit to a named setting, sent to the master. `digest` is the SHA-256 of the token, in hex. */
export type TokenEdit =
  | { readonly do: 'add'; readonly digest: string; readonly token: ApiToken }
  | { readonly do: 'del'; readonly name: string }
  | { readonly do: 'add-moment'; readonly moment: NamedSnapshot }
  | { readonly do: 'del-moment'; readonly name: string }
  | { readonly do: 'add-suppression'; readonly suppression: Suppression }
  | { readonly do: 'del-suppression'; readonly name: string }
  | { readonly do: 'add-validation'; readonly validation: Validation }
  | { readonly do: 'del-validation'; readonly name: string }
  /** Sets an input of the checks (store/settings/checks.ts). An empty text deletes it. */
  | { readonly do: 'set-basis'; readonly name: string; readonly text: string }

/** TAKEN: the name already exists. UNKNOWN: the name does not exist. FULL: the limit is reached. */
export const TOKEN_OUTCOMES = ['OK', 'TAKEN', 'UNKNOWN', 'FULL'] as const
export type TokenOutcome = (typeof TOKEN_OUTCOMES)[number]

export const TOKEN_NAME_PATTERN = /^[A-Za-z0-9][\w.-]{0,63}$/

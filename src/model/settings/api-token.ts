import type { NamedSnapshot } from './named-snapshot.ts'
import type { Suppression } from './suppression.ts'
import type { Validation } from './validation.ts'

/** A token with which programs ask over the REST API, as the store keeps it; its text is kept nowhere. */
export interface ApiToken {
  readonly name: string
  /** Milliseconds since the epoch, by the clock of the server where it was made. */
  readonly created: number
  /** By whom, and on which server: `alice on 10.0.0.5`. */
  readonly by: string
}

/** What the master is asked to keep under a name; `digest` is the SHA-256 of the token, in hex. */
export type TokenEdit =
  | { readonly do: 'add'; readonly digest: string; readonly token: ApiToken }
  | { readonly do: 'del'; readonly name: string }
  | { readonly do: 'add-moment'; readonly moment: NamedSnapshot }
  | { readonly do: 'del-moment'; readonly name: string }
  | { readonly do: 'add-suppression'; readonly suppression: Suppression }
  | { readonly do: 'del-suppression'; readonly name: string }
  | { readonly do: 'add-validation'; readonly validation: Validation }
  | { readonly do: 'del-validation'; readonly name: string }
  /** What checks judge by (store/settings/checks.ts); '' for nothing. */
  | { readonly do: 'set-basis'; readonly name: string; readonly text: string }

/** TAKEN: there is one of this name; UNKNOWN: there is none; FULL: there are too many. */
export const TOKEN_OUTCOMES = ['OK', 'TAKEN', 'UNKNOWN', 'FULL'] as const
export type TokenOutcome = (typeof TOKEN_OUTCOMES)[number]

export const TOKEN_NAME_PATTERN = /^[A-Za-z0-9][\w.-]{0,63}$/

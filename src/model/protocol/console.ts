/**
 * What the console's pages are told besides the answers of the REST API. The pages take these types, so that
 * nothing is imported here. Points in time are seconds since the epoch; null: not known.
 */

/** The console is HTTPS on this port; the page's, where plain HTTP is led there. */
export const CONSOLE_PORT = 9443
export const CONSOLE_PLAIN_PORT = 9000

/** How the REST API describes a field that is a point in time: the pages show its age. */
export const EPOCH_SECONDS_DESCRIPTION = 'seconds since the epoch'

/** GET /console/session: who is logged in, and to what. */
export interface ConsoleSession {
  readonly user: string
  /** Whether the user may change anything by this server. */
  readonly administers: boolean
  readonly server: string
  readonly version: string
}

/**
 * POST /console/command: what was typed after `netq`. The answer comes as a ConsoleSaid a line, as it is
 * made; the last has the exit status.
 */
export interface ConsoleCommand {
  readonly words: readonly string[]
}

/** What a command has written on its standard output or its standard error, or how it has ended. */
export type ConsoleOutput = { readonly out: string } | { readonly err: string } | { readonly exit: number }

/** GET /console/completion?word=...&word=...: what the last of the words may become. */
export interface ConsoleCompletion {
  readonly candidates: readonly string[]
}

/** GET /console/cluster: how the servers are now, as the one that is asked sees them. */
export interface ConsoleCluster {
  /** Who says so, and when. */
  readonly self: string
  readonly at: number
  /** Whether HA is on. */
  readonly formed: boolean
  /** `netq config ts check`. */
  readonly state: 'in order' | 'degraded' | 'no writes' | 'not known'
  readonly writesTaken: boolean | null
  readonly reasons: readonly string[]
  readonly servers: readonly ConsoleServer[]
  /** In a few words; null: the store here does not answer. */
  readonly agents: string | null
  /** How many Sentinels name the same master, of how many, and how many have to; null: HA is off. */
  readonly sentinels: { readonly agree: number; readonly all: number; readonly needed: number } | null
}

export interface ConsoleServer {
  readonly server: string
  readonly role: string
  readonly status: string
  /** 0: as it should be; 1: on its way; 2: a person is needed; null: nothing is known. */
  readonly grade: 0 | 1 | 2 | null
  readonly since: number | null
  /** Whether its Redis and its Sentinel answer. */
  readonly redis: boolean | null
  readonly sentinel: boolean | null
  /** Fresh agents that it has heard since it is the master; all report to that one. */
  readonly agents: number | null
  /** Of a replica: how long ago the master heard it, in seconds. */
  readonly lagSeconds: number | null
  /** Batches of changes that its store has taken so far: of two answers follows how many a second. */
  readonly applied: number | null
  readonly version: string | null
  /** In bytes. */
  readonly room: {
    readonly memoryUsed: number
    readonly memoryMax: number
    readonly diskFree: number
    readonly diskTotal: number
  } | null
}

/** GET /console/changes: the last changes of master, the newest first. */
export interface ConsoleMasterChanges {
  readonly changes: readonly {
    readonly time: number
    /** Empty: there was none. */
    readonly from: string
    readonly to: string
    readonly why: string
    /** How long no write was taken, where that is known. */
    readonly gapSeconds: number | null
    /** Batches of changes that agents sent again, as they had seen no answer: each was applied once. */
    readonly resent: number
  }[]
}

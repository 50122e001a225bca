/**
 * The HTTP API between the local daemons and their clients, on unix sockets. netqd serves queries from the
 * local Redis; cts-auth shows and changes the server's configuration.
 * A response is `text/plain` (displayed verbatim) or `application/json`. An error has a status of 400 or
 * above and a problem document (protocol/messages/problem.ts, errors.ts). Long operations stream one line per
 * step and end with a hidden line, `\u0000exit N`, that carries the exit status.
 */

import type { SchemaOutput } from '../values/schemas.ts'
import type { clusterViewSchema } from './cluster-view-schema.ts'

/** The HTTPS port on which a server's netqd accepts the same queries from nodes as on its socket. */
export const QUERY_HTTPS_PORT = 9002
/** The port for load balancers, health probes and Prometheus, on every telemetry server. */
export const HEALTH_PORT = 9003

/** The length limit of a query argument. Real names, patterns, addresses and times are shorter. */
export const MAX_ARGUMENT_CHARS = 1000

/** The size limit of a file with certificates or private keys. */
export const MAX_KEY_FILE_BYTES = 64_000

/** POST /v1/show on netqd: one query, such as `netq [<hostname>] show ...`. */
export interface QueryRequest {
  /** The query name (see protocol/query/specs.ts). */
  readonly question: string
  /** A hostname, glob or label selector. Absent means all hosts. */
  readonly hostname?: string
  readonly args: Readonly<Record<string, string | true>>
  /** Requests compact JSON on one line, for clients that are programs. */
  readonly inOneLine?: true
  /** Requests one page of a table's rows. */
  readonly page?: { readonly limit: number; readonly cursor?: string }
  /**
   * The sites to ask: `all`, or names separated by commas. Send it with `toWireRequest`
   * (sites/site-query.ts).
   */
  readonly site?: string
  /** Set by a server that merges the results of sites. The response then has NOTE_CODES_HEADER. */
  readonly forSite?: true
  /**
   * With `forSite`: requests JSON with the headers and cells (query/core/blocks.ts) in place of text. A
   * server of 0.5.0 neither sends nor reads this key.
   */
  readonly asBlocks?: true
}

/** In REST requests to netqd's socket, the console puts this before the name of a non-administrator. */
export const READ_ONLY_USER_PREFIX = 'read-only:'

export const MAX_PAGE_ROWS = 10_000

/**
 * Names for completion, grouped by type. The types
 * are servers and backups; and integrations (all, and per type), filters and silences.
 */
export type CompletionNames = Readonly<Record<string, readonly string[]>>

/**
 * With `json`, a streaming response has one `{code, facts, sentence}` line per step
 * (protocol/messages/progress.ts) and ends with `{exit}`.
 */
export interface JsonFlagRequest {
  readonly json?: boolean
}

/** A blueprint or an intent file, which cts-auth validates. */
export interface UploadFileRequest extends JsonFlagRequest {
  /** The file name, for error messages. */
  readonly file?: string
  readonly text: string
}

/** The contents of the agent's status file, `run/netq/netq-agent.json`. Times are in epoch milliseconds. */
export interface AgentStatusFile {
  readonly pid: number
  readonly updated: number
  /** `refused`: the master responded but rejected the agent's data. */
  readonly state: 'connected' | 'searching' | 'refused'
  readonly master?: string
  /** The time when the agent entered this state. */
  readonly since: number
  /** A description of the state for operators. */
  readonly sentence: string
  /** The servers in use: the list from the cluster, or else the configured one. */
  readonly servers: readonly string[]
  /** The servers configured at startup. */
  readonly configured: readonly string[]
  /** The time of the master's last reply. Absent if there is no master. */
  readonly heard?: number
  /** The result and time of the latest probe of each other server, by address. */
  readonly tried: Readonly<Record<string, { readonly why: string; readonly at: number }>>
  /** True while the agent waits for approval. Operators identify it by `fingerprint`. */
  readonly asks?: boolean
  readonly fingerprint?: string
  /** True if the agent reports to a cluster, not a standalone server. */
  readonly inCluster: boolean
  /** Batches that no master has acknowledged. Acknowledged ones also stay in the spool for a while. */
  readonly waitingBatches: number
  readonly spooledBatches: number
  readonly spooledBytes: number
  /** True if the agent collects interface statistics. */
  readonly stats?: boolean
  /** The error that prevents the spool from writing to disk. */
  readonly spoolProblem?: string
}

/** Sent in place of an exit status at the end of a plan that the operator must confirm with `yes`. */
export const EXIT_NEEDS_CONFIRMATION = 10

/** Response headers for warnings (URI-encoded) and for a nonzero exit status. */
export const WARNING_HEADER = 'x-netq-note'
export const EXIT_STATUS_HEADER = 'x-netq-exit'
/** The code of each line of WARNING_HEADER, separated by commas. */
export const NOTE_CODES_HEADER = 'x-netq-note-codes'

/** Starts the last line of a streamed response. The CLI reads the exit status from it and hides it. */
export const EXIT_LINE_PREFIX = '\u0000exit '

/** The cluster state that cts-auth provides to the other local daemons. */
export type ClusterView = SchemaOutput<typeof clusterViewSchema>

/** The body of `netq add|del notifier ...`. */
export type NotifierConfigEdit =
  | {
      readonly do: 'add-integration'
      readonly type: string
      readonly name: string
      readonly keys: Readonly<Record<string, string | number | boolean | readonly string[]>>
    }
  | {
      readonly do: 'add-filter'
      readonly name: string
      readonly before?: string
      readonly after?: string
      readonly rule?: readonly [key: string, value: string]
      readonly output?: string
    }
  | {
      readonly do: 'add-silence'
      readonly rule: readonly [key: string, value: string]
      /** The end time in epoch milliseconds, or else the duration. */
      readonly until?: number
      readonly forMs?: number
    }
  /** A remote syslog server, as in netq.yml: `udp://10.0.0.9:514`. */
  | { readonly do: 'set-syslog'; readonly server: string }
  | { readonly do: 'del-syslog' }
  | { readonly do: 'set-console-url'; readonly url: string }
  | { readonly do: 'del-console-url' }
  | { readonly do: 'set-loglevel'; readonly level: string }
  | { readonly do: 'del-loglevel' }
  | { readonly do: 'del'; readonly what: string; readonly name: string }

/**
 * What the daemons and their clients say to each other: HTTP, on a unix socket below the server's root.
 * netqd answers `show` from the local Redis; cts-auth answers and changes the configuration of its server.
 *
 * Every answer is either `text/plain` (shown as it is) or `application/json`; a refusal is a status >= 400
 * whose body is a problem document with one clear sentence and a code (model/messages/problem.ts, errors.ts). Long
 * operations stream their text, a line a step, and end with a line `\u0000exit N` (never shown) that carries
 * the exit status of the command.
 */

import type { WriteGap } from '../../text/format/write-gap.ts'
import type { BackupStatus } from '../cluster/report.ts'
import type { ServerStatus } from '../messages/server-status.ts'

/** Where a telemetry server's netqd answers the nodes: HTTPS, the same questions as on its socket. */
export const SHOW_PORT = 9002
/** Where load balancers, probes and Prometheus ask, on every telemetry server. */
export const HEALTH_PORT = 9003

/** The longest word of a question, in letters: names, patterns, addresses and times are shorter. */
export const MAX_ARGUMENT_CHARS = 1000

/** POST /v1/show on netqd: one question, as `netq [<hostname>] show ...` asks it. */
export interface ShowRequest {
  /** Its name (specs.ts). */
  readonly question: string
  /** A host name or a glob over host names; absent: every host. */
  readonly hostname?: string
  readonly args: Readonly<Record<string, string | true>>
  /** A program reads the answer, and nobody has typed the question: its JSON is in one line. */
  readonly inOneLine?: true
}

/**
 * POST /v1/names and /v1/notifier/names on cts-auth, with `{}`: the names that it knows, by what they are of:
 * servers and backups; integrations, those of each type, filter and silence.
 */
export type CompletionNames = Readonly<Record<string, readonly string[]>>

/** POST /v1/servers on cts-auth: `netq config ts add server`. Streams. */
export interface AddServersRequest extends JsonRequest {
  /** As typed; cts-auth validates. */
  readonly addresses: readonly string[]
  /** Only say what would be done. */
  readonly dryRun?: boolean
}

/** POST /v1/servers/trust on cts-auth: `netq config ts trust server <ip> fingerprint <text>`. Streams. */
export interface TrustRequest extends JsonRequest {
  readonly server: string
  /** The first pairs of it at least (fingerprint.ts). */
  readonly fingerprint: string
}

/**
 * POST /v1/decommission on cts-auth: `netq decommission <hostname> [yes]`. Streams; without `yes` it only
 * says what it would do.
 */
export interface DecommissionRequest extends ConfirmRequest {
  /** A name, or a glob over names. */
  readonly hostname: string
}

/**
 * POST /v1/enrolment/accept on cts-auth: `netq config ts accept agent <hostname> [fingerprint <f>]
 * [yes]`. Streams; without `yes` it only says what it would do.
 */
export interface AcceptAgentRequest extends ConfirmRequest {
  /** A name, or a glob over names. */
  readonly hostname?: string
  /** Of the agent's secret (text/net/agent-fingerprint.ts). */
  readonly fingerprint?: string
}

/**
 * POST /v1/servers/delete (`netq config ts del server`) and /v1/reset (`netq config ts reset-cluster`) on
 * cts-auth. Without `yes` they only say what they would do. They stream.
 */
export interface ConfirmRequest extends JsonRequest {
  readonly yes?: boolean
}

/**
 * POST /v1/history (`netq config ts show history`), /v1/check (`netq config ts check`), /v1/servers/config
 * (`... show server config`), /v1/cancel and /v1/step-down on cts-auth. What streams answers, asked for JSON,
 * with a line `{code, facts, sentence}` for each step (model/messages/progress.ts), and `{exit}` as the last.
 */
export interface JsonRequest {
  readonly json?: boolean
}

/** POST /v1/suppressions/add on cts-auth: `netq config ts add suppression`. cts-auth validates. */
export interface SuppressionRequest extends JsonRequest {
  readonly name: string
  readonly check: string
  readonly tests?: string
  readonly hostname?: string
  readonly about?: string
  /** For how long from now, in ms; absent: until what fails has changed. */
  readonly forMs?: number
}

/** POST /v1/blueprint/add on cts-auth: `netq config ts add blueprint`. cts-auth validates. */
export interface BlueprintRequest extends JsonRequest {
  /** Where it was read, for its mistakes. */
  readonly file?: string
  readonly text: string
}

/** POST /v1/validations/add on cts-auth: `netq config ts add validation`. cts-auth validates. */
export interface ValidationRequest extends JsonRequest {
  readonly name: string
  readonly check: string
  /** In ms. */
  readonly every: number
  /** What else the check is asked. */
  readonly args?: Readonly<Record<string, string | true>>
}

/**
 * POST /v1/restore on cts-auth: `netq config ts restore <file> [yes]`. Streams; without `yes` it only says
 * what it would do.
 */
export interface RestoreRequest extends JsonRequest {
  /** A path, or the name of a backup that `show backups` lists. */
  readonly file: string
  readonly yes?: boolean
}

/** POST /v1/servers/show on cts-auth: `netq config ts show server [<ip>] [json]`. */
export interface ShowServersRequest {
  readonly address?: string
  readonly json?: boolean
}

/**
 * What the running agent says of itself in `run/netq/netq-agent.json`. Times are milliseconds since the
 * epoch.
 */
export interface AgentStatus {
  readonly pid: number
  readonly updated: number
  /** `refused`: the master answered, and did not take what it was sent. */
  readonly state: 'connected' | 'searching' | 'refused'
  readonly master?: string
  /** Whether it speaks with the master over TLS, and knows it by its certificate. */
  readonly secure?: boolean
  /** Since when it has been in this state. */
  readonly since: number
  /** What it is doing, and why, for an operator. */
  readonly sentence: string
  /** The servers that it uses: those that the cluster named, or else those that it was started with. */
  readonly servers: readonly string[]
  /** Those that it was started with; absent: it was started before an upgrade. */
  readonly configured?: readonly string[]
  /** When the master answered last; absent if there is none. */
  readonly heard?: number
  /** What was learned of the other servers, by address: one sentence, and when they were asked. */
  readonly tried: Readonly<Record<string, { readonly why: string; readonly at: number }>>
  /** Whether it is refused until an operator lets it in, and by what the operator knows it. */
  readonly asks?: boolean
  readonly fingerprint?: string
  /** Whether it reports to a cluster of several servers, and not to a single one. */
  readonly inCluster: boolean
  /** Batches in the spool that no master has acknowledged; the others are kept for a while. */
  readonly waitingBatches: number
  readonly spooledBatches: number
  readonly spooledBytes: number
  /** Whether it samples the counters of the interfaces. */
  readonly stats?: boolean
  /** Why the spool does not keep them on its disk. */
  readonly spoolProblem?: string
}

/** Instead of an exit status (exit.ts), at the end of a plan that an operator has to confirm with `yes`. */
export const EXIT_NEEDS_CONFIRMATION = 10

/**
 * Headers of an answer: what the operator should know besides (URI-encoded), and an exit status (exit.ts)
 * other than 0.
 */
export const WARNING_HEADER = 'x-netq-note'
export const EXIT_HEADER = 'x-netq-exit'

/** The line that ends a streamed answer; the CLI takes its exit status from it and does not show it. */
export const EXIT_LINE_PREFIX = '\u0000exit '

/** What cts-auth knows of the cluster, for the other daemons of its server. */
export interface ClusterView {
  /** This server's address. */
  readonly self: string
  /** Whether this server belongs to a cluster of several. */
  readonly formed: boolean
  readonly servers: readonly {
    readonly server: string
    readonly role: string
    readonly status: ServerStatus
    /** See ServerReport. */
    readonly notifierSilentSeconds?: number
    /** Bytes; absent while the server does not answer. */
    readonly room?: {
      readonly memoryUsed: number
      readonly memoryMax: number
      readonly diskFree: number
      readonly diskTotal: number
    }
    /** What its clock said, ms since the epoch; all were asked at the same time. */
    readonly clock?: number
    /** Until when its certificate is valid, ms since the epoch. */
    readonly certificateEnd?: number
    readonly backups?: BackupStatus
    /** The addresses that it holds back, as they send too much. */
    readonly held?: readonly string[]
  }[]
  /**
   * The newest change of master, its time in milliseconds since the epoch, and its write gap, if that is
   * known.
   */
  readonly lastChange?: Partial<WriteGap> & {
    readonly time: number
    readonly to: string
    readonly why: string
  }
}

/** POST /v1/notifier/edit on cts-auth: `netq config ts add|del notifier ...`. */
export type NotifierEdit =
  | {
      readonly do: 'add-integration'
      readonly type: string
      readonly name: string
      readonly keys: Readonly<Record<string, string | number | readonly string[]>>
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
      /** Until when, ms since the epoch; or for how long from now, in ms. */
      readonly until?: number
      readonly forMs?: number
    }
  /** Another machine's syslog, as netq.yml has it: `udp://10.0.0.9:514`. */
  | { readonly do: 'set-syslog'; readonly server: string }
  | { readonly do: 'del-syslog' }
  | { readonly do: 'set-loglevel'; readonly level: string }
  | { readonly do: 'del-loglevel' }
  | { readonly do: 'del'; readonly what: string; readonly name: string }

/** POST /v1/notifier/test on cts-auth: one notification to this integration. */
export interface NotifierTestRequest {
  readonly integration: string
}

/** POST /v1/notifier/explain on cts-auth: what would become of such an event. */
export interface NotifierExplainRequest {
  readonly event: Readonly<Partial<Record<'hostname' | 'type' | 'severity' | 'message', string>>>
}

/** POST /v1/notifier/service on cts-auth: `netq config ts (start|stop|status|restart) notifier`. */
export interface NotifierServiceRequest {
  readonly do: 'start' | 'stop' | 'status' | 'restart'
}

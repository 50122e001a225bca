import type { Row, StoredRow } from '../tables/core/table.ts'
import type { UnseenSubjects } from './agent/missing-tools.ts'
import type { Alert, AlertingStatus } from './alerts/alert.ts'
import type { DeliveryRecord } from './alerts/notifications.ts'
import type { ValidationStatus } from './alerts/validation-result.ts'
import type { BaselineRows } from './checks/baseline.ts'
import type { ChangeLoss, ReportedLoss } from './core/lost-changes.ts'
import type { TableGap } from './given-up-tables.ts'
import type { DeferredNewHostStats, QuotaViolation } from './messages/quota-reasons.ts'
import type { Silence } from './notifier/silence.ts'
import type { PollStatus } from './poller/poll-status.ts'

/** The stored state of one agent. Times are in epoch milliseconds. */
export interface AgentRecord {
  readonly hostname: string
  /** Its hostname before the last rename, by which neighbors and the blueprint may still know it. */
  readonly formerName?: string
  /** Set for a host that joined without a token. It has no fingerprint while no agent has its name. */
  readonly unaccepted?: { readonly fingerprint: string | null }
  /** The sequence number of the last applied batch. */
  readonly mark: number
  /** The time of the agent's last contact, by the master's clock. */
  readonly seen: number
  /** The master's heartbeat count at that time. */
  readonly heardAt?: number
  /** Set if the record comes from a backup, and the node has given no sign of life since the restore. */
  readonly isRestored?: true
  /** When the agent was last refused as too old, by the master's clock. Undefined once it is accepted. */
  readonly outdatedAt?: number
  /** The master's clock minus the agent's at the last heartbeat, in milliseconds. */
  readonly skew: number
  /** The start of the agent's last full sync, by the master's clock ("Reinitialize Time"). */
  readonly initialized: number
  /** The contents of the agent's last heartbeat. */
  readonly info: AgentReportedInfo
  /** Set for a device that is assigned to a poller, until its first heartbeat brings `info.device`. */
  readonly isAwaitingPoll?: true
  /** The Redis memory used by the host's rows, as last measured. */
  readonly bytes?: number
  /** The limit that the host reached most recently. */
  readonly limited?: QuotaViolation
  /** The latest losses of batches, oldest first. Undefined if there were none, and in history. */
  readonly losses?: readonly ReportedLoss[]
  /** The tables that are given up, and the last gap of each that was. Undefined if none, and in history. */
  readonly tableGaps?: readonly TableGap[]
  /** The node's labels: those set on the servers over those from its netq.yml. Undefined if it has none. */
  readonly labels?: Readonly<Record<string, string>>
}

export interface AgentReportedInfo {
  readonly version: string
  /** See core/version.ts. Undefined before the first heartbeat, and in history from before 0.2.0. */
  readonly protocol?: number
  /** Tells the store that the agent sends a table again after giving it up. Readers do not see it. */
  readonly canGiveUp?: true
  /** The node's boot time and the agent's start time, in epoch milliseconds by the agent's clock. */
  readonly systemStart: number
  readonly agentStart: number
  /** True if the kernel reports the clock as synchronized; undefined if it cannot tell. */
  readonly ntpSync?: boolean
  /** Spooled data, including what is acknowledged but not yet confirmed on the servers' disks. */
  readonly spooledBatches: number
  readonly spooledBytes: number
  /** The batches that the store has not acknowledged. Undefined in history. */
  readonly unacknowledgedBatches?: number
  /** The running replicas that it cannot connect to, if any. */
  readonly unreachableServers?: readonly string[]
  /** True if the agent collects interface statistics. */
  readonly stats?: boolean
  /** The heartbeat interval, clamped by the store. */
  readonly heartbeatMs: number
  /** The tables that the agent cannot collect, by name. */
  readonly unreadable?: Readonly<Record<string, CollectionFailure>>
  /** What the tables lack because an optional program is missing, if anything. */
  readonly unseen?: UnseenSubjects
  /** The number of rows omitted from each table that exceeds the agent's row limit. */
  readonly leftOut?: Readonly<Record<string, number>>
  /** The number of configuration files and YAML tags that an agent of 0.5.0 ignored at its start. */
  readonly configWarnings?: number
  /** The labels in the node's netq.yml, if any. */
  readonly labels?: Readonly<Record<string, string>>
  /** Present if the node has no agent, and a poller reads it. */
  readonly device?: PollStatus
  /** The names of the tables that the node's agent or poller does not read. They are unknown, not empty. */
  readonly notProvided?: readonly string[]
}

/** A table that an agent cannot collect, so its rows are stale. Times are epoch ms by the agent's clock. */
export interface CollectionFailure {
  /** The start of the first consecutive failed poll, or the agent's start if no poll has succeeded. */
  readonly since: number
  /** The start of the last successful poll. Undefined if there has been none since the agent started. */
  readonly read?: number
  /** The error message, without a final period. It is untrusted and must be sanitized before display. */
  readonly why: string
  /** In a history query: the agent may have collected the table, but its rows have been pruned. */
  readonly forgotten?: true
}

/** Indicates how current the local store is. */
export interface StoreHealth {
  /** The time of the latest master heartbeat replicated here, in epoch milliseconds by the master's clock. */
  readonly markerTime: number
  /** The time when writes last resumed, in epoch ms. Earlier silence does not count toward Rotten. */
  readonly writableSince: number
  /** The number of master heartbeats so far, one per second. */
  readonly marks?: number
  /** True if the local Redis is the master, and therefore writes the heartbeats itself. */
  readonly isMaster?: boolean
  /** True if probes are off. Undefined in a history query. */
  readonly areProbesOff?: boolean
  /** True if flow learning is off. Undefined in a history query. */
  readonly isFlowLearningOff?: boolean
  /** Set while the store holds a restore drill. */
  readonly isDrill?: true | undefined
  readonly late?: DeferredNewHostStats
  /** In a history query: the requested time in epoch milliseconds, and the gap and losses that contain it. */
  readonly past?: {
    readonly at: number
    readonly server: string
    readonly gap?: HistoryGap
    readonly losses?: readonly ChangeLoss[]
  }
}

/** A time range for which a server has no history, in epoch milliseconds. */
export interface HistoryGap {
  readonly from: number
  readonly until: number
  /** The cause, as a lowercase clause. */
  readonly why: string
}

/** Reports omitted data: `no-row` for each invalid row, `no-room` for a host that exceeds the size limit. */
export type MissingRowsCallback = (hostname: string, reason: 'no-row' | 'no-room') => void

/** Some rows of one table of one host, in no particular order. Never empty. */
export interface RowPage {
  readonly hostname: string
  readonly table: string
  readonly rows: readonly StoredRow[]
  /** The stored key of each row. */
  readonly keys: readonly string[]
}

/** Rows of one host whose keys differ only in the indexed field, and whose values there are of one kind. */
export interface RowGroup {
  /** The key fields of a row that is or was in the group. */
  readonly sample: Row
  readonly count: number
}

export interface ScanOptions {
  /** Selects rows by key. Other rows are not parsed, and usually not even fetched. */
  readonly isWanted?: ((key: string, table: string, hostname: string) => boolean) | undefined
  /** Set if `isWanted` must see only the keys of existing rows. In history, it then saves no memory. */
  readonly countsKeys?: true
  /** Selects rows by their JSON text. Other rows are not parsed. */
  readonly isWantedText?: ((json: string, table: string) => boolean) | undefined
  /**
   * In a scan of one indexed table: the canonical values of interest. A reader with an index omits the valid
   * rows that have other canonical values. The caller must still filter.
   */
  readonly lookup?: readonly string[] | undefined
  /** In a scan of one indexed table: lets a reader with an index report rows in groups and not yield them. */
  readonly onGroup?: (hostname: string, group: RowGroup) => void
  /** Lets the reader leave `RowPage.keys` blank, which takes a third off the time of a full scan. */
  readonly ignoresKeys?: true
  /** Called with `no-row` for each selected row that is invalid. */
  readonly onMissing?: MissingRowsCallback | undefined
}

export interface AlertOverview {
  /** The open and the recently resolved alerts, oldest first. */
  readonly alerts: readonly Alert[]
  /** Undefined in a history query. */
  readonly live?: { readonly status: AlertingStatus | undefined }
}

/** Read access to the network state, for queries. Methods reject if the store is unavailable. */
export interface StoreReader {
  /** Returns the agents whose hostnames match, or all agents. */
  agents(matches?: (hostname: string) => boolean): Promise<AgentRecord[]>
  /** Returns the agents that are waiting for approval, sorted by hostname. */
  asking(matches?: (hostname: string) => boolean): Promise<readonly PendingAgent[]>
  /**
   * Returns the rows of each table. All tables share one size limit.
   * @param isWanted filters by row key; other rows are not parsed and do not count toward the limit
   */
  rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ): Promise<StoredRow[][]>
  /**
   * Yields all rows in pages, with no size limit and in bounded memory: host by host and, within a host,
   * table by table, both in the given order. A row that exists throughout the scan appears exactly once.
   */
  scan(tables: readonly string[], hostnames: readonly string[], options?: ScanOptions): AsyncIterable<RowPage>
  health(): Promise<StoreHealth>
  /** Returns up to 1,000 delivery records, newest first. */
  notifications(): Promise<DeliveryRecord[]>
  /** Some may have ended. The history has none. */
  silences(): Promise<readonly Silence[]>
  /** Returns the time of the newest statistics entry in epoch milliseconds, or undefined if there is none. */
  statsEnd(): Promise<number | undefined>
  /** Returns the validations with their latest results. */
  validations(): Promise<readonly ValidationStatus[]>
  alerts(): Promise<AlertOverview>
  /** Returns one state of the baseline; `known` itself if that is still current. */
  baseline(known?: BaselineRows): Promise<BaselineRows>
}

/** Why a table is unreadable until its first poll. */
export const NOT_COLLECTED_YET = 'not collected yet since the agent started'

/** An agent's first heartbeats list every table, so they have room only for the start of that reason. */
export const isNotCollectedYet = (why: string): boolean =>
  why === NOT_COLLECTED_YET || (/.\.{3}$/.test(why) && NOT_COLLECTED_YET.startsWith(why.slice(0, -3)))

/** An agent that awaits approval to use a hostname. Times are in epoch ms by the master's clock. */
export interface PendingAgent {
  readonly hostname: string
  readonly since: number
  /** The time of its last attempt. It retries every 10 s. */
  readonly asked: number
  /** The SHA-1 of its secret. */
  readonly digest: string
  /** Its self-reported address, if it sent one. */
  readonly address?: string
}

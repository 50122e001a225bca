import type { StoredRow } from '../../tables/core/table.ts'
import type { DeliveryRecord } from '../events/notifications.ts'
import type { DeferredHellos, QuotaViolation } from '../messages/quota-reasons.ts'
import type { PendingAgent } from '../settings/enrollment.ts'
import type { ValidationStatus } from '../settings/validation.ts'

/** What the store knows of one agent. Times are milliseconds since the epoch. */
export interface AgentRecord {
  readonly hostname: string
  /** The mark: number of the last batch applied. */
  readonly mark: number
  /** When the master last heard of this agent, by the master's clock. */
  readonly seen: number
  /** How many marks the master had made by then. */
  readonly heardAt?: number
  /** The master's clock less the agent's, at the last heartbeat, in milliseconds. */
  readonly skew: number
  /** When this agent's last full reading began, by the master's clock ("Reinitialize Time"). */
  readonly initialized: number
  /** What the agent said of itself with its last heartbeat. */
  readonly info: AgentInfo
  /** What its rows took in the memory of Redis when they were measured last, in bytes. */
  readonly bytes?: number
  /** The limit that it reached last. */
  readonly limited?: QuotaViolation
}

export interface AgentInfo {
  readonly version: string
  /** See model/protocol/version.ts. Undefined before the first heartbeat, and in history recorded before release 0.2.0. */
  readonly protocol?: number
  /** When the node was booted and when the agent was started, by the agent's clock, ms since the epoch. */
  readonly systemStart: number
  readonly agentStart: number
  /** Whether the kernel says that the node's clock is synchronised; undefined if it cannot tell. */
  readonly ntpSync?: boolean
  /** Batches and bytes in the spool that no two servers have yet. */
  readonly spooledBatches: number
  readonly spooledBytes: number
  /** Whether it samples the counters of its interfaces; undefined if it is of a version that does not say. */
  readonly stats?: boolean
  /**
   * How often it says this, in milliseconds, as the store has bounded it; 30 s if it is of a version that
   * does not say.
   */
  readonly heartbeatMs: number
  /** The tables that it cannot read, by name; undefined if it is of a version that does not say. */
  readonly unreadable?: Readonly<Record<string, CollectionFailure>>
  /** How many rows of a table it does not collect, by name, where there are more than it takes. */
  readonly leftOut?: Readonly<Record<string, number>>
}

/**
 * A table that an agent cannot read: its rows in the store are from before. Times are by the agent's clock,
 * ms since the epoch.
 */
export interface CollectionFailure {
  /**
   * When the first of the readings in a row that failed began; of a table that was never read, when the agent
   * started.
   */
  readonly since: number
  /** When the last reading that succeeded began; undefined: none has since the agent was started. */
  readonly read?: number
  /** In one sentence without a full stop. It may come from anybody: not yet fit for a terminal. */
  readonly why: string
  /** Of a moment of the past: the agent may have read it, and no row of it is kept. */
  readonly forgotten?: true
}

/** How much the local store is to be believed, as of now. */
export interface StoreHealth {
  /**
   * The master's last sign of life that reached this server: it wrote this at `markerTime` (its clock, ms).
   */
  readonly markerTime: number
  /**
   * Since when, without interruption, the cluster has been able to take writes (ms); rotten is judged from
   * here.
   */
  readonly writableSince: number
  /** How many marks the master has made, one a second. */
  readonly marks?: number
  /** Whether this server's Redis says that it is the master: then no sign of life comes from another one. */
  readonly isMaster?: boolean
  /** Hosts that were told to come later. */
  readonly late?: DeferredHellos
  /**
   * Of a moment of the past: of which, ms since the epoch, and the while in which it lies, if that is unknown
   * here.
   */
  readonly past?: { readonly at: number; readonly server: string; readonly gap?: HistoryGap }
}

/** A while of which a server knows nothing. Milliseconds since the epoch. */
export interface HistoryGap {
  readonly from: number
  readonly until: number
  /** Completes `..., as ...`. */
  readonly why: string
}

/**
 * Told of what an answer lacks: of each text that a host sent as a row and that is none, and of hosts that
 * have more rows than there is room for.
 */
export type MissingRowsCallback = (hostname: string, reason: 'no-row' | 'no-room') => void

/** Reading from the local Redis, as netqd does it. Rejects with one clear sentence if it does not answer. */
export interface StoreReader {
  /** Those whose names fit; all without `fits`. */
  agents(matches?: (hostname: string) => boolean): Promise<AgentRecord[]>
  /** The agents that ask for names which they may not have, by name. */
  asking(matches?: (hostname: string) => boolean): Promise<readonly PendingAgent[]>
  /**
   * The rows of each of these tables: what there is room for is shared by all.
   * @param isWanted only rows with such keys (`keyOf`): the others are not looked at, and take no room
   */
  rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ): Promise<StoredRow[][]>
  health(): Promise<StoreHealth>
  /** What the notifier sent, the newest first; 1000 records at most. */
  notifications(): Promise<DeliveryRecord[]>
  /**
   * When the newest entry of the stream of statistics was written, ms since the epoch; undefined if there is
   * none.
   */
  statsEnd(): Promise<number | undefined>
  /** The scheduled checks, with what came of them last. */
  validations(): Promise<readonly ValidationStatus[]>
}

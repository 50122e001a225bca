/**
 * The interfaces between the agent's stages: sources -> collect -> diff -> spool -> push. Data flows only to
 * the right. Acknowledgments, requests for a full sync, probe assignments and two settings are the feedback.
 */

import type { IpPrefix } from '../base/text/net/ip.ts'
import type { ChangeAges } from '../collect/linux/core/linux-table.ts'
import type { UnseenSubjects } from '../protocol/agent/missing-tools.ts'
import type { Batch } from '../protocol/core/batch.ts'
import type { GivenUpNotice } from '../protocol/given-up-tables.ts'
import type { AgentReportedInfo, CollectionFailure } from '../protocol/read-model.ts'
import type { DocumentKind, SampleData } from '../protocol/stats/samples.ts'
import type { TableSource } from '../tables/core/source-definitions.ts'
import type { Row, Table } from '../tables/core/table.ts'

/**
 * Produces table rows for a RowSink: the TableCollector on a node, or synthetic data in tests and benchmarks.
 */
export interface RowSource {
  start(): void
  /** Emits a snapshot of every table soon. */
  readAll(): void
  stop(): Promise<void>
  /** Tables that cannot be collected, by name. Absent if the source does not track this. */
  readonly unreadable?: Readonly<Record<string, CollectionFailure>>
  /** Number of rows that are over the row limit or malformed, per table. */
  readonly leftOut?: Readonly<Record<string, number>>
  /** What the tables lack because an optional program is missing. */
  readonly unseen?: UnseenSubjects
  /** The names of the tables that the source never collects. */
  readonly notProvided?: readonly string[]
  /** Absent if the source cannot probe. */
  readonly probes?: ProbeAssignmentListener | undefined
  /** Receives that setting with each heartbeat, and the telemetry servers. Safe to call unbound. */
  readonly onFlowLearning?: ((isOn: boolean, servers: readonly string[]) => void) | undefined
  /** Absent if the source has no passive signs of loss. */
  readonly passiveLoss?: PassiveLossListener
}

/** Receives the setting `passive-loss` (protocol/agent/monitored-addresses.ts). */
export interface PassiveLossListener {
  /** The master sends the addresses only if they have another version. */
  readonly addressesVersion: string
  /** `text` is untrusted. */
  onAddresses(text: string): void
}

/** Measures one passive sign of loss. It starts off. */
export interface PassiveLossSource {
  /** Is called again whenever the monitored addresses change. */
  turnOn(isMonitored: (address: IpPrefix) => boolean): void
  /** Stops measuring, and withdraws the results. */
  turnOff(): void
  /** Emits the current results again. */
  readAll(): void
  stop(): void
}

/** Receives the probe targets that the master assigns (protocol/agent/probe-assignment.ts). */
export interface ProbeAssignmentListener {
  readonly isOn: boolean
  /** The master sends an assignment only if it has another version. */
  readonly assignmentVersion: string
  /** `text` is untrusted. */
  onAssignment(text: string): void
}

/** Receives collected rows. If a method throws, the table becomes unreadable and is polled again later. */
export interface RowSink {
  /** Receives a complete snapshot of a table, changed or not. Safe to call unbound. */
  readonly onRows: (table: Table, rows: readonly Row[]) => void
  /** Precedes `onRows` if some of the rows are known to have changed earlier. */
  backdate?(table: Table, rows: readonly Row[], ages: ChangeAges): void
  /** Precedes each snapshot, with the reasons for the malformed entries that it lacks. */
  onSkipped?(table: Table, entries: ReadonlySet<string>): void
  /** Receives a large snapshot in slices, so that it does not block other work. */
  beginSnapshot(table: Table): { add(rows: readonly Row[]): void; end(): void }
  /** Replaces the rows `before` with the rows `after`. Other rows are unaffected. */
  update(table: Table, before: readonly Row[], after: readonly Row[]): void
  /** The set of unreadable tables, or one of the reasons, has changed. */
  onHealthChange(): void
}

/** Receives samples, which bypass the diff and spool stages. */
export interface SampleSink {
  /** Returns false if the sample is too large for the store. */
  put<Kind extends DocumentKind>(kind: Kind, data: SampleData[Kind]): boolean
}

/** Produces samples for a SampleSink. */
export interface Sampler {
  start(): void
  stop(): Promise<void>
}

/** Sees every poll of a table's source. `output` is undefined if it failed or is not installed. */
export type SourceListener = (source: TableSource, output: string | undefined) => void

/** Holds batches until the store has them: on disk for an agent, and in memory for a polled device. */
export interface BatchQueue {
  readonly spool: {
    /** The sequence number of the newest batch. */
    readonly last: number
    readonly count: number
    readonly bytes: number
    readonly capBytes: number
    readonly problem?: string | undefined
    countAfter(seq: number): number
  }
  hasLostBatches: boolean
  /** @param ageMs time since the change was observed */
  append(payload: string, ageMs?: number): Batch
  requestHeartbeat(): void
}

/** Feedback from the push stage. */
export interface DeliveryListener {
  /** The master `ip` has applied all batches up to `seq` and, in a cluster, a replica has confirmed them. */
  onAcknowledged(seq: number, ip: string): void
  /** The store has everything in the spool. */
  onCaughtUp(): void
  /** The store's state of this node is unreliable, so every table must be sent again. */
  requestFullSync(): void
  /** The store lacks a rejected batch, and the full sync that repairs this has to wait. */
  onFullSyncDeferred(): void
  /** Follows each reply to a push or a heartbeat. `notice` is undefined if no table is given up. */
  onGivenUp(notice: GivenUpNotice | undefined): void
}

export interface HeartbeatSource {
  getAgentInfo(): AgentReportedInfo
}

/** Observes the pipeline without affecting it: for the systemd watchdog and for consistency checkers. */
export interface PipelineObserver {
  collected?(): void
  spooled?(batch: Batch): void
  acknowledged?(seq: number, ip: string): void
}

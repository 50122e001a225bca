/** The interface between the poller and a driver, which reads one kind of device. */

import type { InterfaceCounter } from '../protocol/stats/counter-increases.ts'
import type { HardwareSample, OpticsSample, ResourceSample, SensorSample } from '../protocol/stats/samples.ts'
import type { Row, Table } from '../tables/core/table.ts'

/** The device did not answer. The message is a lowercase clause that says what to check, without secrets. */
export class DeviceUnreachableError extends Error {}

/** The device answered, and refused the login. The message is like that of DeviceUnreachableError. */
export class LoginRefusedError extends Error {}

/** The poller sent no credential, so another attempt cannot lock the account. */
export class LoginWithheldError extends LoginRefusedError {}

/** The login is queued, so nothing was sent. It says nothing about the device or the credential. */
export class LoginQueuedError extends Error {}

/** The poller closed the connection after it had sent the credential, and so did not learn the result. */
export class LoginAbortedError extends Error {}

/** `state` is what changes fast and is cheap: links, sessions and counters. `tables` is all the rest. */
export type PollScope = 'state' | 'tables'

export type TableReading =
  /** All of the table's rows, with exactly its fields. `leftOut` counts the entries that were malformed. */
  | {
      readonly state: 'read'
      readonly rows: readonly Row[]
      readonly leftOut?: number
      /** Only for links: the fields that may be empty because a part of the poll failed. */
      readonly unreadFields?: readonly string[]
    }
  /** The response was slow, endless or malformed. `reason` is a lowercase clause. */
  | { readonly state: 'unreadable'; readonly reason: string }
  | { readonly state: 'not-provided' }

/** An absent counter is 0. `speed_mbps` is absent if it is unknown. */
export type PortCounters = Readonly<Partial<Record<InterfaceCounter | 'speed_mbps', bigint | number>>>

export interface PollResult {
  readonly systemName?: string | undefined
  readonly description?: string | undefined
  readonly uptimeMs?: number | undefined
  /** Causes come before effects: links first. A table that neither scope has is not provided. */
  readonly tables: ReadonlyMap<Table, TableReading>
  /** Of the physical ports, by name. */
  readonly counters?: ReadonlyMap<string, PortCounters> | undefined
  readonly hardwareCounters?: ReadonlyMap<string, HardwareSample> | undefined
  readonly sensors?: readonly SensorSample[] | undefined
  readonly resources?: ResourceSample | undefined
  readonly optics?: ReadonlyMap<string, OpticsSample> | undefined
}

/**
 * One device. Each table belongs to one scope. The poller runs a `state` poll first, and then at most one
 * poll of each scope at a time, so that a long table does not delay the state of the links.
 */
export interface DeviceSession {
  /**
   * Rejects with DeviceUnreachableError, LoginRefusedError or LoginQueuedError if nothing can be read, and
   * tries at most one login. A failure that concerns some tables makes those unreadable. Settles soon after
   * `signal` aborts.
   */
  poll(scope: PollScope, signal: AbortSignal): Promise<PollResult>
  close(): void
}

/* The JSON result of `show node-summary`. Times are in epoch seconds. */

import type { Labels } from '../../base/text/net/labels.ts'
import type { DeviceState } from '../poller/device-state.ts'

/** `Pending` is a new host that waits for approval. The others are those of `show agents`. */
export const NODE_STATUSES = ['Fresh', 'Waiting', 'Rotten', 'Pending'] as const

/** From worst to mildest. A `hint` is something that is not set up, and no fault. */
export const PROBLEM_LEVELS = ['bad', 'warning', 'unknown', 'hint'] as const

export const PROBLEM_CODES = [
  ...(['not-current', 'approval', 'limited', 'unreadable'] as const),
  ...(['clock-skew', 'clock-unsynchronized', 'no-time-daemon', 'unaccepted'] as const),
]

/** A problem with a node's reporting. Faults of the network are alerts. */
export interface NodeProblem {
  readonly code: (typeof PROBLEM_CODES)[number]
  readonly level: (typeof PROBLEM_LEVELS)[number]
  /** A few words. */
  readonly title: string
  /** Why, and what to do, in sentences. */
  readonly reason: string
  readonly advice: string
  /** The command with which the advice ends, if any. */
  readonly command: string | null
}

export const ADDRESS_USES = ['management', 'loopback', 'other'] as const

export interface NodeAddress {
  /** Without a prefix length. */
  readonly address: string
  /** Null for the address at which a device is polled, or that a pending agent states. */
  readonly interface: string | null
  readonly use: (typeof ADDRESS_USES)[number]
}

/** An agent's request to report under a hostname. */
export interface ApprovalRequest {
  readonly since: number
  readonly lastAsked: number
  readonly address: string | null
  readonly fingerprint: string
}

export interface PolledDevice {
  readonly state: DeviceState
  readonly driver: string | null
  readonly address: string | null
  readonly poller: string | null
  /** The titles of the tables that it does not provide. */
  readonly notProvided: readonly string[]
}

export interface NodeRecord {
  readonly hostname: string
  readonly status: (typeof NODE_STATUSES)[number]
  /** Worst first. */
  readonly problems: readonly NodeProblem[]
  /** The label `role`. */
  readonly role: string | null
  /** The few by which operators know the node. */
  readonly addresses: readonly NodeAddress[]
  readonly model: string | null
  readonly os: string | null
  readonly labels: Labels
  readonly asking: ApprovalRequest | null
  /** Only for an unaccepted host. */
  readonly unaccepted?: { readonly fingerprint: string | null }
  /** Only for a polled device. */
  readonly device?: PolledDevice
  /** Those of `show agents`. */
  readonly version: string | null
  readonly ntpSync: string
  readonly sysUptime: number | null
  readonly agentUptime: number | null
  readonly lastChanged: number | null
}

import { toSafeJson } from '../../text/format/safe-json.ts'
import type { Message } from '../messages/catalog.ts'

/** How the servers are as a whole, as `netq config ts check` says it and prints it as JSON. */
export interface ClusterHealth {
  readonly state: (typeof CLUSTER_HEALTH_STATES)[number]
  /** The exit status of the command. */
  readonly exit: number
  /** Whether writes are taken; null: it is not known here. */
  readonly writesTaken: boolean | null
  readonly master: string | null
  /** What was seen (health-reasons.ts), with words without a full stop; what concerns all servers first. */
  readonly reasons: readonly Message[]
  /** How old this is, in seconds; null if nothing was seen just now. */
  readonly ageSeconds: number | null
}

/** The place in this order is the exit status; what is not known has that of `no writes`. */
export const CLUSTER_HEALTH_STATES = ['in order', 'degraded', 'no writes', 'not known'] as const

/** The answer where nothing is known: that is not in order. */
export function createUnknownHealth(reason: Message): ClusterHealth {
  return { state: 'not known', exit: 2, writesTaken: null, master: null, reasons: [reason], ageSeconds: null }
}

/** The one line for people, or the JSON. */
export function formatClusterHealth(health: ClusterHealth, json: boolean): string {
  if (json) return `${toSafeJson(health, 4)}\n`
  const { state, reasons } = health
  return `${state}: ${reasons.map(({ sentence }) => sentence).join('; ')}\n`
}

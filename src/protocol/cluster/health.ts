import { toSafeJson } from '../../base/text/format/json.ts'
import type { MessageJson } from '../messages/catalog.ts'

/** The result of `netq config ts check`. This is also its JSON output. */
export interface ClusterHealth {
  readonly state: (typeof CLUSTER_HEALTH_STATES)[number]
  /** The exit status of the command. */
  readonly exit: number
  /** Null if this server cannot tell whether the cluster accepts writes. */
  readonly writesTaken: boolean | null
  readonly master: string | null
  /** Messages from health-reasons.ts, without a final period. Cluster-wide reasons come first. */
  readonly reasons: readonly MessageJson[]
  /** The age of the observation; null if there is no recent one. */
  readonly ageSeconds: number | null
}

/** The index of a state is its exit status, except that `not known` exits like `no writes`. */
export const CLUSTER_HEALTH_STATES = ['in order', 'degraded', 'no writes', 'not known'] as const

/** These reasons mean that a channel gets no pages. They do not change the state. */
const NO_PAGING_CODES = ['channel-unreachable', 'channel-secret-lost']

/** Returns the sentences about the channels that get no pages. */
export const listChannelProblems = ({ reasons }: ClusterHealth): string[] =>
  reasons.flatMap(({ code, sentence }) => (NO_PAGING_CODES.includes(code) ? sentence : []))

/** The result when the cluster state cannot be determined, which never counts as healthy. */
export function createUnknownHealth(reason: MessageJson): ClusterHealth {
  return { state: 'not known', exit: 2, writesTaken: null, master: null, reasons: [reason], ageSeconds: null }
}

/** Formats the result as one line of text, or as JSON. */
export function formatClusterHealth(health: ClusterHealth, json: boolean): string {
  if (json) return `${toSafeJson(health, 4)}\n`
  const { state, reasons } = health
  return `${state}: ${reasons.map(({ sentence }) => sentence).join('; ')}\n`
}

/** What operators declare about their network. admin/uploads/intent-file.ts reads their file. */

import { isKubeServiceName } from '../../base/text/net/hostname.ts'

export const INTENT_RULE_KINDS = ['reach', 'never', 'anycast'] as const
export const INTENT_PROTOCOLS = ['tcp', 'udp', 'icmp'] as const
export const FLOW_ORIGINS = ['intent', 'trace', 'learned', 'kubernetes'] as const

export interface IntentRule {
  readonly name: string
  readonly kind: (typeof INTENT_RULE_KINDS)[number]
  /** Hostname globs, label selectors, and canonical addresses and prefixes. Empty for `anycast`. */
  readonly sources: readonly string[]
  /**
   * Like `sources`. For `anycast`, only addresses and prefixes. For `reach`, also MAC addresses, or one
   * Kubernetes service.
   */
  readonly targets: readonly string[]
  /** Set if the targets are MAC addresses. */
  readonly vlan?: number
  readonly vrf?: string
  /** Without one, `reach` means a ping, and `never` every packet. */
  readonly protocol?: (typeof INTENT_PROTOCOLS)[number]
  /** Destination ports, each as `5432` or `8000-8080`. */
  readonly ports?: readonly string[]
  /** Set if some of its sources test it with real packets. */
  readonly probe?: true
  /** Since when it has been watched as it is, in epoch milliseconds. Release 0.3.0 did not store that. */
  readonly since?: number
  /** Set if `netq add trace` has declared it, and not the intent file. */
  readonly trace?: TraceDetails
}

export interface TraceDetails {
  readonly isOneWay: boolean
  readonly sourcePort?: number
  readonly size?: number
  /** The interval of the rows of its history, in milliseconds. */
  readonly every: number
  readonly by: string
  /** As they were typed, for listings and exports. */
  readonly args: Readonly<Record<string, string | true>>
}

/** Starts the name of a scheduled trace's rule. A name in a file has no slash, so none can clash. */
export const TRACE_RULE_PREFIX = 'trace/'

type IntentHash = Readonly<Record<string, string>>

/** The file's rules are one field, which an upload replaces. */
export const parseFileRules = (hash: IntentHash): IntentRule[] =>
  JSON.parse(hash.rules ?? '[]') as IntentRule[]

/** Each scheduled trace is a field of its own, under the name of its rule. */
export function parseTraceRules(hash: IntentHash): IntentRule[] {
  const fields = Object.keys(hash).filter((field) => field.startsWith(TRACE_RULE_PREFIX))
  return fields.sort().map((field) => JSON.parse(hash[field]!) as IntentRule)
}

export const omitStartTime = ({ since: _, ...rule }: IntentRule): IntentRule => rule

export const ALL_PORTS = '1-65535'

export function parsePortRange(text: string): [first: number, last: number] {
  const [first = 0, last = first] = text.split('-').map(Number)
  return [first, last]
}

export const includesPort = (ports: readonly string[], port: number): boolean =>
  ports.map(parsePortRange).some(([first, last]) => port >= first && port <= last)

/** Returns the Kubernetes service that a rule names, if any. */
export const findKubeTarget = ({ targets }: Pick<IntentRule, 'targets'>): string | undefined =>
  targets.find(isKubeServiceName)

/** For example `tcp/80,443`, or `vlan/10` for frames. */
export function formatService({ kind, targets, vlan, protocol, ports }: IntentRule): string {
  if (vlan !== undefined) return `vlan/${vlan}`
  // Only the nodes know the protocol of a service.
  if (!protocol && findKubeTarget({ targets })) return 'kubernetes'
  return `${protocol ?? (kind === 'never' ? 'any' : 'icmp')}${ports ? `/${ports.join()}` : ''}`
}

export const MAX_INTENT_RULES = 5000
/** The size limit of the request that uploads an intent file. */
export const MAX_INTENT_UPLOAD_BYTES = 2_000_000

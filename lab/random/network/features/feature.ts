import type { NetworkPlan } from '../choices.ts'
import type { NetworkDraft } from '../draft.ts'

/** Something ordinary that a network may have. Every ping between endpoints must still be answered. */
export interface Feature {
  readonly name: string
  /** The probability that a network has it, where it is possible. */
  readonly share: number
  /** Set if the kernels of ordinary machines may lack its driver. */
  readonly needsOwnKernel?: true
  /** The lab's own kernel has no nftables for IPv4 and IPv6, so its networks lack such a feature. */
  readonly needsNftables?: true
  /** It may depend on the routing, and on the features that are listed before this one. */
  readonly isPossible?: (plan: NetworkPlan) => boolean
  apply(draft: NetworkDraft): void
}

export const hasAny = ({ features }: NetworkPlan, ...names: string[]): boolean =>
  names.some((name) => features.includes(name))

/** Formats a shell expression for the MTU of a device. */
export const formatMtuOf = (device: string): string => `$(cat /sys/class/net/${device}/mtu)`

/** Formats a block of FRR's configuration. */
export const formatSection = (head: string, lines: readonly string[]): string =>
  [head, ...lines.map((line) => ` ${line}`), 'exit'].join('\n')

/** Formats a table of nftables. A chain is its rules, after the `type` line if it has a hook. */
export function formatTable(name: string, chains: Readonly<Record<string, readonly string[]>>): string {
  const blocks = Object.entries(chains).map(([chain, rules]) => `chain ${chain} {\n${rules.join('\n')}\n}`)
  return `table ${name} {\n${blocks.join('\n')}\n}`
}

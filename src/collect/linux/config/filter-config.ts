import type { ConfigLine } from '../../../tables/host/config-lines.ts'
import { formatChainName, parseNetfilterChains } from '../filter/netfilter.ts'
import { parseQdiscs, parseTcFilters } from '../filter/traffic-control.ts'
import { maskFilterRule } from './secrets.ts'

/** Lists the chains of one kind. An empty chain that accepts everything is omitted. */
export function parseNetfilterConfig(kind: string, outputs: readonly (string | undefined)[]): ConfigLine[] {
  return outputs
    .flatMap((output) => parseNetfilterChains(output))
    .filter((chain) => chain.kind === kind && (chain.rules.length > 0 || chain.hasDropPolicy))
    .flatMap((chain) =>
      toSection(`chain ${formatChainName(chain)}`, [
        ...(chain.isDormant ? ['flags dormant'] : []),
        ...(chain.declaration === undefined ? [] : [chain.declaration]),
        ...chain.rules.map(({ text }) => text),
      ]),
    )
}

export function parseTcConfig(qdiscs: string | undefined, filters: string | undefined): ConfigLine[] {
  return [
    ...parseQdiscs(qdiscs)
      .filter(({ isConfigured }) => isConfigured)
      .map((qdisc) => ({ context: [], text: `qdisc ${qdisc.kind} dev ${qdisc.interface} ${qdisc.options}` })),
    ...parseTcFilters(filters).flatMap((list) =>
      toSection(`dev ${list.interface} ${list.position}`, list.filters),
    ),
  ]
}

const toSection = (header: string, rules: readonly string[]): ConfigLine[] => [
  { context: [], text: header },
  ...rules.map((rule) => ({ context: [header], text: maskFilterRule(rule) })),
]

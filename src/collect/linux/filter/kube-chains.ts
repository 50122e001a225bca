import { IPTABLES_LISTS } from '../../../tables/l3/kube-proxy/iptables.ts'
import { PLACEHOLDER_RULE } from '../../../tables/l3/kube-proxy/service-rules.ts'
import { splitCondensedOutput } from './kube-proxy/output.ts'
import { formatChainName, type NetfilterChain, parseNetfilterChains } from './netfilter.ts'

const LISTS: readonly string[] = Object.values(IPTABLES_LISTS)
const NAT_PRIORITIES: Readonly<Record<string, number>> = { prerouting: -100, output: -100 }
const SOURCE_NAT_PRIORITY = 100

/**
 * Completes the chains that `nft` listed with those that `list_ruleset` omits, and replaces those whose
 * services became rows.
 * @param output the output of `rulesetSource`
 */
export function addKubeChains(listed: readonly NetfilterChain[], output?: string): NetfilterChain[] {
  const { rules, tables } = splitCondensedOutput(output)
  const start = rules.search(/^# ip6?tables-nft-save$/m)
  const hasKubeRules = tables !== undefined || rules.includes(PLACEHOLDER_RULE)
  const saved = start >= 0 && hasKubeRules ? parseNetfilterChains(rules.slice(start)) : []
  const listedTables = new Set(listed.map(({ family, table }) => `${family} ${table}`))
  const isOmitted = ({ family, table }: NetfilterChain) =>
    table === 'nat' && !listedTables.has(`${family} nat`)
  const isFolded = ({ table, name, rules }: NetfilterChain) =>
    LISTS.includes(`${table} ${name}`) && rules.some(({ text }) => text === PLACEHOLDER_RULE)
  const folded = new Map(saved.filter(isFolded).map((chain) => [formatChainName(chain), chain.rules]))
  return [
    ...listed.map((chain) => ({ ...chain, rules: folded.get(formatChainName(chain)) ?? chain.rules })),
    ...saved.filter(isOmitted).map(toListedChain),
    ...parseNetfilterChains(tables),
  ]
}

/** Gives a saved NAT chain the form in which `nft` would list it. */
function toListedChain(saved: NetfilterChain): NetfilterChain {
  const { hook, hasDropPolicy } = saved
  const chain = { ...saved, kind: 'nftables' } as const
  if (hook === undefined) return chain
  const priority = NAT_PRIORITIES[hook] ?? SOURCE_NAT_PRIORITY
  const policy = hasDropPolicy ? 'drop' : 'accept'
  return { ...chain, declaration: `type nat hook ${hook} priority ${priority}; policy ${policy};` }
}

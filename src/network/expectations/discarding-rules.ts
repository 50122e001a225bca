import {
  formatIp,
  isLinkLocal,
  isPrivate,
  isRoutable,
  parsePrefix,
  toNetworkAddress,
} from '../../base/text/net/ip.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { readRuleset } from '../forwarding/node-filter.ts'
import { DISCARD_TYPES, parseRules } from '../forwarding/policy-rules.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import { MAX_DISCARDS_PER_NODE } from './route-holdings.ts'

/** In place of the VRF in the key of a prefix that a rule discards. No VRF has such a name. */
export const RULES_TABLE = '[rules]'

/**
 * Lists the prefixes that a node's policy rules and filter rules discard by name, and whether both kinds
 * are known. A filter for a public source is a ban, which tools such as fail2ban add all day.
 */
export const listRuleDiscards = memoizeByHost([ipRuleTable, rulesetTable], (snapshot, hostname) => {
  const rules = snapshot.rows(ipRuleTable, hostname)
  const chains = snapshot.rows(rulesetTable, hostname)
  const selected = parseRules(rules?.map(({ row }) => row) ?? [], new Map())
    .filter(({ action, isInverted }) => DISCARD_TYPES.includes(action) && !isInverted)
    .filter(({ selectors }) => !selectors.some(({ field }) => PROTOCOL_FIELDS.includes(field)))
    .flatMap(({ selectors }) => selectors.flatMap(({ prefix, value }) => (prefix ? value : [])))
  const { sources = [], destinations = [] } = chains?.length ? readRuleset(chains).listDropped() : {}
  const banned = toPrefixes(sources.filter((text) => !isPrivate(text)))
  const prefixes = toPrefixes([...selected, ...sources, ...destinations]).difference(banned)
  return { prefixes, isComplete: Boolean(rules && chains) }
})

const PROTOCOL_FIELDS: readonly string[] = ['ipproto', 'sport', 'dport']

function toPrefixes(texts: readonly string[]): ReadonlySet<string> {
  return new Set(
    texts.flatMap((text) => {
      const prefix = parsePrefix(text)
      if (!prefix?.length || !isRoutable(prefix) || isLinkLocal(text)) return []
      return `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`
    }),
  )
}

/** True if a node discards so many prefixes that its rules come from a block list. */
export const hasRuleFeed = (snapshot: NetworkState, hostname: string): boolean =>
  listRuleDiscards(snapshot, hostname).prefixes.size > MAX_DISCARDS_PER_NODE

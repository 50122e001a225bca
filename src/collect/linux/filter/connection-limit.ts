import type { Row } from '../../../tables/core/table.ts'
import { connectionLimitTable } from '../../../tables/l3/limit.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { maskFilterRule } from '../secrets.ts'
import {
  formatChainName,
  legacyIptablesSource,
  type NetfilterChain,
  nftablesSource,
  parseNetfilterChains,
} from './netfilter.ts'
import { OverflowMeter } from './overflow-meter.ts'

/** Every limit is measured. Of more rows than this, those that drop are reported first. */
const MAX_LIMIT_ROWS = 100
const MAX_RULE_CHARS = 300
/** nft prints the match of iptables-nft in several ways, depending on its version and its build. */
const LIMIT_MATCH = /\bct count\b|\bconnlimit\b|\bxt_connlimit\b|#conn /
/** Such a rule matches the connections within the limit. */
const INVERTED_MATCH = /\bct count \d|--connlimit-upto|! --connlimit-above|#conn \S+ <=/
const DROP_VERDICT = /(^| )(drop|reject)( |$)|(-j|xt target) "?(DROP|REJECT)\b/
const JUMP_VERDICT = /(?:^| )(?:jump|goto|-j|-g) (\S+)/
/** A rule that drops every packet. */
const FINAL_DROP = /^(counter |log )*(drop|reject|xt target "?REJECT|-j (DROP|REJECT))\b/

interface ConnectionLimit {
  readonly row: Row
  /** Undefined unless the rule counts exactly the packets that it drops. */
  readonly dropped: number | undefined
}

/** Each definition remembers the counters of its previous poll. */
export function createLinuxConnectionLimitTable(): LinuxTableDefinition {
  let meters = new Map<string, OverflowMeter>()
  return defineLinuxTable(connectionLimitTable, {
    sources: [nftablesSource, legacyIptablesSource],
    parse(outputs, at = Date.now()) {
      const limits = outputs.flatMap((output = '') => listLimits(output))
      const previous = meters
      meters = new Map()
      const rows = limits.flatMap(({ row, dropped }) => {
        if (dropped === undefined) return { ...row, state: 'unknown' }
        const key = JSON.stringify(row)
        const meter = previous.get(key) ?? new OverflowMeter()
        meters.set(key, meter)
        return meter.update(dropped, at) ? { ...row, state: 'dropping' } : []
      })
      const dropping = rows.filter(({ state }) => state === 'dropping')
      const uncounted = rows.filter(({ state }) => state === 'unknown')
      return [...dropping, ...uncounted].slice(0, MAX_LIMIT_ROWS)
    },
  })
}

function listLimits(output: string): ConnectionLimit[] {
  // Spares the parsing of a large ruleset.
  if (!LIMIT_MATCH.test(output)) return []
  const chains = parseNetfilterChains(output).filter(({ isDormant }) => !isDormant)
  const byName = new Map(chains.map((chain) => [formatChainName(chain), chain]))
  return chains.flatMap((chain) =>
    chain.rules.flatMap(({ text, packets }, index) => {
      const bare = stripStrings(text)
      const start = bare.search(LIMIT_MATCH)
      if (start < 0) return []
      const target = byName.get(formatChainName({ ...chain, name: JUMP_VERDICT.exec(bare)?.[1] ?? '' }))
      const drops = DROP_VERDICT.test(bare) || dropsEverything(target)
      const isInverted = INVERTED_MATCH.test(bare)
      // It only logs or marks the excess.
      if (!drops && !target && !isInverted) return []
      // A counter ahead of the limit also counts the packets that pass.
      const isCounted = drops && !isInverted && !/\bcounter\b/.test(bare.slice(0, start))
      const row = {
        kind: chain.kind,
        chain: formatChainName(chain),
        position: index + 1,
        rule: maskFilterRule(text).slice(0, MAX_RULE_CHARS),
        isPerClient: isPerClient(bare),
      }
      return { row, dropped: isCounted ? packets : undefined }
    }),
  )
}

/** Removes comments and log prefixes, whose words are not statements. */
const stripStrings = (text: string): string =>
  text.replace(/ ?(--)?(log-)?(comment|prefix) ("[^"]*"|\S+)/g, '')

/** True for a chain that logs packets and then drops them. */
function dropsEverything(chain: NetfilterChain | undefined): boolean {
  const texts = chain?.rules.map(({ text }) => stripStrings(text)) ?? []
  const last = texts.findIndex((text) => FINAL_DROP.test(text))
  return last >= 0 && !texts.slice(0, last).some((text) => /\b(accept|return|jump|goto)\b/i.test(text))
}

function isPerClient(text: string): boolean | null {
  if (text.includes('--connlimit-')) return !/--connlimit-(mask 0|daddr)\b/.test(text)
  if (text.includes('ct count')) return /\{[^}]*\bsaddr\b(?! & (0\.0\.0\.0|::) )[^}]*ct count/.test(text)
  return null
}

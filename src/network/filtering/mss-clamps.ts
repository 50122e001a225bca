import type { Row } from '../../tables/core/table.ts'
import type { FilterPacket } from './rule.ts'
import { parseConditions, type RuleParser, type SideEffect } from './side-effects.ts'

/** A rule that lowers the maximum segment size (MSS) that a SYN announces. */
export interface MssClamp extends SideEffect {
  /** In bytes. Undefined if it follows the MTU of the route, or is not known. */
  readonly mss: number | undefined
}

/** nft prints a rule of iptables that it cannot translate as `xt target`. */
const NFT_CLAMP = /\b(?:tcp option maxseg size set (\d+)?|xt target "?TCPMSS)/
const IPTABLES_CLAMP = /-j TCPMSS(?: --set-mss (\d+))?/

/** @param chain the row of the `ruleset` table that has the rule */
export function parseClamp(text: string, chain: Row, parse: RuleParser): MssClamp | undefined {
  const found = NFT_CLAMP.exec(text) ?? IPTABLES_CLAMP.exec(text)
  if (!found) return undefined
  return {
    conditions: [(packet) => maySee(chain, packet), ...parseConditions(found, chain, parse)],
    mss: found[1] === undefined ? undefined : Number(found[1]),
  }
}

/** A chain without a hook may be called from any. */
function maySee({ hook }: Row, { input, output }: FilterPacket): boolean {
  const isSent = input?.[0] === ''
  const isReceived = output?.[0] === ''
  if (hook === 'output') return isSent
  if (hook === 'input') return isReceived
  return hook !== 'forward' || !(isSent || isReceived)
}

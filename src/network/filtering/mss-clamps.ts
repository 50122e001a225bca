import type { Row } from '../../tables/core/table.ts'
import { UNKNOWN_MARK } from './marks.ts'
import { type Condition, type FilterPacket, matchAll, type Rule } from './rule.ts'

/** A rule that lowers the maximum segment size (MSS) that a SYN announces. */
export interface MssClamp {
  readonly conditions: readonly Condition[]
  /** In bytes. Undefined if it follows the MTU of the route, or is not known. */
  readonly mss: number | undefined
}

/** nft prints a rule of iptables that it cannot translate as `xt target`. */
const NFT_CLAMP = /\b(?:tcp option maxseg size set (\d+)?|xt target "?TCPMSS)/
const IPTABLES_CLAMP = /-j TCPMSS(?: --set-mss (\d+))?/

/**
 * @param chain the row of the `ruleset` table that has the rule
 * @param parse compiles a rule of the same table
 */
export function parseClamp(text: string, chain: Row, parse: (text: string) => Rule[]): MssClamp | undefined {
  const found = NFT_CLAMP.exec(text) ?? IPTABLES_CLAMP.exec(text)
  if (!found) return undefined
  // The parsers keep only the rules that have a verdict.
  const verdict = found[0].startsWith('-') ? '-j ACCEPT' : 'accept'
  const [rule] = parse(text.slice(0, found.index) + verdict)
  return {
    conditions: [(packet) => maySee(chain, packet), ...(rule?.conditions ?? [])],
    mss: found[1] === undefined ? undefined : Number(found[1]),
  }
}

/** A chain without a hook may be called from any. */
function maySee({ family, hook }: Row, { version, input, output }: FilterPacket): boolean {
  if (family === (version === 4 ? 'ip6' : 'ip')) return false
  const isSent = input?.[0] === ''
  const isReceived = output?.[0] === ''
  if (hook === 'output') return isSent
  if (hook === 'input') return isReceived
  return hook !== 'forward' || !(isSent || isReceived)
}

/** The rules before a clamp are not followed, so neither the marks nor the state of the SYN are known. */
export function selectClamps(clamps: readonly MssClamp[], syn: FilterPacket): MssClamp[] {
  const packet = { ...syn, mark: UNKNOWN_MARK, connectionMark: UNKNOWN_MARK, state: undefined }
  return clamps.filter(({ conditions }) => matchAll(conditions, packet) !== false)
}

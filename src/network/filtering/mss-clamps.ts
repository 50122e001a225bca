import type { Condition, Rule } from './rule.ts'

/** A rule that lowers the maximum segment size (MSS) that a SYN announces. */
export interface MssClamp {
  readonly conditions: readonly Condition[]
  /** In bytes. Undefined if it follows the MTU of the route. */
  readonly mss: number | undefined
}

const NFT_CLAMP = /\btcp option maxseg size set (\d+)?.*/
const IPTABLES_CLAMP = /-j TCPMSS(?: --set-mss (\d+))?.*/

/** @param parse compiles a rule of the same table */
export function parseClamp(text: string, parse: (text: string) => Rule[]): MssClamp | undefined {
  const found = NFT_CLAMP.exec(text) ?? IPTABLES_CLAMP.exec(text)
  if (!found) return undefined
  // The parsers keep only the rules that have a verdict.
  const verdict = found[0].startsWith('-') ? '-j ACCEPT' : 'accept'
  const [rule] = parse(text.slice(0, found.index) + verdict)
  return { conditions: rule?.conditions ?? [], mss: found[1] === undefined ? undefined : Number(found[1]) }
}

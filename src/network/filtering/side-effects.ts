/** The rules that change a packet without a verdict, such as an MSS clamp or `ip ttl set 64`. */
import type { Row } from '../../tables/core/table.ts'
import { UNKNOWN_MARK } from './marks.ts'
import { type Condition, type FilterPacket, matchAll, type Rule } from './rule.ts'

export interface SideEffect {
  readonly conditions: readonly Condition[]
}

/** Compiles a rule of one table. */
export type RuleParser = (text: string) => Rule[]

const TTL_STATEMENT = /\bip6? (?:ttl|hoplimit) set |-j (?:TTL|HL) /

/**
 * Returns the conditions of a rule.
 * @param statement where its side effect is in its text
 * @param chain the row of the `ruleset` table that has the rule
 */
export function parseConditions(statement: RegExpExecArray, { family }: Row, parse: RuleParser): Condition[] {
  // The parsers keep only the rules that have a verdict.
  const verdict = statement[0].startsWith('-') ? '-j ACCEPT' : 'accept'
  const [rule] = parse(statement.input.slice(0, statement.index) + verdict)
  return [({ version }) => family !== (version === 4 ? 'ip6' : 'ip'), ...(rule?.conditions ?? [])]
}

export function parseTtlSetter(text: string, chain: Row, parse: RuleParser): SideEffect | undefined {
  const found = TTL_STATEMENT.exec(text)
  return found ? { conditions: parseConditions(found, chain, parse) } : undefined
}

/** The rules before a side effect are not followed, so neither the marks nor the packet's state are known. */
export function selectSideEffects<T extends SideEffect>(effects: readonly T[], seen: FilterPacket): T[] {
  const packet = { ...seen, mark: UNKNOWN_MARK, connectionMark: UNKNOWN_MARK, state: undefined }
  return effects.filter(({ conditions }) => matchAll(conditions, packet) !== false)
}

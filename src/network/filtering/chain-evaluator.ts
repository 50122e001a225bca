import { type FilterPacket, matchAll, type NatAction, type RuleAction } from './rule.ts'
import type { BaseChain, Chain } from './ruleset.ts'

/** A rule or a policy, as operators find it in `show running-config`. */
export interface RuleRef {
  readonly chain: string
  readonly rule: string
}

export type ChainVerdict =
  | { readonly type: 'accept' | 'drop'; readonly by: RuleRef }
  | { readonly type: 'nat'; readonly by: RuleRef; readonly action: NatAction }
  /** `by` cannot be evaluated, and it matters. */
  | { readonly type: 'unknown'; readonly by: RuleRef; readonly mayRewrite: boolean }

/** One way in which a chain may end. `doubt` is the rule on that way that may or may not match. */
interface Ending {
  readonly action: RuleAction
  readonly by: RuleRef
  readonly doubt: RuleRef | undefined
}

/** Protects the stack. nftables allows 16 levels, but legacy iptables has no limit. */
const MAX_JUMP_DEPTH = 256
const OPAQUE: RuleAction = { type: 'opaque' }

const toKind = ({ action }: Ending) => (action.type === 'nat' ? JSON.stringify(action) : action.type)

/** Runs a base chain. The verdict is certain only if every path through the undecided rules has it. */
export function evaluateChain(base: BaseChain, packet: FilterPacket): ChainVerdict {
  const type = base.hasDropPolicy ? 'drop' : 'accept'
  const policy = { action: { type }, by: { chain: base.name, rule: `policy ${type}` } } as const
  const endings = listEndings(base, packet, new Map(), 0).map((ending) =>
    ending.action.type === 'return' ? { ...ending, ...policy } : ending,
  )
  const last = endings.find(({ doubt }) => !doubt) ?? endings.at(-1)!
  const { action, by } = last
  const other = endings.find((ending) => toKind(ending) !== toKind(last))
  if (!other && action.type === 'nat') return { type: 'nat', by, action }
  if (!other && (action.type === 'accept' || action.type === 'drop')) return { type: action.type, by }
  const mayRewrite = base.isNat || endings.some((ending) => ending.action.type === 'rewrite')
  const isUnmodeled = action.type === 'opaque' || action.type === 'rewrite'
  return { type: 'unknown', by: (!isUnmodeled && other?.doubt) || by, mayRewrite }
}

/** Lists at most two endings of each kind: a doubtful one, and the one that remains if no doubt matches. */
function listEndings(
  chain: Chain,
  packet: FilterPacket,
  known: Map<Chain, readonly Ending[]>,
  depth: number,
): readonly Ending[] {
  const endings = new Map<string, Ending>()
  const add = (ending: Ending) => {
    const key = `${toKind(ending)} ${ending.doubt === undefined}`
    if (!endings.has(key)) endings.set(key, ending)
  }
  const enter = (name: string, by: RuleRef): readonly Ending[] => {
    const target = chain.siblings.get(name)
    if (!target || depth >= MAX_JUMP_DEPTH) return [{ action: OPAQUE, by, doubt: undefined }]
    if (!known.has(target)) {
      // The kernel refuses a cycle, but an agent can report one.
      known.set(target, [{ action: OPAQUE, by, doubt: undefined }])
      known.set(target, listEndings(target, packet, known, depth + 1))
    }
    return known.get(target)!
  }
  /** Set once the following rules are reached only if an undecided rule matches. */
  let passed: RuleRef | undefined
  for (const { text, conditions, action } of chain.rules) {
    const isMatch = matchAll(conditions, packet)
    if (isMatch === false) continue
    const by = { chain: chain.name, rule: text }
    const found = 'chain' in action ? enter(action.chain, by) : [{ action, by, doubt: undefined }]
    const returns = action.type === 'jump' ? found.filter((ending) => ending.action.type === 'return') : []
    for (const ending of found)
      if (!returns.includes(ending)) add({ ...ending, doubt: passed ?? (isMatch ? ending.doubt : by) })
    if (!isMatch) continue
    if (returns.length === 0) return [...endings.values()]
    if (returns.every(({ doubt }) => doubt)) passed ??= returns[0]!.doubt
  }
  add({ action: { type: 'return' }, by: { chain: chain.name, rule: '' }, doubt: passed })
  return [...endings.values()]
}

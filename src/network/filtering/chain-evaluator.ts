import type { KubeServices } from './kube-services.ts'
import { joinMarks, UNKNOWN_MARK } from './marks.ts'
import {
  type FilterPacket,
  type FoundRules,
  matchAll,
  type NatAction,
  type Rule,
  type RuleAction,
  type RuleRef,
} from './rule.ts'
import type { BaseChain, Chain, ChainLookup } from './ruleset.ts'

type Verdict =
  | { readonly type: 'accept' | 'drop' }
  | { readonly type: 'nat'; readonly action: NatAction }
  /** `by` cannot be evaluated, and it matters. */
  | { readonly type: 'unknown'; readonly mayRewrite: boolean; readonly endings: readonly Ending[] }

/** `packet` has the marks that the chain leaves, unless it drops. */
export type ChainVerdict = Verdict & { readonly by: RuleRef; readonly packet: FilterPacket }

/** A packet within a chain. `doubt` is the undecided rule that must match for it to get there. */
interface Way {
  readonly packet: FilterPacket
  readonly doubt: RuleRef | undefined
}

/** One way in which a chain may end. */
interface Ending extends Way {
  readonly action: RuleAction
  readonly by: RuleRef
}

/** What the chains of one evaluation share. */
interface Evaluation {
  /** The endings of each chain, by the marks that entered it. */
  readonly known: Map<Chain, Map<string, readonly Ending[]>>
  readonly services: KubeServices | undefined
}

/** Protects the stack. nftables allows 16 levels, but legacy iptables has no limit. */
const MAX_JUMP_DEPTH = 256
/** A chain is evaluated again for each mark that enters it, which can double with each level. */
const MAX_MARKS_PER_CHAIN = 64
const LIMIT: RuleAction = { type: 'limit' }
const UNMODELED_TYPES: readonly string[] = ['opaque', 'rewrite', 'limit']

const toKind = ({ action }: Ending) => (action.type === 'nat' ? JSON.stringify(action) : action.type)

/** Returns what is known of a packet that may have come either way through the rules. */
function joinPackets(a: FilterPacket, b: FilterPacket): FilterPacket {
  if (a === b) return a
  return {
    ...a,
    mark: joinMarks(a.mark, b.mark),
    connectionMark: joinMarks(a.connectionMark, b.connectionMark),
    isUntracked: a.isUntracked === b.isUntracked ? a.isUntracked : undefined,
  }
}

const joinWays = (a: Way | undefined, b: Way | undefined): Way | undefined =>
  a && b ? { packet: joinPackets(a.packet, b.packet), doubt: b.doubt && a.doubt } : (a ?? b)

/** Runs a base chain. The verdict is certain only if every path through the undecided rules has it. */
export function evaluateChain(base: BaseChain, first: FilterPacket, services?: KubeServices): ChainVerdict {
  const type = base.hasDropPolicy ? 'drop' : 'accept'
  const policy = { action: { type }, by: { chain: base.name, rule: `policy ${type}` } } as const
  const endings = listEndings(base, first, { known: new Map(), services }, 0).map((ending) =>
    ending.action.type === 'return' ? { ...ending, ...policy } : ending,
  )
  const last = endings.find(({ doubt }) => !doubt) ?? endings.at(-1)!
  const { action, by } = last
  const passing = endings.flatMap((one) => (one.action.type === 'drop' ? [] : one.packet))
  const packet = passing.reduce(joinPackets, passing[0] ?? first)
  const other = endings.find((ending) => toKind(ending) !== toKind(last))
  if (!other && action.type === 'nat') return { type: 'nat', by, action, packet }
  if (!other && (action.type === 'accept' || action.type === 'drop')) return { type: action.type, by, packet }
  const mayRewrite = base.isNat || endings.some((ending) => ending.action.type === 'rewrite')
  const culprit = (!UNMODELED_TYPES.includes(action.type) && other?.doubt) || by
  return { type: 'unknown', by: culprit, mayRewrite, endings, packet }
}

/** Returns the chains of a table together with those that a lookup in one of them has found. */
function addChains({ name: owner, siblings }: Chain, { findChain }: FoundRules): ChainLookup {
  const table = owner.slice(0, owner.lastIndexOf(' '))
  const added = new Map<string, Chain>()
  const chains: ChainLookup = {
    get(name) {
      const rules = findChain(name)
      if (rules && !added.has(name)) added.set(name, { name: `${table} ${name}`, rules, siblings: chains })
      return added.get(name) ?? siblings.get(name)
    },
  }
  return chains
}

/** Lists at most two endings of each kind: a doubtful one, and the one that remains if no doubt matches. */
function listEndings(
  chain: Chain,
  first: FilterPacket,
  evaluation: Evaluation,
  depth: number,
): readonly Ending[] {
  const { known, services } = evaluation
  const endings = new Map<string, Ending>()
  const add = (ending: Ending) => {
    const key = `${toKind(ending)} ${ending.doubt === undefined}`
    const same = endings.get(key) ?? ending
    endings.set(key, { ...same, packet: joinPackets(same.packet, ending.packet) })
  }
  const toEnding = (action: RuleAction, by: RuleRef, packet: FilterPacket): Ending => {
    const isUnmodeled = UNMODELED_TYPES.includes(action.type)
    return { action, by, doubt: undefined, packet: isUnmodeled ? { ...packet, mark: UNKNOWN_MARK } : packet }
  }
  const enter = (target: Chain | undefined, by: RuleRef, packet: FilterPacket): readonly Ending[] => {
    // The agent leaves out the chains past its limit.
    if (!target || depth >= MAX_JUMP_DEPTH) return [toEnding(LIMIT, by, packet)]
    if (target.rules.length === 0) return [toEnding({ type: 'return' }, by, packet)]
    const byMarks = known.get(target) ?? known.set(target, new Map()).get(target)!
    const { mark, connectionMark: saved, isUntracked } = packet
    const key = `${mark.value} ${mark.unknownBits} ${saved.value} ${saved.unknownBits} ${isUntracked}`
    if (byMarks.has(key)) return byMarks.get(key)!
    // The kernel refuses a cycle, but an agent can report one.
    byMarks.set(key, [toEnding(LIMIT, by, packet)])
    if (byMarks.size <= MAX_MARKS_PER_CHAIN)
      byMarks.set(key, listEndings(target, packet, evaluation, depth + 1))
    return byMarks.get(key)!
  }
  /** Returns what goes on to the next rule. */
  const apply = ({ text, action }: Rule, { packet, doubt }: Way, chains: ChainLookup): Way | undefined => {
    if (action.type === 'set') return run(action.rest, { packet: action.update(packet), doubt }, chains)
    if (action.type === 'lookup') {
      const found = action.find(packet, services)
      return run(found.rules, { packet, doubt }, addChains(chain, found))
    }
    const by = { chain: chain.name, rule: text }
    let next: Way | undefined
    for (const found of 'chain' in action
      ? enter(chains.get(action.chain), by, packet)
      : [toEnding(action, by, packet)]) {
      const ending = { ...found, doubt: doubt ?? found.doubt }
      if (action.type === 'jump' && ending.action.type === 'return') next = joinWays(next, ending)
      else add(ending)
    }
    return next
  }
  const run = (rules: readonly Rule[], start: Way, chains: ChainLookup): Way | undefined => {
    let way: Way | undefined = start
    for (const rule of rules) {
      const isMatch = matchAll(rule.conditions, way.packet)
      if (isMatch === false) continue
      const doubt: RuleRef = way.doubt ?? { chain: chain.name, rule: rule.text }
      way = isMatch ? apply(rule, way, chains) : joinWays(way, apply(rule, { ...way, doubt }, chains))
      if (!way) break
    }
    return way
  }
  const rest = run(chain.rules, { packet: first, doubt: undefined }, chain.siblings)
  if (rest) add({ ...rest, action: { type: 'return' }, by: { chain: chain.name, rule: '' } })
  return [...endings.values()]
}

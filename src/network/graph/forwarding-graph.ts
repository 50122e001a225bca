import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import type { Packet } from '../forwarding/packet.ts'
import { toDrop } from '../forwarding/path-outcomes.ts'
import { UNBOUND_SOURCE } from '../forwarding/policy-rules.ts'
import { Input } from '../memo/memo.ts'
import { toBits } from './address-index.ts'
import {
  type Decision,
  type Destination,
  type Fate,
  type FlowEnd,
  type GraphNode,
  State,
} from './elements.ts'
import { StateMap } from './state-map.ts'

export interface DecisionSource {
  decide(state: State, destination: Destination, packet?: Packet): Decision
  /** Returns the graph that a host's address shares with its subnet, if no route tells it apart. */
  findSubnetGraph?(): ForwardingGraph | undefined
}

/** Changes some decisions of any graph, such as those that lead into a failure. */
export interface Alteration {
  /** The nodes that it may treat unlike the hosts that otherwise forward as they do. */
  readonly nodes: readonly GraphNode[]
  /** Returns what `derive` makes of a graph. */
  apply(graph: ForwardingGraph): ForwardingGraph
  /** Returns the same decision, or one with some edges that lead to other ends. */
  alter(state: State, decision: Decision): Decision
  /** True if it leaves the fate of a state as it is in this graph, or lets no packet get there. */
  isHarmless(state: State, graph: ForwardingGraph): boolean
  /** By slot, the last decision that it was found to leave alone. Most recur in the next graph. */
  readonly untouched: (Decision | undefined)[]
}

const NO_FATE: Fate = []
const NO_FLAGS = new Uint8Array()
const FLAGS = {
  /** Another state's fate includes this one's. */
  target: 1,
  junction: 2,
  hostRoute: 4,
}

/**
 * The decisions of all nodes for one destination. Each is made when it is first needed, and kept until
 * `invalidate` names its state.
 */
export class ForwardingGraph extends Input {
  readonly destination: Destination
  /** Those of the destination's address. */
  readonly bits: bigint
  readonly alteration: Alteration | undefined
  private readonly source: DecisionSource
  readonly slots: readonly State[]
  private readonly decisions: StateMap<Decision>
  /** A number is the position of a state on `stack`. */
  private readonly fates: StateMap<Fate | number>
  /** By slot, the bits of `FLAGS`. They spare a million lookups the objects. */
  private flags = NO_FLAGS
  private readonly stack: { readonly state: State; fate: Fate }[] = []
  /** The decisions with which the states that have since changed last worked. */
  private replaced: Map<State, Decision> | undefined
  private unfiltered: ForwardingGraph | undefined
  /** The last round of changes that has dropped a decision. */
  private changedIn = 0

  /** @param slots the states that have one, in its IP version */
  constructor(
    destination: Destination,
    source: DecisionSource,
    slots: readonly State[],
    alteration?: Alteration,
  ) {
    super()
    this.destination = destination
    this.bits = toBits(destination.ip)
    this.source = source
    this.slots = slots
    this.alteration = alteration
    // The graph of its subnet has most of the states.
    const indexed = this.findSubnetGraph() ? undefined : slots
    this.decisions = new StateMap(indexed)
    this.fates = new StateMap(indexed)
  }

  findSubnetGraph(): ForwardingGraph | undefined {
    return this.source.findSubnetGraph?.()
  }

  /** True while a fate is being computed. A tunnel on the way must then not ask this graph. */
  get isBusy(): boolean {
    return this.stack.length > 0
  }

  /** Returns a temporary graph that has the altered decisions of this one. */
  derive(alteration: Alteration): ForwardingGraph {
    const decide = (state: State, _: Destination, packet?: Packet) =>
      alteration.alter(state, this.decide(state, packet))
    const findSubnetGraph = () => {
      const subnet = this.findSubnetGraph()
      return subnet && alteration.apply(subnet)
    }
    const derived = new ForwardingGraph(this.destination, { decide, findSubnetGraph }, this.slots, alteration)
    const altered = this.decisions.listUnindexed()
    const { untouched } = alteration
    for (let slot = 0; slot < this.decisions.dense.length; slot++) {
      const decision = this.decisions.dense[slot]
      if (!decision || decision === untouched[slot]) continue
      if (alteration.alter(this.slots[slot]!, decision) === decision) untouched[slot] = decision
      else altered.push(this.slots[slot]!)
    }
    // Usually the other paths do just what the removed ones did, and then only the decisions differ.
    if (!this.isBusy && altered.every((state) => alteration.isHarmless(state, this))) {
      derived.fates.copy(this.fates)
      derived.flags = this.flags.slice()
    }
    return derived
  }

  /** @param packet resolves a decision of the kind `rules` */
  decide(state: State, packet?: Packet): Decision {
    if (packet) return this.source.decide(state, this.destination, packet)
    const known = this.decisions.get(state)
    if (known) return known
    const decision = this.source.decide(state, this.destination)
    if (state.slot >= 0) this.decisions.set(state, decision)
    return decision
  }

  /** Returns the decision of a state, if it has been needed. */
  findDecision(state: State): Decision | undefined {
    return this.decisions.get(state)
  }

  /**
   * Lists where the routes lead from a state or a decision, were no packet filtered or routed by its source.
   */
  listRoutedEnds(from: State | Decision): readonly FlowEnd[] {
    const fate = from instanceof State ? this.findFate(from) : this.uniteFates(from)
    if (!fate.some((exit) => exit instanceof State)) return fate as readonly FlowEnd[]
    if (!this.unfiltered) {
      const packet = { source: UNBOUND_SOURCE, destination: this.destination.ip }
      const decide = (state: State) => {
        const decision = this.decide(state)
        return { ...(decision.kind === 'rules' ? this.decide(state, packet) : decision), isJunction: false }
      }
      this.unfiltered = new ForwardingGraph(this.destination, { decide }, this.slots)
    }
    return this.unfiltered.listRoutedEnds(from)
  }

  findFate(to: State | FlowEnd): Fate {
    if (!(to instanceof State)) return [to]
    const known = this.fates.get(to)
    if (known !== undefined) return known as Fate
    try {
      return this.visit(to) as Fate
    } catch (error) {
      this.stack.length = 0
      this.fates.clear()
      throw error
    }
  }

  /** Returns the fate of a router's state if it is known, and the same for all packets. */
  peekFate(slot: number): Fate | undefined {
    return this.flags[slot]! & FLAGS.junction ? undefined : (this.fates.dense[slot] as Fate | undefined)
  }

  /** Valid if `peekFate` has a result. */
  hasHostRoute(slot: number): boolean {
    return (this.flags[slot]! & FLAGS.hostRoute) !== 0
  }

  /** Returns what all the edges of a decision lead to, were no packet filtered on them. */
  uniteFates({ edges }: Decision): Fate {
    let fate = NO_FATE
    for (const { to } of edges) fate = unite(fate, this.findFate(to))
    return fate
  }

  /** Tarjan's algorithm: the states of a cycle share one fate, wherever the search enters it. */
  private visit(state: State): Fate | number {
    const { stack, fates } = this
    const decision = this.decide(state)
    const { isJunction, isHostRoute } = decision
    if (state.slot < 0) this.decisions.set(state, decision)
    else this.setFlags(state.slot, (isJunction ? FLAGS.junction : 0) | (isHostRoute ? FLAGS.hostRoute : 0))
    const common = isJunction ? state.asFate : this.findCommonFate(decision)
    if (common) {
      fates.set(state, common)
      return common
    }
    const frame = { state, fate: NO_FATE }
    const position = stack.push(frame) - 1
    fates.set(state, position)
    let lowest = Infinity
    for (const { to } of decision.edges) {
      const next = to instanceof State ? this.enter(to) : [to]
      if (typeof next === 'number') lowest = Math.min(lowest, next)
      else frame.fate = unite(frame.fate, next)
    }
    if (lowest < position) return lowest
    if (lowest === Infinity) {
      fates.set(state, stack.pop()!.fate)
      return frame.fate
    }
    const cycle = stack.splice(position)
    const fate = cycle.reduce<Fate>(
      (all, one) => unite(all, one.fate),
      [toLoopEnd(cycle.map((one) => one.state))],
    )
    for (const member of cycle) fates.set(member.state, fate)
    return fate
  }

  private enter(state: State): Fate | number {
    const fate = this.fates.get(state) ?? this.visit(state)
    if (state.slot >= 0) this.flags[state.slot]! |= FLAGS.target
    return fate
  }

  /** In a healthy network, all next hops usually have one fate, which is known. */
  private findCommonFate({ slots }: Decision): Fate | undefined {
    const {
      flags,
      fates: { dense },
    } = this
    const fate = slots && dense[slots[0]!]
    if (typeof fate !== 'object') return undefined
    for (const slot of slots!) {
      if (dense[slot] !== fate) return undefined
      flags[slot]! |= FLAGS.target
    }
    return fate
  }

  private setFlags(slot: number, bits: number): void {
    if (slot >= this.flags.length) {
      const flags = new Uint8Array(this.slots.length)
      flags.set(this.flags)
      this.flags = flags
    }
    this.flags[slot] = (this.flags[slot]! & FLAGS.target) | bits
  }

  /** Drops the decisions of these states, and the fates that may follow from them. */
  invalidate(
    states: readonly State[],
    round: number,
    isOutdated?: (decision: Decision, state: State) => boolean,
  ): void {
    let hasTarget = false
    this.unfiltered = undefined
    for (const state of states) {
      const decision = this.decisions.get(state)
      if (!decision || isOutdated?.(decision, state) === false) continue
      if (this.changedIn < round) this.forgetRecovered()
      this.changedIn = round
      this.markChanged()
      if (!this.replaced?.has(state)) this.replaced = (this.replaced ?? new Map()).set(state, decision)
      this.decisions.set(state, undefined)
      this.fates.set(state, undefined)
      hasTarget ||= state.slot < 0 || (this.flags[state.slot]! & FLAGS.target) !== 0
    }
    if (hasTarget) this.fates.clear()
  }

  /** Returns the decision with which a state last worked; undefined if none has changed since. */
  findReplaced(state: State): Decision | undefined {
    const replaced = this.replaced?.get(state) ?? this.findSubnetGraph()?.findReplaced(state)
    return replaced?.kind === 'rules' ? undefined : replaced
  }

  /** True if a state has lost its route, and now takes the default route. */
  hasFallenBack(state: State, decision = this.decisions.get(state)): boolean {
    return decision?.isDefaultRoute === true && this.findReplaced(state)?.isDefaultRoute === false
  }

  /** Uses only what is kept, because the network has already changed again. */
  private forgetRecovered(): void {
    // A default route takes a lost destination out of the network, which is no recovery.
    const mustArrive = this.replaced?.keys().some((state) => this.hasFallenBack(state))
    const known = new Map<State, boolean>()
    const works = (to: State | FlowEnd): boolean => {
      if (!(to instanceof State)) return mustArrive ? !to.stop : to.stop?.verdict !== 'dropped'
      if (known.has(to)) return known.get(to)!
      known.set(to, false)
      const fate = this.fates.get(to) as Fate | undefined
      const decision = this.decisions.get(to)
      const exits = decision?.isJunction || !fate ? decision?.edges.map((edge) => edge.to) : fate
      return known.set(to, exits?.every(works) === true).get(to)!
    }
    for (const state of this.replaced?.keys() ?? []) if (works(state)) this.replaced!.delete(state)
    if (this.replaced?.size === 0) this.replaced = undefined
  }
}

/** Returns one of its arguments if it can, so that most states of a healthy network share one fate. */
function unite(a: Fate, b: Fate): Fate {
  if (a === b || b.length === 0) return a
  if (a.length === 0) return b
  const added = b.filter((exit) => !a.includes(exit))
  return added.length === 0 ? a : added.length + a.length === b.length ? b : a.concat(added)
}

/** Names a loop by the first of its nodes. */
export function toLoopEnd(states: readonly State[]): FlowEnd {
  const points = states
    .map(({ at }) => at)
    .sort((a, b) => naturalCompare(a.hostname, b.hostname) || naturalCompare(a.vrf, b.vrf))
  const { hostname, vrf } = points[0]!
  return { hostname, stop: toDrop('routing-loop', { hostname, vrf }), loop: points.map((at) => at.hostname) }
}

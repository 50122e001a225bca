import { includesPort } from '../../../settings/intent/schema.ts'
import type { Deadline } from '../../evaluate/deadline.ts'
import { followPaths } from '../../evaluate/trace-steps.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import type { Transport } from '../../forwarding/packet.ts'
import { getLastHop, type PathStop, type TracePath } from '../../forwarding/path.ts'
import { findUnverifiedWarning, getFact, getTraits, isMissingData } from '../../forwarding/stop-traits.ts'
import type { RuleEntrance } from './entrances.ts'
import type { RuleProblem, RuleSource } from './rule-parts.ts'

/** Bounds the search of one rule for a delivered path without a packet filter. */
const MAX_TRACE_STEPS = 50_000

/** What a `never` rule with a protocol forbids, and the packets that NAT might turn into that. */
interface ForbiddenService {
  readonly ports: readonly string[] | undefined
  readonly transports: readonly Transport[]
}

/** True if the packet got to the router of its subnet, which knows no host with that address. */
export const isOnSubnet = (stop: PathStop, ip: string): boolean =>
  stop.reason.code === 'no-neighbor' && getFact(stop, 'ip') === ip

/**
 * True if a packet to an entrance may arrive at the rule's destination.
 * @param ip its destination where it ends
 * @param stop undefined if it is delivered there
 */
export function mayEnter(
  { destination, isLocal }: RuleEntrance,
  ip: string,
  stop: PathStop | undefined,
): boolean {
  if (stop?.verdict === 'dropped') return false
  if (ip === destination.ip) return true
  return stop !== undefined && (isLocal || isMissingData(stop) || getTraits(stop).isUndecided === true)
}

/**
 * Confirms with traces what the evaluator suspects of one `never` rule. The evaluator passes the filter rules
 * that it cannot evaluate, and a violation needs a path that is certain.
 */
export class ViolationSearch {
  private readonly network: ForwardingView
  private readonly deadline: Deadline
  private remainingSteps = MAX_TRACE_STEPS
  /** Why the last path that `trace` has left out may exist. */
  private bypass: string | undefined

  constructor(network: ForwardingView, deadline: Deadline) {
    this.network = network
    this.deadline = deadline
  }

  /** Returns undefined unless rules drop all the problem's packets, and only a bypass lets some through. */
  findBypassOnly(problem: RuleProblem, transport: Transport): RuleProblem | undefined {
    this.bypass = undefined
    for (const source of problem.listSources()) {
      const [path] = this.trace(source, problem.example.destination.ip, transport)
      if (path || this.isExhausted) return undefined
    }
    return this.toBypassOnly(problem)
  }

  /** @param problem has packets that the evaluator delivers */
  confirmDelivery(problem: RuleProblem, transport: Transport): RuleProblem {
    const { destination } = problem.example
    let filtered: string | undefined
    for (const source of problem.listSources()) {
      for (const path of this.trace(source, destination.ip, transport)) {
        if (this.isCertain(path, destination.ip)) return { ...problem, example: { source, destination } }
        filtered ??= this.findFilter(path)
      }
      if (this.isExhausted) return toLimit(problem)
    }
    const reason = `${problem.reason}, unless a packet filter on ${filtered ?? 'the way'} drops it`
    return { ...problem, verdict: 'unknown', reason }
  }

  /** Returns undefined if every packet of the problem's pairs is dropped, as their pings are. */
  confirmOthers(problem: RuleProblem): RuleProblem | undefined {
    this.bypass = undefined
    for (const source of problem.listSources()) {
      const [path] = this.trace(source, problem.example.destination.ip, { protocol: 'any' })
      if (this.isExhausted) return toLimit(problem)
      if (!path) continue
      const node = this.findFilter(path)
      const reason = `pings are dropped, but other packets may ${node ? `pass the packet filter on ${node}` : 'take another route'}`
      return { ...problem, reason, example: { ...problem.example, source } }
    }
    return this.toBypassOnly(problem)
  }

  /** Looks for a packet that an entrance lets in. Returns undefined if there is none. */
  confirmEntrance(
    problem: RuleProblem,
    entrance: RuleEntrance,
    service?: ForbiddenService,
  ): RuleProblem | undefined {
    const { ip, hostname, destination } = entrance
    const isForbidden = ({ packet }: TracePath) => {
      const port = packet?.transport?.destinationPort
      return !service?.ports || typeof port !== 'number' || includesPort(service.ports, port)
    }
    const mayArrive = (path: TracePath) => {
      const stop = path.end.verdict === 'delivered' ? undefined : path.end
      const reached = path.packet?.destination ?? ip
      if (path.packet?.doubts?.destination) return true
      return mayEnter(entrance, reached, stop) && (reached !== destination.ip || isForbidden(path))
    }
    const candidates: readonly Transport[] = service?.transports ?? [{ protocol: 'any' }]
    this.bypass = undefined
    const source = problem
      .listSources()
      .find((one) => candidates.some((transport) => this.trace(one, ip, transport).some(mayArrive)))
    if (!source) return this.isExhausted ? toLimit(problem) : this.toBypassOnly(problem)
    const found = { ...problem, example: { source, destination } }
    for (const transport of service?.transports ?? this.listTransports(hostname)) {
      const path = this.trace(source, ip, transport).find(
        (one) =>
          one.packet?.destination === destination.ip &&
          isForbidden(one) &&
          this.isCertain(one, destination.ip),
      )
      const translation = path?.warnings.findLast(
        ({ code, facts }) => code === 'translated' && (facts as { side: string }).side === 'destination',
      )
      if (!translation) continue
      const { protocol, destinationPort: port } = transport
      const way = port ? `${ip} ${protocol.toUpperCase()} port ${port}` : ip
      const reason = `delivered to ${getLastHop(path!).hostname} through ${way}: ${translation.sentence}`
      return { ...found, verdict: 'failed', reason, port }
    }
    return { ...found, reason: `${hostname} may translate packets for ${ip}, so that they arrive` }
  }

  private toBypassOnly({ stop: _, ...problem }: RuleProblem): RuleProblem | undefined {
    const reason = this.bypass
    return reason === undefined ? undefined : { ...problem, verdict: 'unknown', reason, isBypassOnly: true }
  }

  private get isExhausted(): boolean {
    return this.remainingSteps < 0 || !this.deadline.hasTime()
  }

  /** Port 1 stands for those that no rule names. */
  private listTransports(hostname: string): Transport[] {
    const ports = [...this.network.getFilter(hostname)!.ruleset.listPorts(), 1]
    const connections = (['tcp', 'udp'] as const).flatMap((protocol) =>
      ports.map((destinationPort) => ({ protocol, destinationPort, sourcePort: 'ephemeral' }) as const),
    )
    return [{ protocol: 'icmp' }, ...connections]
  }

  /** Yields the paths that no rule drops, until the search is exhausted. */
  private *trace(source: RuleSource, destination: string, transport: Transport): Generator<TracePath> {
    const from = source.interface === undefined ? undefined : source.ip
    // A TTL protects nothing for certain, because a sender may choose another.
    const packet = { source: from, destination, transport, hasAnyTtl: true } as const
    for (const path of followPaths(this.network, source, packet)) {
      this.remainingSteps--
      if (this.isExhausted) return
      if (!path || path.end.verdict === 'dropped') continue
      const bypassed = path.warnings.find(({ code }) => code === 'drop-bypassed')
      if (bypassed) this.bypass = bypassed.sentence
      else yield path
    }
  }

  private isCertain(path: TracePath, ip: string): boolean {
    const { end, packet } = path
    const arrives = end.verdict === 'delivered' || isOnSubnet(end, packet?.destination ?? ip)
    return arrives && this.findFilter(path) === undefined
  }

  /** Returns a node on a path whose filter cannot be evaluated. Reaching a host's port is arrival. */
  private findFilter(path: TracePath): string | undefined {
    const warnings = path.warnings.filter(
      ({ code }) => code !== 'target-without-agent' && code !== 'target-not-seen',
    )
    const facts = findUnverifiedWarning({ ...path, warnings })?.facts as
      | { readonly hostname: string }
      | undefined
    return (facts ?? path.hops.find((hop) => this.network.settings.findFilterWarning(hop)))?.hostname
  }
}

const toLimit = (problem: RuleProblem): RuleProblem => ({
  ...problem,
  verdict: 'unknown',
  reason: 'too many paths to search for one that passes the packet filters',
  isLimit: true,
})

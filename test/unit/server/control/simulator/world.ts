import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import { evaluateClusterKey } from '../../../../../src/server/control/decide/key-rotation.ts'
import type { ControlDecision, ControlDecisionInput } from '../../../../../src/server/control/decide/types.ts'
import { ModelAgent } from './agent.ts'
import { createRandom } from './random.ts'
import type { ModelRedis } from './redis.ts'
import { ModelServer } from './server.ts'

const STEP_MS = 100

/** Simulates servers, agents and the network. A run is deterministic for a given seed and faults. */
export class World {
  now = 1_000_000
  readonly random: () => number
  /** The decision function under test. */
  readonly decide: (view: ControlDecisionInput) => ControlDecision
  readonly servers: readonly ModelServer[]
  readonly agents: readonly ModelAgent[]
  /** Violated invariants. */
  readonly faults: string[] = []
  /** Log of decisions and events, oldest first. */
  readonly events: string[] = []
  private readonly cuts = new Set<string>()
  private readonly byIp: ReadonlyMap<string, ModelServer>
  private readonly lastDecision = new Map<string, string>()
  /** The identities that have ever had each key. */
  private readonly knownKeys = new Map<string, Set<string>>()
  private reigns = 0
  private acknowledging: ModelRedis | undefined
  private acknowledgedAt = 0

  constructor(seed: number, ips: readonly string[], decide: (view: ControlDecisionInput) => ControlDecision) {
    this.decide = decide
    this.random = createRandom(seed)
    this.servers = ips.map((ip) => new ModelServer(this, ip))
    this.byIp = new Map(this.servers.map((server) => [server.ip, server]))
    this.agents = ['agent1', 'agent2'].map((ip, index) => new ModelAgent(ip, index))
  }

  server(ip: string): ModelServer {
    return this.byIp.get(ip)!
  }

  nextReign(): number {
    this.reigns += 1
    return this.reigns
  }

  /** True if `a` and `b` can exchange packets. Agents are hosts too, and always up. */
  reachable(a: string, b: string): boolean {
    const isUp = (ip: string) => this.byIp.get(ip)?.up ?? true
    return isUp(a) && isUp(b) && !this.cuts.has(cutBetween(a, b))
  }

  cut(a: string, b: string): void {
    if (a !== b) this.cuts.add(cutBetween(a, b))
  }

  heal(): void {
    this.cuts.clear()
  }

  step(): void {
    this.now += STEP_MS
    const order = [...this.servers].sort(() => this.random() - 0.5)
    for (const server of order) server.step()
    for (const agent of this.agents) agent.step(this)
  }

  run(ms: number): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) this.step()
  }

  fault(message: string): void {
    this.record(`FAULT ${message}`)
    this.faults.push(message)
  }

  record(message: string): void {
    this.events.push(`${((this.now - 1_000_000) / 1000).toFixed(1)} ${message}`)
  }

  /** Records an acknowledged write. Once a later master has acknowledged one, an earlier master must not. */
  acknowledged(by: ModelRedis): void {
    const later = this.acknowledging
    if (later && by.reign < later.reign && later.role === 'master' && this.server(later.ip).redis === later)
      this.fault(`${by.ip} acknowledged a write after ${later.ip}, a later master, had`)
    if (later && later !== by && this.acknowledgedAt === this.now)
      this.fault(`${by.ip} and ${later.ip} acknowledged writes at the same moment`)
    this.acknowledging = by
    this.acknowledgedAt = this.now
  }

  recordDecision(ip: string, { action, reason }: ControlDecision): void {
    const message = controllerReasons.format(reason)
    if (message === '') this.fault(`${ip} gives no reason for ${action.do}`)
    const line = `${ip} ${JSON.stringify(action)}: ${message}`
    if (this.lastDecision.get(ip) !== line && action.do !== 'heartbeat') this.record(line)
    this.lastDecision.set(ip, line)
  }

  recordKnownKey(identity: string, key: string): void {
    this.knownKeys.set(key, (this.knownKeys.get(key) ?? new Set<string>()).add(identity))
  }

  /** Returns why the members do not have one key that only they know, or undefined if they do. */
  findKeyProblem(order: readonly string[]): string | undefined {
    const members = order.map((ip) => this.server(ip))
    const peers = new Map(members.map((server) => [server.ip, { report: server.report() }]))
    const { state } = evaluateClusterKey({ mine: peers.get(order[0]!)!.report, peers })!
    if (state !== 'current') return `the key is ${state}`
    const outsider = members
      .flatMap(({ redis, sentinel }) => [redis, sentinel].flatMap((one) => one?.credentials.accepts ?? []))
      .flatMap((key) => [...(this.knownKeys.get(key) ?? [])])
      .find((identity) => !members.some(({ disk }) => disk.identity === identity))
    return outsider && `${outsider} is no member, but knows a valid key`
  }

  /** Returns why the servers are not one healthy cluster, or undefined if they are. `absent` is down. */
  findProblem(order: readonly string[], absent?: string): string | undefined {
    const present = order.filter((ip) => ip !== absent).map((ip) => this.server(ip))
    const masters = present.filter(({ redis }) => redis?.role === 'master')
    const [master] = masters
    if (!master || masters.length > 1) return `${masters.length} masters`
    if (master.redis!.minReplicas !== 1) return 'the master writes without a replica'
    for (const { ip, disk, redis, sentinel } of present) {
      const generation = master.disk.desired?.generation
      if (!disk.desired?.formed || disk.desired.order.join() !== order.join()) return `${ip} has another list`
      if (disk.desired.generation !== generation) return `${ip} has another generation`
      if (disk.proposal) return `${ip} still has a proposal`
      if (redis?.role !== 'master' && (redis?.follows !== master.ip || !redis.link))
        return `${ip} does not follow the master`
      if (redis.priority !== 100) return `${ip} has the priority ${redis.priority}`
      if (!sentinel || sentinel.master !== master.ip)
        return `the Sentinel of ${ip} does not name ${master.ip}`
      const { knows, others, quorum, failover } = sentinel.report(this)
      if (failover || !quorum || others !== 2 || knows.some((known) => !order.includes(known)))
        return `the Sentinel of ${ip} knows ${knows.join(' ')}`
    }
    const late = this.agents.find((agent) => !agent.caughtUp(master.redis!))
    if (late) return `${late.ip} has not caught up`
    return absent === undefined ? this.findKeyProblem(order) : undefined
  }

  /** Steps until the cluster is healthy. @returns the remaining problem after `ms` milliseconds, if any */
  runUntilHealthy(ms: number, order: () => readonly string[], absent?: string): string | undefined {
    const deadline = this.now + ms
    let problem: string | undefined
    for (let healthySteps = 0; healthySteps < 20; ) {
      this.step()
      problem = this.findProblem(order(), absent)
      healthySteps = problem === undefined ? healthySteps + 1 : 0
      if (this.now > deadline && problem !== undefined) return problem
    }
    return undefined
  }
}

function cutBetween(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`
}

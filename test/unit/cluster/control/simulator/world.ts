import { setImmediate } from 'node:timers/promises'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { ModelAgent } from './agent.ts'
import { createRandom } from './random.ts'
import type { ModelRedis } from './redis.ts'
import { ModelServer } from './server.ts'
import { Timeline } from './timeline.ts'

export const ADDRESSES = ['10.0.0.5', '10.0.0.6', '10.0.0.7', '10.0.0.8'] as const
export const THREE = ADDRESSES.slice(0, 3)

/** Interval at which the models of Redis, Sentinel and agents advance. cts-auth runs on its own timers. */
const TICK_MS = 100
const FORK_SETTLE_MS = 800
const CHECK_INTERVAL_MS = 500
/** A state counts as reached once this many checks in a row find no problem. */
const STABLE_CHECKS = 5

/** Simulates servers, agents and the network. A run is deterministic for a given seed and faults. */
export class World {
  readonly timeline = new Timeline()
  readonly random: () => number
  /** The decision function under test. */
  readonly decide: typeof decideNextAction
  readonly servers: readonly ModelServer[]
  readonly agents: readonly ModelAgent[]
  /** Violated invariants. */
  readonly faults: string[] = []
  /** The log lines of all servers and the events, oldest first. */
  readonly events: string[] = []
  /** The identities that have ever had each cluster key. */
  readonly knownKeys = new Map<string, Set<string>>()
  /** Called after each side effect of a cts-auth. */
  onStep: (server: ModelServer, name: string) => void = () => {}
  /** Called after each tick, to check further invariants. */
  onTick: () => void = () => {}
  private readonly cuts = new Set<string>()
  /** `<source> <target> <port>` */
  private readonly closedPorts = new Set<string>()
  private readonly byIp: ReadonlyMap<string, ModelServer>
  private sequence = 0
  private acknowledging: ModelRedis | undefined
  private acknowledgedAt = 0

  /** All servers are off until they are booted. */
  constructor(seed: number, decide = decideNextAction) {
    this.decide = decide
    this.random = createRandom(seed)
    this.servers = ADDRESSES.map((ip) => new ModelServer(this, ip))
    this.byIp = new Map(this.servers.map((server) => [server.ip, server]))
    this.agents = ['agent1', 'agent2'].map((ip, index) => new ModelAgent(ip, index))
  }

  /**
   * Returns a copy that continues with another seed, which saves forming a cluster for every run. Its
   * cts-auth processes are new, and have completed their first rounds.
   */
  async fork(seed: number, decide = this.decide): Promise<World> {
    const world = new World(seed, decide)
    const copies = new Map<unknown, unknown>()
    world.timeline.now = this.now
    world.sequence = this.sequence
    world.faults.push(...this.faults)
    world.events.push(...this.failureLog)
    for (const [key, identities] of this.knownKeys) world.knownKeys.set(key, new Set(identities))
    for (const [i, agent] of this.agents.entries()) Object.assign(world.agents[i]!, deepCopy(agent, copies))
    for (const { ip, up, disk, redis, sentinel } of this.servers) {
      const server = Object.assign(world.server(ip), deepCopy({ up, disk, redis, sentinel }, copies))
      if (up) world.timeline.setTimer(Math.floor(world.random() * FORK_SETTLE_MS * 0.5), () => server.boot())
    }
    await world.run(FORK_SETTLE_MS)
    return world
  }

  get now(): number {
    return this.timeline.now
  }

  server(ip: string): ModelServer {
    return this.byIp.get(ip)!
  }

  /** Returns a number above all that it has returned before. */
  nextSequence(): number {
    this.sequence += 1
    return this.sequence
  }

  randomHex(bytes: number): string {
    return Buffer.from(Array.from({ length: bytes }, () => this.random() * 256)).toString('hex')
  }

  /**
   * True if `a` and `b` can exchange packets, and `a` can connect to this port of `b`. Agents are hosts too,
   * and always up.
   */
  reachable(a: string, b: string, port?: number): boolean {
    if (this.closedPorts.size > 0 && this.closedPorts.has(`${a} ${b} ${port}`)) return false
    if (this.byIp.get(a)?.up === false || this.byIp.get(b)?.up === false) return false
    return this.cuts.size === 0 || !this.cuts.has(cutBetween(a, b))
  }

  cut(a: string, b: string): void {
    if (a !== b) this.cuts.add(cutBetween(a, b))
  }

  isolate(server: string): void {
    for (const { ip } of [...this.servers, ...this.agents]) this.cut(server, ip)
  }

  /** Drops the packets to these ports of a server, from all other hosts or only from one. */
  closePorts(server: string, ports: readonly number[], from?: string): void {
    for (const { ip } of [...this.servers, ...this.agents])
      if (ip !== server && ip === (from ?? ip))
        for (const port of ports) this.closedPorts.add(`${ip} ${server} ${port}`)
  }

  heal(): void {
    this.closedPorts.clear()
    this.cuts.clear()
  }

  async run(ms: number): Promise<void> {
    const { servers } = this
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      await this.timeline.advance(TICK_MS)
      const first = Math.floor(this.random() * servers.length)
      const stride = this.random() < 0.5 ? 1 : servers.length - 1
      for (let i = 0; i < servers.length; i++) servers[(first + i * stride) % servers.length]!.step()
      for (const agent of this.agents) agent.step(this)
      this.onTick()
    }
  }

  /** Runs until `findProblem` finds none for a while. @returns the remaining problem after `ms`, if any */
  async runUntilResolved(
    ms: number,
    findProblem: () => string | undefined,
    stableChecks = STABLE_CHECKS,
  ): Promise<string | undefined> {
    // Simulated time never yields to the event loop, which the test runner needs.
    await setImmediate()
    const deadline = this.now + ms
    for (let passedChecks = 0; passedChecks < stableChecks; ) {
      await this.run(CHECK_INTERVAL_MS)
      const problem = findProblem()
      passedChecks = problem === undefined ? passedChecks + 1 : 0
      if (this.now > deadline && problem !== undefined) return problem
    }
    return undefined
  }

  /** Empty if no invariant was violated, or else the log, in which violations are marked FAULT. */
  get failureLog(): string[] {
    return this.faults.length > 0 ? this.events : []
  }

  fault(message: string): void {
    if (this.faults.includes(message)) return
    this.record(`FAULT ${message}`)
    this.faults.push(message)
  }

  record(message: string): void {
    this.events.push(`${this.now - 1_000_000} ms ${message}`)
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

  recordKnownKey(identity: string, key: string): void {
    this.knownKeys.set(key, (this.knownKeys.get(key) ?? new Set<string>()).add(identity))
  }
}

/** Copies class instances too. @param copies the objects that are already copied, by original */
function deepCopy<T>(value: T, copies: Map<unknown, unknown>): T {
  if (typeof value !== 'object' || value === null) return value
  if (copies.has(value)) return copies.get(value) as T
  if (Array.isArray(value)) return value.map((item) => deepCopy(item, copies)) as T
  if (value instanceof Set) return new Set(value) as T
  if (value instanceof Map) return new Map(deepCopy([...value], copies)) as T
  const copy = Object.create(Object.getPrototypeOf(value))
  copies.set(value, copy)
  for (const [name, field] of Object.entries(value)) copy[name] = deepCopy(field, copies)
  return copy
}

function cutBetween(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`
}

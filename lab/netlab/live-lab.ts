import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { linuxTables } from '../../src/collect/linux/index.ts'
import { LabReader, type NodeTables } from '../../src/watch/nodes/lab-reader.ts'
import { findWithdrawn } from '../random/changes/addresses.ts'
import { SLOWDOWN } from '../random/guest/environment.ts'
import { LOCAL_TABLE_NAMES, type TableSelection } from '../random/live/collector.ts'
import { ping } from '../random/live/prober.ts'
import type { RecordedNetwork } from '../random/live/recorder.ts'
import type { NetworkPlan } from '../random/network/plan.ts'
import { type Change, type NetworkFacts, type Probe, parseProbe } from '../random/recording.ts'
import { listProbes } from '../random/score/packets.ts'
import { removeFolder, runCleanups } from '../util/cleanup.ts'
import { type LabInterface, toNodeFacts } from './facts.ts'
import type { GeneratedLab } from './generated-lab.ts'
import { LabNodes, MANAGEMENT_INTERFACE } from './lab-nodes.ts'
import type { StatedPing } from './stated-pings.ts'

/** How long a protocol takes to give a silent neighbor up, or to elect a router, by its configuration. */
const PROTOCOL_WAITS = [
  { pattern: /^router rip/m, ms: 185_000 },
  { pattern: /^router ospf/m, ms: 43_000 },
  { pattern: /^router isis/m, ms: 33_000 },
  { pattern: /^router bgp|^ *vrrp \d/m, ms: 12_000 },
  { pattern: /^/, ms: 3000 },
]
/** The routes and the pings must stay the same for this long. */
const STABLE_MS = 3000
/** At the start, BGP may need another attempt to connect once the IGP has the routes. */
const START_STABLE_MS = 12_000
const SETTLE_TIMEOUT_MS = 45_000 * SLOWDOWN

const REACTIVE_TABLE_NAMES = linuxTables.flatMap(({ name }) => (LOCAL_TABLE_NAMES.includes(name) ? [] : name))

/** Forgets neighbors and MAC addresses, as the kernel would within minutes. */
const FLUSH_SCRIPT = `for file in /sys/class/net/*/bridge/flush; do [ ! -e $file ] || echo 1 >$file; done
ip neigh flush all || :`

/** A generated lab that runs. It changes, waits until it has converged, and sends pings. */
export class LiveLab implements RecordedNetwork {
  readonly plan: NetworkPlan
  readonly nodes: LabNodes
  facts: NetworkFacts = { nodes: [] }
  unanswered: readonly Probe[] = []
  private readonly lab: GeneratedLab
  private readonly folder = mkdtempSync(join(tmpdir(), 'n-'))
  private readonly readers = new Map<string, LabReader>()
  private readonly protocolWaitMs: number
  private interfaces = new Map<string, LabInterface[]>()
  private healthy = { unanswered: this.unanswered, routes: '' }

  constructor(lab: GeneratedLab, seed: number) {
    const scripts = lab.nodes.flatMap((node) => [...node.scripts.values()]).join('\n')
    this.lab = lab
    this.nodes = new LabNodes(lab, this.folder)
    this.protocolWaitMs = PROTOCOL_WAITS.find(({ pattern }) => pattern.test(scripts))!.ms
    // The scorer takes from a plan only its seed, and the nodes without an agent.
    const parts = { versions: [], routers: [], links: [], hosts: [], withoutAgent: [], withoutLldpd: [] }
    this.plan = { seed, shape: 'hub', features: [lab.name], ...parts }
  }

  /** Waits until the new nodes have converged. Returns the lab's own pings that do not behave as stated. */
  async validate(): Promise<StatedPing[]> {
    await sleep(this.protocolWaitMs)
    const deadline = performance.now() + SETTLE_TIMEOUT_MS
    for (;;) {
      await this.settle(START_STABLE_MS)
      const results = await Promise.all(this.lab.pings.map((stated) => this.behavesAsStated(stated)))
      const wrong = this.lab.pings.filter((_, i) => !results[i])
      if (wrong.every(({ isOptional }) => isOptional) || performance.now() > deadline) return wrong
    }
  }

  /** Finds the endpoints, and takes their pings for the healthy ones. */
  async begin(): Promise<void> {
    const entries = this.lab.nodes.map(async ({ name }) => [name, await this.readInterfaces(name)] as const)
    this.interfaces = new Map(await Promise.all(entries))
    const pinged = this.lab.pings.flatMap(({ args }) => args)
    const nodes = toNodeFacts(this.lab.nodes, this.interfaces, pinged)
    const bridge = { hasAgent: true, isOutside: false, endpoints: [], otherAddresses: [] }
    const bridges = [...(await this.getReader().read([])).keys()].map((name) => ({ name, ...bridge }))
    const described = [...nodes, ...bridges].map(async (node) => {
      const { notProvided } = await this.collect(node.name, [])
      return { ...node, notProvided }
    })
    this.facts = { nodes: await Promise.all(described), hasOnlyPings: true }
    if (!(await this.settle(STABLE_MS))) throw new Error('its routes or pings keep changing')
    this.healthy = { unanswered: this.unanswered, routes: this.readRoutes() }
  }

  apply({ node, apply }: Change): Promise<boolean> {
    return this.nodes.run(node, apply).then(
      () => true,
      () => false,
    )
  }

  async waitForEffect(): Promise<boolean> {
    await sleep(this.protocolWaitMs)
    await Promise.all(this.lab.nodes.map(({ name }) => this.nodes.run(name, FLUSH_SCRIPT)))
    return this.settle(STABLE_MS)
  }

  async probeOtherPaths(): Promise<Probe[]> {
    return []
  }

  async repair(changes: readonly Change[]): Promise<boolean> {
    for (const { node, undo } of changes.toReversed())
      await this.nodes.run(node, `set +e\n${undo}\n${this.buildRestoreScript(node)}\ntrue`)
    const deadline = performance.now() + this.protocolWaitMs + START_STABLE_MS
    while (this.readRoutes() !== this.healthy.routes && performance.now() < deadline) await sleep(1000)
    await Promise.all(this.lab.nodes.map(({ name }) => this.nodes.run(name, FLUSH_SCRIPT)))
    const isSettled = await this.settle(Math.min(START_STABLE_MS, this.protocolWaitMs))
    const state = { unanswered: this.unanswered, routes: this.readRoutes() }
    return isSettled && isDeepStrictEqual(state, this.healthy)
  }

  async collect(node: string, selection: TableSelection = 'all'): Promise<NodeTables> {
    const names =
      selection === 'all' ? undefined : selection === 'reactive' ? REACTIVE_TABLE_NAMES : selection
    const tables = (await this.getReader(node).read(names)).get(node)
    if (!tables) throw new Error(`${node} cannot be read`)
    return tables
  }

  async listWithdrawn(node: string): Promise<string[]> {
    return findWithdrawn(this.facts, node, await this.readInterfaces(node))
  }

  async remove(): Promise<void> {
    await runCleanups(
      ...this.readers.values().map((reader) => () => reader.close()),
      () => this.nodes.remove(),
      () => removeFolder(this.folder),
    )
  }

  /** Returns a reader of one node and the bridges. Of the other nodes, it reads only the cables. */
  private getReader(node = ''): LabReader {
    const listNodes = () =>
      this.nodes.refs.map((ref) => (ref.name === node ? ref : { ...ref, dataPlane: 'other' as const }))
    if (!this.readers.has(node)) this.readers.set(node, new LabReader(listNodes))
    return this.readers.get(node)!
  }

  private async behavesAsStated({ node, args, mustFail }: StatedPing): Promise<boolean> {
    const { out } = await this.nodes.getNode(node).run('ping', '-n', '-c', '3', '-W', '1', '-A', ...args)
    return out.includes(' bytes from ') !== mustFail
  }

  private async readInterfaces(node: string): Promise<LabInterface[]> {
    return JSON.parse(await this.nodes.run(node, 'ip -j -d address')) as LabInterface[]
  }

  /** A port that goes down loses its routes and IPv6 addresses. */
  private buildRestoreScript(node: string): string {
    const addresses = this.interfaces
      .get(node)!
      .filter(({ ifname }) => ifname !== MANAGEMENT_INTERFACE)
      .flatMap(({ ifname, addr_info: list }) =>
        list.flatMap(({ local, prefixlen, scope }) =>
          scope === 'global' ? `ip address add ${local}/${prefixlen} dev ${ifname}` : [],
        ),
      )
    const { scripts } = this.lab.nodes.find(({ name }) => name === node)!
    const routes = [...scripts.values()].flatMap((text) => text.match(/^ip (-6 )?route add .*/gm) ?? [])
    return [...addresses, ...routes].join('\n')
  }

  /** Returns false unless the routes, and then the pings, stay the same for `stableMs`. */
  private async settle(stableMs: number): Promise<boolean> {
    for (const deadline = performance.now() + SETTLE_TIMEOUT_MS; performance.now() < deadline; ) {
      const before = { routes: this.readRoutes(), unanswered: await this.probe() }
      await sleep(stableMs)
      this.unanswered = await this.probe()
      if (isDeepStrictEqual(before, { routes: this.readRoutes(), unanswered: this.unanswered })) return true
    }
    return false
  }

  private async probe(): Promise<Probe[]> {
    const results = this.facts.nodes.flatMap((node) =>
      [...Map.groupBy(listProbes(this.facts, node), (probe) => parseProbe(probe).from)].map(
        async ([from, probes]) => {
          const targets = probes.map((probe) => parseProbe(probe).to)
          const inside = ['nsenter', `--net=/proc/${this.nodes.getNode(node.name).namespace}/ns/net`]
          const answered = await ping(from, targets, false, undefined, inside)
          return probes.filter((_, i) => !answered.includes(targets[i]!))
        },
      ),
    )
    return (await Promise.all(results)).flat()
  }

  /** Returns the prefixes of all tables. It starts no program, which is slow in User-mode Linux. */
  private readRoutes(): string {
    const prefixes = this.nodes.refs.map(({ pid }) => {
      const read = (file: string) => readFileSync(`/proc/${pid}/net/${file}`, 'utf8')
      const ipv6 = read('ipv6_route').match(/^(?!fe80|ff)\w+ \w+/gm)
      return [
        read('fib_trie')
          .match(/\|-- .*/g)
          ?.sort(),
        [...new Set(ipv6)].sort(),
      ]
    })
    return JSON.stringify(prefixes)
  }
}

import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import type { Collection } from '../../../src/watch/nodes/snapshot-collector.ts'
import { LabNetwork } from '../../cluster/netns.ts'
import { DesignNetwork } from '../../designs/network.ts'
import { SERVER } from '../../designs/server.ts'
import { removeFolder, runCleanups } from '../../util/cleanup.ts'
import { findWithdrawn } from '../changes/addresses.ts'
import { buildNetwork } from '../network/build.ts'
import { type NetworkPlan, toRouterName } from '../network/plan.ts'
import type { Change, NetworkFacts, Probe } from '../recording.ts'
import { isEndpointPing, listProbes } from '../score/packets.ts'
import type { TableSelection } from './collector.ts'
import { EcmpProber } from './ecmp-prober.ts'
import { NodeClient } from './node-client.ts'

/** The lab's routing protocols give a neighbor up after 3 s, and IS-IS needs 1 s more to tell the others. */
const PROTOCOL_QUIET_MS = 4200
/** What a routing daemon needs to notice a lost carrier or a new neighbor. */
const CARRIER_QUIET_MS = 1200
/** An LLDP neighbor behind a switch expires after 8 s. */
const LLDP_QUIET_MS = 8500
/** After the last probe, a neighbor entry fails within 300 ms, and BGP distributes what was learned. */
const LEARNING_QUIET_MS = 400
const START_TIMEOUT_MS = 60_000
const SETTLE_TIMEOUT_MS = 25_000
/** After this long, a network whose packets all arrive again may keep other routes than it had. */
const SAME_ROUTES_TIMEOUT_MS = 10_000
const CONTROL_TABLES = ['route', 'bgp', 'ospf', 'isis', 'lldp']

export interface LabEnvironment {
  /** The directory that contains `bin/netq` and `dist`. */
  readonly checkout: string
  /** The prefix of the namespace names. */
  readonly prefix: string
  /** Multiplies the waits, on a kernel that is slow. */
  readonly slowdown?: number
}

let networkCount = 0

/** A random network in namespaces. It changes, waits until it has converged, and sends probes. */
export class LiveNetwork {
  readonly plan: NetworkPlan
  readonly facts: NetworkFacts
  readonly folder = mkdtempSync(join(tmpdir(), 'r-'))
  readonly management: LabNetwork
  readonly nodes: DesignNetwork
  /** The result of the latest probes. */
  unanswered: readonly Probe[] = []
  private readonly environment: LabEnvironment
  private readonly frrNodes: readonly string[]
  private readonly clients = new Map<string, NodeClient>()
  private readonly ecmp: EcmpProber
  /** What the healthy network loses on ECMP paths that the usual probes do not take. */
  private alwaysLostOnOtherPaths: readonly Probe[] = []
  private healthy = { unanswered: this.unanswered, control: '' }

  constructor(plan: NetworkPlan, environment: LabEnvironment) {
    const { layout, facts } = buildNetwork(plan)
    const { checkout, prefix } = environment
    this.plan = plan
    this.facts = facts
    this.environment = environment
    this.ecmp = new EcmpProber(facts, this.clients)
    this.frrNodes = Object.keys(layout.nodes).filter((name) => layout.nodes[name]!.frr)
    this.management = new LabNetwork(`${prefix}${networkCount++}-`, [SERVER])
    const management = { network: this.management, servers: [SERVER.address], checkout }
    this.nodes = new DesignNetwork(layout, join(this.folder, 'nodes'), management)
  }

  /** Rejects unless every ping between endpoints is answered in time. */
  async start(): Promise<void> {
    this.management.create()
    await this.nodes.create()
    for (const { name } of this.facts.nodes)
      this.clients.set(name, new NodeClient(this.nodes.getNode(name), this.environment.checkout))
    const listLost = () => this.unanswered.filter((probe) => isEndpointPing(this.facts, probe))
    const control = await this.settle(START_TIMEOUT_MS, 2 * CARRIER_QUIET_MS, () => listLost().length === 0)
    if (control === undefined) throw new Error(`the network did not come up; no answer to ${listLost()[0]}`)
    this.healthy = { unanswered: this.unanswered, control }
    this.alwaysLostOnOtherPaths = await this.ecmp.listLost()
    // Those pings have filled the neighbor tables, and the first trial must begin like any other.
    if (!(await this.repair([]))) throw new Error('the network did not stay up')
  }

  /** Returns false if the node refuses the change, which may then be half made. */
  apply({ node, apply }: Change): Promise<boolean> {
    return this.nodes.run({ [node]: apply }).then(
      () => true,
      () => false,
    )
  }

  /** Returns false if the routes or the probes keep changing. */
  async waitForEffect({ node, family }: Change): Promise<boolean> {
    const isLinkChange = ['link', 'bond', 'departure'].includes(family)
    const quietMs = isLinkChange ? LLDP_QUIET_MS : this.frrNodes.includes(node) ? PROTOCOL_QUIET_MS : 0
    await this.flushCaches()
    const intervalMs = this.frrNodes.length > 0 ? CARRIER_QUIET_MS : 0
    await this.pause(Math.max(0, quietMs - intervalMs))
    return (await this.settle(SETTLE_TIMEOUT_MS, intervalMs)) !== undefined
  }

  /** Lists the pings that the changes lose only on ECMP paths that the usual probes do not take. */
  async probeOtherPaths(): Promise<Probe[]> {
    const known = new Set([...this.unanswered, ...this.alwaysLostOnOtherPaths])
    return (await this.ecmp.listLost()).filter((probe) => !known.has(probe))
  }

  /** Undoes the changes, and returns false unless the probes then have their healthy results. */
  async repair(changes: readonly Change[]): Promise<boolean> {
    for (const { node, undo } of changes.toReversed()) await this.runUndo(node, undo)
    const { slowdown = 1 } = this.environment
    for (const startedAt = performance.now(); ; await this.pause(400)) {
      const control = await this.readControlState()
      const elapsedMs = (performance.now() - startedAt) / slowdown
      if (control !== this.healthy.control && elapsedMs < SAME_ROUTES_TIMEOUT_MS) continue
      await this.probe()
      if (isDeepStrictEqual(this.unanswered, this.healthy.unanswered)) {
        this.healthy = { ...this.healthy, control }
        return true
      }
      if (elapsedMs > SETTLE_TIMEOUT_MS) return false
    }
  }

  collect(node: string, selection: TableSelection = 'all'): Promise<Collection> {
    return this.clients.get(node)!.call('collect', selection)
  }

  read(node: string, script: string): Promise<string> {
    return this.clients.get(node)!.call('read', script)
  }

  async listWithdrawn(node: string): Promise<string[]> {
    return findWithdrawn(this.facts, node, JSON.parse(await this.read(node, 'ip -j address')))
  }

  async remove(): Promise<void> {
    await runCleanups(
      () => this.nodes.remove(),
      () => this.management.remove(),
      () => removeFolder(this.folder),
    )
  }

  /** A port that goes down loses its routes and IPv6 addresses. What fails here shows in the probes. */
  private runUndo(node: string, undo: string): Promise<void> {
    return this.nodes.run({ [node]: `set +e\n${undo}\nrestore-routing\ntrue` })
  }

  /**
   * Waits until the routes have not changed for `intervalMs`, and the probes repeat their last result.
   * @returns the control state, or undefined after the timeout
   */
  private async settle(
    timeoutMs: number,
    intervalMs: number,
    isWanted = () => true,
  ): Promise<string | undefined> {
    const deadline = performance.now() + timeoutMs * (this.environment.slowdown ?? 1)
    let control = await this.readControlState()
    let isProbed = false
    while (performance.now() < deadline) {
      const before = { control, unanswered: this.unanswered }
      if (!isProbed || !isWanted()) await this.pause(intervalMs)
      await this.probe()
      control = await this.readControlState()
      isProbed = control === before.control
      if (isProbed && isDeepStrictEqual(this.unanswered, before.unanswered) && isWanted()) return control
    }
    return undefined
  }

  private async flushCaches(): Promise<void> {
    await Promise.all([...this.clients.values()].map((client) => client.call('flushCaches', null)))
  }

  private async probe(): Promise<void> {
    await this.flushCaches()
    const results = this.facts.nodes.map((node) =>
      this.clients.get(node.name)!.call('probe', { probes: listProbes(this.facts, node), vrf: node.vrf }),
    )
    this.unanswered = (await Promise.all(results)).flat()
    await this.pause(LEARNING_QUIET_MS)
  }

  /** Returns the routes, sessions and LLDP neighbors of the routers, without their timers and counters. */
  private async readControlState(): Promise<string> {
    const routers = this.plan.routers.map(toRouterName)
    const states = routers.map(async (name) => {
      const tables = this.frrNodes.length > 0 ? CONTROL_TABLES : ['lldp']
      const { rows } = await this.collect(name, tables)
      return Object.entries(rows).map(([table, list]) =>
        list.map((row) => (table === 'route' ? row : [formatRowKey(findTable(table)!, row), row.state])),
      )
    })
    return JSON.stringify(await Promise.all(states))
  }

  private pause(ms: number): Promise<void> {
    return sleep(ms * (this.environment.slowdown ?? 1))
  }
}

import { join } from 'node:path'
import type { BackgroundLoop } from '../../src/base/platform/daemon/background-loop.ts'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import { AGENTS_ADDRESS, createNamespacedCluster, type LabNetwork } from '../cluster/netns.ts'
import type { Progress } from '../demo/progress.ts'
import { until } from '../util/until.ts'
import { turnProbesOn, waitForProbes } from './agent-probes.ts'
import { listAgents } from './compare.ts'
import { FabricNetwork } from './network.ts'
import { addPolledNodes, withPolledEdge } from './polled-edge.ts'
import { forwardPorts } from './port-forward.ts'
import { withoutKernelNexthops } from './random-faults.ts'
import { repairRouterMacs, repairRouterMacsAfterHealing } from './router-mac-repair.ts'
import { scenarios } from './scenarios.ts'
import { HEALED_FILE, installShellCommands } from './shell-commands.ts'
import { DEFAULT_SIZES } from './topology.ts'

/** `demo --fabric`: a leaf-spine network and three telemetry servers on its management network. */
export class FabricDemo {
  readonly cluster: LabCluster
  private readonly network: LabNetwork
  private readonly fabric: FabricNetwork
  private readonly folder: string
  private readonly checkout: string
  private repair: BackgroundLoop | undefined

  /**
   * @param folder the demo's directory
   * @param pid the process that owns the network
   */
  constructor(folder: string, checkout: string, pid: number) {
    this.folder = join(folder, 'fabric')
    this.checkout = checkout
    const program = join(checkout, 'dist/netq.cjs')
    const { cluster, network } = createNamespacedCluster(`nqd${pid}-`, this.folder, program)
    // bin/netq reads the targets from this path.
    cluster.targetsFile = join(folder, 'places.json')
    this.cluster = cluster
    this.network = network
    this.fabric = new FabricNetwork(
      withoutKernelNexthops(withPolledEdge(scenarios[0])),
      DEFAULT_SIZES,
      join(this.folder, 'nodes'),
      {
        network,
        servers: cluster.addresses,
        firstServer: cluster.servers[0]!,
        checkout,
        stats: true,
      },
    )
  }

  /** Creates the management network. */
  create(): void {
    this.network.create()
  }

  /** Creates the nodes and waits until their agents are Fresh. @returns the paths of the shell commands */
  async start(progress: Progress): Promise<{ on: string; fault: string }> {
    const { cluster, fabric } = this
    const count = fabric.topology.nodes.filter(({ isPolled }) => !isPolled).length
    const netq = (...words: string[]) => cluster.netq('ts01', ...words)
    await progress.step('netq set probes on', () => turnProbesOn(netq))
    await progress.step(
      `${fabric.nodes.length} nodes start with FRR and lldpd, ${count} of them with an agent`,
      () => fabric.create(),
    )
    await progress.step('BGP is established and all agents report', async () => {
      await fabric.waitForConvergence()
      await until('all agents are fresh', async () => {
        const fresh = await listAgents(netq, 'Fresh')
        // An earlier demo may have added edge01.
        return fresh.filter((hostname) => hostname !== 'edge01').length === count
      })
    })
    await progress.step('netq add device: edge01 has no agent, and is polled by SNMP', () =>
      addPolledNodes(fabric.topology, netq),
    )
    await progress.step('netqd starts beside every agent', () => fabric.startQueryRelays())
    await progress.step('the agents probe each other', () => waitForProbes(fabric.topology, netq))
    // Routes also flap while BGP converges, and when the probes make the servers known to EVPN.
    await repairRouterMacs(fabric)
    this.repair = repairRouterMacsAfterHealing(fabric, join(this.folder, HEALED_FILE))
    return installShellCommands(this.folder, this.checkout, fabric, { cluster, network: this.network })
  }

  /** Waits until the checks pass. The agents report the converged network some seconds after the routers. */
  waitForChecks(progress: Progress): Promise<void> {
    const words = ['check', 'all', ...(this.fabric.hasNtp ? [] : ['exclude', 'ntp'])]
    return progress.step(`netq ${words.join(' ')} passes`, () =>
      until('all checks pass', async () => {
        const { out, err, status } = await this.cluster.netq('ts01', ...words)
        if (status !== 0) throw new Error(`\n${out}${err}`)
        return true
      }),
    )
  }

  /** Makes each server's console reachable from this machine, on the loopback address at the same index. */
  publishConsoles(loopbackAddresses: readonly string[]): Promise<void> {
    const program = join(this.checkout, 'dist/fabric.js')
    return forwardPorts(
      [...this.network.inside(AGENTS_ADDRESS), process.execPath, program, 'forward'],
      this.cluster.addresses.map((host, i) => ({
        listen: { host: loopbackAddresses[i]!, port: CONSOLE_PORT },
        target: { host, port: CONSOLE_PORT },
      })),
    )
  }

  async remove(): Promise<void> {
    await this.repair?.stop()
    await this.fabric.remove()
    this.network.remove()
  }
}

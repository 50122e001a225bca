import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LabNetwork } from '../../lab/cluster/netns.ts'
import { type CommandOutput, runNetqInProcess } from '../../lab/cluster/run-cli.ts'
import { LabServer } from '../../lab/cluster/server.ts'
import { FabricNetwork } from '../../lab/fabric/network.ts'
import type { Scenario } from '../../lab/fabric/scenario.ts'
import type { FabricSizes } from '../../lab/fabric/topology.ts'
import { removeFolder, runCleanups } from '../../lab/util/cleanup.ts'

const SERVER = { name: 'ts01', address: '10.99.1.5' }
export const checkout = join(import.meta.dirname, '../..')

/** A fabric whose agents report to one telemetry server. */
export class MonitoredFabric {
  readonly folder = mkdtempSync(join(tmpdir(), 'f-'))
  readonly fabric: FabricNetwork
  readonly server: LabServer
  readonly network: LabNetwork

  constructor(scenario: Scenario, sizes: FabricSizes, { stats = false } = {}) {
    const { name, address } = SERVER
    const prefix = `nqt-${process.env.NETQ_TEST_RUN}-${scenario.name[0]}${process.pid}-`
    this.network = new LabNetwork(prefix, [SERVER])
    this.server = new LabServer(name, address, join(this.folder, name), this.network.inside(address))
    this.fabric = new FabricNetwork(scenario, sizes, join(this.folder, 'nodes'), {
      network: this.network,
      servers: [address],
      firstServer: this.server,
      checkout,
      stats,
    })
  }

  /** Runs `netq` on the telemetry server. */
  readonly netq = (...words: string[]): Promise<CommandOutput> =>
    runNetqInProcess(words, { ...process.env, NETQ_ROOT: this.server.paths.root })

  /**
   * Resolves once the network has converged.
   * @param configure runs on the started server, while the nodes start
   */
  async start(configure?: () => Promise<void>): Promise<void> {
    this.network.create()
    await Promise.all([this.server.start().then(configure), this.fabric.create()])
    await this.fabric.waitForConvergence()
  }

  async remove(): Promise<void> {
    await runCleanups(
      () => this.fabric.remove(),
      () => this.server.stop(),
      () => this.network.remove(),
      () => removeFolder(this.folder),
    )
  }
}

/** The demo's 11-node fabric, watched by three servers that page the lab's receivers. */
import { join } from 'node:path'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { AGENTS_ADDRESS, createNamespacedCluster, type LabNetwork } from '../lab/cluster/netns.ts'
import { createFirstBackups } from '../lab/demo/backups.ts'
import { AlertReceivers } from '../lab/fabric/alert-receivers.ts'
import { AlertRunner } from '../lab/fabric/alert-run.ts'
import { evpn } from '../lab/fabric/evpn.ts'
import { FabricNetwork, findFabricBlocker } from '../lab/fabric/network.ts'
import { OutageRunner } from '../lab/fabric/outage-run.ts'
import { withoutKernelNexthops } from '../lab/fabric/random-faults.ts'
import { DEFAULT_SIZES } from '../lab/fabric/topology.ts'
import { runCleanups } from '../lab/util/cleanup.ts'
import { waitForStopSignal } from '../lab/util/wait-signal.ts'
import { PROGRAM, withTempDirectory } from './clusters.ts'
import type { BenchOptions } from './report.ts'

export class WatchedFabric {
  readonly folder: string
  readonly cluster: LabCluster
  readonly network: LabNetwork
  readonly fabric: FabricNetwork
  readonly receivers = new AlertReceivers()
  readonly outageRunner: OutageRunner
  readonly alertRunner: AlertRunner
  private readonly cleanups: (() => Promise<unknown>)[] = []

  /** @param deadlineMs how long a page may take */
  constructor(folder: string, deadlineMs: number, build: BenchOptions['build']) {
    const prefix = `nq${process.pid}-${folder.slice(-3)}-`
    const { cluster, network } = createNamespacedCluster(prefix, folder, build?.program ?? PROGRAM)
    const checkout = build?.checkout ?? join(import.meta.dirname, '..')
    const management = {
      network,
      servers: cluster.addresses,
      firstServer: cluster.servers[0]!,
      checkout,
      stats: true,
    }
    const scenario = withoutKernelNexthops(evpn)
    this.folder = folder
    this.cluster = cluster
    this.network = network
    this.fabric = new FabricNetwork(scenario, DEFAULT_SIZES, join(folder, 'nodes'), management)
    this.outageRunner = new OutageRunner(this.fabric, this.netq, deadlineMs)
    this.alertRunner = new AlertRunner(this.fabric, this.netq, this.receivers, { deadlineMs, holdMs: 0 })
  }

  /** Runs `netq` on the first server. */
  readonly netq = (...words: string[]) => this.cluster.netq('ts01', ...words)

  /** Resolves once the network works, and netq agrees. The servers must be running. */
  async startNodes(): Promise<void> {
    await this.fabric.create()
    await this.fabric.waitForConvergence()
    await createFirstBackups(this.cluster)
    await this.outageRunner.waitUntilHealthy()
  }

  startReceivers(): Promise<void> {
    return this.receivers.start(this.network, AGENTS_ADDRESS, this.netq)
  }

  /** Registers something that must stop before the namespaces are removed. */
  onRemove(cleanup: () => Promise<unknown>): void {
    this.cleanups.push(cleanup)
  }

  async remove(): Promise<void> {
    await runCleanups(
      ...this.cleanups,
      () => this.receivers.stop(),
      () => this.fabric.remove(),
      () => this.cluster.stop(),
      () => this.network.remove(),
    )
  }
}

/** Creates the namespaces, and removes all that `run` has started, also after Ctrl-C. */
export async function withWatchedFabric(
  deadlineMs: number,
  { build }: BenchOptions,
  run: (watched: WatchedFabric) => Promise<void>,
): Promise<void> {
  const blocker = findFabricBlocker()
  if (blocker !== undefined) throw new Error(blocker)
  await withTempDirectory(async (folder) => {
    const watched = new WatchedFabric(folder, deadlineMs, build)
    const interrupted = waitForStopSignal().then(() => Promise.reject(new Error('interrupted')))
    try {
      watched.network.create()
      await Promise.race([run(watched), interrupted])
    } finally {
      await watched.remove()
    }
  })
}

import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { LabCluster } from '../../cluster/cluster.ts'
import { expectSuccess } from '../../cluster/form.ts'
import { AGENTS_ADDRESS, LabNetwork } from '../../cluster/netns.ts'
import type { Progress } from '../../demo/progress.ts'
import { runCleanups } from '../../util/cleanup.ts'
import { until } from '../../util/until.ts'
import { turnProbesOn, waitForProbes } from '../agent-probes.ts'
import { AlertReceivers } from '../alert-receivers.ts'
import { AlertRunner } from '../alert-run.ts'
import type { NetqRunner } from '../compare.ts'
import { evpn } from '../evpn.ts'
import { FabricNetwork } from '../network.ts'
import { OutageRunner } from '../outage-run.ts'
import { withoutKernelNexthops } from '../random-faults.ts'
import type { Scenario } from '../scenario.ts'
import { DEFAULT_SIZES } from '../topology.ts'
import { TcpLoad } from './load.ts'
import type { GrayOptions } from './options.ts'
import { NetqPager } from './pager.ts'
import { Wire } from './wire.ts'

const SERVER = { name: 'ts01', address: '10.99.1.5' }

/**
 * Makes VXLAN choose an uplink per flow, as a switch does. Linux caches one route per remote VTEP, unless the
 * tunnel sets a TOS.
 */
function withTunnelEcmp(scenario: Scenario): Scenario {
  return {
    ...scenario,
    configure(topology, node) {
      const configuration = scenario.configure(topology, node)
      const ip = configuration.ip.map((line) => (line.includes(' type vxlan ') ? `${line} tos 0x20` : line))
      return { ...configuration, ip }
    },
  }
}

/** The default fabric with a wire in every cable and a TCP load, watched by one telemetry server. */
export class GrayTestbed {
  readonly options: GrayOptions
  readonly network: LabNetwork
  readonly fabric: FabricNetwork
  readonly wire: Wire
  readonly load: TcpLoad
  readonly alerts: AlertRunner
  readonly pager: NetqPager
  readonly netq: NetqRunner = (...words) => this.cluster.netq(SERVER.name, ...words)
  private readonly checkout: string
  private readonly cluster: LabCluster
  private readonly receivers = new AlertReceivers()

  /** @param checkout the directory that contains `bin/netq` and `dist` */
  constructor(options: GrayOptions, folder: string, checkout: string) {
    const network = new LabNetwork(`nq${process.pid}-`, [SERVER, { name: 'agents', address: AGENTS_ADDRESS }])
    const servers = [SERVER.address]
    const scenario = withTunnelEcmp(withoutKernelNexthops(evpn))
    this.options = options
    this.checkout = checkout
    this.network = network
    this.cluster = new LabCluster(folder, servers, join(checkout, 'dist/netq.cjs'), (address) =>
      network.inside(address),
    )
    this.fabric = new FabricNetwork(scenario, DEFAULT_SIZES, join(folder, 'nodes'), {
      network,
      servers,
      firstServer: this.cluster.servers[0]!,
      checkout,
    })
    this.wire = new Wire(join(folder, 'wire'), options.hasOffloads)
    this.load = new TcpLoad(this.fabric, this.wire, options.hasOffloads)
    this.alerts = new AlertRunner(this.fabric, this.netq, this.receivers, options)
    this.pager = new NetqPager(this.receivers, this.alerts, options.deadlineMs)
  }

  /** Resolves once the network works and carries the load. */
  async start(progress: Progress): Promise<void> {
    this.network.create()
    await progress.step(`a telemetry server and ${this.fabric.nodes.length} nodes start`, async () => {
      await Promise.all([this.startServer(), this.fabric.create(this.wire)])
    })
    await progress.step('the network has converged', () => this.fabric.waitForConvergence())
    await this.load.start(this.checkout, this.options.quietMinutes > 0)
  }

  /** Resolves once netq has seen the healthy network for the warm-up time, and its pages are received. */
  async warmUp(progress: Progress): Promise<void> {
    const { fabric, netq, options } = this
    const runner = new OutageRunner(fabric, netq, options.deadlineMs)
    await progress.step('netq learns the healthy network', async () => {
      const endsAt = performance.now() + options.warmUpMs
      await runner.waitUntilHealthy()
      if (options.hasProbes) await waitForProbes(fabric.topology, netq)
      await delay(Math.max(0, endsAt - performance.now()))
      await runner.learnBaseline()
      // The network's start raises alerts of its own.
      await this.alerts.waitUntilQuiet()
      await this.receivers.start(this.network, AGENTS_ADDRESS, netq)
    })
  }

  remove(): Promise<void> {
    return runCleanups(
      () => this.receivers.stop(),
      () => this.fabric.remove(),
      () => this.wire.remove(),
      () => this.cluster.stop(),
      () => this.network.remove(),
    )
  }

  private async startServer(): Promise<void> {
    this.cluster.getServer(SERVER.name).extras = ['netq-history', 'netq-notifier']
    await this.cluster.start()
    const check = () => expectSuccess(this.netq('config', 'ts', 'check'))
    await until('the server accepts settings', () => check().then(() => true))
    if (this.options.hasProbes) await turnProbesOn(this.netq)
  }
}

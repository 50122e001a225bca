import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { LabNetwork } from '../cluster/netns.ts'
import type { CommandOutput } from '../cluster/run-cli.ts'
import { removeFolder, runCleanups } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import type { Design, DesignChange, NetworkState } from './design.ts'
import { DesignNetwork } from './network.ts'
import { DesignServer, SERVER } from './server.ts'

/** A single server has no replicas or backups, and the nodes have no time daemon. */
const CHECK_ALL = ['check', 'all', 'exclude', 'cluster,ntp']

interface TrialOptions {
  /** The directory that contains `bin/netq` and `dist`. */
  readonly checkout: string
  /** The prefix of the namespace names. */
  readonly prefix: string
  /** How long a healthy state is watched for alerts. Without it, no notifier runs. */
  readonly quietMs?: number
}

interface ShownAlert {
  readonly id: string
  readonly state: string
  readonly summary: string
  readonly firedAt: unknown
}

/** Runs netq on one design, and compares its checks, alerts and traces with real pings. Each step rejects. */
export class DesignTrial {
  private readonly design: Design
  private readonly quietMs: number | undefined
  private readonly folder = mkdtempSync(join(tmpdir(), 'd-'))
  private readonly management: LabNetwork
  private readonly server: DesignServer
  private readonly network: DesignNetwork
  /** The IDs of the alerts that faults have caused. */
  private readonly expectedAlerts = new Set<string>()

  constructor(design: Design, { checkout, prefix, quietMs }: TrialOptions) {
    this.design = design
    this.quietMs = quietMs
    this.management = new LabNetwork(prefix, [SERVER])
    this.server = new DesignServer(this.folder, this.management, quietMs !== undefined)
    const management = { network: this.management, servers: [SERVER.address], checkout }
    this.network = new DesignNetwork(design, join(this.folder, 'nodes'), management)
  }

  readonly netq = (...words: string[]): Promise<CommandOutput> => this.server.netq(...words)

  /** Starts everything, expects a healthy network, and has netq learn what works. */
  async start(): Promise<void> {
    const { healthy, nodes } = this.design
    this.management.create()
    await Promise.all([this.server.start(), this.network.create()])
    await this.waitForState(healthy)
    await this.network.startAgents(this.server)
    await this.server.waitForAgents(Object.keys(nodes).length)
    await this.expectHealthy(healthy)
    await this.server.waitForOutput(['learn', 'baseline'], 0)
  }

  /** Makes a change, expects netq to judge it correctly, and undoes it. */
  async test(change: DesignChange): Promise<void> {
    await this.network.run(change.apply)
    await (change.findings ? this.expectFault(change) : this.expectHealthy(change))
    await this.network.run(change.undo)
    await this.waitForState(this.design.healthy)
    await this.server.waitForOutput(CHECK_ALL, 0)
    if (!change.findings || this.quietMs === undefined) return
    await until(
      'the alerts resolve',
      async () => (await this.listAlerts()).every(({ state }) => state === 'resolved'),
      120_000,
    )
    for (const { id } of await this.listAlerts()) this.expectedAlerts.add(id)
  }

  async remove(): Promise<void> {
    await runCleanups(
      () => this.network.remove(),
      () => this.server.stop(),
      () => this.management.remove(),
      () => removeFolder(this.folder),
    )
  }

  private async expectHealthy(state: NetworkState): Promise<void> {
    await this.waitForState(state)
    await this.compareTraces(state)
    await this.server.waitForOutput(CHECK_ALL, 0)
    if (this.quietMs === undefined) return
    await sleep(this.quietMs)
    const [alert] = await this.listNewAlerts()
    if (alert) throw new Error(`an alert fired on a healthy network: ${alert.summary}`)
    await this.server.waitForOutput(CHECK_ALL, 0)
  }

  private async expectFault(change: DesignChange): Promise<void> {
    await this.waitForState(change)
    for (const [check, lines] of Object.entries(change.findings!))
      await this.server.waitForOutput(['check', check], 1, lines)
    await this.compareTraces(change)
    if (this.quietMs !== undefined)
      await until('an alert fires', async () => (await this.listNewAlerts()).length > 0)
  }

  private async waitForState({ answered, lost = [], proof = {} }: NetworkState): Promise<void> {
    const ping = async (pair: string) => {
      const [from = '', to = ''] = pair.split(' ')
      const isAnswered = (await this.network.getNode(from).run('ping', '-nc1', '-W1', to)).status === 0
      if (isAnswered !== answered.includes(pair))
        throw new Error(`the ping from ${from} to ${to} is ${isAnswered ? 'answered' : 'lost'}`)
    }
    await until('the network behaves as described', async () => {
      await this.network.run(proof)
      await Promise.all([...answered, ...lost].map(ping))
      return true
    })
  }

  /** A trace must deliver each ping that is answered, and none that is lost. */
  private async compareTraces({ answered, lost = [] }: NetworkState): Promise<void> {
    for (const pair of [...answered, ...lost]) {
      const [from = '', to = ''] = pair.split(' ')
      await until(`the trace from ${from} to ${to} agrees with ping`, async () => {
        const { out, err, status } = await this.netq('trace', to, 'from', from, 'bidir')
        if (answered.includes(pair) ? status === 0 : status !== 0 && out !== '') return true
        throw new Error(`\n${out}${err}`)
      })
    }
  }

  private async listAlerts(): Promise<ShownAlert[]> {
    return JSON.parse((await this.netq('show', 'alerts', 'all', 'json')).out).alerts
  }

  private async listNewAlerts(): Promise<ShownAlert[]> {
    return (await this.listAlerts()).filter(({ id, firedAt }) => firedAt && !this.expectedAlerts.has(id))
  }
}

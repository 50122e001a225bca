import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LabCluster } from '../../lab/cluster/cluster.ts'
import { LabServer } from '../../lab/cluster/server.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../../lab/cluster/synthetic-agent.ts'
import { killProcessesUnder, removeFolder, runCleanups } from '../../lab/util/cleanup.ts'
import { WriteRecorder } from '../../lab/verify/recorder.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { HistoryDb } from '../../src/history/storage/history-db.ts'
import { freshAddresses } from './addresses.ts'
import { until } from './until.ts'

const program = join(import.meta.dirname, '../../dist/netq.cjs')

/** Ends a cluster and deletes its data. No service saves it, and no master waits for its replicas. */
export function discardCluster(cluster: LabCluster): Promise<void> {
  return runCleanups(
    () => Promise.all(cluster.servers.map(({ services }) => services.stop('cts-auth'))),
    () => killProcessesUnder(cluster.folder),
    () => cluster.stop(),
    () => removeFolder(cluster.folder),
  )
}

/** A lab cluster for one test, with operator commands and agents whose writes are verified. */
export class TestCluster extends LabCluster {
  readonly history = new WriteRecorder()
  private readonly agents: SyntheticAgent[] = []

  /** @param size 1 for a test that needs neither a replica nor a failover */
  constructor(size: 1 | 3 = 3) {
    super(mkdtempSync(join(tmpdir(), 'c-')), freshAddresses().slice(0, size), program)
    for (const server of this.servers) server.startsNetqdOnDemand = true
  }

  addServers(name: string, args: readonly string[] = this.addresses) {
    return this.netq(name, 'config', 'ts', 'add', 'server', ...args)
  }

  /** Returns `netq config ts show server` as "<address> <role> <master> <status>" lines. */
  async showServers(name: string): Promise<string[]> {
    const { out } = await this.netq(name, 'config', 'ts', 'show', 'server', 'json')
    const { servers } = JSON.parse(out) as { servers: Record<string, string>[] }
    return servers.map((line) => `${line.server} ${line.role} ${line.master} ${line.status}`)
  }

  /**
   * Waits until these three servers agree: one master, two replicas, all ok, one server list, no pending
   * proposal.
   */
  async waitForAgreement(names: readonly string[]): Promise<{ master: string; order: string }> {
    let view = ''
    await until(`${names.join(', ')} agree`, async () => {
      // Read proposals before the lists, or a change that completes in between would appear in neither.
      const proposers = names.filter((name) =>
        /"proposal"/.test(readFileSync(this.getServer(name).paths.clusterState, 'utf8')),
      )
      if (proposers.length > 0) throw new Error(`proposal pending on ${proposers}`)
      const readView = async (name: string) => {
        const shown = (await this.showServers(name)).join('; ')
        const [, master = ''] = /(\S+) master /.exec(shown) ?? []
        if (shown.split(` ${master} ok`).length !== 4 || shown.match(/ ok\b/g)?.length !== 3)
          throw new Error(`${name}: ${shown}`)
        return `${shown} | ${await this.readServerList(name)}`
      }
      // Each query makes all servers probe themselves, so the others are queried only once the first is
      // healthy.
      view = await readView(names[0]!)
      const others = await Promise.all(names.slice(1).map(readView))
      if (others.some((one) => one !== view)) throw new Error([view, ...others].join(' || '))
      return true
    })
    return { master: /(\S+) master /.exec(view)![1]!, order: view.split(' | ')[1]! }
  }

  /** Waits until the server shows itself as standalone. */
  async waitUntilStandalone(name: string): Promise<void> {
    const { address } = this.getServer(name)
    await until(`${name} is a single server`, async () => {
      const lines = await this.showServers(name)
      if (lines.join() !== `${address} master ${address} ok`) throw new Error(lines.join('; '))
      return true
    })
  }

  /** A new master shows itself as ok before its first heartbeat. */
  private async waitUntilWritable(name: string): Promise<void> {
    await this.waitUntilStandalone(name)
    await until(`${name} accepts writes`, async () => {
      const { out, err, status } = await this.netq(name, 'config', 'ts', 'check')
      if (status > 1) throw new Error(out + err)
      return true
    })
  }

  /** Starts the servers and, if there are three, forms the cluster. */
  async form(): Promise<void> {
    await this.start()
    if (this.servers.length === 1) return this.waitUntilWritable('ts01')
    await this.enableHa()
    await this.waitUntilHealthy('ts01')
  }

  /**
   * Raises the CPU weight of Redis and Sentinel above other tests, as their units do. With a tenth of a core,
   * an attack can stall a master into a failover. Needs root.
   */
  async prioritizeRedis(): Promise<void> {
    for (const server of this.servers)
      for (const name of ['redis', 'sentinel'] as const) await server.setCpuWeight(name, -10)
  }

  /**
   * Starts netq-history on a formed cluster and waits until each history has started. If it ran before its
   * server joined, it would restart at an unknown time.
   */
  async startHistory(): Promise<void> {
    const keep = async (server: LabServer) => {
      server.extras = [...server.extras, 'netq-history']
      await server.services.start('netq-history')
      await until(`${server.name} records history`, async () => {
        const { status, err } = await this.netq(server.name, 'show', 'storage')
        if (status !== 0) throw new Error(err)
        return true
      })
    }
    await Promise.all(this.servers.map(keep))
  }

  /** Returns the time up to which a server has recorded its history. */
  readHistoryEnd(name: string): number {
    const file = new HistoryDb(this.getServer(name).paths.history, true)
    try {
      return file.metadata.readCheckpoint()?.until ?? 0
    } finally {
      file.close()
    }
  }

  async waitUntilHealthy(name: string): Promise<void> {
    await until(`all servers are ok on ${name}`, () => this.allOk(this.getServer(name)))
  }

  /** Adds a fourth, empty server. */
  async newServer(name: string): Promise<LabServer> {
    const address = this.addresses[0]!.replace(/\d+$/, '8')
    const server = new LabServer(name, address, join(this.folder, name))
    server.startsNetqdOnDemand = true
    this.add(server)
    await this.start()
    await this.waitUntilResponsive(name)
    return server
  }

  /** Starts or resumes agents, and waits until changes are acknowledged. */
  async load(agents = 3, changesPerSecond = 40): Promise<void> {
    for (const { resume } of this.agents) resume()
    for (let i = this.agents.length + 1; i <= agents; i++) {
      const root = join(this.folder, 'agents', `load${i}`)
      const one = createSyntheticAgent({
        host: `load${i}`,
        root,
        servers: this.addresses.slice(0, 3),
        changesPerSecond,
        history: this.history,
      })
      this.agents.push(one)
      one.agent.start()
    }
    const before = this.history.acknowledged()
    await until('changes are acknowledged', () => this.history.acknowledged() > before + 100)
  }

  /** Pauses the agents and waits until all their changes are acknowledged. */
  async drain(): Promise<void> {
    for (const { pause } of this.agents) pause()
    await until('everything is acknowledged', () => {
      if (this.history.complete()) return true
      throw new Error(this.agents.map((_, i) => this.readAgentStatus(`load${i + 1}`)).join('\n'))
    })
  }

  private readAgentStatus(host: string): string {
    return `${host}: ${readFileSync(resolvePaths(join(this.folder, 'agents', host)).agentStatus, 'utf8')}`
  }

  /**
   * Stops the load and verifies the servers. @returns the violations, or '' if there are none
   * @param shortened the log may have been trimmed
   */
  async findViolations(names: readonly string[], shortened = false): Promise<string> {
    await this.drain()
    const verdicts = new Map(names.map((name) => [name, `${name} could not be checked`]))
    await until('the servers hold everything', async () => {
      for (const name of names) {
        const { lost, duplicated, faults } = await this.history.check(this.getServer(name), shortened)
        verdicts.set(
          name,
          lost + duplicated + faults.length === 0
            ? ''
            : `${name}: ${lost} lost, ${duplicated} duplicated, ${faults}`,
        )
      }
      return [...verdicts.values()].every((one) => one === '')
    }).catch(() => {})
    return [...verdicts.values()].filter((one) => one !== '').join('; ')
  }

  async end(): Promise<void> {
    await runCleanups(
      () => Promise.all(this.agents.map(({ agent }) => agent.stop())),
      () => discardCluster(this),
    )
  }
}

import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LabCluster } from '../../lab/cluster/cluster.ts'
import { LabServer } from '../../lab/cluster/server.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../../lab/cluster/synthetic-agent.ts'
import { removeFolder, runCleanups } from '../../lab/util/cleanup.ts'
import { WriteRecorder } from '../../lab/verify/recorder.ts'
import { resolvePaths } from '../../src/platform/paths.ts'
import { freshAddresses } from './addresses.ts'
import { until } from './until.ts'

const program = join(import.meta.dirname, '../../dist/netq.cjs')

/**
 * A lab cluster of its own for a test, with what an operator does and sees, and agents whose history is
 * checked.
 */
export class TestCluster extends LabCluster {
  readonly history = new WriteRecorder()
  private readonly agents: SyntheticAgent[] = []

  constructor() {
    super(mkdtempSync(join(tmpdir(), 'c-')), freshAddresses(), program)
    for (const server of this.servers) server.startsNetqdOnDemand = true
  }

  addServers(name: string, words: readonly string[] = this.addresses) {
    return this.netq(name, 'config', 'ts', 'add', 'server', ...words)
  }

  /** What `netq config ts show server` says on a server: "<address> <role> <master> <status>" each. */
  async shown(name: string): Promise<string[]> {
    const { out } = await this.netq(name, 'config', 'ts', 'show', 'server', 'json')
    const { servers } = JSON.parse(out) as { servers: Record<string, string>[] }
    return servers.map((line) => `${line.server} ${line.role} ${line.master} ${line.status}`)
  }

  /**
   * Waits until these three say the same: one master, two replicas, all ok, one list, and nothing that is
   * still to be done.
   * @returns the master's address and the list
   */
  async agreed(names: readonly string[]): Promise<{ master: string; order: string }> {
    let said = ''
    await until(`${names.join(', ')} agree`, async () => {
      // Before the lists: a change that is made between the two looks would be neither in these nor asked
      // for.
      const asked = names.filter((name) =>
        /"proposal"/.test(readFileSync(this.getServer(name).paths.clusterState, 'utf8')),
      )
      if (asked.length > 0) throw new Error(`still asked for on ${asked}`)
      const saidBy = async (name: string) => {
        const shown = (await this.shown(name)).join('; ')
        const [, master = ''] = /(\S+) master /.exec(shown) ?? []
        if (shown.split(` ${master} ok`).length !== 4 || shown.match(/ ok\b/g)?.length !== 3)
          throw new Error(`${name}: ${shown}`)
        return `${shown} | ${await this.readServerList(name)}`
      }
      // For each screen all servers look how they are: the others are asked once the first is content.
      said = await saidBy(names[0]!)
      const others = await Promise.all(names.slice(1).map(saidBy))
      if (others.some((one) => one !== said)) throw new Error([said, ...others].join(' || '))
      return true
    })
    return { master: /(\S+) master /.exec(said)![1]!, order: said.split(' | ')[1]! }
  }

  /** A single server by what it shows: HA is off there. */
  async single(name: string): Promise<void> {
    const { address } = this.getServer(name)
    await until(`${name} is a single server`, async () => {
      const lines = await this.shown(name)
      if (lines.join() !== `${address} master ${address} ok`) throw new Error(lines.join('; '))
      return true
    })
  }

  /** Starts the three and forms the cluster, as the page says. */
  async form(): Promise<void> {
    await this.start()
    await this.addServers()
    await this.settled('ts01')
  }

  /**
   * Puts its Redis and Sentinels before the other tests of the run, as their units have it. With a tenth
   * of a core the first burst of an attack held a master up for 3 s, and it was replaced. Takes root.
   */
  async preferStores(): Promise<void> {
    for (const server of this.servers)
      for (const name of ['redis', 'sentinel'] as const) await server.setCpuWeight(name, -10)
  }

  /**
   * Starts netq-history on the servers of a formed cluster, and waits until each past has begun. One that
   * runs before its server joins begins once more after that, and nothing shows when.
   */
  async keepPast(): Promise<void> {
    const keep = async (server: LabServer) => {
      server.extras = [...server.extras, 'netq-history']
      await server.services.start('netq-history')
      await until(`${server.name} keeps the past`, async () => {
        const { status, err } = await this.netq(server.name, 'show', 'past')
        if (status !== 0) throw new Error(err)
        return true
      })
    }
    await Promise.all(this.servers.map(keep))
  }

  async settled(name: string): Promise<void> {
    await until(`all servers are ok on ${name}`, () => this.allOk(this.getServer(name)))
  }

  /** A fourth server, as a new machine with nothing on it. */
  async newServer(name: string): Promise<LabServer> {
    const address = this.addresses[0]!.replace(/\d+$/, '8')
    const server = new LabServer(name, address, join(this.folder, name))
    server.startsNetqdOnDemand = true
    this.add(server)
    await this.start()
    await this.waitUntilResponsive(name)
    return server
  }

  /**
   * Agents that push; resolves once changes are acknowledged. Those that were quiet since a verdict go on.
   */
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

  /** Agents make no changes from now on; resolves once all that they made is acknowledged. */
  async quiet(): Promise<void> {
    for (const { pause } of this.agents) pause()
    await until('everything is acknowledged', () => {
      if (this.history.complete()) return true
      throw new Error(this.agents.map((_, i) => this.statusOf(`load${i + 1}`)).join('\n'))
    })
  }

  /** What the agent writes down of itself. */
  private statusOf(host: string): string {
    return `${host}: ${readFileSync(resolvePaths(join(this.folder, 'agents', host)).agentStatus, 'utf8')}`
  }

  /**
   * Ends the load and resolves to what is wrong on the servers, '' for nothing; the servers hold everything
   * by then.
   * @param shortened see History.check
   */
  async verdict(names: readonly string[], shortened = false): Promise<string> {
    await this.quiet()
    const verdicts = new Map(names.map((name) => [name, `${name} could not be checked`]))
    await until('the servers hold everything', async () => {
      for (const name of names) {
        const { lost, duplicated, faults } = await this.history.check(this.getServer(name), shortened)
        verdicts.set(
          name,
          lost + duplicated + faults.length === 0
            ? ''
            : `${name}: ${lost} lost, ${duplicated} doubled, ${faults}`,
        )
      }
      return [...verdicts.values()].every((one) => one === '')
    }).catch(() => {})
    return [...verdicts.values()].filter((one) => one !== '').join('; ')
  }

  async end(): Promise<void> {
    await runCleanups(
      () => Promise.all(this.agents.map(({ agent }) => agent.stop())),
      () => this.stop(),
      () => removeFolder(this.folder),
    )
  }
}

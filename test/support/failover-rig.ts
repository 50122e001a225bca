import { randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync } from 'node:fs'
import { isIPv6 } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { openAdminConnection } from '../../lab/cluster/admin-connection.ts'
import { LabCluster } from '../../lab/cluster/cluster.ts'
import { expectSuccess } from '../../lab/cluster/form.ts'
import {
  AGENTS_ADDRESS,
  createNamespacedCluster,
  type LabNetwork,
  type NetworkLayout,
  toLayoutAddress,
} from '../../lab/cluster/netns.ts'
import type { CommandOutput } from '../../lab/cluster/run-cli.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { runCleanups } from '../../lab/util/cleanup.ts'
import type { ServiceName } from '../../src/base/platform/daemon/supervisor.ts'
import { SENTINEL_MASTER_NAME } from '../../src/store/client/constants.ts'
import { freshAddresses } from './addresses.ts'
import { discardCluster } from './cluster.ts'
import { Load, type LoadOptions } from './load.ts'
import { until } from './until.ts'

const program = join(import.meta.dirname, '../../dist/netq.cjs')
/** A test may have frozen the process. */
const ADMIN_TIMEOUTS = { connectMs: 5000, commandMs: 5000 }

/**
 * A three-server cluster for failure tests, with load generators, fault injection and direct access to Redis
 * and Sentinel.
 */
export class FailoverRig {
  readonly cluster: LabCluster
  private readonly folder: string
  private readonly network: LabNetwork | undefined
  private readonly loads: Load[] = []
  private agents: Load | undefined
  private writers = 0
  private readonly frozen = new Set<number>()

  constructor(folder: string, cluster: LabCluster, network?: LabNetwork) {
    this.folder = folder
    this.cluster = cluster
    for (const server of cluster.servers) server.startsNetqdOnDemand = true
    this.network = network
  }

  /** Uses three unused loopback addresses. Nothing is started. */
  static onLoopback(): FailoverRig {
    const folder = mkdtempSync(join(tmpdir(), 't-'))
    return new FailoverRig(folder, new LabCluster(folder, freshAddresses(), program))
  }

  /** Creates network namespaces for the servers. Needs root. */
  static inNamespaces(
    layout: NetworkLayout = {},
    environment?: (address: string) => NodeJS.ProcessEnv,
  ): { rig: FailoverRig; network: LabNetwork } {
    const folder = mkdtempSync(join(tmpdir(), 't-'))
    const prefix = `nqt-${process.env.NETQ_TEST_RUN}-${randomUUID().slice(0, 4)}-`
    const { cluster, network } = createNamespacedCluster(prefix, folder, program, environment, layout)
    network.create()
    return { rig: new FailoverRig(folder, cluster, network), network }
  }

  get addresses(): [string, string, string] {
    return this.cluster.addresses as [string, string, string]
  }

  getServer(address: string): LabServer {
    return this.cluster.servers.find((one) => one.address === address)!
  }

  /** Starts the servers and forms the cluster with ts01 as master. */
  async form(): Promise<void> {
    await this.cluster.start()
    await this.cluster.enableHa()
    await this.waitUntilHealthy()
  }

  /**
   * Runs `add server` on started servers without NETQ_ADDRESS. Each cts-auth finds its address in the list
   * and exits, and is started again as systemd would.
   */
  async formWithRestarts(addresses: readonly string[]): Promise<void> {
    for (const { name, services } of this.cluster.servers) {
      await this.cluster.waitUntilResponsive(name)
      const adding = this.add(name, addresses)
      await until(`cts-auth on ${name} exits`, async () => !(await services.running('cts-auth')))
      await services.start('cts-auth')
      await expectSuccess(adding)
    }
  }

  /** Runs `netq config ts add server`; the default is the cluster's addresses in order. */
  add(name: string, addresses: readonly string[] = this.addresses): Promise<CommandOutput> {
    return this.cluster.netq(name, 'config', 'ts', 'add', 'server', ...addresses)
  }

  /** Returns `netq config ts show server` as "<address> <role> <master> <status>" lines. */
  async showServers(name: string): Promise<string[]> {
    const { out } = await this.cluster.netq(name, 'config', 'ts', 'show', 'server', 'json')
    const { servers } = JSON.parse(out) as { servers: Record<string, string>[] }
    return servers.map((line) => `${line.server} ${line.role} ${line.master} ${line.status}`)
  }

  /** Waits until all three servers show one master and two replicas, all ok. @returns the master's address */
  async waitUntilHealthy(): Promise<string> {
    let master = ''
    await until('all three servers show one master and are ok', async () => {
      const [name = '', ...otherNames] = this.cluster.servers.map((server) => server.name)
      const first = await this.showServers(name)
      const rows = first.map((line) => line.split(' '))
      const [one, ...more] = rows.filter(([, role]) => role === 'master')
      master = one?.[0] ?? ''
      const right =
        more.length === 0 && rows.every(([, , of, ...status]) => of === master && `${status}` === 'ok')
      if (!right) throw new Error(first.join('; '))
      // Each query makes all servers probe themselves, so the others are queried only now.
      const others = await Promise.all(otherNames.map((other) => this.showServers(other)))
      if (others.some((lines) => lines.join() !== first.join()))
        throw new Error([first, ...others].map((lines) => lines.join('; ')).join(' | '))
      return true
    })
    return master
  }

  /** Waits for a stable cluster and returns the addresses, master first. */
  async waitForRoles(): Promise<[master: string, next: string, third: string]> {
    let master = ''
    // A Sentinel that has not learned of the last failover may start another.
    await until('all Sentinels name the master, and none is replacing it', async () => {
      master = await this.waitUntilHealthy()
      const rows = await Promise.all(
        this.addresses.map((ip) => this.sentinel(ip, 'SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)),
      )
      return rows.every((one) => one.includes(`\nip\n${master}\n`) && one.includes('\nflags\nmaster\n'))
    })
    const [next = '', third = ''] = this.addresses.filter((ip) => ip !== master)
    return [master, next, third]
  }

  /**
   * Starts or resumes writers and waits for acknowledgments. Agents are created once per cluster, so that all
   * their writes are verified together.
   * @param servers for separate writers, which know only these servers
   */
  async load(
    made: Pick<LoadOptions, 'kind' | 'count' | 'replicas'>,
    servers?: readonly string[],
  ): Promise<Load> {
    const isShared = made.kind === 'agent' && servers === undefined
    const load = (isShared && this.agents) || this.newLoad(made, servers ?? this.cluster.addresses)
    if (isShared) this.agents = load
    const before = await load.acknowledged()
    await load.resume()
    await until('changes are acknowledged', async () => {
      return (await load.acknowledged()) > before + 10 * made.count
    })
    return load
  }

  private newLoad(made: Pick<LoadOptions, 'kind' | 'count' | 'replicas'>, servers: readonly string[]): Load {
    const options = { ...made, servers, folder: join(this.folder, 'load'), first: this.writers + 1 }
    const load = new Load(
      options,
      this.network?.inside(toLayoutAddress(AGENTS_ADDRESS, { ipv6: isIPv6(this.addresses[0]) })),
    )
    this.writers += made.count
    this.loads.push(load)
    // Naive writers never pause, and would hold up the test.
    if (this.network || made.kind === 'plain') load.start()
    else load.startInProcess()
    return load
  }

  /** Stops the load and expects every server to hold each acknowledged change once, in order. */
  async expectNothingLost(load: Load): Promise<void> {
    await load.quiet()
    await until('everything is acknowledged', () => load.complete())
    for (const server of this.cluster.servers) {
      await until(`${server.name} holds everything once`, async () => {
        const { acknowledged: _, ...verdict } = await load.check(server)
        expect(verdict).toEqual({ lost: 0, duplicated: 0, faults: [] })
        return true
      })
    }
  }

  /** Runs a command on a server's Redis, as administrator. */
  redis(address: string, ...args: [string, ...string[]]): Promise<string> {
    return this.call(address, 'redis', args)
  }

  /** Runs a command on a server's Sentinel, as administrator. */
  sentinel(address: string, ...args: [string, ...string[]]): Promise<string> {
    return this.call(address, 'sentinel', args)
  }

  /** Waits until one of the candidates reports the master role. @returns its address */
  async waitForPromotion(...candidates: string[]): Promise<string> {
    let master: string | undefined
    await until(`one of ${candidates.join(', ')} is promoted`, async () => {
      for (const ip of candidates) if (await this.isMaster(ip).catch(() => false)) master = ip
      return master !== undefined
    })
    return master!
  }

  async isMaster(address: string): Promise<boolean> {
    return (await this.redis(address, 'ROLE')).startsWith('master')
  }

  /** Returns the master according to this server's Sentinel. */
  async getSentinelMaster(address: string): Promise<string> {
    return (await this.sentinel(address, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', SENTINEL_MASTER_NAME)).split(
      '\n',
    )[0]!
  }

  /** Returns one field of INFO. */
  async info(address: string, section: string, field: string): Promise<string | undefined> {
    return new RegExp(`^${field}:(.*?)\r?$`, 'm').exec(await this.redis(address, 'INFO', section))?.[1]
  }

  sentinelLogs(): string {
    return this.cluster.servers.map(({ paths }) => readFileSync(paths.logs.sentinel, 'utf8')).join('')
  }

  /** Freezes a process with SIGSTOP, like a paused virtual machine. */
  async pause(address: string, service: ServiceName): Promise<void> {
    const { pid } = (await this.getServer(address).services.running(service))!
    this.frozen.add(pid)
    process.kill(pid, 'SIGSTOP')
  }

  async resume(address: string, service: ServiceName): Promise<void> {
    const { pid } = (await this.getServer(address).services.running(service))!
    this.frozen.delete(pid)
    process.kill(pid, 'SIGCONT')
  }

  async stop(): Promise<void> {
    for (const pid of this.frozen) {
      try {
        process.kill(pid, 'SIGCONT')
      } catch {
        // The test has killed the process.
      }
    }
    await runCleanups(
      () => Promise.all(this.loads.map((load) => load.stop())),
      () => discardCluster(this.cluster),
      () => this.network?.remove(),
    )
  }

  /** Resolves to the reply as redis-cli prints it, with one value per line. */
  private async call(
    address: string,
    service: 'redis' | 'sentinel',
    args: [string, ...string[]],
  ): Promise<string> {
    const redis = await openAdminConnection(this.getServer(address), service, ADMIN_TIMEOUTS)
    try {
      return listValues(await redis.call(...args))
        .join('\n')
        .trim()
    } finally {
      redis.disconnect()
    }
  }
}

const listValues = (reply: unknown): unknown[] => (Array.isArray(reply) ? reply.flatMap(listValues) : [reply])

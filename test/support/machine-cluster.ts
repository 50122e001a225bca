import { join } from 'node:path'
import { expect } from 'vitest'
import type { CommitBuild } from '../../lab/cluster/commit-build.ts'
import { LabServer } from '../../lab/cluster/server.ts'
import { ensureBaseImage } from '../../lab/machines/base-image.ts'
import type { Machine } from '../../lab/machines/machine.ts'
import { MachineSet } from '../../lab/machines/machine-set.ts'
import { readServiceSecrets } from '../../src/base/config/secrets.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { connectAsReader } from '../../src/store/client/local-connection.ts'
import { expectHealthy, expectTable } from './ha-guide.ts'
import { createInstalledImages } from './installed-images.ts'
import { Load } from './load.ts'
import { installOn, readLoggedErrors } from './machines.ts'
import { until } from './until.ts'
import type { NetqRunner } from './upgrade.ts'

export const SERVERS = ['ts01', 'ts02', 'ts03']
const HOSTS = [
  { name: 'ts01', address: '10.0.0.5' },
  { name: 'ts02', address: '10.0.0.6' },
  { name: 'ts03', address: '10.0.0.7' },
  { name: 'switch', address: '10.0.0.20' },
]
const SERVER_ADDRESSES = HOSTS.filter(({ name }) => SERVERS.includes(name)).map(({ address }) => address)

let clusterCount = 0

interface ClusterOptions {
  /** Other systems than the default; see ensureBaseImage. */
  readonly images?: { readonly server: string; readonly node: string }
  /** Boots the default system from images that have the packages, for a test that is not about installing. */
  readonly isPreinstalled?: boolean
}

/**
 * Three booted servers and the node `switch`, installed from packages. Three more agents (`agent1` to
 * `agent3`) push numbered changes from outside the machines, so that every change can be accounted for.
 */
export class MachineCluster {
  readonly set: MachineSet
  readonly load: Load
  private readonly packages: string | undefined
  private readonly isPreinstalled: boolean

  /** @param release the packages to install and the code of the pushing agents; default: this checkout */
  constructor(
    directory: string,
    release: Partial<CommitBuild> = {},
    { images, isPreinstalled = false }: ClusterOptions = {},
  ) {
    const { packages, checkout } = release
    this.packages = packages
    this.isPreinstalled = isPreinstalled
    const installed = isPreinstalled ? createInstalledImages(directory, release) : undefined
    const hosts = HOSTS.map((host) => {
      const kind = SERVERS.includes(host.name) ? 'server' : 'node'
      return {
        ...host,
        ...(installed && { base: installed[kind].image }),
        ...(images && { base: images[kind], netAdmin: true }),
      }
    })
    // The guard of an earlier cluster would delete namespaces of the same name.
    const prefix = `nqt-${process.env.NETQ_TEST_RUN}-${clusterCount++}-`
    this.set = new MachineSet(prefix, directory, images?.server ?? ensureBaseImage(), hosts)
    const folder = join(directory, 'load')
    this.load = new Load(
      { kind: 'agent', count: 3, servers: SERVER_ADDRESSES, folder, checkout },
      this.set.outside,
    )
  }

  /** Boots and installs the machines, forms the cluster and starts the agents. */
  async start(installNode = (node: Machine) => installOn(node, 'node', this.packages)): Promise<void> {
    this.set.create()
    await Promise.all(
      this.set.machines.map(async (machine) => {
        await machine.boot()
        if (this.isPreinstalled) return
        await (SERVERS.includes(machine.name)
          ? installOn(machine, 'server', this.packages)
          : installNode(machine))
      }),
    )
    // While thirty services start on two cores, cts-auth can take longer to answer than the CLI waits.
    await expectHealthy(this.set.machines)
    for (const name of SERVERS) await this.waitForOutput(name, 'netq config ts show server', / ok /)
    for (const name of SERVERS)
      await this.run(name, `netq config ts add server ${SERVER_ADDRESSES.join(' ')}`)
    await this.run('switch', `netq config add server ${SERVER_ADDRESSES.join(' ')}`)
    await this.run('switch', 'netq config restart agent')
    // Earlier releases accept every host.
    if (this.packages === undefined) await this.acceptHost('switch')
    await this.waitForOutput('switch', 'netq show agents', /^switch +Fresh /m)
    this.load.start()
    await this.waitUntilHealthy()
  }

  /** Waits until a host reports, and lets it query. */
  async acceptHost(hostname: string): Promise<void> {
    await this.waitForOutput('ts01', `netq ${hostname} show agents`, new RegExp(`^${hostname} +Fresh `, 'm'))
    await this.run('ts01', `netq accept agent ${hostname} yes`)
  }

  /** Returns a function that runs `netq` commands on a machine. */
  netqOn(name: string): NetqRunner {
    return (command) => this.run(name, `netq ${command}`)
  }

  async remove(): Promise<void> {
    await this.load.stop()
    this.set.remove()
  }

  /** Runs a command as the operator, expects exit status 0 and returns the standard output. */
  async run(name: string, command: string): Promise<string> {
    const { out, err, status } = await this.set.getMachine(name).type('cumulus', command)
    expect(`${command}: ${status === 0 ? '' : `exit status ${status}: ${out}${err}`}`).toBe(`${command}: `)
    return out
  }

  async waitForOutput(name: string, command: string, pattern: RegExp): Promise<void> {
    await until(`${command} on ${name} has ${pattern}`, async () => {
      const { out, err } = await this.set.getMachine(name).type('cumulus', command)
      if (pattern.test(out)) return true
      throw new Error(out + err)
    })
  }

  /** Waits until all servers are ok, no systemd unit has failed, and changes are acknowledged. */
  async waitUntilHealthy(): Promise<void> {
    for (const name of SERVERS) await expectTable(this.set.getMachine(name))
    await expectHealthy(this.set.machines)
    await this.load.waitForWrites()
  }

  /** Returns the name of the master's machine. */
  async findMaster(): Promise<string> {
    const { servers } = JSON.parse(await this.run('ts01', 'netq config ts show server json')) as {
      servers: { server: string; role: string }[]
    }
    const master = servers.find(({ role }) => role === 'master')?.server
    return HOSTS.find(({ address }) => address === master)!.name
  }

  async readStoreFormat(name: string): Promise<string | null> {
    const { address, root } = this.set.getMachine(name)
    const { paths } = new LabServer(name, address, root)
    const { reader, prefix } = readServiceSecrets(paths)!
    const redis = await connectAsReader({ paths, commandMs: 10_000 }, reader)
    return redis.hget(buildStoreKeys(prefix).cluster, 'format').finally(() => redis.disconnect())
  }

  /** Stops the changes, and expects every server to hold each of them exactly once. */
  async expectNothingLost(): Promise<void> {
    await this.load.quiet()
    await until('everything is acknowledged', () => this.load.complete())
    for (const { name, address, root } of SERVERS.map((server) => this.set.getMachine(server))) {
      await until(`${name} holds everything once`, async () => {
        const { acknowledged, ...verdict } = await this.load.check(new LabServer(name, address, root))
        expect(verdict).toEqual({ lost: 0, duplicated: 0, faults: [] })
        return acknowledged > 0
      })
    }
  }

  async expectNoErrorsLogged(): Promise<void> {
    for (const machine of this.set.machines)
      expect(`${machine.name}: ${await readLoggedErrors(machine)}`).toBe(`${machine.name}: `)
  }
}

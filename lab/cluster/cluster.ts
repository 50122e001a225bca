import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import {
  createChildProcessSupervisor,
  type ServiceSupervisor,
} from '../../src/base/platform/daemon/supervisor.ts'
import { BUNDLE_DIR } from '../../src/base/platform/install-location.ts'
import { type InstallPaths, resolvePaths } from '../../src/base/platform/paths.ts'
import { until } from '../util/until.ts'
import { type CommandOutput, type RunningCommand, runNetqInProcess, spawnCommand } from './run-cli.ts'
import { LabServer, stopServers } from './server.ts'
import { transcript } from './transcript.ts'

/**
 * Three telemetry servers and a node under one directory on this machine, and the `netq` command to operate
 * them. The demo and the tests use it with different addresses.
 */
export class LabCluster {
  readonly folder: string
  readonly servers: LabServer[]
  readonly node: InstallPaths
  readonly nodeServices: ServiceSupervisor
  /** The file that lists the servers and the node for `netq --on`. */
  targetsFile: string
  /** Path of the CLI bundle. */
  readonly program: string

  /**
   * @param program path of dist/netq.cjs; the servers and the node run the bundles beside it
   * @param inside command prefix that enters a server's network namespace, by address
   * @param environment extra environment variables, by address
   */
  constructor(
    folder: string,
    addresses: readonly string[],
    program: string,
    inside: (address: string) => readonly string[] = () => [],
    environment: (address: string) => NodeJS.ProcessEnv = () => ({}),
  ) {
    this.folder = folder
    const programs = dirname(program)
    this.servers = addresses.map((address, i) => {
      const name = `ts0${i + 1}`
      return new LabServer(name, address, join(folder, name), inside(address), environment(address), programs)
    })
    this.node = resolvePaths(join(folder, 'node'))
    this.nodeServices = createChildProcessSupervisor(this.node, process.env, [], undefined, programs)
    this.targetsFile = join(folder, 'places.json')
    this.program = program
  }

  get addresses(): string[] {
    return this.servers.map(({ address }) => address)
  }

  /** Adds a server without starting it. */
  add(server: LabServer): void {
    this.servers.push(server)
  }

  getServer(name: string): LabServer {
    const server = this.servers.find((server) => server.name === name)
    if (!server) throw new Error(`unknown server ${name}`)
    return server
  }

  async start(): Promise<void> {
    mkdirSync(this.node.root, { recursive: true })
    const servers = this.servers.map(({ name, address, paths }) => ({ name, address, root: paths.root }))
    writeFileSync(
      this.targetsFile,
      `${JSON.stringify({ servers, node: { name: 'node', root: this.node.root } }, null, 2)}\n`,
    )
    await Promise.all(this.servers.map((server) => server.start()))
  }

  async stop(): Promise<void> {
    await this.nodeServices.stop('netqd')
    await this.nodeServices.stop('netq-agent')
    await stopServers(this.servers)
  }

  /** Runs `netq` on the named server or, without a name, on the node; in this process if it is this build. */
  async netq(on: string | undefined, ...args: string[]): Promise<CommandOutput> {
    if (on !== undefined && on !== 'node' && args[0] !== 'config') await this.getServer(on).ensureNetqd()
    const argv = this.buildArgs(on, args)
    const result = await (dirname(this.program) === BUNDLE_DIR
      ? runNetqInProcess(argv, this.environment())
      : this.spawnNetq(on, ...args).done)
    transcript.recordCommand(['netq', ...argv], `${result.out}${result.err}-> ${result.status}`)
    return result
  }

  /** Runs `netq` in a child process, which can be killed. */
  spawnNetq(on: string | undefined, ...args: readonly string[]): RunningCommand {
    return spawnCommand([process.execPath, this.program, ...this.buildArgs(on, args)], this.environment())
  }

  private buildArgs(on: string | undefined, args: readonly string[]): string[] {
    return [...(on === undefined ? [] : ['--on', on]), ...args]
  }

  private environment(): NodeJS.ProcessEnv {
    const { NETQ_ROOT: _, ...env } = process.env
    return { ...env, NETQ_DEMO: this.targetsFile }
  }

  /** Waits until the server's cts-auth responds. */
  async waitUntilResponsive(name: string): Promise<void> {
    await until(`${name} responds`, async () => {
      return (await this.netq(name, 'config', 'ts', 'show', 'server')).status === 0
    })
  }

  /** Runs `config ts add server` on each of these servers as soon as its cts-auth responds. */
  async enableHa(addresses: readonly string[] = this.addresses): Promise<void> {
    for (const { name } of this.servers.filter(({ address }) => addresses.includes(address))) {
      await until(`add server works on ${name}`, async () => {
        return (await this.netq(name, 'config', 'ts', 'add', 'server', ...addresses)).status === 0
      })
    }
  }

  /** Waits for a healthy master. One late peer report is enough to fail a single poll. */
  async master(): Promise<LabServer> {
    let master: LabServer | undefined
    await until('there is a master', async () => {
      master = await this.findMaster()
      return master !== undefined
    })
    return master!
  }

  /** Returns the healthy master according to the first server that responds. */
  async findMaster(): Promise<LabServer | undefined> {
    for (const server of this.servers) {
      const { out, status } = await this.netq(server.name, 'config', 'ts', 'show', 'server', 'json')
      if (status !== 0) continue
      const { servers } = JSON.parse(out) as { servers: { server: string; role: string; status: string }[] }
      const masters = servers.filter(({ role, status: s }) => role === 'master' && s === 'ok')
      return masters.length === 1
        ? this.servers.find(({ address }) => address === masters[0]!.server)
        : undefined
    }
    return undefined
  }

  /** Returns a server's configured server list, from `netq config ts show server config`. */
  async readServerList(name: string): Promise<string> {
    const { out } = await this.netq(name, 'config', 'ts', 'show', 'server', 'config', 'json')
    const { servers, sentence } = JSON.parse(out) as {
      servers?: { server: string; configured: string[] }[]
      sentence?: string
    }
    // The lines after the first are only advice.
    if (!servers) throw new Error(sentence?.split('\n')[0])
    return servers.find(({ server }) => server === this.getServer(name).address)!.configured.join(' ')
  }

  /** True if this server shows all three servers as ok. */
  async allOk(server: LabServer): Promise<boolean> {
    const { out, status } = await this.netq(server.name, 'config', 'ts', 'show', 'server', 'json')
    if (status !== 0) return false
    return (JSON.parse(out) as { servers: { status: string }[] }).servers.every(
      (line) => line.status === 'ok',
    )
  }
}

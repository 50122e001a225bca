import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createChildProcessSupervisor, type ServiceSupervisor } from '../../src/platform/daemon/supervisor.ts'
import { type Paths, resolvePaths } from '../../src/platform/paths.ts'
import { until } from '../util/until.ts'
import { type CommandOutput, type RunningCommand, runNetqInProcess, spawnCommand } from './run-cli.ts'
import { LabServer, stopServers } from './server.ts'
import { transcript } from './transcript.ts'

/**
 * Three telemetry servers and a node on this machine, below one folder, and the `netq` command to use them
 * with. The same for the demo and the tests; only the addresses differ.
 */
export class LabCluster {
  readonly folder: string
  readonly servers: LabServer[]
  readonly node: Paths
  readonly nodeServices: ServiceSupervisor
  /** The file that tells `netq` where the servers and the node are. */
  targetsFile: string
  /** The bundled command line. */
  readonly program: string

  /**
   * @param program the bundled command line, dist/netq.cjs
   * @param inside see childServices; by address
   * @param environment see LabServer; by address
   */
  constructor(
    folder: string,
    addresses: readonly string[],
    program: string,
    inside: (address: string) => readonly string[] = () => [],
    environment: (address: string) => NodeJS.ProcessEnv = () => ({}),
  ) {
    this.folder = folder
    this.servers = addresses.map((address, i) => {
      const name = `ts0${i + 1}`
      return new LabServer(name, address, join(folder, name), inside(address), environment(address))
    })
    this.node = resolvePaths(join(folder, 'node'))
    this.nodeServices = createChildProcessSupervisor(this.node)
    this.targetsFile = join(folder, 'places.json')
    this.program = program
  }

  get addresses(): string[] {
    return this.servers.map(({ address }) => address)
  }

  /** Another server of this machine; `start` starts it. */
  add(server: LabServer): void {
    this.servers.push(server)
  }

  getServer(name: string): LabServer {
    const server = this.servers.find((server) => server.name === name)
    if (!server) throw new Error(`there is no server ${name}`)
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

  /** `netq ...` as typed on a server, or, without one, on the node. */
  async netq(on: string | undefined, ...args: string[]): Promise<CommandOutput> {
    if (on !== undefined && args[0] !== 'config') await this.getServer(on).ensureNetqd()
    const argv = this.buildArgs(on, args)
    const result = await runNetqInProcess(argv, this.environment())
    transcript.recordCommand(['netq', ...argv], `${result.out}${result.err}-> ${result.status}`)
    return result
  }

  /** The same as a process of its own, which can be ended before it ends by itself. */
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

  /** Resolves when `netq` may be typed on this server: its cts-auth answers. */
  async waitUntilResponsive(name: string): Promise<void> {
    await until(`${name} answers`, async () => {
      return (await this.netq(name, 'config', 'ts', 'show', 'server')).status === 0
    })
  }

  /** The page's command on each of these servers, as soon as its cts-auth answers. */
  async addServers(addresses: readonly string[] = this.addresses): Promise<void> {
    for (const { name } of this.servers.filter(({ address }) => addresses.includes(address))) {
      await until(`add server works on ${name}`, async () => {
        return (await this.netq(name, 'config', 'ts', 'add', 'server', ...addresses)).status === 0
      })
    }
  }

  /** The master, once there is one that is ok: a report that comes late is enough for one look to fail. */
  async master(): Promise<LabServer> {
    let master: LabServer | undefined
    await until('there is a master', async () => {
      master = await this.findMaster()
      return master !== undefined
    })
    return master!
  }

  /** The master that is ok by the first server that answers, or undefined. */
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

  /** The servers in order that a server has, as `netq config ts show server config` says. */
  async readServerList(name: string): Promise<string> {
    const { out } = await this.netq(name, 'config', 'ts', 'show', 'server', 'config', 'json')
    const { servers, sentence } = JSON.parse(out) as {
      servers?: { server: string; configured: string[] }[]
      sentence?: string
    }
    // What to do about it stands in the lines after the first.
    if (!servers) throw new Error(sentence?.split('\n')[0])
    return servers.find(({ server }) => server === this.getServer(name).address)!.configured.join(' ')
  }

  /** Whether this server shows all three as ok. */
  async allOk(server: LabServer): Promise<boolean> {
    const { out, status } = await this.netq(server.name, 'config', 'ts', 'show', 'server', 'json')
    if (status !== 0) return false
    return (JSON.parse(out) as { servers: { status: string }[] }).servers.every(
      (line) => line.status === 'ok',
    )
  }
}

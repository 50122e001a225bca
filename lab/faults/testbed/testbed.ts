import { cpSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { errorMessage } from '../../../src/base/platform/log.ts'
import type { AttackName } from '../../attack/kinds/index.ts'
import { type Attacker, startAttack } from '../../attack/spawn.ts'
import { openAdminConnection } from '../../cluster/admin-connection.ts'
import type { LabCluster } from '../../cluster/cluster.ts'
import { expectSuccess } from '../../cluster/form.ts'
import { admitLabReader } from '../../cluster/lab-reader.ts'
import {
  AGENTS_ADDRESS,
  createNamespacedCluster,
  type LabNetwork,
  ROGUE_ADDRESS,
  SPARE_ADDRESS,
} from '../../cluster/netns.ts'
import {
  type CommandOutput,
  type RunningCommand,
  runNetqInProcess,
  spawnCommand,
} from '../../cluster/run-cli.ts'
import { LabServer } from '../../cluster/server.ts'
import { addDevices, LabDevice, listDeviceHosts } from '../../snmp/lab-device.ts'
import { until } from '../../util/until.ts'
import {
  CONVERGENCE_TIMEOUT_MS,
  type ConvergedState,
  checkConvergence,
  findMajorityMaster,
} from '../checkers/convergence.ts'
import { DeviceChecker } from '../checkers/devices.ts'
import type { Random } from '../random.ts'
import { AgentProcess } from './agent-handle.ts'
import type { AgentSettings } from './agent-settings.ts'
import { FakeClocks } from './clocks.ts'
import { MemoryDisks } from './disks.ts'
import { Firewall } from './firewall.ts'
import { HangingShares } from './hanging-shares.ts'
import { LabSwitch } from './lab-switch.ts'
import { type NameServer, startNameServers } from './name-server.ts'
import { Receivers } from './receivers.ts'
import { ServerDisk } from './server-disk.ts'
import { CANARY_HOST, LEAF_HOST, STEADY_PORT, STORM_HOST } from './switch-source.ts'
import { UnsyncedTails } from './unsynced-tails.ts'

/** An upper bound; healing stops the attack earlier. */
const MAX_ATTACK_MS = 60_000

export interface TestbedOptions {
  /** Root of all files. It may exist already and is not removed. */
  readonly folder: string
  /** Prefix of the network namespace names. */
  readonly prefix: string
  /** Directory of the bundles. */
  readonly programs: string
  /** Directory of the bundles that the servers and agents run; default `programs`. */
  readonly product?: string
  readonly agents: Pick<AgentSettings, 'kind' | 'changesPerSecond' | 'replicas' | 'resends'> & {
    readonly count: number
    /** Chooses the servers that an agent is configured with; default all. */
    readonly servers?: (members: readonly string[], index: number) => readonly string[]
  }
  /** The number of polled devices. With any, the servers also run their pollers and notifiers. */
  readonly devices?: number
  /** The servers run their notifiers, which send to `Receivers`. It needs `prepareResolverFiles`. */
  readonly pages?: boolean
}

/**
 * The system under fault injection: three servers and a spare, their network, disks and clocks, the
 * agents and the polled devices.
 */
export class Testbed {
  readonly cluster: LabCluster
  readonly network: LabNetwork
  readonly firewall: Firewall
  /** The agents' files, and what a server does not keep on its `ServerDisk`. */
  readonly disks = new MemoryDisks()
  readonly shares = new HangingShares()
  readonly receivers: Receivers | undefined
  /** The node whose pages are timed. */
  readonly canary: LabSwitch
  /** The node whose ports and routes the external faults change. */
  readonly leaf: LabSwitch
  /** The node that loses many links at once. */
  readonly storm: LabSwitch
  readonly tails: UnsyncedTails
  readonly clocks: FakeClocks | undefined
  readonly agents: readonly AgentProcess[]
  /** Set once the devices are polled. */
  deviceChecker: DeviceChecker | undefined
  /** Member addresses in configured order, as of the last convergence. */
  members: readonly string[]
  private readonly devices: readonly LabDevice[]
  private readonly options: TestbedOptions
  private readonly product: string
  private readonly serverDisks: ReadonlyMap<LabServer, ServerDisk>
  private readonly nameServers = new Map<LabServer, readonly NameServer[]>()

  constructor(options: TestbedOptions) {
    const { folder, prefix, programs, product = programs, agents } = options
    mkdirSync(folder, { recursive: true })
    this.options = options
    this.product = product
    this.receivers = options.pages ? new Receivers() : undefined
    const clocks = FakeClocks.create(folder)
    this.clocks = clocks
    this.tails = new UnsyncedTails(folder, programs)
    const environment = (address: string) => ({
      ...clocks?.environment(address),
      ...this.tails.environment(address),
      // The receivers have names, which a proxy in this machine's environment would get.
      NO_PROXY: '*',
      no_proxy: '*',
    })
    const deviceHosts = listDeviceHosts(options.devices ?? 0)
    const { cluster, network } = createNamespacedCluster(
      prefix,
      folder,
      join(product, 'netq.cjs'),
      environment,
      { moreHosts: deviceHosts },
    )
    this.devices = deviceHosts.map((host) => new LabDevice(network, host))
    this.cluster = cluster
    this.network = network
    this.firewall = new Firewall(network)
    this.members = cluster.addresses
    const inside = network.inside(AGENTS_ADDRESS)
    const { count, servers = (members) => members, ...kind } = agents
    this.agents = Array.from({ length: count }, (_, i) => {
      const host = `agent${i + 1}`
      const journal = join(folder, `${host}.journal`)
      const settings = { ...kind, host, root: join(folder, host), servers: servers(this.members, i), journal }
      return new AgentProcess(settings, join(product, 'fault-agent.js'), inside)
    })
    const createSwitch = (host: string) => {
      const root = join(folder, host)
      const files = { root, journal: `${root}.journal` }
      const settings = { ...files, kind: 'switch', host, servers: this.members, changesPerSecond: 0 } as const
      return new LabSwitch(new AgentProcess(settings, join(programs, 'fault-agent.js'), inside))
    }
    this.canary = createSwitch(CANARY_HOST)
    this.leaf = createSwitch(LEAF_HOST)
    this.storm = createSwitch(STORM_HOST)
    const spare = join(folder, 'ts04')
    cluster.add(
      new LabServer(
        'ts04',
        SPARE_ADDRESS,
        spare,
        network.inside(SPARE_ADDRESS),
        environment(SPARE_ADDRESS),
        product,
      ),
    )
    const hasDevices = deviceHosts.length > 0
    for (const server of cluster.servers)
      server.extras = [
        'netq-history',
        ...(hasDevices ? (['netq-poller'] as const) : []),
        ...(hasDevices || options.pages ? (['netq-notifier'] as const) : []),
      ]
    this.serverDisks = new Map(
      cluster.servers.map((server) => [server, new ServerDisk(join(folder, 'images'), server.paths.root)]),
    )
  }

  get servers(): readonly LabServer[] {
    return this.cluster.servers
  }

  /** Starts the servers, forms the cluster with `config ts add server`, and starts the agents. */
  async start(): Promise<void> {
    this.network.create()
    this.disks.mount(join(this.options.folder, 'images'))
    for (const [{ paths }, disk] of this.serverDisks) {
      this.disks.mount(paths.root)
      this.disks.mount(join(paths.root, 'run'))
      disk.create()
    }
    for (const { root } of this.agents) this.disks.mount(root)
    for (const server of this.receivers ? this.servers : [])
      this.nameServers.set(server, await startNameServers(this.network.inside(server.address)))
    await this.cluster.start()
    await this.cluster.enableHa(this.members)
    await this.waitForConvergence(60_000)
    // The query flood is only a load if it is answered.
    await admitLabReader(await this.cluster.master())
    await this.receivers?.start(this.cluster, this.network)
    // As on servers that have run for a while, the installation is on the disk.
    for (const disk of this.serverDisks.values()) disk.sync()
    for (const agent of this.agents) agent.start()
    if (this.devices.length === 0) return
    await Promise.all(this.devices.map((device) => device.start()))
    await addDevices((...words) => this.cluster.netq('ts01', ...words), this.devices)
    this.deviceChecker = new DeviceChecker(this.cluster, this.devices)
  }

  /** Starts a switch unless it runs. A port can go down only once it is known to be up. */
  async startSwitch(node: LabSwitch): Promise<LabSwitch> {
    const { host } = node.agent
    node.agent.start()
    await until(`the ports of ${host} are stored`, async () => {
      const { out } = await this.runNetq(this.members[0]!, host, 'show', 'interfaces', STEADY_PORT)
      return new RegExp(`${STEADY_PORT} .* up `).test(out)
    })
    return node
  }

  isDevice(host: string): boolean {
    return this.devices.some(({ name }) => name === host)
  }

  getServer(address: string): LabServer {
    return this.servers.find((server) => server.address === address)!
  }

  getDisk(server: LabServer): ServerDisk {
    return this.serverDisks.get(server)!
  }

  getNameServers(server: LabServer): readonly NameServer[] {
    return this.nameServers.get(server)!
  }

  private get switchAgents(): AgentProcess[] {
    return [this.canary, this.leaf, this.storm].map(({ agent }) => agent)
  }

  get memberServers(): LabServer[] {
    return this.members.map((ip) => this.getServer(ip))
  }

  /** The server that is not a member. */
  get spare(): LabServer {
    return this.servers.find(({ address }) => !this.members.includes(address))!
  }

  /** Picks the master or a replica. */
  async pickVictim(random: Random, masterProbability = 0.5): Promise<{ server: LabServer; label: string }> {
    const ip = (await findMajorityMaster(this.memberServers)) ?? this.members[0]!
    const chosen =
      random.next() < masterProbability ? ip : random.pick(this.members.filter((one) => one !== ip))
    const server = this.getServer(chosen)
    return { server, label: `${server.name} (${chosen === ip ? 'master' : 'replica'})` }
  }

  /** @param onPending receives each disagreement while waiting */
  async waitForConvergence(
    ms: number,
    onPending: (message: string) => void = () => {},
  ): Promise<ConvergedState> {
    let state: ConvergedState | undefined
    await until(
      'the servers converge',
      async () => {
        state = await checkConvergence(this.servers).catch((error: unknown) => {
          onPending(errorMessage(error))
          throw error
        })
        return true
      },
      ms,
    )
    this.members = state!.members
    return state!
  }

  /** Gives a server that lost confirmed data time to copy it, before a fault can hit the other copies. */
  async waitForRepair(): Promise<void> {
    // The round reports a failure to converge.
    await this.waitForConvergence(CONVERGENCE_TIMEOUT_MS).catch(() => undefined)
  }

  /** Runs this build's `netq` on a server, in this process, which is cheap enough for polling. */
  runNetq(address: string, ...args: readonly string[]): Promise<CommandOutput> {
    return runNetqInProcess(['--on', this.getServer(address).name, ...args], {
      NETQ_DEMO: this.cluster.targetsFile,
    })
  }

  /** Runs a query on the first member, and returns its JSON. Rejects if it fails. */
  async query<Response>(...args: readonly string[]): Promise<Response> {
    return JSON.parse(await expectSuccess(this.runNetq(this.members[0]!, ...args, 'json')))
  }

  /** Runs `netq` on a server in a child process. */
  netq(on: string, ...args: readonly string[]): RunningCommand {
    return this.cluster.spawnNetq(on, ...args)
  }

  /** Runs one of a server's programs, as its timer or an operator would. */
  program(server: LabServer, name: string, ...args: readonly string[]): RunningCommand {
    const env = { ...process.env, NETQ_ROOT: server.paths.root, NETQ_ADDRESS: server.address }
    const inside = this.network.inside(server.address)
    return spawnCommand([...inside, process.execPath, join(this.product, `${name}.js`), ...args], env)
  }

  /** Starts an attack on the first of these servers. */
  attack(name: AttackName, servers: readonly string[]): Attacker {
    const agents = this.agents.map(({ host }) => host)
    const target = { servers, agents, from: ROGUE_ADDRESS, ms: MAX_ATTACK_MS }
    return startAttack(this.options.programs, name, target, this.network.inside(ROGUE_ADDRESS))
  }

  /** Connects to a server's Redis as administrator. */
  redis(server: LabServer) {
    return openAdminConnection(server)
  }

  /** Pauses or resumes all running processes of a server. */
  async signal(server: LabServer, signal: 'SIGSTOP' | 'SIGCONT'): Promise<void> {
    for (const name of ['cts-auth', 'netqd', ...server.extras, 'sentinel', 'redis'] as const) {
      const running = await server.services.running(name)
      if (running) process.kill(running.pid, signal)
    }
  }

  /**
   * Kills servers without a packet escaping, so that their peers and agents get no reset. Each disk
   * keeps only what had reached it.
   * @param prepareDamage called before a dead server loses its page cache, and its result afterward
   * @returns a function that reconnects one of them and starts it
   */
  async powerOff(
    servers: readonly LabServer[],
    prepareDamage?: (server: LabServer) => () => void,
  ): Promise<(server: LabServer) => Promise<void>> {
    const listLinks = ({ address }: LabServer) =>
      this.network.addresses
        .filter((ip) => ip !== address)
        .flatMap(
          (ip) =>
            [
              [address, ip],
              [ip, address],
            ] as const,
        )
    // Freeze first: cutting the links takes long enough for a running server to react to it.
    await Promise.all(servers.map((server) => this.signal(server, 'SIGSTOP')))
    for (const [from, to] of servers.flatMap(listLinks)) this.network.cut(from, to)
    const crash = async (server: LabServer) => {
      const disk = this.getDisk(server)
      disk.thaw()
      await server.kill()
      // Nothing is awaited from here on, so that no overlapping fault can start a process in between.
      const damage = prepareDamage?.(server)
      disk.replace(disk.capture())
      const run = join(server.paths.root, 'run')
      for (const name of readdirSync(run)) rmSync(join(run, name), { recursive: true })
      // The damage may need space. An overlapping fault fills the disk again.
      disk.free()
      disk.sync()
      damage?.()
      disk.sync()
      this.tails.forget(server)
    }
    await Promise.all(servers.map(crash))
    return (server) => {
      for (const [from, to] of listLinks(server)) this.network.restore(from, to)
      return server.start()
    }
  }

  /** Removes whatever remains of any fault of the cluster. An external fault stays. */
  async healAll(): Promise<void> {
    this.network.heal()
    this.firewall.clear()
    for (const server of this.servers) {
      this.getDisk(server).thaw()
      this.getDisk(server).free()
      this.disks.free(server.paths.root)
      this.clocks?.set(server.address, 0)
      await this.signal(server, 'SIGCONT')
      await server.start()
    }
    for (const agent of this.agents) {
      this.disks.free(agent.root)
      agent.signal('SIGCONT')
      agent.start()
    }
  }

  /** Stops everything. @param saveTo directory in which to save the files of servers and agents */
  async end(saveTo?: string): Promise<void> {
    for (const disk of this.serverDisks.values()) disk.thaw()
    await this.shares.release()
    this.receivers?.stop()
    for (const nameServer of [...this.nameServers.values()].flat()) nameServer.stop()
    for (const server of this.servers) await this.signal(server, 'SIGCONT').catch(() => {})
    await Promise.all([
      this.deviceChecker?.stop(),
      ...this.devices.map(({ snmpd }) => snmpd.remove()),
      ...[...this.agents, ...this.switchAgents].map((agent) => agent.kill()),
      ...this.servers.map((server) => server.kill()),
    ])
    this.network.remove()
    try {
      if (saveTo !== undefined) this.saveFiles(saveTo)
    } finally {
      for (const disk of this.serverDisks.values()) disk.remove()
      this.disks.remove()
    }
  }

  private saveFiles(folder: string): void {
    const sources = [
      ...this.servers.map(({ paths }) => paths.root),
      ...[...this.agents, ...this.switchAgents].flatMap(({ root, journal }) => [
        root,
        journal,
        `${journal}.log`,
      ]),
    ]
    mkdirSync(folder, { recursive: true })
    for (const source of sources.filter((path) => existsSync(path))) {
      // Sockets cannot be copied.
      const filter = (path: string) => path !== join(source, 'run')
      cpSync(source, join(folder, basename(source)), { recursive: true, filter })
    }
  }
}

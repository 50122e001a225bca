import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { isIPv6 } from 'node:net'
import { LabCluster } from './cluster.ts'
import { createNat, type NatKind } from './nat.ts'

/** A host of the lab network. Names have at most 8 letters or digits; all addresses share one /24 or /64. */
interface Host {
  readonly name: string
  readonly address: string
  /** Puts the host's processes behind NAT. */
  readonly nat?: NatKind | undefined
}

/** A partition points the neighbor entry at this MAC address, which no host has. */
const UNUSED_MAC = '02:00:00:00:00:01'

/**
 * Waits for end of input, which means that the creator of the namespaces $@ has exited for any reason. Then
 * kills the processes left in them and deletes them.
 */
const GUARD = `
cat >/dev/null
for name; do
  while [ -e "/run/netns/$name" ]; do
    pids=$(ip netns pids "$name")
    if [ -n "$pids" ]; then kill -9 $pids; sleep 0.1; else ip netns delete "$name"; fi
  done
done 2>/dev/null`

/** Returns why network namespaces are unavailable, or undefined if they work. */
export function findNetworkBlocker(): string | undefined {
  if (process.getuid?.() !== 0) return 'network namespaces need root'
  // Test files run this probe concurrently in separate processes.
  const probe = `nqt-${process.env.NETQ_TEST_RUN}-probe${process.pid}`
  try {
    ip('netns', 'add', probe)
    ip('-n', probe, 'link', 'add', 'br0', 'type', 'bridge')
    return undefined
  } catch (error) {
    return `this system cannot create network namespaces with a bridge (${(error as Error).message.trim()})`
  } finally {
    if (existsSync(`/run/netns/${probe}`)) ip('netns', 'delete', probe)
  }
}

/**
 * Hosts in separate network namespaces, joined by a bridge in another namespace, invisible to the host
 * system. A cut drops packets silently, like a pulled cable; a blackhole route would return "Invalid
 * argument" to the sender.
 */
export class LabNetwork {
  private readonly prefix: string
  private readonly hosts: readonly Host[]
  private readonly onExit = () => this.remove()
  private guard: ChildProcess | undefined
  /** Reference count of active cuts by "<from> <to>", because faults can overlap. */
  private readonly cuts = new Map<string, number>()

  /** @param prefix prefix of the namespace names, such as `nqt-x1-` */
  constructor(prefix: string, hosts: readonly Host[]) {
    this.prefix = prefix
    this.hosts = hosts
  }

  create(): void {
    process.on('exit', this.onExit)
    // Detached, because Ctrl-C signals the whole foreground process group.
    this.guard = spawn('sh', ['-c', GUARD, 'lab-guard', ...this.namespaces], {
      cwd: '/',
      detached: true,
      env: { PATH: process.env.PATH },
      stdio: ['pipe', 'ignore', 'ignore'],
    })
    this.guard.unref()
    const bridge = this.namespace('bridge')
    ip('netns', 'add', bridge)
    ip('-n', bridge, 'link', 'add', 'br0', 'type', 'bridge')
    ip('-n', bridge, 'link', 'set', 'br0', 'up')
    for (const { name, address, nat } of this.hosts) {
      const namespace = this.namespace(name)
      ip('netns', 'add', namespace)
      ip('link', 'add', 'eth0', 'netns', namespace, 'type', 'veth', 'peer', 'name', name, 'netns', bridge)
      ip('-n', bridge, 'link', 'set', name, 'master', 'br0', 'up')
      const prefix = isIPv6(address) ? [`${address}/64`, 'nodad'] : [`${address}/24`]
      ip('-n', namespace, 'addr', 'add', ...prefix, 'dev', 'eth0')
      ip('-n', namespace, 'link', 'set', 'eth0', 'up')
      ip('-n', namespace, 'link', 'set', 'lo', 'up')
      if (nat) createNat(nat, address, namespace, this.namespace(`${name}-in`))
    }
  }

  /**
   * Attaches existing namespaces. Each gets an `eth0` that is down and has no address.
   * @param others host names (at most 8 letters or digits) with their `ip netns` identifiers
   */
  join(others: readonly { readonly name: string; readonly namespace: string }[]): void {
    const bridge = this.namespace('bridge')
    const links = others.map(
      ({ name, namespace }) =>
        `link add eth0 netns ${namespace} type veth peer name ${name} netns ${bridge}\n`,
    )
    const ports = others.map(({ name }) => `link set ${name} master br0 up\n`)
    execFileSync('ip', ['-batch', '-'], { input: links.join('') })
    execFileSync('ip', ['-n', bridge, '-batch', '-'], { input: ports.join('') })
  }

  /** Returns the command prefix that enters this host's namespace. */
  inside(address: string): string[] {
    return ['nsenter', `--net=${this.namespacePath(address)}`]
  }

  namespacePath(address: string): string {
    const { name, nat } = this.host(address)
    return `/run/netns/${this.namespace(nat ? `${name}-in` : name)}`
  }

  /** Cuts both directions between two hosts. */
  partition(a: string, b: string): void {
    this.cut(a, b)
    this.cut(b, a)
  }

  /** Drops packets from `from` to `to`; the reverse direction is unaffected. */
  cut(from: string, to: string): void {
    const cuts = this.cuts.get(`${from} ${to}`) ?? 0
    if (cuts === 0) ip(...this.neighborArgs(from, 'replace', to), 'lladdr', UNUSED_MAC, 'nud', 'permanent')
    this.cuts.set(`${from} ${to}`, cuts + 1)
  }

  /** Undoes one `cut` of this direction. */
  restore(from: string, to: string): void {
    const cuts = this.cuts.get(`${from} ${to}`) ?? 0
    if (cuts === 1) ip(...this.neighborArgs(from, 'delete', to))
    if (cuts > 1) this.cuts.set(`${from} ${to}`, cuts - 1)
    else this.cuts.delete(`${from} ${to}`)
  }

  /**
   * Rate-limits a host's egress with a short queue, which causes delay and loss. netem would be more direct,
   * but some kernels lack it.
   * @param rate in `tc` syntax, such as `1mbit`
   * @param queueMs queue length at that rate
   */
  throttle(address: string, rate: string, queueMs: number): void {
    tc(
      '-n',
      this.namespace(this.host(address).name),
      'qdisc',
      'replace',
      'dev',
      'eth0',
      'root',
      'tbf',
      'rate',
      rate,
      'burst',
      '4kb',
      'latency',
      `${queueMs}ms`,
    )
  }

  unthrottle(address: string): void {
    tc('-n', this.namespace(this.host(address).name), 'qdisc', 'delete', 'dev', 'eth0', 'root')
  }

  get addresses(): string[] {
    return this.hosts.map(({ address }) => address)
  }

  /** Cuts this host off from all others. */
  isolate(address: string): void {
    for (const other of this.hosts) if (other.address !== address) this.partition(address, other.address)
  }

  /** Drops all packets from and to a host at once. Its link stays up, so no sender gets an error. */
  silence(address: string): void {
    ip('-n', this.namespace('bridge'), 'link', 'set', this.host(address).name, 'nomaster')
  }

  /** Undoes `silence`. */
  reconnect(address: string): void {
    ip('-n', this.namespace('bridge'), 'link', 'set', this.host(address).name, 'master', 'br0')
  }

  /** Returns the namespace of the bridge, and the name of a host's port on it. */
  locatePort(address: string): { readonly namespace: string; readonly port: string } {
    return { namespace: this.namespace('bridge'), port: this.host(address).name }
  }

  /** Removes all cuts. */
  heal(): void {
    for (const cut of this.cuts.keys()) {
      const [at = '', other = ''] = cut.split(' ')
      ip(...this.neighborArgs(at, 'delete', other))
    }
    this.cuts.clear()
  }

  /** Kills all processes on the hosts and deletes the namespaces. */
  remove(): void {
    process.off('exit', this.onExit)
    for (const namespace of this.namespaces) {
      if (!existsSync(`/run/netns/${namespace}`)) continue
      for (const pid of ip('netns', 'pids', namespace).split('\n').filter(Boolean)) killProcess(Number(pid))
      ip('netns', 'delete', namespace)
    }
    this.guard?.stdin?.end()
  }

  private get namespaces(): string[] {
    const names = this.hosts.flatMap(({ name, nat }) => (nat ? [`${name}-in`, name] : [name]))
    return [...names, 'bridge'].map((name) => this.namespace(name))
  }

  private neighborArgs(at: string, verb: string, other: string): string[] {
    return ['-n', this.namespace(this.host(at).name), 'neighbour', verb, other, 'dev', 'eth0']
  }

  private host(address: string): Host {
    const host = this.hosts.find((one) => one.address === address)
    if (!host) throw new Error(`unknown host ${address}`)
    return host
  }

  private namespace(name: string): string {
    return `${this.prefix}${name}`
  }
}

/** The agents' host; the servers are .5, .6 and .7. */
export const AGENTS_ADDRESS = '10.99.1.9'
/** The attacker's host. */
export const ROGUE_ADDRESS = '10.99.1.66'
/** The host of a replacement server. */
export const SPARE_ADDRESS = '10.99.1.8'

/** Variations of a namespaced cluster's network. */
export interface NetworkLayout {
  /** Uses only IPv6, with addresses long enough to exceed limits that were made for IPv4. */
  readonly ipv6?: boolean
  /** The NAT in front of each of the three servers. */
  readonly nat?: readonly NatKind[]
  readonly moreHosts?: readonly Host[]
}

/** Returns the address that a host of the lab network has in this layout. */
export const toLayoutAddress = (address: string, { ipv6 }: NetworkLayout): string =>
  ipv6 ? address.replace('10.99.1.', 'fd99:aaaa:bbbb:cccc:dddd:eeee:0:') : address

/**
 * Creates a cluster on its own network, with further hosts for agents, a spare server and an attacker. Create
 * the network before starting the cluster, and remove it after stopping the cluster.
 * @param prefix see LabNetwork
 * @param environment extra environment variables, by address
 */
export function createNamespacedCluster(
  prefix: string,
  folder: string,
  program: string,
  environment?: (address: string) => NodeJS.ProcessEnv,
  layout: NetworkLayout = {},
): { cluster: LabCluster; network: LabNetwork } {
  const servers = [5, 6, 7].map((last, i) => ({
    name: `ts0${i + 1}`,
    address: `10.99.1.${last}`,
    nat: layout.nat?.[i],
  }))
  const hosts = [
    ...servers,
    { name: 'ts04', address: SPARE_ADDRESS },
    { name: 'agents', address: AGENTS_ADDRESS },
    { name: 'rogue', address: ROGUE_ADDRESS },
    ...(layout.moreHosts ?? []),
  ].map((host) => ({ ...host, address: toLayoutAddress(host.address, layout) }))
  const network = new LabNetwork(prefix, hosts)
  const addresses = hosts.slice(0, servers.length).map(({ address }) => address)
  const cluster = new LabCluster(
    folder,
    addresses,
    program,
    (address) => network.inside(address),
    environment,
  )
  return { cluster, network }
}

function ip(...argv: string[]): string {
  return execFileSync('ip', argv, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
}

function tc(...argv: string[]): string {
  return execFileSync('tc', argv, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // The process has already exited.
  }
}

import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { quoteForShell } from '../../src/base/platform/install-location.ts'
import { findNetworkBlocker, type LabNetwork } from '../cluster/netns.ts'
import type { LabServer } from '../cluster/server.ts'
import { issueToken } from '../cluster/tokens.ts'
import { sendTrapsTo } from '../snmp/link-traps.ts'
import { prepareSnmpNode, START_SNMPD_SCRIPT } from '../snmp/snmp-node.ts'
import { until } from '../util/until.ts'
import { buildTimeClientScript, buildTimeServerCommand, unpackChrony } from './chrony.ts'
import type { ConfiguredNode } from './faults.ts'
import { LabNode } from './node.ts'
import { startNodeDaemon } from './node-daemons.ts'
import type { NodeConfiguration, Scenario } from './scenario.ts'
import {
  FABRIC_MTU,
  type FabricSizes,
  type LinkEnd,
  listNeighbors,
  managementAddress,
  type Node,
  type Topology,
} from './topology.ts'

/** The network over which the agents reach the telemetry servers. */
export interface ManagementNetwork {
  readonly network: LabNetwork
  /** Addresses of the telemetry servers. */
  readonly servers: readonly string[]
  /** It issues the agents' enrollment token. */
  readonly firstServer: LabServer
  /** The directory that contains `bin/netq` and `dist`. */
  readonly checkout: string
  /** Enables interface statistics in the agents. */
  readonly stats?: boolean
}

interface CableEnd {
  readonly port: string
  /** The node's network namespace, as `ip` accepts it. */
  readonly namespace: string
}

export interface PlannedCable {
  readonly ends: readonly [CableEnd, CableEnd]
  readonly mtu: number
}

/** Creates the ports of the nodes, and whatever connects them. */
export interface Cabling {
  connect(cables: readonly PlannedCable[]): Promise<void>
}

const SERVER_MTU = 1500

/** Each cable is one veth pair. */
const DIRECT_CABLING: Cabling = {
  async connect(cables) {
    const lines = cables.map(({ ends, mtu }) => {
      const [a, b] = ends.map(({ port, namespace }) => `${port} mtu ${mtu} netns ${namespace}`)
      return `link add ${a} type veth peer name ${b}\n`
    })
    execFileSync('ip', ['-batch', '-'], { input: lines.join('') })
  },
}

/** Starts a node from its /etc/lab: devices, chronyd, snmpd, FRR (as Debian's service does) and lldpd. */
const START_SCRIPT = `
ip link set lo up
# Use an address in ARP only on the interface that has it, as switches do. Otherwise a server answers on its
# spare port, and a leaf claims the anycast gateway with its own MAC address.
if [ ! -e /etc/lab/frr.conf ] || grep -q ' type macvlan ' /etc/lab/ip; then
  echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
  echo 2 >/proc/sys/net/ipv4/conf/all/arp_announce
fi
# A numbered session that is up before its port has a link-local address never gets an IPv6 next hop from FRR.
for file in /proc/sys/net/ipv6/conf/swp*/accept_dad; do [ ! -e $file ] || echo 0 >$file; done
ip -batch /etc/lab/ip || exit
# Add the gateway MAC to the bridge, as switches do. Otherwise frames for it are also flooded into the tunnel,
# which reports a path MTU of 1450 to the sender.
awk '/ type macvlan / { print "fdb add", $7, "dev", $5, "self local" }' /etc/lab/ip | bridge -batch - || exit
[ ! -e /etc/lab/ntp ] || sh /etc/lab/ntp &
${START_SNMPD_SCRIPT}
if [ -e /etc/lab/frr.conf ]; then
  echo 1 >/proc/sys/net/ipv4/ip_forward
  echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
  # As on switches: ECMP hashes on L4 ports, and ICMP is not rate-limited.
  echo 1 >/proc/sys/net/ipv4/fib_multipath_hash_policy
  echo 1 >/proc/sys/net/ipv6/fib_multipath_hash_policy
  echo 0 >/proc/sys/net/ipv4/icmp_ratelimit
  echo 0 >/proc/sys/net/ipv6/icmp/ratelimit
  install -o frr -g frr -m 640 /etc/lab/frr.conf /etc/frr/frr.conf
  sed -i -f /etc/lab/daemons /etc/frr/daemons
  # On a loaded machine the default of 20 s aborts the start before the configuration is loaded.
  echo 'watchfrr_options="--restart-timeout=300"' >>/etc/frr/daemons
  /usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1 || { cat /var/log/frr-start.log >&2; exit 1; }
fi
mkdir -p /run/lldpd
lldpd $([ ! -e /etc/lab/snmpd.conf ] || echo -x) >/dev/null 2>&1
# Wait for NTP, or the agent reports an unsynchronized clock.
wait`

/** Returns why a fabric cannot run here, or undefined if it can. */
export function findFabricBlocker(): string | undefined {
  const missing = ['/usr/lib/frr/frrinit.sh', '/usr/sbin/lldpd', '/usr/sbin/snmpd', '/usr/bin/fping'].filter(
    (program) => !existsSync(program),
  )
  if (missing.length > 0)
    return `a fabric needs ${missing.join(' and ')} (apt-get install frr frr-snmp lldpd snmpd fping)`
  return findNetworkBlocker()
}

const CONVERGENCE_TIMEOUT_MS = 120_000

/** A network of nodes with real kernel devices, FRR, lldpd and an agent each. */
export class FabricNetwork {
  readonly topology: Topology
  readonly nodes: readonly LabNode[]
  private readonly scenario: Scenario
  private readonly management: ManagementNetwork | undefined
  private readonly configurations: ReadonlyMap<string, NodeConfiguration>
  private readonly folder: string
  private chrony: string | undefined

  /**
   * @param folder parent directory of the nodes' files
   * @param management omit it to run without agents
   */
  constructor(scenario: Scenario, sizes: FabricSizes, folder: string, management?: ManagementNetwork) {
    const topology = scenario.topology(sizes)
    this.scenario = scenario
    this.topology = topology
    this.folder = folder
    this.nodes = topology.nodes.map(({ name }) => new LabNode(name, join(folder, name)))
    this.management = management
    this.configurations = new Map(
      topology.nodes.map((node) => [node.name, scenario.configure(topology, node)]),
    )
  }

  getNode(name: string): LabNode {
    const node = this.nodes.find((one) => one.name === name)
    if (!node) throw new Error(`unknown node ${name}`)
    return node
  }

  /** False if chrony could not be downloaded. Known once the nodes are created. */
  get hasNtp(): boolean {
    return this.chrony !== undefined
  }

  get configured(): ConfiguredNode[] {
    return this.topology.nodes.map((node) => ({
      node,
      neighbors: listNeighbors(this.topology, node.name),
      configuration: this.configurations.get(node.name)!,
      hasNtp: this.hasNtp,
      others: [...this.configurations].flatMap(([name, one]) => (name === node.name ? [] : [one])),
    }))
  }

  /** Creates the nodes and links and starts their daemons. Needs root. */
  async create(cabling: Cabling = DIRECT_CABLING): Promise<void> {
    const { topology, nodes, management } = this
    this.chrony = management && unpackChrony()
    for (const { name } of nodes) this.prepare(name)
    await Promise.all(nodes.map((node) => node.create()))
    const servers = new Set(topology.nodes.filter(({ role }) => role === 'server').map(({ name }) => name))
    const locate = ({ node, port }: LinkEnd): CableEnd => ({ port, namespace: this.getNode(node).namespace })
    await cabling.connect(
      topology.cables.map(([a, b]) => ({
        ends: [locate(a), locate(b)],
        mtu: servers.has(a.node) || servers.has(b.node) ? SERVER_MTU : FABRIC_MTU,
      })),
    )
    management?.network.join(nodes)
    if (management && this.chrony) {
      const [program = '', ...argv] = management.network.inside(management.servers[0]!)
      execFileSync(program, [
        ...argv,
        ...buildTimeServerCommand(this.chrony, join(this.folder, 'time-server.pid')),
      ])
    }
    const token = management && (await issueToken(management.firstServer))
    if (token) for (const node of nodes) node.write('var/lib/netq/agent/token', `${token}\n`)
    await Promise.all(topology.nodes.map((node) => this.startNode(node)))
  }

  /** Waits until all expectations of the scenario are met. */
  async waitForConvergence(): Promise<void> {
    const { topology, scenario } = this
    // One at a time, because each poll starts a program, and the nodes converge together.
    for (const node of topology.nodes)
      for (const { description, argv, isMet } of scenario.expects(topology, node)) {
        const poll = async () => {
          const { out, err } = await this.getNode(node.name).run(...argv)
          if (isMet(out)) return true
          throw new Error(`output: ${(out || err).trim().slice(-500)}`)
        }
        await until(`${node.name} has ${description}`, poll, CONVERGENCE_TIMEOUT_MS)
      }
  }

  /** Starts netqd beside every agent, as the agent package does, so that `netq show` works there. */
  async startQueryRelays(): Promise<void> {
    const monitored = this.topology.nodes.filter(({ isPolled }) => !isPolled)
    await Promise.all(
      monitored.map(({ name }) => startNodeDaemon(this.getNode(name), 'netqd', this.management!.checkout)),
    )
  }

  /** Stops all nodes. Their files remain. */
  async remove(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.remove()))
  }

  private get agentPath(): string {
    return [process.env.PATH, ...(this.chrony ? [join(this.chrony, 'usr/bin')] : [])].join(':')
  }

  private async startNode({ name, isPolled }: Node): Promise<void> {
    const { management, agentPath } = this
    const node = this.getNode(name)
    await node.script(START_SCRIPT)
    if (management && !isPolled) await startNodeDaemon(node, 'netq-agent', management.checkout, agentPath)
  }

  /** Writes a node's configuration files. */
  private prepare(name: string): void {
    const { management, topology } = this
    const node = this.getNode(name)
    const { ip, frr } = this.configurations.get(name)!
    const planned = topology.nodes.find((one) => one.name === name)!
    const eth0 = management ? [`addr add ${managementAddress(planned)}/24 dev eth0`, 'link set eth0 up'] : []
    // With the default of 30 s, a neighbor can take a minute to appear.
    node.write('etc/lldpd.d/lab.conf', 'configure lldp tx-interval 5\n')
    node.write('etc/lab/ip', [...eth0, ...ip, ''].join('\n'))
    if (frr) {
      node.write('etc/lab/frr.conf', frr.text)
      node.write('etc/lab/daemons', frr.daemons.map((daemon) => `s/^${daemon}=no/${daemon}=yes/\n`).join(''))
    }
    if (planned.isPolled) prepareSnmpNode(node, sendTrapsTo(management?.servers ?? []))
    else if (management) {
      const { servers, stats = false, checkout } = management
      node.write('etc/netq/netq.yml', `netq-agent:\n  servers: [${servers}]\n  stats: ${stats}\n`)
      // The faults that kill the agent start it again with this script.
      const start = `exec ${join(checkout, 'bin/netq')} config start agent`
      node.write('etc/lab/agent', `PATH=${quoteForShell(this.agentPath)} ${start}\n`)
      if (this.chrony) node.write('etc/lab/ntp', buildTimeClientScript(this.chrony, servers[0]!))
    }
  }
}

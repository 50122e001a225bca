import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { findNetworkBlocker, type LabNetwork } from '../cluster/netns.ts'
import { until } from '../util/until.ts'
import { buildTimeClientScript, buildTimeServerCommand, unpackChrony } from './chrony.ts'
import type { ConfiguredNode } from './faults.ts'
import { LabNode } from './node.ts'
import type { NodeConfiguration, Scenario } from './scenario.ts'
import { type FabricSizes, listNeighbors, type Topology } from './topology.ts'

/** Where the agents of the nodes report to. */
export interface ManagementNetwork {
  readonly network: LabNetwork
  /** The addresses of the telemetry servers there. */
  readonly servers: readonly string[]
  /** The folder that has `bin/netq` and `dist`. */
  readonly checkout: string
  /** Whether the agents sample the counters of the interfaces. */
  readonly stats?: boolean
}

/**
 * Brings a node up by the files in its /etc/lab: its devices, chronyd, FRR as Debian's service starts it,
 * lldpd, and the agent as an operator starts it.
 */
const START_SCRIPT = `
ip link set lo up
ip -batch /etc/lab/ip || exit
# As switches do: a bridge knows the address of its gateway. Else it floods what goes there into its tunnel,
# too, which tells the sender that no more than 1450 bytes pass.
awk '/ type macvlan / { print "fdb add", $7, "dev", $5, "self local" }' /etc/lab/ip | bridge -batch - || exit
[ ! -e /etc/lab/ntp ] || sh /etc/lab/ntp &
if [ -e /etc/lab/frr.conf ]; then
  echo 1 >/proc/sys/net/ipv4/ip_forward
  echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
  # As switches do: ports have a say in which of several equal ways is taken, and each packet is answered.
  echo 1 >/proc/sys/net/ipv4/fib_multipath_hash_policy
  echo 1 >/proc/sys/net/ipv6/fib_multipath_hash_policy
  echo 0 >/proc/sys/net/ipv4/icmp_ratelimit
  echo 0 >/proc/sys/net/ipv6/icmp/ratelimit
  install -o frr -g frr -m 640 /etc/lab/frr.conf /etc/frr/frr.conf
  sed -i -f /etc/lab/daemons /etc/frr/daemons
  # After 20 s, as usual, it would end a start that a busy machine has not finished, before the configuration is read.
  echo 'watchfrr_options="--restart-timeout=300"' >>/etc/frr/daemons
  /usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1 || { cat /var/log/frr-start.log >&2; exit 1; }
fi
mkdir -p /run/lldpd
lldpd >/dev/null 2>&1
# An agent that starts before the clock is in sync reports that it is not.
wait
[ ! -e /etc/lab/agent ] || exec sh /etc/lab/agent`

/** Why there can be no fabric here, in a few words; undefined if there can be one. */
export function findFabricBlocker(): string | undefined {
  const missing = ['/usr/lib/frr/frrinit.sh', '/usr/sbin/lldpd'].filter((program) => !existsSync(program))
  if (missing.length > 0) return `a fabric needs ${missing.join(' and ')} (apt-get install frr lldpd)`
  return findNetworkBlocker()
}

/** How long a scenario may take until it is as it has to be, in milliseconds. */
const CONVERGENCE_TIMEOUT_MS = 120_000

/** A network of nodes that is real: the kernel's devices, FRR, lldpd and an agent on each. */
export class FabricNetwork {
  readonly topology: Topology
  readonly nodes: readonly LabNode[]
  private readonly scenario: Scenario
  private readonly management: ManagementNetwork | undefined
  private readonly configurations: ReadonlyMap<string, NodeConfiguration>
  private readonly folder: string
  private chrony: string | undefined

  /**
   * @param folder where the nodes have their files
   * @param management without it there are no agents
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
    if (!node) throw new Error(`there is no node ${name}`)
    return node
  }

  /** Every node as it was configured. */
  get configured(): ConfiguredNode[] {
    return this.topology.nodes.map((node) => ({
      node,
      neighbours: listNeighbors(this.topology, node.name),
      configuration: this.configurations.get(node.name)!,
      followsTime: this.chrony !== undefined,
      others: [...this.configurations].flatMap(([name, one]) => (name === node.name ? [] : [one])),
    }))
  }

  /** Makes the nodes with their cables, and starts what runs on them. Needs root. */
  async create(): Promise<void> {
    const { topology, nodes, management } = this
    this.chrony = management && unpackChrony()
    for (const { name } of nodes) this.prepare(name)
    await Promise.all(nodes.map((node) => node.create()))
    const end = ({ node, port }: { node: string; port: string }) =>
      `${port} netns ${this.getNode(node).namespace}`
    const cables = topology.cables.map(([a, b]) => `link add ${end(a)} type veth peer name ${end(b)}\n`)
    execFileSync('ip', ['-batch', '-'], { input: cables.join('') })
    management?.network.join(nodes)
    if (management && this.chrony) {
      const [program = '', ...argv] = management.network.inside(management.servers[0]!)
      execFileSync(program, [
        ...argv,
        ...buildTimeServerCommand(this.chrony, join(this.folder, 'time-server.pid')),
      ])
    }
    await Promise.all(nodes.map((node) => node.script(START_SCRIPT)))
  }

  /** Waits until the network is as the scenario expects it. Rejects with what is not. */
  async waitForConvergence(): Promise<void> {
    const { topology, scenario } = this
    await Promise.all(
      topology.nodes.flatMap((node) =>
        scenario.expects(topology, node).map(({ description, argv, isMet }) =>
          until(
            `${node.name} has ${description}`,
            async () => {
              const { out, err } = await this.getNode(node.name).run(...argv)
              if (isMet(out)) return true
              throw new Error(`it says: ${(out || err).trim().slice(-500)}`)
            },
            CONVERGENCE_TIMEOUT_MS,
          ),
        ),
      ),
    )
  }

  /** Ends everything on the nodes, and the nodes. Their files are left. */
  async remove(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.remove()))
  }

  /** Writes the files from which a node is made. */
  private prepare(name: string): void {
    const { management, topology } = this
    const node = this.getNode(name)
    const { ip, frr } = this.configurations.get(name)!
    const { id } = topology.nodes.find((one) => one.name === name)!
    const eth0 = management ? [`addr add 10.99.1.${id + 20}/24 dev eth0`, 'link set eth0 up'] : []
    // Every 30 s, as usual, a neighbour was known a minute after the cable.
    node.write('etc/lldpd.d/lab.conf', 'configure lldp tx-interval 5\n')
    node.write('etc/lab/ip', [...eth0, ...ip, ''].join('\n'))
    if (frr) {
      node.write('etc/lab/frr.conf', frr.text)
      node.write('etc/lab/daemons', frr.daemons.map((daemon) => `s/^${daemon}=no/${daemon}=yes/\n`).join(''))
    }
    if (management) {
      const { servers, stats = false, checkout } = management
      const path = this.chrony ? `PATH=$PATH:${join(this.chrony, 'usr/bin')} ` : ''
      node.write('etc/netq/netq.yml', `netq-agent:\n  servers: [${servers}]\n  stats: ${stats}\n`)
      node.write('etc/lab/agent', `${path}exec ${join(checkout, 'bin/netq')} config start agent\n`)
      if (this.chrony) node.write('etc/lab/ntp', buildTimeClientScript(this.chrony, servers[0]!))
    }
  }
}

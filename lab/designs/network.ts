import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import type { LabServer } from '../cluster/server.ts'
import { issueToken } from '../cluster/tokens.ts'
import type { ManagementNetwork } from '../fabric/network.ts'
import { LabNode } from '../fabric/node.ts'
import { startNodeDaemon } from '../fabric/node-daemons.ts'
import { unpackPackages } from '../util/unpack-packages.ts'
import { type DesignNode, type NetworkLayout, type NodeScripts, UNMANAGED_SWITCH } from './design.ts'

/** Starts the daemons that are not running. There is no watchfrr, so a stopped one stays stopped. */
export const buildFrrStartScript = (daemons: readonly string[], profile = 'traditional') => `#!/bin/sh
install -d -o frr -g frr /run/frr
for name in zebra staticd ${daemons.join(' ')}; do
  kill -0 "$(cat /run/frr/$name.pid)" || /usr/lib/frr/$name --daemon --profile ${profile} --vty_port 0
done </dev/null >/dev/null 2>&1
vtysh --boot
`

/** Derives a MAC address from a name, so that link-local addresses are the same in every run. */
export const deriveMac = (name: string): string =>
  `02${createHash('md5').update(name).digest('hex').slice(0, 10).replace(/../g, ':$&')}`

/** The mount is private to the node. */
export const hidePrograms = (...paths: string[]) => paths.map((path) => `mount --bind /dev/null ${path}`)

/** The nodes of a design. One more node holds the unmanaged switches. */
export class DesignNetwork {
  private readonly design: NetworkLayout
  private readonly management: Omit<ManagementNetwork, 'firstServer'>
  private readonly nodes: ReadonlyMap<string, LabNode>
  private readonly switches: LabNode

  constructor(design: NetworkLayout, folder: string, management: Omit<ManagementNetwork, 'firstServer'>) {
    this.design = design
    this.management = management
    this.nodes = new Map(
      Object.keys(design.nodes).map((name) => [name, new LabNode(name, join(folder, name))]),
    )
    this.switches = new LabNode('switches', join(folder, 'switches'))
  }

  getNode(name: string): LabNode {
    const node = this.nodes.get(name)
    if (!node) throw new Error(`unknown node ${name}`)
    return node
  }

  private get monitoredNodes(): LabNode[] {
    return [...this.nodes.values()].filter(({ name }) => !this.design.nodes[name]!.lacksAgent)
  }

  /** Creates the nodes and links and starts their daemons. Needs root. */
  async create(): Promise<void> {
    const nodes = Object.entries(this.design.nodes)
    for (const [name, node] of nodes) this.writeFiles(this.getNode(name), node)
    await Promise.all([this.switches, ...this.nodes.values()].map((node) => node.create()))
    this.management.network.join(this.monitoredNodes)
    await this.connectSegments()
    await this.run(Object.fromEntries(nodes.map(([name, node], i) => [name, buildStartScript(node, i)])))
  }

  async startAgents(server: LabServer): Promise<void> {
    const token = await issueToken(server)
    for (const node of this.monitoredNodes) node.write('var/lib/netq/agent/token', `${token}\n`)
    await Promise.all(this.monitoredNodes.map(({ name }) => this.startAgent(name)))
  }

  startAgent(name: string): Promise<void> {
    return startNodeDaemon(this.getNode(name), 'netq-agent', this.management.checkout)
  }

  /** Rejects if a command fails. */
  async run(scripts: NodeScripts): Promise<void> {
    await Promise.all(
      Object.entries(scripts).map(([name, script]) =>
        this.getNode(name).script(`set -e; PATH=$PATH:/usr/sbin:/etc/lab\n${script}`),
      ),
    )
  }

  async remove(): Promise<void> {
    await Promise.all([this.switches, ...this.nodes.values()].map((node) => node.remove()))
  }

  private writeFiles(node: LabNode, { frr, keepalived, files = {} }: DesignNode): void {
    const writeProgram = (name: string, text: string) => {
      node.write(`etc/lab/${name}`, text)
      chmodSync(join(node.root, 'etc/lab', name), 0o755)
    }
    for (const [name, text] of Object.entries(files)) writeProgram(name, text)
    // lldpd looks its own name up, and would wait for a name server behind the default route.
    node.write('etc/hosts', `127.0.0.1 localhost\n127.0.1.1 ${node.name}\n`)
    node.write('etc/netq/netq.yml', `netq-agent:\n  servers: [${this.management.servers}]\n`)
    node.write(
      'etc/lldpd.d/lab.conf',
      'configure lldp tx-interval 2\nconfigure system interface pattern *,!eth0,!guest*\n',
    )
    if (frr) {
      node.write('etc/lab/frr.conf', frr.text)
      writeProgram('start-frr', buildFrrStartScript(frr.daemons))
    }
    if (keepalived === undefined) return
    const root = unpackPackages('keepalived', 'libnl-3-200', 'libnl-genl-3-200', 'libsnmp40')
    const libraries = `$(printf '%s:' ${root}/lib/*-gnu ${root}/usr/lib/*-gnu)`
    node.write('etc/keepalived/keepalived.conf', keepalived)
    writeProgram(
      'start-keepalived',
      `#!/bin/sh\nLD_LIBRARY_PATH=${libraries}/usr/lib exec ${root}/usr/sbin/keepalived\n`,
    )
  }

  private async connectSegments(): Promise<void> {
    const links: string[] = []
    // An unmanaged switch sends nothing of its own.
    const switching = ['echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6']
    const scripts: Record<string, string> = {}
    for (const [i, segment] of this.design.segments.entries()) {
      const ends = segment
        .filter((text) => text !== UNMANAGED_SWITCH)
        .map((text) => {
          const [name = '', port = '', ...addresses] = text.replace(':', ' ').split(' ')
          const commands = addresses.map((ip) => `ip addr add ${ip} dev ${port}\n`).join('')
          scripts[name] = `${scripts[name] ?? ''}echo 0 >/proc/sys/net/ipv6/conf/${port}/accept_dad
ip link set ${port} up\n${commands}`
          return `${port} address ${deriveMac(`${name} ${port}`)} netns ${this.getNode(name).namespace}`
        })
      if (segment.length === 2) {
        links.push(`link add ${ends[0]} type veth peer name ${ends[1]}\n`)
        continue
      }
      switching.push(`ip link add lan${i} up type bridge mcast_snooping 0`)
      for (const [j, end] of ends.entries()) {
        links.push(`link add ${end} type veth peer name lan${i}p${j} netns ${this.switches.namespace}\n`)
        switching.push(`ip link set lan${i}p${j} master lan${i} up`)
      }
    }
    execFileSync('ip', ['-batch', '-'], { input: links.join('') })
    await this.switches.script(['set -e', ...switching].join('\n'))
    await this.run(scripts)
  }
}

function buildStartScript(node: DesignNode, index: number): string {
  const { setup, frr, keepalived, isHost, lacksLldpd, lacksAgent } = node
  const forwards = Number(Boolean(frr ?? keepalived) && !isHost)
  return [
    'ip link set lo up',
    lacksAgent ? '' : `ip addr add 10.99.1.${index + 20}/24 dev eth0; ip link set eth0 up`,
    `echo ${forwards} >/proc/sys/net/ipv4/ip_forward; echo ${forwards} >/proc/sys/net/ipv6/conf/all/forwarding`,
    setup ?? '',
    ...(frr
      ? [
          ...frr.daemons.map((name) => `sed -i s/^${name}=no/${name}=yes/ /etc/frr/daemons`),
          'install -o frr -g frr -m 640 /etc/lab/frr.conf /etc/frr/frr.conf; start-frr',
        ]
      : hidePrograms('/usr/bin/vtysh', '/etc/frr/daemons')),
    ...(lacksLldpd
      ? hidePrograms('/usr/sbin/lldpd', '/usr/sbin/lldpcli')
      : ['mkdir -p /run/lldpd; lldpd >/dev/null 2>&1']),
  ].join('\n')
}

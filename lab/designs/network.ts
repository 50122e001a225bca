import { execFileSync } from 'node:child_process'
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import type { ManagementNetwork } from '../fabric/network.ts'
import { LabNode } from '../fabric/node.ts'
import { unpackPackages } from '../util/unpack-packages.ts'
import type { Design, DesignNode, NodeScripts } from './design.ts'

const START_FRR = `install -o frr -g frr -m 640 /etc/lab/frr.conf /etc/frr/frr.conf
echo 'watchfrr_options="--restart-timeout=300"' >>/etc/frr/daemons
/usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1`

/** The mount is private to the node. */
const hidePrograms = (...paths: string[]) => paths.map((path) => `mount --bind /dev/null ${path}`)

/** The nodes of a design, each with an agent. One more node holds the unmanaged switches. */
export class DesignNetwork {
  private readonly design: Design
  private readonly management: ManagementNetwork
  private readonly nodes: ReadonlyMap<string, LabNode>
  private readonly switches: LabNode

  constructor(design: Design, folder: string, management: ManagementNetwork) {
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

  /** Creates the nodes and links and starts their daemons. Needs root. */
  async create(): Promise<void> {
    const nodes = Object.entries(this.design.nodes)
    for (const [name, node] of nodes) this.writeFiles(this.getNode(name), node)
    await Promise.all([this.switches, ...this.nodes.values()].map((node) => node.create()))
    this.management.network.join([...this.nodes.values()])
    await this.connectSegments()
    await this.run(Object.fromEntries(nodes.map(([name, node], i) => [name, buildStartScript(node, i)])))
  }

  async startAgents(): Promise<void> {
    const netq = join(this.management.checkout, 'bin/netq')
    await Promise.all([...this.nodes.values()].map((node) => node.script(`${netq} config start agent`)))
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

  private writeFiles(node: LabNode, { frr, keepalived }: DesignNode): void {
    node.write('etc/netq/netq.yml', `netq-agent:\n  servers: [${this.management.servers}]\n`)
    node.write(
      'etc/lldpd.d/lab.conf',
      'configure lldp tx-interval 2\nconfigure system interface pattern *,!eth0\n',
    )
    if (frr) node.write('etc/lab/frr.conf', frr.text)
    if (keepalived === undefined) return
    const root = unpackPackages('keepalived', 'libnl-3-200', 'libnl-genl-3-200', 'libsnmp40')
    const libraries = `$(printf '%s:' ${root}/lib/*-gnu ${root}/usr/lib/*-gnu)`
    node.write('etc/keepalived/keepalived.conf', keepalived)
    node.write(
      'etc/lab/start-keepalived',
      `#!/bin/sh\nLD_LIBRARY_PATH=${libraries}/usr/lib exec ${root}/usr/sbin/keepalived\n`,
    )
    chmodSync(join(node.root, 'etc/lab/start-keepalived'), 0o755)
  }

  private async connectSegments(): Promise<void> {
    const links: string[] = []
    const switching: string[] = []
    const scripts: Record<string, string> = {}
    for (const [i, segment] of this.design.segments.entries()) {
      const ends = segment.map((text) => {
        const [name = '', port = '', ...addresses] = text.replace(':', ' ').split(' ')
        const commands = addresses.map((ip) => `ip addr add ${ip} dev ${port}\n`).join('')
        scripts[name] = `${scripts[name] ?? ''}echo 0 >/proc/sys/net/ipv6/conf/${port}/accept_dad
ip link set ${port} up\n${commands}`
        return `${port} netns ${this.getNode(name).namespace}`
      })
      if (ends.length === 2) {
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

function buildStartScript({ setup, frr, keepalived, isHost, lacksLldpd }: DesignNode, index: number): string {
  const forwards = Number(Boolean(frr ?? keepalived) && !isHost)
  return [
    `ip link set lo up; ip addr add 10.99.1.${index + 20}/24 dev eth0; ip link set eth0 up`,
    `echo ${forwards} >/proc/sys/net/ipv4/ip_forward; echo ${forwards} >/proc/sys/net/ipv6/conf/all/forwarding`,
    setup ?? '',
    ...(frr
      ? [...frr.daemons.map((name) => `sed -i s/^${name}=no/${name}=yes/ /etc/frr/daemons`), START_FRR]
      : hidePrograms('/usr/bin/vtysh', '/etc/frr/daemons')),
    ...(lacksLldpd
      ? hidePrograms('/usr/sbin/lldpd', '/usr/sbin/lldpcli')
      : ['mkdir -p /run/lldpd; lldpd >/dev/null 2>&1']),
  ].join('\n')
}

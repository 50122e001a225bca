import { execFileSync } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LabNode } from '../../lab/fabric/node.ts'
import type { LabNodeRef } from '../../src/watch/nodes/lab-node.ts'

const START_FRR = `install -d -o frr -g frr /run/frr
/usr/lib/frr/zebra -d -P 0 -f /etc/frr.conf && /usr/lib/frr/bgpd -d -P 0 -f /etc/frr.conf`

/** Nodes that are wired as containerlab does it. The node `machine` has the bridges, and is not listed. */
export class WatchedNodes {
  readonly directory = mkdtempSync(join(tmpdir(), 'watched-'))
  readonly machine = new LabNode('machine', join(this.directory, 'machine'))
  readonly nodes = new Map<string, LabNode>()
  readonly refs = new Map<string, LabNodeRef>()
  private started = 0

  async create(): Promise<void> {
    chmodSync(this.directory, 0o755)
    await this.machine.create()
    await this.machine.script(`ip link add docker0 up type bridge; ip address add 172.20.20.1/24 dev docker0
      ip link add lan up mtu 9500 type bridge`)
  }

  /** Starts a node with a management interface and its default route. */
  async add(name: string, dataPlane: LabNodeRef['dataPlane'] = 'linux', frrConfig = ''): Promise<void> {
    const node = new LabNode(name, join(this.directory, name))
    const number = ++this.started
    node.write('etc/frr.conf', frrConfig)
    await node.create()
    this.nodes.set(name, node)
    this.connect(`${name}:eth0`, `machine:veth${number}`)
    await this.machine.script(`ip link set veth${number} master docker0`)
    await node.script(`set -e; ip link set lo up; ip address add 172.20.20.${number + 1}/24 dev eth0
      ip route add default via 172.20.20.1; ${frrConfig && START_FRR}`)
    this.refs.set(name, { name, pid: Number(node.namespace), managementInterface: 'eth0', dataPlane })
  }

  /** Cables two ports, each written as `node:interface`. */
  connect(...ports: [string, string]): void {
    const ends = ports.map((port) => port.split(':') as [string, string])
    const [first, second] = ends.map(([node, name]) => `name ${name} netns ${this.get(node).namespace}`)
    execFileSync('ip', `link add ${first} type veth peer ${second}`.split(' '))
    for (const [node, name] of ends)
      execFileSync('nsenter', [
        '--net',
        `--target=${this.get(node).namespace}`,
        'ip',
        'link',
        'set',
        name,
        'up',
      ])
  }

  get(name: string): LabNode {
    return this.nodes.get(name) ?? this.machine
  }

  async remove(): Promise<void> {
    await Promise.all([this.machine, ...this.nodes.values()].map((node) => node.remove()))
    rmSync(this.directory, { recursive: true, force: true })
  }
}

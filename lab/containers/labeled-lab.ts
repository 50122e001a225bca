import { execFileSync } from 'node:child_process'
import { mkdirSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawnCommand } from '../cluster/run-cli.ts'
import type { ContainerEngine } from './engine.ts'

const IMAGE = 'localhost/lab-node'
const FRR_DAEMONS = ['zebra', 'bgpd']
const START_FRR = `mkdir -p /run/frr && chown frr: /run/frr
${FRR_DAEMONS.map((name) => `/usr/lib/frr/${name} -d -f /etc/frr/${name}.conf`).join('\n')}
exec sleep infinity`

export interface LabeledNode {
  readonly name: string
  /** Default: linux. */
  readonly kind?: string
  /** The configuration of bgpd. Without it, the node runs no FRR. */
  readonly bgp?: string
  /** Default: `sleep infinity`. */
  readonly command?: string
}

/** Creates the image of all nodes. It is nearly empty, because they run this machine's /usr. */
export async function importNodeImage(engine: ContainerEngine, directory: string): Promise<void> {
  for (const path of ['etc/frr', 'run', 'usr', 'var/tmp', 'tmp'])
    mkdirSync(join(directory, path), { recursive: true, mode: 0o755 })
  for (const name of ['bin', 'sbin', 'lib']) symlinkSync(readlinkSync(`/${name}`), join(directory, name))
  symlinkSync('usr/lib64', join(directory, 'lib64'))
  symlinkSync('/run', join(directory, 'var/run'))
  for (const database of ['passwd', 'group']) {
    const names = ['root', 'frr', ...(database === 'group' ? ['frrvty'] : [])]
    writeFileSync(join(directory, 'etc', database), execFileSync('getent', [database, ...names]))
  }
  await engine.importImage(directory, IMAGE)
}

/** Docker containers that are labeled, cabled and described in a file as containerlab does it. */
export class LabeledLab {
  readonly name: string
  private readonly engine: ContainerEngine
  private readonly directory: string
  private declared: Record<string, { longname: string; kind: string }> = {}
  private readonly pids = new Map<string, string>()

  constructor(engine: ContainerEngine, name: string, parent: string) {
    this.engine = engine
    this.name = name
    this.directory = join(parent, `clab-${name}`)
  }

  async addNode({ name, kind = 'linux', bgp, command = 'exec sleep infinity' }: LabeledNode): Promise<void> {
    const directory = join(this.directory, name)
    const container = this.toContainer(name)
    mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, 'zebra.conf'), '')
    writeFileSync(join(directory, 'bgpd.conf'), bgp ?? '')
    const labels = {
      containerlab: this.name,
      'clab-node-name': name,
      'clab-node-longname': container,
      'clab-node-kind': kind,
      'clab-node-lab-dir': directory,
    }
    await this.docker(
      ...['run', '--detach', `--name=${container}`, `--hostname=${name}`],
      ...Object.entries(labels).map(([label, value]) => `--label=${label}=${value}`),
      ...['--cap-add=NET_ADMIN', '--cap-add=SYS_ADMIN', '--volume=/usr:/usr:ro'],
      ...['--sysctl=net.ipv4.ip_forward=1', '--sysctl=net.ipv6.conf.all.disable_ipv6=0'],
      // Otherwise a router takes a default route from the advertisements of its peers.
      '--sysctl=net.ipv6.conf.all.forwarding=1',
      ...(bgp === undefined ? [] : [`--volume=${directory}:/etc/frr`]),
      ...[IMAGE, 'sh', '-c', bgp === undefined ? command : START_FRR],
    )
    this.pids.set(name, await this.inspect(name, '.State.Pid'))
    this.declared[name] = { longname: container, kind }
    this.writeTopologyFile()
  }

  /** Removes a node's container, and then the node from the lab's file. */
  async removeNode(name: string): Promise<void> {
    await this.docker('rm', '--force', this.toContainer(name))
    delete this.declared[name]
    this.writeTopologyFile()
  }

  /** Removes all containers at once, as `containerlab destroy` does. */
  async destroy(): Promise<void> {
    await this.docker('rm', '--force', ...Object.values(this.declared).map(({ longname }) => longname))
    this.declared = {}
  }

  /** Joins two ports, each given as `node:interface`, with a veth pair. */
  async addLink(...ends: [string, string]): Promise<void> {
    const ports = ends.map((end) => end.split(':') as [string, string])
    const [a, z] = ports.map(([node, port]) => ['name', port, 'netns', this.pids.get(node)!])
    await this.runOnHost('ip', 'link', 'add', ...a!, 'type', 'veth', 'peer', ...z!)
    for (const [node, port] of ports) await this.configure(node, `ip link set ${port} up`)
  }

  /** Runs a shell command in a node's network namespace. */
  configure(node: string, script: string): Promise<string> {
    return this.runOnHost('nsenter', `--target=${this.pids.get(node)}`, '--net', 'sh', '-ec', script)
  }

  async inspect(node: string, field: string): Promise<string> {
    return (await this.docker('inspect', `--format={{${field}}}`, this.toContainer(node))).trim()
  }

  /** Rejects on failure. */
  async runOnHost(...argv: string[]): Promise<string> {
    const { engine } = this
    const { out, err, status } = await spawnCommand([...engine.hostPrefix, ...argv], engine.environment).done
    if (status !== 0) throw new Error(`${argv.join(' ')} failed: ${out}${err}`)
    return out
  }

  private async docker(...args: string[]): Promise<string> {
    const { out, err, status } = await this.engine.docker(...args)
    if (status !== 0) throw new Error(`docker ${args[0]} failed: ${err}`)
    return out
  }

  private writeTopologyFile(): void {
    const data = { name: this.name, type: 'clab', nodes: this.declared }
    writeFileSync(join(this.directory, 'topology-data.json'), JSON.stringify(data))
  }

  private toContainer(node: string): string {
    return `clab-${this.name}-${node}`
  }
}

/**
 * Deploys spines and leaves with unnumbered BGP. Leaf N has the loopback 10.0.0.N, and the first leaves have
 * the host 172.16.N.2 on their last port.
 */
export async function deployLeafSpine(
  lab: LabeledLab,
  counts: { readonly spines: number; readonly leaves: number; readonly hosts: number },
): Promise<void> {
  const countTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1)
  const addRouter = async (name: string, id: number, asn: number, peerCount: number) => {
    const bgp = [
      `router bgp ${asn}`,
      ...[` bgp router-id 10.0.0.${id}`, ' no bgp ebgp-requires-policy'],
      ...countTo(peerCount).map((port) => ` neighbor eth${port} interface remote-as external`),
      ...[' address-family ipv4 unicast', `  network 10.0.0.${id}/32`, `  network 172.16.${id}.0/24`, ''],
    ]
    await lab.addNode({ name, bgp: bgp.join('\n') })
    await lab.configure(name, `ip address add 10.0.0.${id}/32 dev lo`)
  }
  for (const spine of countTo(counts.spines))
    await addRouter(`spine${spine}`, 100 + spine, 65100, counts.leaves)
  for (const leaf of countTo(counts.leaves)) {
    await addRouter(`leaf${leaf}`, leaf, 65000 + leaf, counts.spines)
    for (const spine of countTo(counts.spines))
      await lab.addLink(`leaf${leaf}:eth${spine}`, `spine${spine}:eth${leaf}`)
  }
  for (const host of countTo(counts.hosts)) {
    const port = `eth${counts.spines + 1}`
    await lab.addNode({ name: `h${host}` })
    await lab.addLink(`h${host}:eth1`, `leaf${host}:${port}`)
    await lab.configure(`leaf${host}`, `ip address add 172.16.${host}.1/24 dev ${port}`)
    const routes = ['10.0.0.0/8', '172.16.0.0/16'].map(
      (prefix) => `ip route add ${prefix} via 172.16.${host}.1`,
    )
    await lab.configure(`h${host}`, [`ip address add 172.16.${host}.2/24 dev eth1`, ...routes].join('\n'))
  }
}

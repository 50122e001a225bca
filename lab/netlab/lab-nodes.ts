import { execFileSync } from 'node:child_process'
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import type { LabNodeRef } from '../../src/watch/nodes/lab-node.ts'
import { buildFrrStartScript, deriveMac, hidePrograms } from '../designs/network.ts'
import { LabNode } from '../fabric/node.ts'
import { offsetIp } from '../random/network/draft.ts'
import type { GeneratedLab, GeneratedNode, LinkEnd } from './generated-lab.ts'

export const MANAGEMENT_INTERFACE = 'eth0'
const MANAGEMENT_BRIDGE = 'br-mgmt'
/** containerlab's default. */
const LINK_MTU = 9500
const STATUS_MARK = '@status'

/** The scripts write to /root and /tmp. Of the sysctls, only those under `net` belong to the node. */
const ISOLATION_SCRIPT = `mount -t tmpfs tmpfs /root
mount -t tmpfs tmpfs /tmp
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys`

/**
 * The nodes and links of a generated lab. The network namespace of this process stands for the lab's host,
 * and gets the bridges, so it must be a new one.
 */
export class LabNodes {
  private readonly lab: GeneratedLab
  private readonly nodes: ReadonlyMap<string, LabNode>
  private hostLinks: readonly string[] = []

  constructor(lab: GeneratedLab, folder: string) {
    this.lab = lab
    this.nodes = new Map(lab.nodes.map(({ name }) => [name, new LabNode(name, join(folder, name))]))
  }

  get refs(): LabNodeRef[] {
    return [...this.nodes.values()].map(({ name, namespace }) => ({
      name,
      pid: Number(namespace),
      managementInterface: MANAGEMENT_INTERFACE,
      dataPlane: 'linux',
    }))
  }

  getNode(name: string): LabNode {
    const node = this.nodes.get(name)
    if (!node) throw new Error(`unknown node ${name}`)
    return node
  }

  /** Builds the lab and runs its scripts. Returns notes, such as the lines that FRR rejected. */
  async create(): Promise<string[]> {
    for (const node of this.lab.nodes) this.writeFiles(node)
    await Promise.all(this.nodes.values().map((node) => node.create()))
    runIpBatch(this.listLinkCommands())
    const { nodes, bridges, links } = this.lab
    const ports = links.flat().flatMap((end) => (bridges.includes(end.node) ? end.interface : []))
    this.hostLinks = [MANAGEMENT_BRIDGE, ...bridges, ...ports, ...nodes.map((_, i) => `veth${i}`)]
    await Promise.all(this.lab.nodes.map((node) => this.run(node.name, this.buildStartScript(node))))
    return (await Promise.all(this.lab.nodes.map((node) => this.configure(node)))).flat()
  }

  /** Rejects if a command fails. */
  run(node: string, script: string): Promise<string> {
    return this.getNode(node).script(`set -e; export TMPDIR=/tmp PATH=$PATH:/usr/sbin:/etc/lab\n${script}`)
  }

  async remove(): Promise<void> {
    // The kernel removes the links of a node only later, and the next build needs their names.
    const hostLinks = this.hostLinks
    this.hostLinks = []
    try {
      if (hostLinks.length > 0) runIpBatch(hostLinks.map((name) => `link delete ${name}`))
    } finally {
      await Promise.all(this.nodes.values().map((node) => node.remove()))
    }
  }

  private writeFiles({ name, scripts, daemons, hostsFile }: GeneratedNode): void {
    const node = this.getNode(name)
    const writeProgram = (path: string, text: string) => {
      node.write(path, text)
      chmodSync(join(node.root, path), 0o755)
    }
    for (const [script, text] of scripts) writeProgram(`etc/config/${script}`, text)
    node.write('etc/hosts', hostsFile)
    // No name server is in the lab.
    node.write('etc/nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files\n')
    writeProgram('etc/lab/restore-ruleset', '#!/bin/sh\nnft flush ruleset\n')
    if (daemons === undefined) return
    const enabled = new Set(daemons.match(/^\w+(?==yes)/gm)).difference(new Set(['vtysh_enable']))
    const profile = /^frr_profile="(\w+)"/m.exec(daemons)?.[1]
    node.write('etc/frr/daemons', daemons)
    node.write('etc/lab/frr.conf', '')
    writeProgram('etc/lab/start-frr', buildFrrStartScript([...enabled], profile))
  }

  private get managementGateway(): { ip: string; length: string } {
    const [network = '', length = ''] = this.lab.managementSubnet.split('/')
    return { ip: offsetIp(network, 1), length }
  }

  private listLinkCommands(): string[] {
    const { nodes, bridges, links } = this.lab
    const { ip, length } = this.managementGateway
    const isOnHost = ({ node }: LinkEnd) => bridges.includes(node)
    const formatEnd = (end: LinkEnd, mtu = LINK_MTU) =>
      `${end.interface} address ${deriveMac(`${end.node} ${end.interface}`)} mtu ${mtu}` +
      (isOnHost(end) ? '' : ` netns ${this.getNode(end.node).namespace}`)
    return [
      ...[MANAGEMENT_BRIDGE, ...bridges].map((name) => `link add ${name} up type bridge`),
      `address add ${ip}/${length} dev ${MANAGEMENT_BRIDGE}`,
      ...nodes.map(({ name }, i) => {
        const end = formatEnd({ node: name, interface: MANAGEMENT_INTERFACE }, 1500)
        return `link add veth${i} master ${MANAGEMENT_BRIDGE} up type veth peer name ${end}`
      }),
      ...links.map(
        ([a, b]) => `link add ${formatEnd(a!)} type ${b ? `veth peer name ${formatEnd(b)}` : 'dummy'}`,
      ),
      ...links
        .flat()
        .filter(isOnHost)
        .map((end) => `link set ${end.interface} master ${end.node} up`),
    ]
  }

  /** Leaves the node as containerlab hands it to netlab. */
  private buildStartScript({ name, managementIp, daemons }: GeneratedNode): string {
    const { ip, length } = this.managementGateway
    const ports = this.lab.links.flat().flatMap((end) => (end.node === name ? end.interface : []))
    return [
      ISOLATION_SCRIPT,
      'ip -batch - <<END',
      ...['lo', MANAGEMENT_INTERFACE, ...ports].map((port) => `link set ${port} up`),
      `address add ${managementIp}/${length} dev ${MANAGEMENT_INTERFACE}`,
      `route add default via ${ip}`,
      'END',
      ...hidePrograms('/usr/sbin/lldpd', '/usr/sbin/lldpcli'),
      ...(daemons === undefined
        ? hidePrograms('/usr/bin/vtysh', '/etc/frr/daemons')
        : [': >/etc/frr/frr.conf; chown -R frr:frr /etc/frr; start-frr']),
    ].join('\n')
  }

  /** netlab would stop at a script that fails. Here the next one runs, and the lab's pings decide. */
  private async configure({ name, scripts, daemons }: GeneratedNode): Promise<string[]> {
    const commands = [...scripts.keys()].map(
      (file) => `/etc/config/${file} 2>&1; echo ${STATUS_MARK} $? ${file}`,
    )
    const output = await this.run(name, ['set +e', ...commands].join('\n'))
    const restored = daemons === undefined ? [] : await this.restoreAddresses(name)
    return [...listComplaints(output), ...restored].map((text) => `${name}: ${text}`)
  }

  /**
   * The scripts give FRR the address of a VLAN, and then create the interface and flush it. If zebra 8.4 is
   * faster than the flush, the address stays in its configuration and never returns to the kernel.
   */
  private async restoreAddresses(node: string): Promise<string[]> {
    // In 8.4, the scripts' `do write` saves nothing. Faults are undone from the saved file.
    const script = `vtysh -c write >/dev/null; cat /etc/frr/frr.conf; echo ${STATUS_MARK}; ip -o address`
    const [configuration = '', present = ''] = (await this.run(node, script)).split(STATUS_MARK)
    const { scripts } = this.lab.nodes.find(({ name }) => name === node)!
    const flushed: string[] = [...scripts.values()].join('\n').match(/(?<=ip addr flush dev )\S+/g) ?? []
    const lost = configuration.split(/^interface /m).flatMap((section) => {
      const device = /^\S*/.exec(section)![0]
      const addresses = flushed.includes(device) ? section.match(/(?<=^ ip(v6)? address )\S+$/gm) : []
      return (addresses ?? []).flatMap((ip) => (present.includes(` ${ip} `) ? [] : `${ip} dev ${device}`))
    })
    if (lost.length > 0) await this.run(node, lost.map((one) => `ip address replace ${one}`).join('\n'))
    return lost.map((one) => `zebra lost the address ${one} to a flush, and the lab added it again`)
  }
}

function listComplaints(output: string): string[] {
  const lines = output.split('\n').map((line) => line.trim())
  return lines.flatMap((line, i) => {
    if (/^line \d+: /.test(line)) return `FRR rejected ${line}`
    const [mark, status, script] = line.split(' ')
    return mark === STATUS_MARK && status !== '0'
      ? `${script} exited with ${status} after "${lines[i - 1]}"`
      : []
  })
}

function runIpBatch(commands: readonly string[]): void {
  execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n`, stdio: 'pipe' })
}

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { unpackPackages } from '../../lab/util/unpack-packages.ts'
import { readBirdSource } from '../../src/agent/sources/bird-control.ts'
import { readVtySource } from '../../src/agent/sources/frr-vty.ts'
import type { Row } from '../../src/tables/core/table.ts'
import { getLinuxTable } from './tables/fixtures.ts'
import { until } from './until.ts'

const READ_TIMEOUT_MS = 20_000

const ip = (...args: string[]) => execFileSync('ip', args, { stdio: 'pipe' })

/** Routers that run Debian's FRR or BIRD in network namespaces, each with `eth1` on one switch. */
export class RoutingLan {
  private readonly dir = mkdtempSync(join(tmpdir(), 'lan-'))
  private readonly namespaces: string[] = []
  private readonly daemons: { readonly node: string; readonly child: ChildProcess }[] = []

  constructor() {
    chmodSync(this.dir, 0o755)
    ip('-n', this.addNamespace('switch'), 'link', 'add', 'lan', 'up', 'type', 'bridge', 'mcast_snooping', '0')
  }

  async startFrr(node: string, address: string, daemons: readonly string[], config: string): Promise<void> {
    this.addNode(node, address, config)
    const start = (daemon: string) => this.start(node, `/usr/lib/frr/${daemon} -P 0 -f /run/config`)
    start('zebra')
    await until(`zebra on ${node}`, async () => existsSync(join(this.dir, node, 'frr/zebra.vty')))
    for (const daemon of daemons) start(daemon)
  }

  /** @param debianPackage `bird2`, or `bird` for BIRD 1 */
  startBird(node: string, address: string, debianPackage: string, config: string): void {
    this.addNode(node, address, config)
    this.start(node, `${ensureBirdCommand(debianPackage)} -f -c /run/config`)
  }

  configure(node: string, daemon: string, config: string): void {
    const commands = ['configure', ...config.split('\n')].flatMap((line) => ['-c', line])
    execFileSync('vtysh', ['--vty_socket', join(this.dir, node, 'frr'), '-d', daemon, ...commands], {
      stdio: 'pipe',
    })
  }

  /** Fakes the second control socket of BIRD 2.16 with a link to the first. */
  addBirdSocket(node: string, name: string): void {
    symlinkSync('bird.ctl', join(this.dir, node, 'bird', name))
  }

  /** Cuts a node off inside the switch, so that every link stays up. */
  isolate(node: string): void {
    ip('-n', this.toNamespace('switch'), 'link', 'set', `to-${node}`, 'nomaster')
  }

  async stopDaemons(node: string, signal: NodeJS.Signals): Promise<void> {
    const running = this.daemons.filter(
      (daemon) => daemon.node === node && daemon.child.exitCode === null && daemon.child.signalCode === null,
    )
    await Promise.all(running.map(({ child }) => child.kill(signal) && once(child, 'exit')))
  }

  /** Reads a table with the agent's own sources and parser. */
  async readRows(node: string, tableName: string): Promise<Row[]> {
    const table = getLinuxTable(tableName)
    const { signal } = new AbortController()
    const outputs = table.sources.map(async (source) => {
      if (source.kind !== 'vty' && source.kind !== 'bird') throw new Error(`${tableName} is no routing table`)
      const result = await (source.kind === 'vty'
        ? readVtySource(source, READ_TIMEOUT_MS, signal, join(this.dir, node, 'frr'))
        : readBirdSource(source, READ_TIMEOUT_MS, signal, [join(this.dir, node, 'bird')]))
      if (result.kind !== 'output' || result.gap) throw new Error(JSON.stringify(result))
      return result.text
    })
    return table.parse(await Promise.all(outputs))
  }

  async remove(): Promise<void> {
    await Promise.all(
      [...new Set(this.daemons.map(({ node }) => node))].map((node) => this.stopDaemons(node, 'SIGKILL')),
    )
    for (const name of this.namespaces) ip('netns', 'delete', name)
    rmSync(this.dir, { recursive: true })
  }

  private toNamespace(node: string): string {
    return `nqt-${process.env.NETQ_TEST_RUN}-lan-${node}`
  }

  private addNamespace(node: string): string {
    ip('netns', 'add', this.toNamespace(node))
    this.namespaces.push(this.toNamespace(node))
    return this.toNamespace(node)
  }

  private addNode(node: string, address: string, config: string): void {
    const name = this.addNamespace(node)
    const lan = this.toNamespace('switch')
    ip(
      '-n',
      lan,
      'link',
      'add',
      `to-${node}`,
      'up',
      'master',
      'lan',
      'type',
      'veth',
      'peer',
      'eth1',
      'netns',
      name,
    )
    ip('-n', name, 'address', 'add', address, 'dev', 'eth1')
    // RIP sends updates only if it has a route to announce.
    const number = this.namespaces.length
    for (const own of [`10.255.0.${number}/32`, `2001:db8::${number}/128`])
      ip('-n', name, 'address', 'add', own, 'dev', 'lo')
    for (const port of ['lo', 'eth1']) ip('-n', name, 'link', 'set', port, 'up')
    for (const folder of ['frr', 'bird']) mkdirSync(join(this.dir, node, folder), { recursive: true })
    writeFileSync(join(this.dir, node, 'config'), `${config}\n`)
    execFileSync('chown', ['-R', 'frr:frr', join(this.dir, node)])
  }

  /** `ip netns exec` gives the daemon mounts of its own, so its sockets stay out of this machine's /run. */
  private start(node: string, command: string): void {
    const script = `mount -n --bind ${join(this.dir, node)} /run && mount -n -t tmpfs tmpfs /var/tmp && exec ${command}`
    const child = spawn('ip', ['netns', 'exec', this.toNamespace(node), 'sh', '-c', script], {
      stdio: 'ignore',
    })
    this.daemons.push({ node, child })
  }
}

export function ensureBirdCommand(debianPackage: string): string {
  const root = unpackPackages(debianPackage, 'libssh-gcrypt-4')
  const libraries = readdirSync(join(root, 'usr/lib')).map((name) => join(root, 'usr/lib', name))
  return `env LD_LIBRARY_PATH=${libraries.join(':')} ${root}/usr/sbin/bird`
}

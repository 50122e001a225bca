import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { onTestFinished } from 'vitest'
import type { Row } from '../../src/tables/core/table.ts'
import { skip } from '../setup/skip.ts'
import { FakeNetwork } from './query/fake-network.ts'
import type { Probe, ProbeOutcome } from './query/traced-probes.ts'
import { ADDRESSES } from './random-rulesets.ts'

export const COLLECTED_TABLES =
  'link address route neighbor neighbor-state mac rule forwarding filter ruleset'.split(' ')
const COLLECT_SCRIPT = `
const { collectTables } = await import(${JSON.stringify(join(import.meta.dirname, '../../lab/random/live/collector.ts'))})
console.log(JSON.stringify((await collectTables(${JSON.stringify(COLLECTED_TABLES)})).rows))`
const SETTINGS = `ip link set lo up; cd /proc/sys/net; echo 0 0 >ipv4/ping_group_range
echo 0 >ipv6/conf/default/accept_dad; echo 1 >ipv4/ip_forward; echo 1 >ipv6/conf/all/forwarding`

/** Namespaces with the addresses of `ADDRESSES`, for real packets. They end with the test. */
export class PacketLab {
  private readonly nodes: string[] = []
  private readonly cables: Parameters<FakeNetwork['cable']>[] = []
  private sendProbes: ((probes: readonly Probe[]) => Promise<[boolean, boolean][]>) | undefined

  /** Starts with the client, which is cabled to the router's `left`. */
  constructor() {
    if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
    for (const program of ['nft', 'iptables-nft-restore', 'ipset', 'python3'])
      if (spawnSync(program, ['--version']).error) skip(`needs ${program}`)
    this.addNode('client').addNode('router').connect('client', 'eth1', 'router', 'left')
    this.configure('router', 'left', 'left').configure('client', 'eth1', 'client', 'left')
  }

  toNamespace(node: string): string {
    return `nqt-${process.env.NETQ_TEST_RUN}-nft-${node}`
  }

  run(node: string, script: string, input = '', ...args: string[]): string {
    const argv = ['netns', 'exec', this.toNamespace(node), 'sh', '-ec', script, 'sh', ...args]
    return execFileSync('ip', argv, { input, encoding: 'utf8', stdio: 'pipe' })
  }

  /** @param path that of an existing namespace, such as a container's */
  addNode(node: string, path?: string): this {
    const name = this.toNamespace(node)
    if (spawnSync('ip', ['netns', 'add', name]).status !== 0) skip('needs to make a network namespace')
    onTestFinished(() => void execFileSync('ip', ['netns', 'delete', name]))
    const replace = 'umount "$1" && mount --no-canonicalize --bind "$0" "$1"'
    if (path) execFileSync('sh', ['-c', replace, path, `/run/netns/${name}`])
    this.nodes.push(node)
    this.run(node, SETTINGS)
    return this
  }

  connect(...cable: Parameters<FakeNetwork['cable']>): this {
    const [node, port, peer, peerPort] = cable
    this.run(node, `ip link add ${port} up type veth peer ${peerPort} netns ${this.toNamespace(peer)}`)
    this.run(peer, `ip link set ${peerPort} up`)
    this.cables.push(cable)
    return this
  }

  /** Gives an interface its addresses, and the node its default routes. */
  configure(node: string, name: string, own: Role, gateway?: Role): this {
    for (const version of [4, 6] as const) {
      this.run(node, `ip address add ${ADDRESSES[version][own]}/${version === 4 ? 24 : 64} dev ${name}`)
      if (gateway) this.run(node, `ip route add default via ${ADDRESSES[version][gateway]}`)
    }
    return this
  }

  /** Returns the rows that the agents would report. Fake LLDP rows stand for the cables. */
  collect(): FakeNetwork {
    const network = new FakeNetwork()
    for (const node of this.nodes) {
      network.node(node).drop('link', ({ hostname }) => hostname === node)
      const output = this.run(
        node,
        'exec "$@"',
        '',
        process.execPath,
        '--input-type=module',
        '-e',
        COLLECT_SCRIPT,
      )
      for (const [table, rows] of Object.entries<Row[]>(JSON.parse(output)))
        for (const row of rows) network.put(table, node, row)
    }
    for (const cable of this.cables) network.cable(...cable)
    return network
  }

  async send(probes: readonly Probe[]): Promise<ProbeOutcome[]> {
    this.sendProbes ??= this.startOracle()
    const arrivals = await this.sendProbes(probes)
    return arrivals.map(([request, reply]) => (reply ? 'answered' : request ? 'replyDropped' : 'dropped'))
  }

  private startOracle() {
    const namespaces = ['client', 'router', 'server'].map((node) => this.toNamespace(node))
    const oracle = spawn('python3', [join(import.meta.dirname, 'packet-oracle.py'), ...namespaces], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    onTestFinished(() => void oracle.kill())
    const answers = createInterface({ input: oracle.stdout })[Symbol.asyncIterator]()
    return async (probes: readonly Probe[]) => {
      oracle.stdin.write(`${JSON.stringify(probes)}\n`)
      return JSON.parse((await answers.next()).value)
    }
  }
}

type Role = keyof (typeof ADDRESSES)[4]

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, it, onTestFinished } from 'vitest'
import { Random } from '../../../lab/faults/random.ts'
import { linuxRulesetTable } from '../../../src/collect/linux/filter/ruleset.ts'
import type { ExecSource } from '../../../src/tables/core/source-definitions.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { skip } from '../../setup/skip.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { ADDRESSES, createIptablesRuleset, createNftRuleset, PORTS } from '../../support/random-rulesets.ts'
import { sample } from '../../support/thorough.ts'
import { traceJson } from '../../unit/query/trace/helpers.ts'

const NODES = ['client', 'router', 'server'] as const
const CABLES = [['client', 'left'] as const, ['server', 'right'] as const]
const PROBES_PER_CASE = 8
const toNamespace = (node: string) => `nqt-${process.env.NETQ_TEST_RUN}-nft-${node}`
const run = (node: string, argv: readonly string[], input = '') =>
  execFileSync('ip', ['netns', 'exec', toNamespace(node), ...argv], {
    input,
    encoding: 'utf8',
    stdio: 'pipe',
  })

/** Builds the namespaces, and returns a fake of their links, addresses and routes. */
function buildNetwork(): FakeNetwork {
  if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
  for (const program of ['nft', 'iptables-nft-restore', 'python3'])
    if (spawnSync(program, ['--version']).error) skip(`needs ${program}`)
  const network = new FakeNetwork()
  for (const node of NODES) {
    if (spawnSync('ip', ['netns', 'add', toNamespace(node)]).status !== 0)
      skip('needs to make a network namespace')
    onTestFinished(() => void execFileSync('ip', ['netns', 'delete', toNamespace(node)]))
    const settings =
      'echo 1 >ipv4/ip_forward; echo 1 >ipv6/conf/all/forwarding; echo 0 0 >ipv4/ping_group_range'
    run(node, ['sh', '-ec', `ip link set lo up; cd /proc/sys/net; ${settings}`])
    network.node(node)
  }
  for (const [host, port] of CABLES) {
    const [hostMac, routerMac] = [network.link(host, 'eth1'), network.link('router', port)]
    network.cable(host, 'eth1', 'router', port)
    const ip = (node: string, line: string) => run(node, ['ip', ...line.split(' ')])
    ip(
      'router',
      `link add ${port} address ${routerMac} type veth peer eth1 address ${hostMac} netns ${toNamespace(host)}`,
    )
    const ends = [
      [host, 'eth1', host, port, routerMac] as const,
      ['router', port, port, host, hostMac] as const,
    ]
    for (const [node, name] of ends) ip(node, `link set ${name} up`)
    for (const version of [4, 6] as const) {
      const addresses = ADDRESSES[version]
      for (const [node, name, own, peer, peerMac] of ends) {
        const address = `${addresses[own]}/${version === 4 ? 24 : 64}`
        ip(node, `address add ${address} dev ${name}${version === 6 ? ' nodad' : ''}`)
        ip(node, `neighbor replace ${addresses[peer]} lladdr ${peerMac} dev ${name}`)
        network.address(node, name, address).neighbor(node, name, addresses[peer], peerMac)
      }
      ip(host, `route add default via ${addresses[port]}`)
      network.route(host, version === 4 ? '0.0.0.0/0' : '::/0', [`${addresses[port]}: eth1`])
    }
  }
  return network
}

/** Loads a random ruleset on the router, and returns the rows that its agent would report. */
function loadRuleset(random: Random, version: 4 | 6, isIptables: boolean): Row[] {
  const rules = (isIptables ? createIptablesRuleset : createNftRuleset)(random, version)
  const load = isIptables ? `ip${version === 6 ? 6 : ''}tables-nft-restore` : 'nft -f -'
  const { argv } = linuxRulesetTable.sources[0] as ExecSource
  const script = `nft flush ruleset && ${load} && exec "$@"`
  return linuxRulesetTable.parse([run('router', ['sh', '-c', script, 'load', ...argv], rules), ''])
}

it('agrees with real packets on random rulesets', { timeout: 1_800_000 }, async () => {
  const network = buildNetwork()
  const oracle = spawn(
    'python3',
    [join(import.meta.dirname, 'packet-oracle.py'), ...NODES.map(toNamespace)],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  )
  onTestFinished(() => void oracle.kill())
  const answers = createInterface({ input: oracle.stdout })[Symbol.asyncIterator]()
  const counts = { answered: 0, dropped: 0, replyDropped: 0, translated: 0, unverified: 0 }
  const disagreements: object[] = []
  const seeds = sample('random rulesets', [...Array(1000).keys()], 60)
  for (const seed of seeds) {
    const random = new Random(seed)
    const version = random.pick([4, 4, 6] as const)
    const rows = loadRuleset(random, version, random.next() < 0.3)
    network.drop('ruleset', () => true)
    for (const row of rows) network.put('ruleset', 'router', row)
    const { client, left, right, server, virtual } = ADDRESSES[version]
    const probes = Array.from({ length: PROBES_PER_CASE }, (_, i) => ({
      ...(i === 0
        ? { node: 'router', from: right, to: server }
        : { node: 'client', from: client, to: random.pick([server, server, server, left, virtual]) }),
      // No two probes share an entry of the connection table.
      id: 10_000 + seed * PROBES_PER_CASE + i,
      protocol: random.pick(['icmp', 'tcp', 'udp']),
      port: random.pick(PORTS),
      size: random.pick([84, 200, 1200]),
    }))
    oracle.stdin.write(`${JSON.stringify(probes)}\n`)
    const arrivals: [boolean, boolean][] = JSON.parse((await answers.next()).value)
    for (const [i, probe] of probes.entries()) {
      const { paths, back } = await traceJson(network, probe.to, probe.from, {
        bidir: true,
        'ip-protocol': probe.protocol,
        ...(probe.protocol !== 'icmp' && { 'dst-port': `${probe.port}`, 'src-port': `${probe.id}` }),
        ...(probe.protocol !== 'tcp' && { 'packet-size': `${probe.size}` }),
      })
      const ends = paths[0].verdict === 'delivered' ? [paths[0], back.paths[0]] : [paths[0]]
      const traced = [0, 1].map((n) => ends[n]?.verdict === 'delivered')
      if (ends.some(({ verdict, unverified }) => verdict === 'unknown' || unverified)) counts.unverified++
      else if (`${traced}` !== `${arrivals[i]}`)
        disagreements.push({
          seed,
          probe,
          traced,
          real: arrivals[i],
          errors: ends.flatMap(({ errors }) => errors),
        })
      else counts[traced[1] ? 'answered' : traced[0] ? 'replyDropped' : 'dropped']++
      if (paths[0].warnings.some(({ code }) => code === 'translated')) counts.translated++
    }
  }
  process.stdout.write(`${seeds.length} rulesets: ${JSON.stringify(counts)}\n`)
  expect(disagreements).toEqual([])
  expect(Object.entries(counts).filter(([name, count]) => name !== 'unverified' && count === 0)).toEqual([])
  // An evaluator that gave up would never disagree.
  expect(counts.unverified).toBeLessThan(0.02 * seeds.length * PROBES_PER_CASE)
})

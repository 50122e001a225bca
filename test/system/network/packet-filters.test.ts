import { expect, it } from 'vitest'
import { Random } from '../../../lab/faults/random.ts'
import { ipsetSource } from '../../../src/collect/linux/filter/ipset.ts'
import { linuxRulesetTable } from '../../../src/collect/linux/filter/ruleset.ts'
import type { ExecSource } from '../../../src/tables/core/source-definitions.ts'
import { PacketLab } from '../../support/packet-lab.ts'
import type { FakeNetwork } from '../../support/query/fake-network.ts'
import { traceProbe } from '../../support/query/traced-probes.ts'
import {
  ADDRESSES,
  createFrameRuleset,
  createIpsets,
  createIptablesRuleset,
  createNftRuleset,
  PORTS,
} from '../../support/random-rulesets.ts'
import { sample } from '../../support/thorough.ts'

const PROBES_PER_CASE = 8

/** Puts a bridge between the router and the server, and makes all neighbor entries static. */
function buildLab(): PacketLab {
  const lab = new PacketLab().addNode('switch').addNode('server')
  lab.connect('router', 'right', 'switch', 'left').connect('switch', 'right', 'server', 'eth1')
  lab.run(
    'switch',
    'ip link add br0 up type bridge mcast_snooping 0; for port in left right; do ip link set $port master br0; done',
  )
  lab.configure('router', 'right', 'right').configure('server', 'eth1', 'server', 'right')
  for (const [node, name, peer, peerName, role] of [
    ['client', 'eth1', 'router', 'left', 'left'],
    ['router', 'left', 'client', 'eth1', 'client'],
    ['router', 'right', 'server', 'eth1', 'server'],
    ['server', 'eth1', 'router', 'right', 'right'],
  ] as const) {
    const mac = lab.run(peer, `cat /sys/class/net/${peerName}/address`).trim()
    for (const version of [4, 6] as const)
      lab.run(node, `ip neighbor replace ${ADDRESSES[version][role]} lladdr ${mac} dev ${name}`)
  }
  lab.run('router', 'for version in 4 6; do ip -$version rule add pref 100 fwmark 0x6/0x6 blackhole; done')
  return lab
}

/** Loads random rules on a node, and gives the network the rows that its agent would report. */
function loadRuleset(
  lab: PacketLab,
  network: FakeNetwork,
  node: string,
  random: Random,
  version: 4 | 6,
): void {
  const isIptables = random.next() < 0.35
  const frames =
    random.next() < (node === 'switch' ? 0.5 : 0.2) ? createFrameRuleset(random, version, node) : ''
  const rules = isIptables
    ? createIptablesRuleset(random, version)
    : createNftRuleset(random, version) + frames
  const restore = `printf %s "$3" | ipset restore -exist; ip${version === 6 ? 6 : ''}tables-nft-restore`
  const scripts = [linuxRulesetTable.sources[0] as ExecSource, ipsetSource].map(({ argv }) => argv[2]!)
  const script = `${isIptables ? restore : 'nft -f -'}; sh -c "$1"; echo @@; ${isIptables ? 'sh -c "$2"' : ''}`
  const [listing, ipsets] = lab
    .run(node, script, rules, ...scripts, createIpsets(random, version))
    .split('@@\n')
  network.drop('ruleset', () => true)
  for (const row of linuxRulesetTable.parse([listing, '', ipsets])) network.put('ruleset', node, row)
}

it('agrees with real packets on random rulesets', { timeout: 1_800_000 }, async () => {
  const lab = buildLab()
  const network = lab.collect()
  const counts = { answered: 0, dropped: 0, replyDropped: 0, bridged: 0, branched: 0, unverified: 0 }
  const codes = new Set<string>()
  const disagreements: object[] = []
  const seeds = sample('random rulesets', [...Array(1000).keys()], 80)
  for (const seed of seeds) {
    const random = new Random(seed)
    const version = random.pick([4, 4, 6] as const)
    const node = random.pick(['router', 'router', 'switch'])
    const { client, left, right, server, virtual } = ADDRESSES[version]
    const entry = network.rows('neighbor').find(({ row }) => row.ipAddress === server)!
    const mustResolve = random.next() < 0.3
    loadRuleset(lab, network, node, random, version)
    if (mustResolve) lab.run('router', `ip neighbor delete ${server} dev right`)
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
    const real = await lab.send(probes)
    const isUnresolved = mustResolve && !lab.run('router', `ip neighbor show ${server}`).includes('lladdr')
    if (isUnresolved) network.drop('neighbor', (one) => one === entry)
    for (const [i, probe] of probes.entries()) {
      const { outcomes, messages } = await traceProbe(network, probe)
      if (outcomes.length === 0) counts.unverified++
      else if (outcomes.includes(real[i]!)) counts[real[i]!]++
      else
        disagreements.push({
          seed,
          probe,
          outcomes,
          real: real[i],
          messages: messages.map((one) => one.sentence),
        })
      if (outcomes.length > 1) counts.branched++
      if (messages.some(({ code, facts }) => code === 'filter-rule' && facts.hostname === 'switch'))
        counts.bridged++
      for (const { code } of messages) codes.add(code)
    }
    lab.run(node, 'nft flush ruleset')
    if (mustResolve)
      lab.run(
        'router',
        `ip neighbor flush ${server} nud all; ip neighbor replace ${server} lladdr ${entry.row.macAddress} dev right`,
      )
    if (isUnresolved) network.put('neighbor', 'router', entry.row)
  }
  process.stdout.write(`${seeds.length} rulesets: ${JSON.stringify(counts)}\n`)
  expect(disagreements).toEqual([])
  expect(Object.entries(counts).filter(([name, count]) => name !== 'unverified' && count === 0)).toEqual([])
  expect([...codes]).toEqual(expect.arrayContaining(['translated', 'rule-discards', 'resolution-filtered']))
  // An evaluator that gave up would never disagree.
  expect(counts.unverified).toBeLessThan(0.02 * seeds.length * PROBES_PER_CASE)
})

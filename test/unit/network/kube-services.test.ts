import { describe, expect, it } from 'vitest'
import { listBranches } from '../../../src/network/filtering/choices.ts'
import { evaluateHook, type Hook } from '../../../src/network/filtering/hook-evaluator.ts'
import { addServices } from '../../../src/network/filtering/kube-ruleset.ts'
import { NO_MARK } from '../../../src/network/filtering/marks.ts'
import { listNatEntrances, listServiceEntrances } from '../../../src/network/filtering/nat-entrances.ts'
import type { FilterPacket, RuleRef } from '../../../src/network/filtering/rule.ts'
import { compileRuleset, type Ruleset } from '../../../src/network/filtering/ruleset.ts'
import { RowPacker } from '../../../src/network/state/packed-rows.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { kubeServiceTable } from '../../../src/tables/l3/kube-service.ts'
import {
  collectKubeProxy,
  collectUnfolded,
  KUBE_PROXY_MODES,
  type KubeProxyMode,
  readKubeProxyRules,
} from '../../support/kube-proxy.ts'
import { readLimit } from '../../support/limits.ts'

const NODE = { 4: '10.0.1.11', 6: 'fd00:1::11' }
/** A stranger, a client within the source ranges, a pod, an endpoint, and the node. */
const SOURCES = {
  4: ['203.0.113.9', '198.51.100.7', '10.244.1.99', '10.244.1.15', NODE[4]],
  6: ['2001:db8:9::9', '2001:db8:1::7', 'fd00:244:1::99', 'fd00:244:1::15', NODE[6]],
}
const UNUSED = { 4: '10.96.1.1', 6: 'fd00:96::ffff' }

type Socket = Pick<FilterPacket, 'source' | 'destination' | 'protocol' | 'destinationPort'>

function compileFolded({ ruleset, services }: { ruleset: Row[]; services: Row[] }): Ruleset {
  const stored = services.map((row) => ({ hostname: 'node1', row, agentTime: 0, serverTime: 0 }))
  return addServices(compileRuleset(ruleset), [new RowPacker().pack(kubeServiceTable, 'node1', stored)])
}

/** Legacy iptables has another kind, and the agent does not keep which comments a large cluster omits. */
const describeRule = (by: RuleRef | undefined) =>
  by && `${by.chain.replace(/^\S+ /, '')}: ${by.rule.replace(/-m comment --comment "[^"]*" /, '')}`

/** Takes a packet through the hooks of a node, and lists what becomes of it in each branch. */
function follow(ruleset: Ruleset, socket: Socket) {
  const version = socket.destination!.includes(':') ? 6 : 4
  const own = NODE[version]
  const isOwn = socket.source === own
  return listBranches((choose) => {
    let packet: FilterPacket = {
      ...{ ...socket, hook: '', version, resolution: undefined, sourcePort: 'ephemeral', size: 60 },
      ...{ isReply: false, state: 'new', isUntracked: false, mark: NO_MARK, connectionMark: NO_MARK },
      ...{ translations: [], input: [isOwn ? '' : 'eth0'], output: ['eth1'], bridgePorts: undefined },
      ...{ isTagged: false, choose, hasReverseRoute: () => true, listSwitchPorts: () => [] },
      isLocal: (ip) => ip === own,
    }
    const notes: Record<string, string | undefined> = {}
    const run = (hook: Hook) => {
      const result = evaluateHook(ruleset, hook, { ...packet, hook }, () => [own])
      packet = result.packet
      for (const name of ['drop', 'doubt', 'guess', 'limit'] as const)
        notes[name] ??= describeRule(result[name])
      notes[hook] = describeRule(result.translation?.by)
      return !result.drop
    }
    if (run(isOwn ? 'output' : 'prerouting')) {
      if (packet.destination === own) run('input')
      else if (isOwn || run('forward')) run('postrouting')
    }
    return { from: packet.source, to: `${packet.destination} ${packet.destinationPort}`, ...notes } as Outcome
  })
}

type Outcome = Readonly<Record<string, string | undefined>>

function listSockets(services: readonly Row[], version: 4 | 6): Socket[] {
  const targets = [...services, { address: UNUSED[version], protocol: 'tcp', port: 80 }].flatMap((row) => {
    const destination = String(row.address ?? NODE[version])
    const protocol = row.protocol === 'udp' ? 17 : 6
    return [
      { destination, protocol, destinationPort: Number(row.port) },
      { destination, protocol: 23 - protocol, destinationPort: Number(row.port) },
      { destination, protocol, destinationPort: 9 },
      { destination, protocol: version === 4 ? 1 : 58, destinationPort: undefined },
    ]
  })
  return SOURCES[version].flatMap((source) => targets.map((target) => ({ source, ...target })))
}

function expectSameOutcomes(mode: KubeProxyMode, rules: string, version: 4 | 6 = 4): void {
  const folded = compileFolded(collectKubeProxy(mode, rules))
  const unfolded = compileRuleset(collectUnfolded(mode, rules))
  const { services } = collectKubeProxy(mode, readKubeProxyRules(mode, version === 4 ? 'ip' : 'ip6'))
  const listOutcomes = (ruleset: Ruleset) =>
    listSockets(services, version).map((socket) => JSON.stringify([socket, follow(ruleset, socket)]))
  expect(listOutcomes(folded)).toEqual(listOutcomes(unfolded))
}

const toWeb = { source: '203.0.113.9', destination: '192.0.2.10', protocol: 6, destinationPort: 80 }

describe.each(KUBE_PROXY_MODES)('the services of kube-proxy in the mode %s', (mode) => {
  const rules = readKubeProxyRules(mode)
  const rows = collectKubeProxy(mode, rules)
  const ruleset = compileFolded(rows)

  it('lead to each endpoint, masqueraded unless the policy is local', () => {
    expect(follow(ruleset, toWeb)).toMatchObject([
      { from: NODE[4], to: '10.244.1.15 8080', doubt: undefined },
      { from: NODE[4], to: '10.244.2.15 8080', doubt: undefined },
    ])
    expect(follow(ruleset, { ...toWeb, destination: '192.0.2.12' })).toMatchObject([
      { from: toWeb.source, to: '10.244.1.17 8080', doubt: undefined },
    ])
  })

  it.each([
    ['has no endpoint on the node', '192.0.2.13'],
    ['has no endpoints', '192.0.2.15'],
    ['allows other sources', '192.0.2.11'],
  ])('drop a packet for one that %s', (_, destination) => {
    expect(follow(ruleset, { ...toWeb, destination })).toMatchObject([{ drop: expect.any(String) }])
  })

  it('treat every packet as the unfolded rules do', () => expectSameOutcomes(mode, rules))

  it('do so in IPv6', () => expectSameOutcomes(mode, readKubeProxyRules(mode, 'ip6'), 6))

  it('treat every packet as the unfolded rules do after any one line is lost', () => {
    const lines = rules.split('\n')
    const isRule = (line: string) => /^(\[|\t\t(ip|meta|numgen|jump|goto|fib|update) |\t\t\t.*,$)/.test(line)
    for (const name of [
      'web:http"',
      'web/tcp/http ',
      'local-here',
      'local-away',
      'ranges',
      'sticky',
      'empty',
    ]) {
      const own = rows.services.filter((row) => String(row.name).includes(/^[\w-]+/.exec(name)![0]))
      const sockets = listSockets(own, 4).filter(({ destinationPort: port }) => port && port !== 9)
      let chain = ''
      for (const [i, line] of lines.entries()) {
        if (!line.startsWith('\t\t')) chain = line
        if (!isRule(line) || !(chain + line).includes(name)) continue
        const damaged = lines.toSpliced(i, 1).join('\n')
        const followAll = (one) => JSON.stringify(sockets.map((socket) => follow(one, socket)))
        const folded = followAll(compileFolded(collectKubeProxy(mode, damaged)))
        const unfolded = followAll(compileRuleset(collectUnfolded(mode, damaged)))
        expect(folded, line).toBe(unfolded)
      }
    }
  })

  it('keep a rule that someone added to the chain of a service', () => {
    const edited =
      mode === 'nftables'
        ? rules.replace(/^\tchain service-\w+-default\/web\/tcp\/http \{\n/m, '$&\t\tdrop\n')
        : rules.replace(/^\[0:0\] -A (KUBE-SVC-\w+) .*"default\/web:http /m, '[0:0] -A $1 -j DROP\n$&')
    const folded = compileFolded(collectKubeProxy(mode, edited))
    expect(follow(folded, toWeb)).toMatchObject([{ drop: expect.stringMatching(/: (drop|-j DROP)$/) }])
    expect(folded.services!.findName({ ...toWeb, version: 4, isLocal: () => false })).toBe('default/web:http')
    expectSameOutcomes(mode, edited)
  })

  it('leave a packet undecided while the rows are unknown', () => {
    for (const incomplete of [compileRuleset(rows.ruleset), compileFolded({ ...rows, services: [] })])
      expect(follow(incomplete, toWeb)).toMatchObject([{ limit: expect.any(String), drop: undefined }])
  })

  it('are entrances to their endpoints', () => {
    expect(listServiceEntrances(ruleset)).toContainEqual({
      ...{ ip: '192.0.2.10', isLocal: false },
      targets: ['10.244.1.15', '10.244.2.15'],
    })
  })

  it('make the node an entrance to the endpoints of its node ports', () => {
    expect(listNatEntrances(ruleset, 4, [NODE[4]])).toMatchObject([
      { ip: NODE[4], targets: expect.arrayContaining(['10.244.1.13', '10.244.2.13']) },
    ])
  })
})

describe('a full cache changes no result:', () => {
  const { ruleset, services } = collectKubeProxy('iptables', readKubeProxyRules('iptables'))
  const web = services.find(({ address, port }) => address === toWeb.destination && port === 80)!
  const toAddress = (n: number) => `10.97.${n >> 8}.${n & 255}`

  it('that of the destinations and their rules', () => {
    const length = Math.max(readLimit('MAX_COMPILED_SERVICES'), readLimit('MAX_KNOWN_DESTINATIONS')) + 1
    const rows = Array.from({ length }, (_, n) => ({
      ...{ ...web, name: `default/svc-${n}`, address: toAddress(n) },
      endpoints: [`10.244.2.15:${n + 1}`],
    }))
    const compiled = compileFolded({ ruleset, services: rows })
    const order = [...rows.keys(), 0]
    const reached = order.map((n) => follow(compiled, { ...toWeb, destination: toAddress(n) })[0]!.to)
    expect(reached).toEqual(order.map((n) => `10.244.2.15 ${n + 1}`))
  })

  it('that of the bounds', () => {
    for (const n of [...Array(readLimit('MAX_SHARED_TERMS') + 1).keys(), 0]) {
      const { addressBounds } = compileFolded({ ruleset, services: [{ ...web, address: toAddress(n) }] })
      expect(addressBounds).toEqual(
        expect.arrayContaining([0x0a610000n + BigInt(n), 0x0a610001n + BigInt(n)]),
      )
    }
  })
})

it('a service with more endpoints than a trace follows is undecided', () => {
  const { ruleset, services } = collectKubeProxy('nftables', readKubeProxyRules('nftables'))
  const length = readLimit('MAX_BRANCHES') + 1
  const endpoints = Array.from({ length }, (_, n) => `10.244.${n >> 7}.${n & 127}:8080`)
  const compiled = compileFolded({ ruleset, services: services.map((row) => ({ ...row, endpoints })) })
  const outcomes = follow(compiled, toWeb)
  expect(outcomes.some(({ doubt }) => doubt)).toBe(true)
})

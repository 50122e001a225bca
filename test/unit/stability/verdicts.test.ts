import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { BROKEN_NETWORKS, HEALTHY_NETWORKS } from '../../fixtures/releases/networks.ts'
import { loadScenario, type NetworkVerdicts, runVerdicts } from '../../fixtures/releases/verdicts.ts'
import { FakeReader } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

/** The networks whose result differs on purpose, by reason and then by `command: recorded -> today`. */
type Differences = Record<string, Record<string, readonly string[]>>

const WITHOUT_LLDPD = ['host without lldpd', 'bridged host without lldpd', 'host that stopped using LLDP']
const HALF_READABLE = [
  'host that only sends LLDP',
  'host that only receives LLDP',
  'team on an agent of 0.1.0',
]
const OSPF_WITHOUT_LLDPD = 'OSPF routers and a host without lldpd'
const COUNTERS = ['firewall that starts to count drops', 'spanning tree that counts a change']
const NEWLY_FOUND = ['one-way fiber', 'wrong prefix length', 'VXLAN port mismatch']

const UNCABLED_HOST: Differences = {
  'a host without LLDP or a gateway is checked too, so there is a pair to check': {
    'check reachability: 2 unknown -> 0 passed': ['bridged host without lldpd'],
  },
}
const WITHOUT_AGENT: Differences = {
  'a link to a device without an agent is a warning, and only fails check coverage': {
    'check interfaces: 2 unknown -> 0 passed': ['neighbor without an agent'],
    'check mtu: 2 unknown -> 0 passed': ['neighbor without an agent'],
    'check vlan: 2 unknown -> 0 passed': ['neighbor without an agent'],
  },
}

const DIFFERENCES: Record<string, Differences> = {
  '0.1.0': {
    ...WITHOUT_AGENT,
    '0.1.0 wrongly counted check ospf as unknown on a network without OSPF': {
      'check all: 2 unknown -> 0 passed': [
        'routed fabric',
        'EVPN fabric',
        'bridged LAN',
        ...WITHOUT_LLDPD,
        ...HALF_READABLE,
        ...COUNTERS,
        // No check finds this fault. `trace` does.
        'missing route',
      ],
    },
    'the tests of 0.2.0 find faults that 0.1.0 missed': {
      'check interfaces: 0 passed -> 1 failed': ['one-way fiber'],
      'check vlan: 0 passed -> 1 failed': ['wrong prefix length'],
      'check vxlan: 0 passed -> 1 failed': ['VXLAN port mismatch'],
      'check mtu: 0 passed -> 1 failed': ['underlay without room for VXLAN'],
      'check all: 2 unknown -> 1 failed': [...NEWLY_FOUND, 'underlay without room for VXLAN'],
      'check all against 1h: 0 -> 1': NEWLY_FOUND,
    },
    'since 0.2.0, check all includes reachability, which assumes that one subnet is connected': {
      'check all: 2 unknown -> 1 failed': ['hosts isolated on purpose'],
    },
    'since 0.2.0, diff compares the forwarding settings': { 'diff 1h now: 0 -> 1': ['VXLAN port mismatch'] },
    'a counter is not a difference': { 'diff 1h now: 1 -> 0': ['spanning tree that counts a change'] },
  },
  '0.2.0': {
    ...WITHOUT_AGENT,
    ...UNCABLED_HOST,
    'a port that a healthy network leaves unverified is a warning, and passes as in 0.1.0': {
      'check mtu: 2 unknown -> 0 passed': [...WITHOUT_LLDPD, OSPF_WITHOUT_LLDPD],
      'check interfaces: 2 unknown -> 0 passed': HALF_READABLE,
      'check all: 2 unknown -> 0 passed': [...WITHOUT_LLDPD, ...HALF_READABLE, OSPF_WITHOUT_LLDPD],
      'check all against 1h: 2 -> 0': ['host that stopped using LLDP'],
    },
    'a counter is not a difference': { 'diff 1h now: 1 -> 0': COUNTERS },
    'a gateway outside the prefix of its host is checked, and this one has no route back': {
      'check reachability: 0 passed -> 1 failed': ['wrong subnet'],
    },
  },
  '0.3.0': { ...WITHOUT_AGENT, ...UNCABLED_HOST },
  '0.4.0': {},
}

const runner = {
  createReader: (agents, rows) => new FakeReader(agents, rows),
  createHistory: (begin) => new HistoryFixture(begin),
}
let today: Record<string, NetworkVerdicts>

beforeAll(async () => {
  today = await runVerdicts(runner)
})

describe.each(Object.keys(DIFFERENCES))('the verdicts of %s', (version) => {
  const file = join(import.meta.dirname, `../../fixtures/releases/verdicts/${version}.json`)
  const recorded: Record<string, NetworkVerdicts> = JSON.parse(readFileSync(file, 'utf8'))

  it('were recorded on these networks; to record them again, see test/fixtures/releases', () => {
    const listInputs = (results) => Object.keys(results).map((name) => `${name}: ${results[name].input}`)
    expect(listInputs(recorded)).toEqual(listInputs(today))
  })

  it('still hold, except for the listed differences', () => {
    const found = Object.entries(recorded).flatMap(([network, results]) =>
      Object.entries(results).flatMap(([command, was]) => {
        const is = today[network]?.[command]
        return is === was ? [] : `${network}: ${command}: ${was} -> ${is}`
      }),
    )
    const listed = Object.values(DIFFERENCES[version]!)
      .flatMap((changes) => Object.entries(changes))
      .flatMap(([change, networks]) => networks.map((network) => `${network}: ${change}`))
    expect(found.sort()).toEqual(listed.sort())
  })
})

it('check all passes every healthy network, unless a node is unmonitored or isolated', () => {
  const others = Object.keys(HEALTHY_NETWORKS).filter((name) => today[name]!['check all'] !== '0 passed')
  expect(others).toEqual(['neighbor without an agent', 'hosts isolated on purpose'])
})

it('a check or a trace fails on every broken network', () => {
  const isFailure = ([command, result]) => /^(check|trace) /.test(command) && result.startsWith('1')
  expect(
    Object.keys(BROKEN_NETWORKS).filter((name) => !Object.entries(today[name]!).some(isFailure)),
  ).toEqual([])
})

it('check all exclude reachability runs the checks of 0.1.0, and passes isolated hosts', async () => {
  const { history, reader } = loadScenario(runner, HEALTHY_NETWORKS['hosts isolated on purpose']!)
  const request = { question: 'check-all', args: { checks: 'reachability', json: true } }
  const { body, exit } = await history.query(request, reader).finally(() => history.close())
  expect(
    JSON.parse(body)
      .checks.map(({ check }) => check)
      .join(' '),
  ).toBe(
    'agents bgp ospf isis rip bfd evpn clag vrrp interfaces mtu vlan vxlan tunnels addresses ntp sensors os license coverage cluster',
  )
  expect(exit).toBe(0)
})

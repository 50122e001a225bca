import { expect, it } from 'vitest'
import { LINK_CHECKS, showsNoGaps } from '../../../../src/protocol/query/test-applicability.ts'
import { ALL_CHECKS } from '../../../../src/query/checks/index.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { leafSpine, overlay } from '../trace/helpers.ts'

const port = {
  interface: 'swp1',
  type: 'swp',
  state: 'up',
  adminState: 'up',
  mtu: 1500,
  vlans: [],
  members: [],
}
const hostnames = ['leaf01', 'leaf02']
const link = hostnames.map((hostname) => stored(hostname, port))
const ntp = hostnames.map((hostname) => stored(hostname, { ntpSync: 'yes' }))
const lldp = hostnames.map((hostname, i) =>
  stored(hostname, { interface: 'swp1', peerHostname: hostnames[1 - i]!, peerInterface: 'swp1' }),
)
const agents = hostnames.map((hostname) => agent(hostname))
/** Two cabled switches that run no routing protocol. */
const network = new FakeReader(agents, { link, lldp, ntp })

/** The host pattern leaves out the check of the servers. */
const check = (name: string, reader: FakeReader, args = {}) =>
  show({ question: `check-${name}`, hostname: '*', args }, reader, NOW)

it('check all lists unused features last, as not applicable, and passes', async () => {
  const { body, exit } = await check('all', network)
  const rows = [...body.matchAll(/^(\w+) +(passed|failed|unknown|not applicable) /gm)]
  expect(rows.map(([, , verdict]) => verdict).join()).toMatch(/^(passed,)+(not applicable,?)+$/)
  expect(body).toMatch(/^ospf +not applicable +0 +0 +0$/m)
  expect(exit).toBe(0)
})

it('JSON keeps the order and the verdict unknown', async () => {
  const { checks } = JSON.parse((await check('all', network, { json: true })).body)
  expect(checks.slice(0, 2)).toMatchObject([
    { check: 'agents', verdict: 'passed', applicable: true },
    { check: 'bgp', verdict: 'unknown', applicable: false },
  ])
  const single = JSON.parse((await check('bgp', network, { json: true })).body)
  expect(single).toMatchObject({ verdict: 'unknown', applicable: false })
})

it('a single check is not applicable in text, and still does not pass', async () => {
  const { body, exit } = await check('bfd', network)
  expect(body).toMatch(/^0 +Session State +not applicable /m)
  expect(exit).toBe(2)
})

it.each([
  ['a node is silent', 'bfd', new FakeReader([agent('leaf01'), agent('leaf02', { seen: NOW - HOUR })])],
  ['there are no nodes', 'bfd', new FakeReader([])],
  ['ports have no LLDP neighbors', 'mtu', new FakeReader(agents, { link, ntp })],
])('a check stays unknown if %s', async (_, name, reader) => {
  expect((await check('all', reader)).body).toMatch(new RegExp(`^${name} +unknown `, 'm'))
  expect((await check(name, reader)).body).not.toContain('not applicable')
})

it('check all passes without any LLDP, and names the checks that it does not count', async () => {
  const { body, exit } = await check('all', new FakeReader(agents, { link, ntp }), { json: true })
  expect(JSON.parse(body)).toMatchObject({
    verdict: 'passed',
    notes: [{ code: 'no-links', facts: { checks: ['mtu', 'vlan'] } }],
  })
  expect(exit).toBe(0)
})

it.each([
  ['has no agent', [], 0],
  ['is silent', [agent('server01', { seen: NOW - HOUR })], 2],
])(
  'check all passes with a warning only for a neighbor without an agent: one that %s',
  async (_, others, status) => {
    const neighbors = [
      stored('leaf01', { interface: 'swp1', peerHostname: 'server01', peerInterface: 'eth1' }),
    ]
    const reader = new FakeReader([...agents, ...others], { link, ntp, lldp: neighbors })
    const request = { question: 'check-all', hostname: 'leaf*', args: { checks: 'coverage' } }
    const { exit, warnings } = await show(request, reader, NOW)
    expect([exit, warnings.some(({ code }) => code === 'unverified')]).toEqual([status, status === 0])
  },
)

it.each([leafSpine, overlay])('check all passes a fabric without any LLDP: %o', async (create) => {
  const fabric = create().drop('lldp', () => true)
  const { body, exit } = await check('all', fabric.reader(), { checks: 'ntp' })
  expect(exit, body).toBe(0)
})

it('check all does not take unreadable LLDP for none', async () => {
  const broken = agent('leaf02', {}, { unreadable: { lldp: { since: 1, why: 'timeout' } } })
  const reader = new FakeReader([agent('leaf01'), broken], { link, ntp })
  const { body, exit } = await check('all', reader, { json: true })
  expect(body).not.toContain('no-links')
  expect(exit).toBe(1)
})

it('a test without items is not applicable in text, and unknown in JSON', async () => {
  const { body, exit } = await check('mtu', network)
  expect(body).toMatch(/^1 +VLAN interface +not applicable +0 +0 +0$/m)
  expect(exit).toBe(0)
  expect(JSON.parse((await check('mtu', network, { json: true })).body).tests[1].verdict).toBe('unknown')
})

it.each([
  ['is silent', agent('leaf03', { seen: NOW - HOUR })],
  ['cannot read a table', agent('leaf03', {}, { unreadable: { address: { since: 1, why: 'timeout' } } })],
])('no test is not applicable while a node %s', async (_, doubtful) => {
  const { body } = await check('mtu', new FakeReader([...agents, doubtful], { link, lldp, ntp }))
  expect(body).toMatch(/^6 +Subnet MTU +unknown /m)
  expect(body).not.toContain('not applicable')
})

it('a result has gaps if items are unknown, a note doubts it, or LLDP finds no link', () => {
  const judged = { judged: 2, failed: 1, unknown: 0 }
  const empty = { judged: 0, failed: 0, unknown: 0 }
  const result = { name: 'mtu', verdict: 'failed', tests: [judged, empty], notes: [{ code: 'as-of' }] }
  expect(showsNoGaps(result)).toBe(true)
  expect(showsNoGaps({ ...result, tests: [{ ...judged, unknown: 1 }, empty] })).toBe(false)
  expect(showsNoGaps({ ...result, notes: [{ code: 'not-provided' }] })).toBe(false)
  expect(showsNoGaps({ ...result, tests: [empty, judged] })).toBe(false)
})

it('the console knows which checks apply to every port', () => {
  const names = ALL_CHECKS.filter((one) => one.appliesToEveryPort).map(({ line }) => line.name)
  expect(names.sort()).toEqual(LINK_CHECKS.map((name) => `check-${name}`))
})

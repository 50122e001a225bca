import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { compileFilterCondition } from '../../../../src/base/text/net/filter-condition.ts'
import { createNodeMatcher } from '../../../../src/base/text/net/node-selector.ts'
import { compileTextSearch } from '../../../../src/base/text/net/typed-address.ts'
import { parseTime } from '../../../../src/base/text/parse/time.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { formatZoneWarning } from '../../../../src/cli/core/time-arguments.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { getRestRoutes, parseRestParams } from '../../../../src/query/rest/routes.ts'
import { compileFailureMatcher } from '../../../../src/settings/acceptances/suppression.ts'
import { parsePrefixArgument } from '../../../../src/tables/core/filters.ts'
import { tables } from '../../../../src/tables/index.ts'
import { agent, FakeReader, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const commands = buildCommands(tables)
const MAC = '44:38:39:00:0a:5d'

beforeAll(() => void vi.setSystemTime('2026-12-26T14:30:00Z'))
afterAll(() => void vi.useRealTimers())

/** Returns the body that the CLI sends, or its usage error. */
function send(line: string) {
  const found = findCommand(commands, line.split(' '))
  if ('problem' in found) return found.problem
  if (!('request' in found.command)) throw new Error(`${line} is a local command`)
  return found.command.request(found.args).body
}

it.each([
  ['add suppression a check bgp for 2 hours', 'add suppression a check bgp for 2h'],
  ...[
    '4438.3900.0A5D',
    '44-38-39-00-0a-5d',
    '443839-000a5d',
    '4438-3900-0a5d',
    '443839000a5d',
    '44:38:39:0:a:5d',
  ].map((mac) => [`show ip neighbors ${mac}`, `show ip neighbors ${MAC}`]),
  ['show ipv6 neighbors [FE80:0::01%swp1]', 'show ipv6 neighbors swp1 fe80::1'],
  ['show ip routes 10.1.0.0 255.255.0.0', 'show ip routes 10.1.0.0/16'],
  ['show ip routes 010.001.000.000/255.255.0.0', 'show ip routes 10.1.0.0/16'],
  ['trace 10.0.0.1/24 from ::ffff:10.0.0.2', 'trace 10.0.0.1 from 10.0.0.2'],
  ['show bfd 2001:DB8:0::1/64', 'show bfd 2001:db8::1'],
  ['resolve 4438.3900.0a5d,[fd00::1]', `resolve ${MAC},fd00::1`],
  ['show ip bgp summary', 'show bgp summary'],
  ['leaf01 sh bgp neighbors swp1', 'leaf01 show bgp swp1'],
  ['show mac address-table vlan 10', 'show macs vlan 10'],
  ['show lldp neighbors swp1 detail', 'show lldp swp1'],
  ['show vlan brief', 'show vlan'],
  ['show ip route summary', 'show ip routes count'],
])('%s is sent as %s', (typed, canonical) => {
  expect(send(typed)).toBeTypeOf('object')
  expect(send(typed)).toEqual(send(canonical))
})

it.each([
  ['show bgp around 2026-12-26T06:00:00+0100', '2026-12-26T05:00Z'],
  ['show bgp around 2026-12-26 05:12 swp1', '2026-12-26T05:12Z'],
  ['show bgp around Sat Dec 26 05:12:00 UTC 2026 json', '2026-12-26T05:12Z'],
  ['show bgp around 5 minutes ago', '2026-12-26T14:25Z'],
  ['diff 2026-12-26T05:00 06:00', '2026-12-26T05:00Z'],
])('the server reads the time of %s as %s', (typed, time) => {
  const { args } = send(typed) as QueryRequest
  expect(parseTime(String(args['text-time']), Date.now())).toBe(Date.parse(time))
})

it('keeps two times apart, and leaves a possible snapshot name to the server', () => {
  expect(send('diff 1h 30m')).toMatchObject({ args: { 'text-time': '1h', 'text-endtime': '30m' } })
  expect(send('diff yesterday')).toMatchObject({ args: { 'text-time': 'yesterday' } })
})

it.each([
  ['show bgp around 2026-12-26 05:12 CET', 'Replace CET with its offset'],
  ['show bgp around 2026-02-30', 'no such date'],
  ['show ip routes 10.0.0.010', 'Remove the leading zeros'],
  ['show ip neighbors 10.0.0.1:179', 'Remove the port'],
  ['trace 10.0.0.0/24 from leaf01', 'it is a network'],
  ['show macs 10.0.1', 'is not a MAC address'],
  ['show services status bad', 'unexpected `bad`'],
])('refuses %s', (line, cause) => {
  expect(send(line)).toContain(cause)
})

it('warns about a time without a zone only on a host that is not on UTC', () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('TZ', 'Asia/Kolkata')
  expect(formatZoneWarning({ 'text-time': 'Dec 26 05:12:00' }, Date.now())).toContain('add +0530')
  expect(formatZoneWarning({ 'text-time': '05:12Z', 'text-endtime': '5m' }, Date.now())).toBeUndefined()
  vi.stubEnv('TZ', 'UTC')
  expect(formatZoneWarning({ 'text-time': '05:12' }, Date.now())).toBeUndefined()
})

it.each([
  ['macs', 'mac=4438.3900.0A5D', { mac: MAC }],
  ['ip-routes', 'ip=10.1.0.0/255.255.0.0', { 'ip/prefixlen': '10.1.0.0/16' }],
  ['ip-addresses', 'ip=10.1.0.1/16', { 'ip/prefixlen': '10.1.0.1/16' }],
  ['bgp', 'around=2026-12-26T06:00:00+01:00', { 'text-time': '2026-12-26T06:00:00 01:00' }],
])('REST accepts %s?%s', (name, query, args) => {
  expect(parseRestParams(getRestRoutes().get(name)!, new URLSearchParams(query)).args).toMatchObject(args)
})

it.each(['hostname=role=leaf+site=ams', 'hostname=role%3Dleaf%2Bsite%3Dams'])(
  'REST selects by %s',
  (query) => {
    const { hostname } = parseRestParams(getRestRoutes().get('bgp')!, new URLSearchParams(query))
    const nodes = ['ams', 'fra'].map((site) => ({ hostname: site, labels: { role: 'leaf', site } }))
    expect(nodes.filter(createNodeMatcher(hostname!))).toEqual([nodes[0]])
  },
)

it.each([
  ['4438.3900.0A5D', MAC],
  ['FD00:0::1', 'fd00::1'],
  ['10.1.0.0/255.255.0.0', '10.1.0.0/16'],
  ['10.1.7.9/22', '10.1.4.0/22'],
  ['10.1.7.9/22', '10.1.7.9/22'],
  ['10.1.7.9/31', '10.1.7.8/31'],
  ['FD00:0:0:1F::1/60', 'fd00:0:0:10::/60'],
])('conditions, suppressions and the console match %s to %s', (typed, value) => {
  for (const [text, expected] of [
    [value, true],
    ['fd00::2', false],
  ] as const) {
    expect(compileFilterCondition(typed)(text)).toBe(expected)
    expect(compileFailureMatcher(`peer=${typed}`)({ peer: text })).toBe(expected)
    expect(compileTextSearch(typed)(`leaf01 ${text}`)).toBe(expected)
  }
})

const session = (hostname: string, peerName: string, state: string) =>
  stored(hostname, { vrf: 'default', peerName, asn: 1, peerAsn: 2, state })
const link = (name: string, state: string) => stored('leaf01', { interface: name, state, vrf: 'default' })
const reader = new FakeReader([agent('leaf01'), agent('leaf02')], {
  bgp: [
    ...[session('leaf01', 'swp1', 'established'), session('leaf01', 'fd00::1', 'failed')],
    ...[session('leaf02', 'summary', 'established'), session('leaf02', 'swp1', 'established')],
  ],
  link: [link('swp1', 'up'), link('swp2', 'down'), link('status', 'up')],
  ospf: [stored('leaf01', { interface: 'swp1', neighbors: ['10.0.0.2'], neighborAddresses: ['10.1.0.2'] })],
})

it.each([
  ['leaf01 show bgp summary', 2],
  ['leaf02 show bgp summary', 1],
  ['show bgp neighbors vrf all', 4],
  ['show bgp down', 1],
  ['show bgp [FD00:0::1]', 1],
  ['show interfaces brief', 3],
  ['show interfaces status', 1],
  ['show interfaces down', 1],
  ['show ip ospf neighbor 010.000.000.002', 1],
  ['show ospf 10.0.0.3', 0],
])('%s selects %i rows', async (line, count) => {
  const { body } = await show(send(`${line} json`) as QueryRequest, reader, NOW)
  expect(
    Object.entries(JSON.parse(body)).find(([key, value]) => key !== 'notes' && Array.isArray(value))?.[1],
  ).toHaveLength(count)
})

it('names the command for interface counters', async () => {
  const request = send('show interfaces counters') as QueryRequest
  await expect(show(request, reader, NOW)).rejects.toThrow('netq show interface-stats')
})

it('looks up an IPv4-mapped address as IPv6 in an IPv6 table', () => {
  const ip = '::ffff:10.0.0.1'
  expect(send(`show ipv6 routes ${ip}`)).toMatchObject({ args: { ip } })
  expect(send(`show ip routes ${ip}`)).toMatchObject({ args: { ip: '10.0.0.1' } })
  expect(parsePrefixArgument({ ip }, 6)).toMatchObject({ version: 6, length: 128 })
})

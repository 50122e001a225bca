import { expect, it } from 'vitest'
import type { Acceptance } from '../../../../src/settings/acceptances/schema.ts'
import {
  agent,
  FakeReader,
  HOUR,
  healthy,
  NOW,
  SECOND,
  show,
  stored,
} from '../../../support/query/fake-reader.ts'

const session = (peerName: string, state: string) => ({
  vrf: 'default',
  peerName,
  peerHostname: 'spine01',
  asn: 65011,
  peerAsn: 65020,
  state,
})
/** Two sessions that failed an hour ago. */
const reader = new FakeReader(
  [agent('leaf01')],
  {
    bgp: [session('swp51', 'failed'), session('swp52', 'failed'), session('swp53', 'established')].map(
      (row) => stored('leaf01', row, NOW - HOUR, NOW - HOUR),
    ),
  },
  healthy,
)
const rule = ({ created = NOW - HOUR / 2, until = undefined, ...pattern } = {}): Acceptance => ({
  name: 'maintenance',
  created,
  by: 'alice on 10.0.0.5',
  until,
  selector: { kind: 'pattern', check: 'bgp', ...pattern },
})
async function check(rules: readonly Acceptance[], name = 'bgp', args = {}) {
  const request = { question: `check-${name}`, args: { json: true, ...args } } as const
  const { body, exit, warnings } = await show(request, reader, NOW, undefined, rules)
  return { ...JSON.parse(body), exit, codes: warnings.map(({ code }) => code) }
}
const onlySessions = { include: true, tests: '0' }

it('lists suppressed failures with their suppression, and does not count them', async () => {
  expect(await check([], 'bgp', onlySessions)).toMatchObject({ exit: 1, verdict: 'failed', codes: [] })
  const { exit, verdict, failedNodes, suppressedNodes, codes } = await check([rule()], 'bgp', onlySessions)
  expect({ exit, verdict, failedNodes, codes }).toEqual({
    exit: 0,
    verdict: 'passed',
    failedNodes: [],
    codes: ['suppressed'],
  })
  expect(suppressedNodes).toMatchObject([
    { hostname: 'leaf01', peerName: 'swp51', suppressedBy: 'maintenance' },
    { hostname: 'leaf01', peerName: 'swp52', suppressedBy: 'maintenance' },
  ])
  const { body } = await show(
    { question: 'check-bgp', args: onlySessions as never },
    ...([reader, NOW, undefined, [rule()]] as const),
  )
  expect(body).toMatch(/^Suppressed:\nHostname .* Suppressed By\n[- ]+\nleaf01 .*swp51 .* maintenance\n/m)
})

it.each([
  ['only matching items', { about: 'swp51' }, 1],
  ['only on its hosts', { hostname: 'spine*' }, 2],
  ['only in its tests', { tests: '1-3' }, 2],
  ['in one of its tests', { tests: '0' }, 0],
  ['matches in the named column', { about: 'peerName=*52' }, 1],
  ['no matches in another column', { about: 'vrf=swp52' }, 2],
  ['regex matches in a column', { about: 'peerName=/^swp(49|52)$/' }, 1],
  ['regex matches in any column', { about: '/.*p5\\d/' }, 0],
  ['only its check', { check: 'ospf' }, 2],
  ['nothing after it expires', { until: NOW - SECOND }, 2],
  ['changed failures until it expires', { until: NOW + HOUR, created: NOW - 2 * HOUR }, 0],
  ['only older failures while it has neither an end nor findings', { created: NOW - 2 * HOUR }, 2],
])('suppresses %s', async (_, changed, failed) => {
  const { failedNodes, codes } = await check([rule(changed)], 'bgp', onlySessions)
  expect(failedNodes).toHaveLength(failed)
  const isOver = changed.created !== undefined && changed.until === undefined
  expect(codes.includes('suppression-over')).toBe(isOver)
})

it('applies to netq check all', async () => {
  const { checks } = await check([rule()], 'all')
  expect(checks).toContainEqual(expect.objectContaining({ check: 'bgp', failed: 0 }))
})

it('covers only its stored findings, and says so of the others that it selects', async () => {
  const findings = [{ testId: 'bgp\tSession Establishment', hostname: 'leaf01', subject: 'default swp51' }]
  expect(await check([{ ...rule(), findings }], 'bgp', onlySessions)).toMatchObject({
    failedNodes: [{ peerName: 'swp52' }],
    suppressedNodes: [{ peerName: 'swp51' }],
    codes: ['suppressed', 'suppression-over'],
  })
  expect((await check([{ ...rule(), findings: [] }], 'bgp', onlySessions)).failedNodes).toHaveLength(2)
})

it.each([
  ['administratively down', 0],
  ['reason=administratively*', 0],
  ['/.*ly down/', 0],
  ['peerName=administratively*', 1],
  ['no carrier', 1],
])('matches the reason of a failure: %s', async (about, failures) => {
  const shutDown = new FakeReader([agent('leaf01')], {
    bgp: [stored('leaf01', session('swp51', 'shut down'))],
  })
  const request = { question: 'check-bgp', args: { json: true } } as const
  const { body } = await show(request, shutDown, NOW, undefined, [rule({ about })])
  expect(JSON.parse(body).failedNodes).toHaveLength(failures)
})

import { expect, it } from 'vitest'
import { agent, FakeReader, NOW, show, stored } from '../../../support/query/fake-reader.ts'

const session = (hostname: string, state: string) =>
  stored(hostname, { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', state })
/** One failed session and a duplicate router ID. */
const reader = new FakeReader([agent('leaf01'), agent('leaf02'), agent('spine01')], {
  bgp: [session('leaf01', 'established'), session('leaf02', 'failed')],
  'bgp-details': ['leaf01', 'leaf02'].map((hostname) =>
    stored(hostname, { vrf: 'default', peerName: 'swp51', routerId: '10.0.0.1' }),
  ),
})
const check = (args: Readonly<Record<string, string | true>>, question = 'check-bgp') =>
  show({ question, args }, reader, NOW)

it('lists the tests by number, and marks unselected ones as skipped', async () => {
  const { body, exit } = await check({ include: true, tests: '1-2' })
  expect(body).toBe(`Total Nodes: 3, Failed Nodes: 0, Unknown Nodes: 0, Total Sessions: 2, Failed Sessions: 0

Test    Name                   Verdict    Judged    Failed    Unknown
------  ---------------------  ---------  --------  --------  ---------
0       Session Establishment  skipped    0         0         0
1       Address Families       passed     2         0         0
2       Hold Time              passed     2         0         0
3       Router ID              skipped    0         0         0
4       Stale-path Time        skipped    0         0         0
5       Interface MTU          skipped    0         0         0
6       Policy                 skipped    0         0         0
7       Lost Neighbors         skipped    0         0         0
`)
  expect(exit).toBe(0)
})

it.each([
  ['include', '0', ['failed', 'skipped', 'skipped', 'skipped', 'skipped', 'skipped', 'skipped', 'skipped']],
  ['include', '0,2-3', ['failed', 'skipped', 'passed', 'failed', 'skipped', 'skipped', 'skipped', 'skipped']],
  ['exclude', '0,3-5', ['skipped', 'passed', 'passed', 'skipped', 'skipped', 'skipped', 'passed', 'passed']],
])('%s %s', async (word, tests, verdicts) => {
  const { body } = await check({ [word]: true, tests, json: true })
  const found = JSON.parse(body) as { verdict: string; tests: { verdict: string }[] }
  expect(found.tests.map(({ verdict }) => verdict)).toEqual(verdicts)
  expect(found.verdict).toBe(verdicts.includes('failed') ? 'failed' : 'passed')
})

it.each([
  [
    'include',
    '8',
    { code: 'no-test', facts: { test: '8', tests: expect.arrayContaining(['0 Session Establishment']) } },
  ],
  ['exclude', '3-1', { code: 'no-test', facts: { test: '3-1' } }],
  ['exclude', '0-7', { code: 'no-test-left' }],
])('rejects %s %s', async (word, tests, reason) => {
  await expect(check({ [word]: true, tests })).rejects.toMatchObject({ reason })
})

it('warns how many hosts were not selected', async () => {
  const { exit, warnings } = await check({ hostnames: 'leaf01,spine*' })
  expect({ exit, notes: warnings }).toEqual({
    exit: 1,
    notes: [{ code: 'not-asked', facts: { hosts: 1, of: 3 } }],
  })
  const all = await check({ hostnames: 'leaf01' }, 'check-agents')
  expect(all.exit).toBe(0)
})

it('reports a hostname without an agent as unknown', async () => {
  const { body, exit } = await check({ hostnames: 'leaf01,leaf99' }, 'check-agents')
  expect(body).toMatch(/^Checked nodes: 2, Rotten nodes: 0, Unknown nodes: 1\n/)
  expect(body).toMatch(/^leaf99 +no agent with this hostname +-$/m)
  expect(exit).toBe(2)
  expect((await check({ hostnames: 'leaf99' }, 'check-all')).exit).toBe(2)
})

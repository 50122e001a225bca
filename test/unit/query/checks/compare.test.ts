import { expect, it, onTestFinished } from 'vitest'
import { PLACEHOLDER_AGENT } from '../../../../src/history/ingest/agent-snapshots.ts'
import { HOUR, NOW, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const session = (peerName: string, state: string) => ({
  ...{ vrf: 'default', peerName, peerHostname: 'spine01', asn: 65011, peerAsn: 65020, state },
})

/** An upgrade an hour ago: one session has failed since, one has healed, one fails as before. */
function upgraded(): HistoryFixture {
  const past = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => past.close())
  past.add(NOW - 2 * HOUR, 'leaf01', {
    bgp: [session('swp1', 'established'), session('swp2', 'failed'), session('swp3', 'failed')],
  })
  past.add(NOW - HOUR / 2, 'leaf01', { bgp: [session('swp1', 'failed'), session('swp2', 'established')] })
  return past
}

const compare = (past: HistoryFixture, name: string, args = {}, at = NOW) =>
  show(
    { question: `check-${name}`, args: { against: true, 'text-endtime': '1h', ...args } },
    ...([past.history.openAt(at, NOW), at, past.history] as const),
  )
const onlySessions = { include: true, tests: '0' }

it('netq check bgp against 1h says what has broken and what has healed since, and ends with 1', async () => {
  const { body, exit } = await compare(upgraded(), 'bgp', onlySessions)
  expect(exit).toBe(1)
  expect(body).toBe(`\
Compared with ${new Date(NOW - HOUR).toISOString().replace(/\.\d+/, '')}: 1 new, 0 not judged any more, 1 still failing, 1 healed.

Change         Check    Hostname    What                  Reason
-------------  -------  ----------  --------------------  ---------------
new            bgp      leaf01      default swp1 spine01  not established
still failing  bgp      leaf01      default swp3 spine01  not established
healed         bgp      leaf01      default swp2 spine01  not established
`)
})

it('with nothing new it ends with 0, although something fails', async () => {
  const { body, exit } = await compare(upgraded(), 'bgp', { ...onlySessions, 'text-endtime': '20m' })
  expect(body).toContain('0 new, 0 not judged any more, 2 still failing, 0 healed')
  expect(exit).toBe(0)
})

it('all checks are compared at once, and JSON has the same beside their verdicts', async () => {
  const { body, exit } = await compare(upgraded(), 'all', { json: true })
  expect(exit).toBe(1)
  const { against, verdict } = JSON.parse(body)
  expect(verdict).toBe('failed')
  expect(against[0]).toEqual({
    ...{ change: 'new', check: 'bgp', hostname: 'leaf01', what: 'default swp1 spine01' },
    ...{ reason: 'not established', test: 'Session Establishment' },
  })
})

it('a node that cannot be judged any more has not healed', async () => {
  const past = upgraded()
  const silent = { ...PLACEHOLDER_AGENT, seen: NOW - HOUR / 2 }
  past.file.addAgent('leaf01', NOW - HOUR / 2, JSON.stringify(silent))
  const { body, exit } = await compare(past, 'bgp', onlySessions)
  expect(body).toContain('0 new, 1 not judged any more, 0 still failing, 0 healed')
  expect(exit).toBe(2)
})

it('a failure is not new where the past knows nothing of then', async () => {
  const past = upgraded()
  past.file.setTableCutoff('bgp', NOW - HOUR / 2)
  const { body, exit } = await compare(past, 'bgp', onlySessions)
  expect(body).toContain('0 new, 2 not judged then, 0 not judged any more, 0 still failing, 0 healed')
  expect(exit).toBe(2)
})

it('what one test cannot judge, then and now, hides nothing of what another one judges', async () => {
  const past = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => past.close())
  const vlan = (mtu: number) => ({ interface: 'vlan10', type: 'vlan', parent: 'swp1', mtu })
  past.add(NOW - 2 * HOUR, 'leaf01', { link: [{ interface: 'swp1', type: 'swp', mtu: 1500 }, vlan(9000)] })
  past.add(NOW - HOUR / 2, 'leaf01', { link: vlan(1500) })
  const info = { ...PLACEHOLDER_AGENT.info, unreadable: { lldp: { since: 1, why: 'lldpd does not run' } } }
  past.file.addAgent('leaf01', NOW - 2 * HOUR, JSON.stringify({ ...PLACEHOLDER_AGENT, info }))
  const healed = await compare(past, 'mtu')
  expect(healed.body).toContain('0 new, 0 not judged any more, 0 still failing, 1 healed')
  expect(healed.exit).toBe(0)
  const silent = { ...PLACEHOLDER_AGENT, info, seen: NOW - HOUR / 2 }
  past.file.addAgent('leaf01', NOW - HOUR / 2, JSON.stringify(silent))
  expect((await compare(past, 'mtu')).body).toContain(
    '0 new, 1 not judged any more, 0 still failing, 0 healed',
  )
})

it('a moment that is not earlier is refused', async () => {
  await expect(compare(upgraded(), 'bgp', { 'text-endtime': 'now' })).rejects.toThrow(
    /is not before .*, so nothing was compared$/,
  )
})

it.each([
  ['begins', { created: NOW - HOUR / 4 }],
  ['ends', { created: NOW - 2 * HOUR, until: NOW - HOUR / 4 }],
])('a failure has neither healed nor is it new because a suppression %s', async (_, when) => {
  const { history } = upgraded()
  const rule = { name: 'known', check: 'bgp', about: 'swp3', by: 'alice', ...when }
  const args = { against: true, 'text-endtime': '20m', include: true, tests: '0' } as const
  const { body } = await show({ question: 'check-bgp', args }, history.openAt(NOW, NOW), NOW, history, [rule])
  expect(body).toMatch(/ 0 new, .* 0 healed/)
})

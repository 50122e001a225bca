import { expect, it, onTestFinished } from 'vitest'
import { PLACEHOLDER_AGENT_STATUS } from '../../../../src/history/ingest/agent-status-recorder.ts'
import { formatRowKey } from '../../../../src/tables/core/table.ts'
import { bgpTable } from '../../../../src/tables/routing/bgp.ts'
import { evpnTable } from '../../../../src/tables/routing/evpn.ts'
import { HOUR, NOW, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const session = (peerName: string, state: string) => ({
  vrf: 'default',
  peerName,
  peerHostname: 'spine01',
  asn: 65011,
  peerAsn: 65020,
  state,
})

/** Half an hour ago one session failed and one recovered; a third has failed throughout. */
function createHistory(): HistoryFixture {
  const history = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => history.close())
  history.add(NOW - 2 * HOUR, 'leaf01', {
    bgp: [session('swp1', 'established'), session('swp2', 'failed'), session('swp3', 'failed')],
  })
  history.add(NOW - HOUR / 2, 'leaf01', { bgp: [session('swp1', 'failed'), session('swp2', 'established')] })
  return history
}

const compare = (history: HistoryFixture, name: string, args = {}, at = NOW) =>
  show(
    { question: `check-${name}`, args: { against: true, 'text-endtime': '1h', ...args } },
    ...([history.history.openAt(at, NOW), at, history.history] as const),
  )
const onlySessions = { include: true, tests: '0' }

it('netq check bgp against 1h lists new and healed failures, and exits with 1', async () => {
  const { body, exit } = await compare(createHistory(), 'bgp', onlySessions)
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

it('reports a session or VNI that has vanished, and does not call a failed one healed', async () => {
  const history = createHistory()
  const vni = { daemon: 'zebra', vni: 10 }
  history.add(NOW - HOUR / 3, 'leaf01', { evpn: vni })
  history.add(NOW - HOUR / 6, 'leaf01', { bgp: formatRowKey(bgpTable, session('swp2', '')) })
  history.add(NOW - HOUR / 6, 'leaf01', { bgp: formatRowKey(bgpTable, session('swp3', '')) })
  history.add(NOW - HOUR / 6, 'leaf01', { evpn: formatRowKey(evpnTable, vni) })
  const { body, exit } = await compare(history, 'all', { 'text-endtime': '15m' })
  expect(exit).toBe(1)
  expect(body).toMatch(/^new +bgp +leaf01 +default swp2 spine01 +session no longer exists$/m)
  expect(body).toMatch(/^not judged any more +bgp +leaf01 +default swp3 spine01 +session no longer exists$/m)
  expect(body).toMatch(/^new +evpn +leaf01 +10 +VNI no longer exists$/m)
})

it('exits with 0 if no failure is new', async () => {
  const { body, exit } = await compare(createHistory(), 'bgp', { ...onlySessions, 'text-endtime': '20m' })
  expect(body).toContain('0 new, 0 not judged any more, 2 still failing, 0 healed')
  expect(exit).toBe(0)
})

it('netq check all compares every check, and includes the comparison in JSON', async () => {
  const { body, exit } = await compare(createHistory(), 'all', { json: true })
  expect(exit).toBe(1)
  const { against, verdict } = JSON.parse(body)
  expect(verdict).toBe('failed')
  expect(against[0]).toEqual({
    change: 'new',
    check: 'bgp',
    hostname: 'leaf01',
    what: 'default swp1 spine01',
    reason: 'not established',
    test: 'Session Establishment',
  })
})

it('does not report a node that has become unknown as healed', async () => {
  const history = createHistory()
  const silent = { ...PLACEHOLDER_AGENT_STATUS, seen: NOW - HOUR / 2 }
  history.file.agents.add('leaf01', NOW - HOUR / 2, JSON.stringify(silent))
  const { body, exit } = await compare(history, 'bgp', onlySessions)
  expect(body).toContain('0 new, 1 not judged any more, 0 still failing, 0 healed')
  expect(exit).toBe(2)
})

it('does not report a failure as new if the earlier state was pruned', async () => {
  const history = createHistory()
  history.file.metadata.setTableCutoff('bgp', NOW - HOUR / 2)
  const { body, exit } = await compare(history, 'bgp', onlySessions)
  expect(body).toContain('0 new, 2 not judged then, 0 not judged any more, 0 still failing, 0 healed')
  expect(exit).toBe(2)
})

it('a test that is unknown at both times does not hide the result of another', async () => {
  const history = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => history.close())
  const vlan = (mtu: number) => ({ interface: 'vlan10', type: 'vlan', parent: 'swp1', mtu })
  history.add(NOW - 2 * HOUR, 'leaf01', { link: [{ interface: 'swp1', type: 'swp', mtu: 1500 }, vlan(9000)] })
  history.add(NOW - HOUR / 2, 'leaf01', { link: vlan(1500) })
  const info = {
    ...PLACEHOLDER_AGENT_STATUS.info,
    unreadable: { lldp: { since: 1, why: 'lldpd does not run' } },
  }
  history.file.agents.add('leaf01', NOW - 2 * HOUR, JSON.stringify({ ...PLACEHOLDER_AGENT_STATUS, info }))
  const healed = await compare(history, 'mtu')
  expect(healed.body).toContain('0 new, 0 not judged any more, 0 still failing, 1 healed')
  expect(healed.exit).toBe(0)
  const silent = { ...PLACEHOLDER_AGENT_STATUS, info, seen: NOW - HOUR / 2 }
  history.file.agents.add('leaf01', NOW - HOUR / 2, JSON.stringify(silent))
  expect((await compare(history, 'mtu')).body).toContain(
    '0 new, 1 not judged any more, 0 still failing, 0 healed',
  )
})

it('rejects a time that is not earlier', async () => {
  await expect(compare(createHistory(), 'bgp', { 'text-endtime': 'now' })).rejects.toMatchObject({
    reason: { code: 'not-earlier' },
  })
})

it.each([
  ['begins', { created: NOW - HOUR / 4 }],
  ['ends', { created: NOW - 2 * HOUR, until: NOW - HOUR / 4 }],
])('a failure is neither healed nor new because a suppression %s', async (_, when) => {
  const { history } = createHistory()
  const selector = { kind: 'pattern', check: 'bgp', about: 'swp3' } as const
  const rule = { name: 'known', selector, by: 'alice', ...when }
  const args = { against: true, 'text-endtime': '20m', include: true, tests: '0' } as const
  const { body } = await show({ question: 'check-bgp', args }, history.openAt(NOW, NOW), NOW, history, [rule])
  expect(body).toMatch(/ 0 new, .* 0 healed/)
})

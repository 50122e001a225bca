import { expect, it, onTestFinished } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const port = (name: string, changed = {}) => ({
  interface: name,
  type: 'swp',
  state: 'up',
  adminState: 'up',
  vrf: 'default',
  mtu: 9216,
  ...changed,
})
const session = (state: string) => ({
  vrf: 'default',
  peerName: 'swp51',
  peerHostname: 'spine01',
  asn: 65011,
  peerAsn: 65020,
  state,
  reason: null,
})
const route = (prefix: string, changed = {}) => ({
  vrf: 'default',
  prefix,
  type: 'unicast',
  metric: 20,
  origin: false,
  protocol: 'bgp',
  nexthops: ['10.1.0.1: swp51'],
  ...changed,
})
const RULE = {
  version: 4,
  priority: 100,
  packets: 'from all to 10.0.0.5',
  action: 'blackhole',
  protocol: null,
}
const RULE_KEY = '4 100 from all to 10.0.0.5 blackhole'
const SHUT_DOWN = port('swp1', { state: 'down', adminState: 'down' })

type Step = readonly [secondsAgo: number, host: string, rows: Record<string, string | Row | Row[]>]

/** Explains a network in which a BGP session of leaf01 to spine01 failed 30 s ago. */
async function explain(steps: readonly Step[], args = {}, ageSeconds = 7200): Promise<string> {
  const history = new HistoryFixture(NOW - (ageSeconds + 1) * SECOND)
  onTestFinished(() => history.close())
  const routes = Array.from({ length: 30 }, (_, i) => route(`10.2.${i}.0/24`))
  const all: Step[] = [
    [ageSeconds, 'leaf01', { bgp: session('established'), link: port('swp51'), route: routes }],
    [
      ageSeconds,
      'spine01',
      { link: port('swp1'), route: route('0.0.0.0/0', { protocol: 'boot', nexthops: ['swp1'] }) },
    ],
    [ageSeconds, 'spine02', { link: port('swp1') }],
    [
      30,
      'leaf01',
      { bgp: session('failed'), route: routes.map((row, i) => ({ ...row, nexthops: [`swp${i}`] })) },
    ],
    ...steps,
  ]
  for (const [ago, host, rows] of all.sort((a, b) => b[0] - a[0])) history.add(NOW - ago * SECOND, host, rows)
  const request = { question: 'check-all', args: { explain: true as const, ...args } }
  return (await show(request, history.history.openAt(NOW, NOW), NOW, history.history)).body
}

const findCause = async (steps: readonly Step[], ageSeconds?: number) =>
  JSON.parse(await explain(steps, { json: true }, ageSeconds)).probableCause

it('gives the rank of the cause in JSON', async () => {
  const steps: Step[] = [
    [31, 'spine01', { link: SHUT_DOWN }],
    [31, 'leaf01', { link: port('swp51', { state: 'down' }) }],
  ]
  const { probableCauseRank, changes } = JSON.parse(await explain(steps, { json: true }))
  expect(changes.filter(({ rank }: { rank: number }) => rank === probableCauseRank)).toMatchObject([
    { hostname: 'spine01', what: 'swp1' },
  ])
})

it('opens with the cause, and folds its effects', async () => {
  const text = await explain([
    [31, 'spine01', { link: SHUT_DOWN, route: 'default 0.0.0.0/0 unicast 20' }],
    [31, 'leaf01', { link: port('swp51', { state: 'down' }) }],
  ])
  expect(text.split('\nCheck ')[0]).toMatchInlineSnapshot(`
    "Probable cause: spine01 link swp1: state: up -> down, admin state: up -> down (31s ago)

    Changes around the start of the failure, causes first:
    When    Hostname    Table    What                     Change                                          Layer
    ------  ----------  -------  -----------------------  ----------------------------------------------  -----------
    31s     spine01     link     swp1                     state: up -> down, admin state: up -> down      admin state
    31s     leaf01      link     swp51                    state: up -> down                               link
    30s     leaf01      bgp      swp51(spine01)           state: established -> failed                    session
    30s     leaf01      route    10.2.0.0/24 and 29 more  nexthops: 10.1.0.1: swp51 -> swp0, and similar  route
    31s     spine01     route    0.0.0.0/0                removed: via swp1 (static)                      route
    "
  `)
})

const RULE_CAUSE = 'spine02 rule from all to 10.0.0.5 blackhole (IPv4, priority 100): added'
const LINK_CAUSE = 'spine01 link swp1: state: up -> down, admin state: up -> down'
const SESSION_CAUSE = 'leaf01 bgp swp51(spine01): state: established -> failed'

const EDIT = { config: { source: 'frr', section: '', line: 'ip prefix-list X seq 5 permit 10.0.0.1/32' } }
const CABLE_LOST: Step[] = [
  [7200, 'leaf01', { lldp: { interface: 'swp51', peerHostname: 'spine01', peerInterface: 'swp1' } }],
  [35, 'leaf01', EDIT],
  [35, 'spine02', EDIT],
  [31, 'leaf01', { link: port('swp51', { state: 'down' }), lldp: 'swp51 spine01 swp1' }],
]

it.each<[string, Step[], string]>([
  [
    'the shut far end of the cable rather than edits elsewhere',
    [...CABLE_LOST, [31, 'spine01', { link: SHUT_DOWN }]],
    LINK_CAUSE,
  ],
  ['a pulled cable rather than edits elsewhere', CABLE_LOST, 'leaf01 link swp51: state: up -> down'],
  [
    'the first value of a setting of the failed port',
    [
      [7200, 'leaf01', { forwarding: { interface: 'swp51', arpIgnore: null } }],
      [55, 'leaf01', { forwarding: { interface: 'swp51', arpIgnore: 8 } }],
      [31, 'spine02', EDIT],
    ],
    'leaf01 forwarding swp51: arp ignore: 8',
  ],
  [
    'a filter without its raw fields',
    [
      [
        31,
        'spine02',
        {
          filter: {
            kind: 'qdisc',
            name: 'tbf',
            interface: 'swp1',
            hook: 'egress',
            family: 'any',
            drops: 'none',
            dropped: 0,
          },
        },
      ],
    ],
    'spine02 filter qdisc tbf on swp1 (egress): added',
  ],
  ['an edit on a third node that is polled after its effect', [[16, 'spine02', { rule: RULE }]], RULE_CAUSE],
  ['an edit that took a hold time to have an effect', [[80, 'spine02', { rule: RULE }]], RULE_CAUSE],
  [
    'a shutdown rather than an earlier edit',
    [
      [80, 'spine01', { rule: RULE }],
      [31, 'spine01', { link: SHUT_DOWN }],
    ],
    LINK_CAUSE,
  ],
  [
    'the new fault rather than the previous one or its late repair',
    [
      [49, 'spine01', { rule: RULE }],
      [30, 'spine01', { rule: RULE_KEY }],
      [33, 'spine01', { link: SHUT_DOWN }],
    ],
    LINK_CAUSE,
  ],
  [
    'a fault that is repeated after its repair',
    [
      [70, 'spine02', { rule: RULE }],
      [45, 'spine02', { rule: RULE_KEY }],
      [32, 'spine02', { rule: RULE }],
    ],
    RULE_CAUSE,
  ],
  [
    'the effect, if only a repair precedes it',
    [
      [600, 'spine01', { link: port('swp1', { mtu: 1500 }) }],
      [31, 'spine01', { link: port('swp1') }],
    ],
    SESSION_CAUSE,
  ],
  [
    'a blackhole route among BGP routes',
    [[31, 'leaf01', { route: route('10.0.0.5/32', { type: 'blackhole', protocol: 'boot', nexthops: [] }) }]],
    'leaf01 route 10.0.0.5/32: added: blackhole (static)',
  ],
  [
    'the net change of a recreated interface',
    [
      [32, 'spine01', { link: 'swp1' }],
      [31, 'spine01', { link: port('swp1', { mtu: 1500 }) }],
    ],
    'spine01 link swp1: mtu: 9216 -> 1500',
  ],
])('names %s', async (_, steps, cause) => {
  expect(await findCause(steps)).toBe(cause)
})

it('takes neither the first sync for an edit, nor the removal of a new row for a repair', async () => {
  const cause = await findCause([[31, 'spine01', { route: 'default 0.0.0.0/0 unicast 20' }]], 45)
  expect(cause).toBe('spine01 route 0.0.0.0/0: removed: via swp1 (static)')
})

it('lists each change in JSON, with the rank of its row', async () => {
  const { changes, verdict } = JSON.parse(
    await explain([[31, 'spine01', { link: SHUT_DOWN }]], { json: true }),
  )
  expect(verdict).toBe('failed')
  expect(changes[0]).toMatchObject({
    hostname: 'spine01',
    rank: 1,
    layer: 'admin state',
    status: 'active',
  })
  expect(changes.filter(({ rank }: { rank: number }) => rank === 3)).toHaveLength(30)
})

it('takes a VNI that comes up for a repair', async () => {
  const steps: Step[] = [[31, 'leaf01', { evpn: { daemon: 'zebra', vni: 10 } }]]
  const { changes } = JSON.parse(await explain(steps, { json: true }))
  expect(changes.at(-1)).toMatchObject({ table: 'evpn', status: 'repair' })
})

it('prefers a change to the ARP entry that a failure names to an edit elsewhere', async () => {
  const entry = (macAddress) => ({ neighbor: { ipAddress: '10.1.0.1', interface: 'swp51', macAddress } })
  const cause = await findCause([
    [7200, 'leaf01', entry('02:00:00:00:00:01')],
    [35, 'spine02', EDIT],
    [31, 'leaf01', entry('02:00:00:00:be:ef')],
    [30, 'leaf01', { bgp: { ...session('failed'), reason: 'no reply from 10.1.0.1' } }],
  ])
  expect(cause).toMatch(/^leaf01 neighbor 10.1.0.1/)
})

it('names the port that was shut, although the failure names neither end of its cable', async () => {
  const cause = await findCause([
    [7200, 'leaf01', { link: port('swp52') }],
    [31, 'spine02', { link: SHUT_DOWN }],
    [31, 'leaf01', { link: port('swp52', { state: 'down' }) }],
  ])
  expect(cause).toMatch(/^spine02 link swp1/)
})

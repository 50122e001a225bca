import { describe, expect, test } from 'vitest'
import { Random } from '../../../../lab/faults/random.ts'
import type { Event } from '../../../../src/notifier/channel.ts'
import { toFiringAlert, toSupersededAlert } from '../../../../src/notifier/channels/alertmanager-format.ts'
import { toPagerDutyEvent } from '../../../../src/notifier/channels/pagerduty-format.ts'
import { buildSlackBlocks, formatSlackText } from '../../../../src/notifier/channels/slack-format.ts'
import { buildPage, formatPageBody } from '../../../../src/notifier/page/page.ts'
import { FakeFabric } from '../../../support/notifier/fake-fabric.ts'
import { alertNotification, notification } from '../../../support/notifier/receiver.ts'
import { Scenario } from '../../../support/notifier/scenario.ts'
import { simulateCluster } from '../../../support/notifier/simulated-cluster.ts'
import { addProbe, addRetransmissions, LOSSY } from '../../../support/query/measurements.ts'
import { overlay } from '../../query/trace/helpers.ts'

const UPLINK = 'cut leaf01 spine01'
const NEXT = ['Probable cause: not known', 'Next: netq show alerts 1']

function read(event: Event): string[] {
  const page = buildPage(event)
  return [`${page.status}: ${page.title}`, ...formatPageBody(page)]
}

/** Checks what holds for every page, in the form that each channel sends. */
function expectReadable(original: Event): void {
  const event = { ...original, id: '1-0.0' }
  const page = buildPage(event)
  const sent = { event, filter: 'default' }
  const titles = [
    `netq: ${page.status}: ${page.title}`,
    buildSlackBlocks([sent], undefined)![0].text.text,
    formatSlackText([sent], undefined).split('\n')[0].replaceAll('`', ''),
    toFiringAlert(event, 0).annotations.summary,
    toSupersededAlert(event, 'ERROR', 0).annotations.summary,
    toPagerDutyEvent(sent).payload?.summary ?? '',
  ]
  expect(titles.filter((title) => title.length > 100)).toEqual([])
  const lines = [page.title, page.where, page.detail, page.cause, ...page.related].filter(Boolean)
  const isCut = (line: string) =>
    /\.\.\.|[,;:]$|\b(and|to|of|the|on|from|is|so)$/.test(line) ||
    line.split('(').length !== line.split(')').length
  expect(lines.filter(isCut)).toEqual([])
  const statements = lines.flatMap((line) => line.split(': ')).filter((part) => /[a-z]+ [a-z]+ /.test(part))
  expect(statements).toEqual([...new Set(statements)])
}

describe('the pages of the engine', () => {
  test('an EVPN mistake names its victim first, and its reason once', async () => {
    const create = (isAdvertised: boolean) => {
      const network = overlay()
      for (const i of [1, 2]) {
        const leaf = `leaf0${i}`
        const vtepIp = `10.0.0.1${i}`
        const remoteVteps = isAdvertised ? [`10.0.0.1${3 - i}`] : []
        const session = { vrf: 'default', peerName: 'swp51' }
        const families = { sentFamilies: ['l2VpnEvpn'], receivedFamilies: ['l2VpnEvpn'] }
        network.put('bgp', leaf, { ...session, state: 'established' })
        network.put('bgp-details', leaf, { ...session, ...families })
        network.drop('vxlan', ({ hostname }) => hostname === leaf)
        const isOn = isAdvertised || i === 1
        const section = 'router bgp 65000 / address-family l2vpn evpn'
        network.put('config', leaf, { source: 'frr', section: '', line: 'router bgp 65000' })
        if (isOn) network.put('config', leaf, { source: 'frr', section, line: 'advertise-all-vni' })
        for (const vni of [10, 20, 30]) {
          const name = `vni${vni}`
          const targets = { importRt: [`65000:${vni}`], exportRt: [`65000:${vni}`] }
          const known = { vni, type: 'L2', vrf: 'default', vtepIp, inKernel: true, remoteVteps, ...targets }
          const tunnel = { vni, interface: name, protocol: 'EVPN', vtepIp, vlan: vni }
          network.link(leaf, name, { type: 'vxlan', master: 'bridge', vlans: [`${vni}`], pvid: vni, vni })
          network.put('vxlan', leaf, { ...tunnel, replicationList: remoteVteps })
          if (isOn) network.put('evpn', leaf, known)
        }
      }
      return isAdvertised ? network : network.drop('mac', ({ row }) => row.remote === true)
    }
    const { change, pages } = await simulateCluster(create(true))
    await change(create(false), 20)
    const [outage, ...others] = pages.filter(({ severity }) => severity === 'CRITICAL')
    expect(others).toEqual([])
    expect(read(outage)).toEqual([
      'CRITICAL: server02 lost connectivity to server01: leaf02 VNI 10: EVPN: not advertised',
      'Detail: FRR reports no VNIs, so advertise-all-vni is off or zebra is down',
      'Probable cause: leaf02 config frr: router bgp 65000 / address-family l2vpn evpn: removed: advertise-all-vni',
      `Next: netq show alerts ${outage.alert.id}`,
      'Also:',
      '- leaf02 VNI 20 and leaf02 VNI 30: the same',
      '- 172.16.10.102 (server02) is unreachable from server01',
      '- 172.16.10.101 (server01) is unreachable from server02',
      '- leaf02 VNI 10 10.0.0.12: VXLAN: VTEP 10.0.0.12 is missing from the replication lists of other nodes',
    ])
    for (const page of pages) expectReadable(page)
  })

  test('a link that fails, cuts its leaf off and recovers', async () => {
    const scenario = await (await Scenario.start()).keep(600, UPLINK)
    scenario.silenced.add('spine02')
    await (await scenario.keep(5, UPLINK, 'dead spine02')).keep(60)
    expect(scenario.events.filter(({ alert }) => alert.id === '1').map(read)).toEqual([
      ['ERROR: leaf01 lost redundancy: swp51 to spine01 swp1 is down', ...NEXT],
      [
        'CRITICAL: leaf01 lost connectivity: swp51 to spine01 swp1 is down',
        ...NEXT,
        'Update: escalated from ERROR; the loss has spread',
        'Also:',
        '- the route to 10.0.0.3 (leaf01) is missing on leaf02, leaf03 and 2 other nodes',
      ],
      ['RESOLVED: leaf01 lost connectivity: swp51 to spine01 swp1 is down'],
    ])
  })

  test('a lossy cable is named in the title, with the loss that its users have', async () => {
    const scenario = await Scenario.start()
    scenario.tables = [...scenario.tables, 'cable-balance', 'retransmission']
    const network = new FakeFabric([]).toNetwork()
    network.cableBalance('spine01:swp3', 'leaf03:swp51', 'lossy', 5)
    addProbe(addRetransmissions(network, 'leaf01', 'leaf03'), 'leaf02', 'leaf03', LOSSY)
    const { events } = await scenario.report(network).run(10)
    expect(events.map(read)).toEqual([
      [
        'CRITICAL: leaf03 lost some packets on leaf03 swp51 to spine01 swp3',
        'Where: leaf03 swp51 to spine01 swp3 loses about 5% of the packets toward leaf03',
        ...NEXT,
      ],
    ])
    expectReadable(events[0])
  })

  test('an accepted alert does not read as repaired', async () => {
    const scenario = await (await Scenario.start()).keep(5, UPLINK)
    scenario.accepted.add('1')
    expect(buildPage((await scenario.run(1)).events.at(-1))).toMatchObject({
      status: 'ACCEPTED',
      footer: expect.stringMatching(/^Alert 1, closed as accepted after \ds$/),
    })
  })

  test('the title says that a link flaps', async () => {
    const scenario = await Scenario.start()
    for (let i = 0; i < 3; i++) await (await scenario.keep(10, UPLINK)).keep(20)
    const page = buildPage((await scenario.keep(700, UPLINK)).events.at(-1))
    expect(page).toMatchObject({
      title: 'leaf01 lost redundancy: swp51 to spine01 swp1 is down (flapping)',
      update: 'has now lasted for 10m:0s',
    })
  })

  test.each([
    [['dead leaf03'], 'leaf03 lost connectivity: it appears to be down: 2 neighbors lost it'],
    [['dead spine01'], 'leaf01, leaf02 and 2 other nodes lost redundancy: spine01 appears to be down'],
    [
      ['dead leaf01', 'dead leaf02'],
      'leaf01 and leaf02 lost connectivity: leaf01 appears to be down: 2 neighbors lost it',
    ],
    [['withdraw leaf03'], 'leaf03 lost connectivity'],
    [
      ['filter leaf01 leaf03'],
      'leaf01 lost connectivity: the route to 10.0.0.5 (leaf03) is missing on leaf01',
    ],
    [['session spine02 leaf01'], 'leaf01 lost redundancy: spine02 swp1: BGP session to leaf01 is shut down'],
    [
      ['blackhole spine01 leaf03', 'blackhole spine02 leaf03'],
      'leaf03 lost connectivity: spine01 drops 10.0.0.5/32 (blackhole route)',
    ],
    [
      ['session leaf03 spine01', 'session leaf03 spine02'],
      'leaf03 lost connectivity: it lost its BGP sessions to spine01 and spine02',
    ],
  ])('%j, and its resolution after a failover', async (faults, title) => {
    const scenario = await (await Scenario.start()).keep(5, ...faults)
    const { events } = await (await scenario.failOver().run(5)).keep(70)
    const own = events.filter(({ alert }) => alert.id === '1')
    expect(own.map((event) => buildPage(event).title)).toEqual([title, title])
    for (const event of events) expectReadable(event)
  })
})

test('an alert that an earlier release raised keeps its summary', () => {
  const summary = 'leaf01 swp1 is shut down; affects server01'
  const alert = {
    id: '1',
    summary,
    cause: undefined,
    conditions: ['leaf01 swp1 is shut down'],
    conditionCount: 1,
  }
  expect(read(alertNotification(alert).event)).toEqual([`ERROR: ${summary}`, ...NEXT])
})

test.each([
  [
    'a threshold',
    'leaf01.pod7.example.net Ethernet1/49: transmit utilization rose to 95.2%, above the threshold of 80%',
    'leaf01.pod7.example.net Ethernet1/49: transmit utilization rose to 95.2%',
    'Detail: above the threshold of 80%',
  ],
  [
    'one long clause',
    `a rule of ${'very '.repeat(20)}many words`,
    'Alert on leaf01',
    `Where: a rule of ${'very '.repeat(20)}many words`,
  ],
])('%s without victims is not cut', (_, fault, title, rest) => {
  const alert = { id: '1', headline: { fault }, cause: undefined, conditions: [fault], conditionCount: 1 }
  expect(read(alertNotification(alert).event)).toEqual([`ERROR: ${title}`, rest, ...NEXT])
})

test('a fault with long lists of names gets the title of its kind', () => {
  const fault =
    'cannot verify fd00:6::1, r2, r3 to fd00:8::2, fd00:12::2, fd00:12::3, h2, h6 and 4 more: r3 has no agent'
  const { event } = alertNotification({ headline: { fault, kind: 'unverified' } })
  expect(buildPage(event)).toMatchObject({ title: 'some paths cannot be verified', where: fault })
})

test.each([
  [
    'LINK: leaf01 swp1: state changed from up to down',
    ' (admin up, and the peer spine01 swp51 has no carrier)',
  ],
  [
    'BGP: leaf01.pod7.example.net 2001:db8:100::1 (VRF red): session state changed from established to failed',
    ': Hold timer expired',
  ],
])('the stable part of a long event message stays in one line: %s', (stable, explanation) => {
  const [title, ...body] = read(notification(1, { message: stable + explanation }).event)
  expect(title.length).toBeLessThanOrEqual(100)
  expect([title, ...body].filter((line) => line.includes(stable))).toHaveLength(1)
  expect(body.at(-1)).toContain(explanation.trim())
})

test('PagerDuty and Alertmanager get the parts of the page in their own fields', () => {
  const fault = 'the route to 10.0.0.5 (leaf03) is missing on leaf01, leaf02 and 3 other nodes'
  const loss = { victims: ['server03', 'server04', 'server05'], victimCount: 9, service: 'connectivity' }
  const title = 'server03, server04 and 7 other nodes lost connectivity'
  const sent = alertNotification({
    headline: { fault, loss },
    since: 0,
    component: 'swp1',
    conditions: [fault],
    conditionCount: 1,
  })
  expect(toPagerDutyEvent(sent)).toMatchObject({
    dedup_key: 'Alert leaf01 7 ERROR',
    payload: {
      summary: title,
      source: 'leaf01',
      component: 'swp1',
      custom_details: {
        where: fault,
        probable_cause: 'leaf01 stopped reporting',
        next: 'netq show alerts 7',
      },
    },
  })
  expect(toFiringAlert(sent.event, 0).annotations).toEqual({
    summary: title,
    description: `Where: ${fault}\nProbable cause: leaf01 stopped reporting\nNext: netq show alerts 7\nAlert 7, since 1970-01-01T00:00:00Z`,
    cause: 'leaf01 stopped reporting',
  })
})

test('any mix of names, faults and conditions gives a readable page', () => {
  const random = new Random(1)
  const reasons = [
    'EVPN: not advertised: FRR reports no VNIs, so advertise-all-vni is off or zebra is down',
    'VXLAN: VTEP 10.0.0.5 is missing from the replication lists of other nodes: not advertised: FRR reports no VNIs, so advertise-all-vni is off or zebra is down',
    'MTU mismatch: 9216 here and 1500 at the peer (both ends are up)',
    'CPU utilization rose to 97.1%, above the threshold of 90%',
    'the conntrack table is full; new connections are dropped',
  ]
  const pickName = () =>
    `${random.pick(['s', 'leaf', 'compute.rack12.pod7.example.net-', 'x'.repeat(90)])}${random.pick([1, 2, 3, 4])}`
  const pickMessage = () =>
    `${pickName()} ${random.pick(['swp1', 'VNI 10', 'Ethernet1/49'])}: ${random.pick(reasons)}`
  for (let i = 0; i < 500; i++) {
    const conditions = Array.from({ length: random.pick([1, 2, 5, 20]) }, pickMessage)
    const victimCount = random.pick([0, 1, 2, 3, 4, 1000])
    const victims = Array.from({ length: Math.min(3, victimCount) }, pickName)
    const peers = random.pick([[], [pickName()]])
    const loss = victimCount > 0 ? { victims, victimCount, service: 'some connections', peers } : undefined
    const headline = { fault: conditions[0], loss, isFlapping: random.pick([true, undefined]) }
    const alert = { severity: 'CRITICAL', headline, conditions, conditionCount: conditions.length }
    const { event } = alertNotification(alert, { hostname: pickName(), recovers: i % 5 === 0 })
    expectReadable(event)
    if (loss) expect(buildPage(event).title).toMatch(/^[^:]+ lost some connections/)
  }
})

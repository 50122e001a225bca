import { describe, expect, test } from 'vitest'
import { AlertRouter } from '../../../src/alerts/alert-router.ts'
import { MAX_CONDITIONS } from '../../../src/alerts/condition-table.ts'
import { NetworkGraph } from '../../../src/alerts/network-graph.ts'
import { AlertTracker } from '../../../src/alerts/tracker.ts'
import { Watermarks } from '../../../src/alerts/watermarks.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { NO_WIRING } from '../../../src/protocol/alerts/diagnosis.ts'
import { formatWaits, toWaitsJson } from '../../../src/protocol/alerts/waits.ts'
import { toAlertEvent } from '../../../src/protocol/events/alert-event.ts'
import { testAtScale } from '../../support/thorough.ts'

const START = 1_800_000_000_000

const condition = (scope, hostname, fields = {}) => {
  const key = [scope, hostname, fields.interface, fields.peer, fields.name].filter(Boolean).join(' ')
  return {
    key,
    source: 'check',
    name: scope,
    scope,
    severity: 'ERROR',
    hostname,
    message: `${key} failed`,
    since: START,
    ...fields,
  }
}
/** The two ends of the cables that most tests use. */
const FAR_PORTS = { 'leaf01 swp51': 'swp1', 'spine01 swp1': 'swp51', 'spine02 swp1': 'swp52' }
const onCable = (scope, diagnosis) => (hostname, name, peer) => {
  const peerInterface = FAR_PORTS[`${hostname} ${name}`]
  return condition(scope, hostname, {
    interface: name,
    peer,
    diagnosis: { ...diagnosis, ...(peerInterface && { peerInterface }) },
  })
}
const link = onCable('link', { kind: 'link-down' })
const session = onCable('session', { kind: 'session-down', protocol: 'BGP' })
const lostPath = (kind, hostname, from, to) => {
  const gap = kind === 'loopback-gap' && { gap: { target: to, nodes: [hostname], origins: [to] } }
  return condition('path', hostname, { diagnosis: { kind, loss: { from: [from], to: [to] }, ...gap } })
}
const missingRoute = (hostname, origin) => lostPath('loopback-gap', hostname, hostname, origin)
const disk = (hostname, fields = {}) =>
  condition('local', hostname, { source: 'threshold', name: 'disk', ...fields })

const INTEGRATIONS = `
notifier-integrations:
- {name: chat, type: slack, webhook: "https://x/"}
- {name: pager, type: slack, webhook: "https://x/", severity: ERROR}
`
const parseSettings = async (text = '') =>
  (await parseNotifierSections(INTEGRATIONS + text, 'netq.yml')).settings
const withFilters = (...filters) =>
  parseSettings(`notifier-filters: [${filters.map((filter, i) => `{name: f${i}, ${filter}}`).join()}]`)
const withSilence = (rule, seconds = 10_000) =>
  parseSettings(
    `notifier-silences: [{name: s, rule: {${rule}}, until: "${new Date(START + seconds * 1000).toISOString()}"}]`,
  )
const DEFAULT_SETTINGS = await parseSettings()

/** Drives a tracker with fake sources, a second at a time, and collects the events of its row changes. */
class Simulation {
  now = START
  active = new Map()
  unknown = new Set()
  events = []
  context = {}
  settings = DEFAULT_SETTINGS
  writes = 0
  graph = new NetworkGraph(NO_WIRING)
  tracker = new AlertTracker({ nextId: 1, alerts: new Map(), conditions: new Map() }, START)

  raise(...conditions) {
    for (const entry of conditions) this.active.set(entry.key, entry)
    return this
  }

  clear(...conditions) {
    for (const { key } of conditions.length > 0 ? conditions : [...this.active.values()])
      this.active.delete(key)
    return this
  }

  /** A new master has only what was stored, and its sources know nothing yet. */
  failOver() {
    const { nextId, alerts, conditions } = this.tracker.getState()
    const copy = (map) => new Map(JSON.parse(JSON.stringify([...map])))
    this.tracker = new AlertTracker({ nextId, alerts: copy(alerts), conditions: copy(conditions) }, this.now)
    this.unknown = new Set(this.active.keys())
    return this
  }

  run(seconds) {
    const sources = ['check', 'threshold', 'event'].map((name) => ({
      name,
      listActive: () =>
        [...this.active.values()].filter(({ key, source }) => source === name && !this.unknown.has(key)),
      isCleared: ({ key }) => !this.unknown.has(key),
    }))
    for (let i = 0; i < seconds; i++) {
      this.now += 1000
      const before = this.tracker.getState().alerts
      this.tracker.step(sources, {
        now: this.now,
        router: new AlertRouter(this.settings, this.now),
        hasAgent: (hostname) => hostname !== 'isp',
        watermarks: new Watermarks(),
        isAcknowledged: () => false,
        findCause: () => undefined,
        isSearching: () => false,
        acceptances: [],
        graph: this.graph,
        ...this.context,
      })
      for (const [id, alert] of this.tracker.getState().alerts) {
        const event = toAlertEvent(before.get(id), alert, this.now)
        if (event) this.events.push(event)
        if (before.get(id) !== alert) this.writes++
      }
    }
    return this
  }

  get alerts() {
    return [...this.tracker.getState().alerts.values()]
  }

  get audiences() {
    return this.events.map(({ alert }) =>
      alert.silenced ? 'silenced' : Object.keys(alert.routes).sort().join(' '),
    )
  }

  get outline() {
    return this.events.map(({ alert, recovers }) => `${recovers ? 'resolved' : 'firing'} ${alert.id}`)
  }
}

describe('the life of an alert', () => {
  const down = link('leaf01', 'swp51', 'spine01')

  test('goes from pending through firing to resolved, with one event each way, and is then deleted', () => {
    const simulation = new Simulation().raise(down).run(3)
    expect(simulation.alerts).toMatchObject([{ id: '1', state: 'pending' }])
    expect(simulation.run(1).alerts).toMatchObject([{ state: 'firing' }])
    expect(simulation.run(600).clear().run(11).alerts).toMatchObject([{ state: 'resolved' }])
    expect(simulation.outline).toEqual(['firing 1', 'resolved 1'])
    const [firing, resolved] = simulation.events
    expect(resolved).toMatchObject({
      subject: firing.subject,
      severity: 'INFO',
      alert: { severity: 'ERROR' },
    })
    expect(simulation.run(901).alerts).toEqual([])
  })

  test('a transient never fires', () => {
    const simulation = new Simulation().raise(down).run(3).clear().run(30)
    expect([simulation.alerts, simulation.events]).toEqual([[], []])
  })

  test('a link that bounces stays one alert', () => {
    const simulation = new Simulation().raise(down).run(12)
    for (let i = 0; i < 5; i++) simulation.clear().run(6).raise(down).run(6)
    expect(simulation.clear().run(11).outline).toEqual(['firing 1', 'resolved 1'])
  })

  test('an unchanged alert is not rewritten', () => {
    const simulation = new Simulation().raise(down).run(12)
    const before = simulation.tracker.getState()
    const after = simulation
      .raise({ ...down, since: START + 5 })
      .run(5)
      .tracker.getState()
    expect(after.alerts.get('1')).toBe(before.alerts.get('1'))
    expect([...after.conditions.values()][0]).toBe([...before.conditions.values()][0])
  })

  test('a failed check is listed from its detection, not from the last change of its row', () => {
    const old = { ...down, source: 'check', since: START - 86_400_000 }
    const [alert] = new Simulation().raise(old).run(30).alerts
    expect(alert.since).toBeGreaterThanOrEqual(START)
    expect(alert.conditions).toMatchObject([{ since: alert.since }])
  })

  test.each([1, 3, 4, 40])('a failover after %i s neither repeats nor loses it', (seconds) => {
    const simulation = new Simulation().raise(down).run(seconds).failOver().run(300)
    expect(simulation.outline).toEqual(['firing 1'])
    simulation.unknown.clear()
    expect(simulation.run(5).clear().run(11).outline).toEqual(['firing 1', 'resolved 1'])
  })

  test('a higher severity notifies again, and a lower one does not', () => {
    const simulation = new Simulation().raise(disk('leaf01', { severity: 'WARNING' })).run(60)
    simulation
      .raise(disk('leaf01', { severity: 'CRITICAL' }))
      .run(60)
      .raise(disk('leaf01'))
      .run(60)
    expect(simulation.events.map(({ severity, alert }) => [severity, alert.escalatedFrom])).toEqual([
      ['WARNING', undefined],
      ['CRITICAL', 'WARNING'],
    ])
  })

  test('a duration keeps it pending, and does not pass while the value is unknown', () => {
    const full = disk('leaf01', { forMs: 120_000 })
    const simulation = new Simulation().raise(full).run(100).failOver().run(100)
    expect(simulation.alerts).toMatchObject([{ state: 'pending' }])
    simulation.unknown.clear()
    expect(simulation.run(1).outline).toEqual(['firing 1'])
  })

  test('a condition within its duration is not carried into a firing alert', () => {
    const later = disk('leaf02', { forMs: 120_000, since: START + 100_000 })
    const simulation = new Simulation()
      .raise(disk('leaf01', { forMs: 120_000 }))
      .run(100)
      .raise(later)
      .run(40)
    expect(simulation.alerts.map(({ state, hostname }) => `${state} ${hostname}`)).toEqual([
      'firing leaf01',
      'pending leaf02',
    ])
  })
})

describe('notifications', () => {
  const down = link('leaf01', 'swp51', 'spine01')

  test('an alert that was never sent resolves without an event', () => {
    const simulation = new Simulation().raise(condition('local', '10.0.0.6', { isSentAsEvent: true })).run(20)
    expect(simulation.alerts).toMatchObject([{ state: 'firing' }])
    expect(simulation.clear().run(20).events).toEqual([])
  })

  test('an alert that outlasts its silence is sent when the silence ends', async () => {
    const simulation = new Simulation().raise(down)
    simulation.settings = await withSilence('hostname: leaf01', 100)
    simulation.run(200).clear().run(11)
    expect(simulation.events.map(({ alert, recovers }) => [alert.silenced, recovers])).toEqual([
      [true, false],
      [undefined, false],
      [undefined, true],
    ])
  })

  test.each([
    ['a silence', () => withSilence('hostname: leaf01', 100)],
    ['a filter', () => withFilters('rule: {severity: ERROR}, output: [pager]')],
  ])('an acknowledged alert that %s has held back pages only once it gets worse', async (_, getSettings) => {
    const simulation = new Simulation().raise(disk('leaf01', { severity: 'WARNING' }))
    simulation.settings = await getSettings()
    const listSent = () => simulation.audiences.filter((audience) => audience !== 'silenced')
    simulation.run(60).context = { isAcknowledged: () => true }
    expect(simulation.run(200).alerts).toMatchObject([{ state: 'firing', severity: 'WARNING' }])
    expect(listSent()).toEqual([])
    simulation.failOver().unknown.clear()
    simulation.raise(disk('leaf01')).run(60)
    expect(listSent()).toEqual([expect.stringContaining('pager')])
  })
})

describe('receivers', () => {
  const cable = [link('leaf01', 'swp51', 'spine01'), link('spine01', 'swp1', 'leaf01')]
  const run = async (settings, ...conditions) => {
    const simulation = new Simulation().raise(...conditions)
    simulation.settings = await settings
    return simulation.run(16)
  }
  const BY_TEAM = ['rule: {hostname: leaf.*}, output: [chat]', 'output: [pager]']

  test('the owners of both ends of a cable are told', async () => {
    expect((await run(withFilters(...BY_TEAM), ...cable)).audiences).toEqual(['chat pager syslog'])
  })

  test('the owners of a dead switch are told, although only its neighbors report', async () => {
    const simulation = await run(withFilters(...BY_TEAM), cable[1], link('spine02', 'swp1', 'leaf01'))
    expect(simulation.audiences).toEqual(['chat pager syslog'])
  })

  test('a condition that joins later reaches its own receivers only, and the resolution reaches all', async () => {
    const simulation = await run(withFilters(...BY_TEAM), cable[0])
    simulation.raise(cable[1]).run(5)
    simulation.settings = await withFilters('output: [None]')
    expect(simulation.clear().run(11).audiences).toEqual(['chat syslog', 'pager', 'chat pager syslog'])
  })

  test('every severity that was sent gets its resolution', async () => {
    const filters = ['rule: {severity: (WARNING)}, output: [chat]', 'output: [pager]']
    const simulation = await run(withFilters(...filters), disk('leaf01', { severity: 'WARNING' }))
    for (const severity of ['ERROR', 'CRITICAL']) simulation.raise(disk('leaf01', { severity })).run(5)
    expect(simulation.clear().run(11).audiences.at(-1)).toBe('chat pager syslog')
  })

  test('a resolution skips a receiver whose minimum severity kept the alert away', async () => {
    const simulation = await run(parseSettings(), disk('leaf01', { severity: 'WARNING' }))
    expect(simulation.clear().run(11).audiences).toEqual(['chat syslog', 'chat syslog'])
  })

  test('a filter for exactly ERROR still gets an alert that lost traffic makes CRITICAL', async () => {
    const simulation = await run(
      withFilters('rule: {severity: (ERROR)}, output: [pager]'),
      missingRoute('leaf01', 'leaf02'),
    )
    expect([simulation.events[0].severity, simulation.audiences]).toEqual(['CRITICAL', ['pager syslog']])
  })

  test('a spare port is below the severity of the pager', () => {
    const spare = { ...cable[0], diagnosis: { kind: 'link-down', isSpare: true } }
    expect(new Simulation().raise(spare).run(16).audiences).toEqual(['chat syslog'])
  })

  test('an alert that gains lost traffic is sent again', () => {
    const simulation = new Simulation().raise(...cable)
    simulation.run(600).raise(missingRoute('spine01', 'leaf01')).run(5)
    expect(simulation.events).toMatchObject([
      {},
      { severity: 'CRITICAL', message: expect.stringContaining('now affects leaf01') },
    ])
  })

  test('a loss that spreads during a silence pages when that ends', async () => {
    const simulation = new Simulation().raise(defaultRoute(['leaf01', 'leaf02'], ['exit01'])).run(60)
    simulation.settings = await withSilence('hostname: exit01', 200)
    const leaves = [1, 2, 3, 4, 5].map((n) => `leaf0${n}`)
    expect(
      simulation
        .clear()
        .raise(defaultRoute(leaves, ['exit01']))
        .run(100).events,
    ).toHaveLength(1)
    expect(simulation.run(100).events).toMatchObject([
      {},
      { message: expect.stringContaining('now affects') },
    ])
  })

  test('probes that recover long after a repair do not send its alert again', () => {
    const route = defaultRoute(['leaf01', 'leaf02'], ['exit01'])
    const probes = [1, 2, 3, 4].map((n) => lostPath('probe', `server0${n}`, `server0${n}`, 'exit01'))
    const simulation = new Simulation()
    simulation.raise(route).run(10)
    simulation.raise(...probes).run(5)
    simulation.clear(route).run(45)
    expect(simulation.clear().run(11).outline).toEqual(['firing 1', 'resolved 1'])
  })

  test('a rule whose channels are gone follows the filters', async () => {
    const simulation = await run(withFilters('output: [pager]'), disk('leaf01', { channels: ['deleted'] }))
    expect(simulation.audiences).toEqual(['pager syslog'])
  })

  test.each([
    [
      'a node',
      'hostname: leaf01',
      [cable[1], link('spine02', 'swp1', 'leaf01'), missingRoute('spine01', 'leaf01')],
    ],
    [
      'a router on a LAN',
      'hostname: r2',
      [
        { source: 'event', name: 'OSPF' },
        { peer: 'r2', lossId: 'a1' },
      ].map((fields) =>
        condition('session', 'r1', {
          interface: 'eth1',
          diagnosis: { kind: 'session-down', protocol: 'OSPF' },
          ...fields,
        }),
      ),
    ],
    ['a port', 'hostname: leaf01, ifname: swp51', cable],
    ['an event type', 'type: Link', [{ ...cable[0], key: 'event', source: 'event', name: 'Link' }, ...cable]],
  ])('a silence for %s covers what the neighbors report', async (_, rule, conditions) => {
    const simulation = await run(withSilence(rule), ...conditions)
    expect(simulation.clear().run(11).audiences).toEqual(['silenced', 'silenced'])
  })

  test('a silence does not hide another node that fails at the same time', async () => {
    const simulation = await run(
      withSilence('hostname: leaf01'),
      condition('node', 'leaf01'),
      condition('node', 'leaf07'),
    )
    expect(simulation.audiences).toEqual(['silenced', 'chat pager syslog'])
  })

  const defaultRoute = (nodes, origins) =>
    condition('path', origins[0], {
      diagnosis: {
        kind: 'prefix-gap',
        loss: { from: nodes, to: origins },
        gap: { target: '0.0.0.0/0', nodes, origins },
      },
    })
  const bond = condition('link', 'spine01', {
    interface: 'bond0',
    diagnosis: { kind: 'link-down', carriers: ['swp1', 'swp2'] },
  })
  test.each([
    ['a route that another origin should announce', defaultRoute(['spine01'], ['leaf01', 'leaf02']), 600],
    ['the default route of the far end', defaultRoute(['spine01'], ['spine01']), 0],
    ['a bond that has another port', bond, 600],
  ])('a silenced link does not hide the loss of %s', async (_, loss, seconds) => {
    const simulation = await run(withSilence('hostname: leaf01'), ...cable)
    const links = [['leaf02', 'swp51', 'spine01', 'swp2']]
    simulation.context = { graph: new NetworkGraph({ ...NO_WIRING, links, endHosts: ['leaf01'] }) }
    expect(simulation.run(seconds).raise(loss).run(4).audiences).toEqual(['silenced', 'chat pager syslog'])
  })

  test('a silence does not hide a second fault of the far end', async () => {
    const simulation = await run(withSilence('hostname: leaf01'), ...cable)
    expect(simulation.raise(link('spine01', 'swp9', 'leaf09')).run(4).audiences).toEqual([
      'silenced',
      'chat pager syslog',
    ])
  })
})

describe('a loss that names the edges that it last used', () => {
  /** A ring: r1 reaches r3 through r2, and may or may not use r5 and r4. r6 is behind r1. */
  const CABLES = ['r1 r2', 'r2 r3', 'r3 r4', 'r4 r5', 'r5 r1', 'r6 r1']
  const start = async (settings = DEFAULT_SETTINGS, wiring = {}, cables = CABLES) => {
    const links = cables.map((text) => text.split(' ')).map(([a, b]) => [a, b, b, a])
    const routers = ['r1', 'r2', 'r3', 'r4', 'r5', 'r6']
    const simulation = Object.assign(new Simulation(), { settings: await settings })
    simulation.context = { graph: new NetworkGraph({ ...NO_WIRING, links, routers, ...wiring }) }
    return simulation
  }
  /** Each port is named after its neighbor. */
  const cut = (a, b) => link(a, b, b)
  const gap = (nodes, ...hops) =>
    condition('path', 'r3', {
      diagnosis: {
        kind: 'loopback-gap',
        loss: { from: nodes, to: ['r3'] },
        gap: {
          target: '10.0.0.3',
          nodes,
          origins: ['r3'],
          ...(hops.length > 0 && { edges: hops.map((text) => text.split(' ')), edgeUsers: nodes }),
        },
      },
    })
  const ONE_PAGE = ['firing 1']
  const TWO_PAGES = ['firing 1', 'firing 2']

  test.each([
    ['the shorter path', cut('r1', 'r2'), gap(['r1', 'r6'], 'r1 r2'), ONE_PAGE],
    ['the longer path', cut('r5', 'r4'), gap(['r5', 'r1', 'r6'], 'r5 r4'), ONE_PAGE],
    ['a path that it did not use', cut('r1', 'r2'), gap(['r1'], 'r1 r5'), TWO_PAGES],
    ['one of its two paths', cut('r1', 'r2'), gap(['r1'], 'r1 r2', 'r1 r5'), TWO_PAGES],
    ['the far side of a bridge', cut('r5', 'r4'), gap(['r1', 'r6'], 'r1 r5', 'r5 r4'), ONE_PAGE],
    ['the near side of a bridge', cut('r1', 'r5'), gap(['r1', 'r6'], 'r1 r5', 'r5 r4'), ONE_PAGE],
    ['a path whose next node still shows its route', cut('r2', 'r3'), gap(['r1'], 'r1 r2'), ONE_PAGE],
    ['a path that netqd has not seen', cut('r1', 'r2'), gap(['r1']), TWO_PAGES],
    ['the only cable, which takes no memory', cut('r6', 'r1'), gap(['r6']), ONE_PAGE],
  ])('and a failed link on %s', async (_, fault, loss, outline) => {
    expect((await start()).raise(fault, loss).run(60).outline).toEqual(outline)
  })

  test('pages for the nodes whose edges work', async () => {
    const loss = gap(['r1', 'r5'], 'r1 r2', 'r5 r4')
    const { alerts } = (await start()).raise(cut('r1', 'r2'), loss).run(5)
    expect(alerts.map(({ summary }) => summary)).toEqual([
      expect.stringContaining('r1 r2 to r2 r1 is down'),
      expect.stringMatching(/is missing on r5$/),
    ])
  })

  test('is explained by the port of either router on a LAN', async () => {
    const lan = ['r1', 'r2', 'r5'].map((name) => [name, 'eth1', '10.1.0.0/24', name])
    const links = [...lan, ['r2', 'r3', 'r3', 'r2'], ['r1', 'r4', 'r4', 'r1'], ['r4', 'r3', 'r3', 'r4']]
    for (const hostname of ['r1', 'r2']) {
      const simulation = await start(DEFAULT_SETTINGS, { links })
      simulation.raise(link(hostname, 'eth1', 'switch'), gap(['r1'], 'r1 r2'))
      expect(simulation.run(60).outline).toEqual(ONE_PAGE)
    }
  })

  test('explains a session that ran over the lost path', async () => {
    const multihop = condition('session', 'r3', {
      peer: 'r6',
      diagnosis: { kind: 'session-down', protocol: 'BGP' },
    })
    const simulation = (await start()).raise(cut('r1', 'r2'), gap(['r1', 'r6'], 'r1 r2')).run(9)
    expect(simulation.raise(multihop).run(60).outline).toEqual(ONE_PAGE)
  })

  test('stays with its link after netqd has restarted, or the link is silenced', async () => {
    const simulation = (await start()).raise(cut('r1', 'r2'), gap(['r1'], 'r1 r2')).run(60)
    simulation
      .failOver()
      .raise(gap(['r1']))
      .unknown.clear()
    simulation.run(60).settings = await withSilence('hostname: r2')
    expect(simulation.run(200).outline).toEqual(ONE_PAGE)
  })

  test.each([
    ['pages for users, who had a detour', 'r2', {}, ['silenced', 'chat pager syslog']],
    ['is quiet for the silenced node', 'r1', {}, ['silenced']],
    ['is quiet for a spine', 'r2', { transitRouters: ['r1'] }, ['silenced']],
  ])('behind a silenced link %s', async (_, hostname, wiring, audiences) => {
    const simulation = await start(withSilence(`hostname: ${hostname}`), wiring)
    expect(simulation.raise(cut('r1', 'r2'), gap(['r1'], 'r1 r2')).run(60).audiences).toEqual(audiences)
  })

  test('pages if it outlasts one of the two silenced links that cut it off', async () => {
    const simulation = await start(withSilence('hostname: r2|r5'), {}, CABLES.slice(0, -1))
    simulation.raise(cut('r1', 'r2'), cut('r1', 'r5'), gap(['r1'], 'r1 r2')).run(60)
    expect(simulation.audiences).not.toContain('chat pager syslog')
    expect(simulation.clear(cut('r1', 'r5')).run(60).audiences).toContain('chat pager syslog')
  })
})

describe('unusual sequences', () => {
  const down = link('leaf01', 'swp51', 'spine01')

  test('a link that fails again while its session is still down keeps its alert', () => {
    const simulation = new Simulation()
      .raise(down)
      .run(15)
      .raise(session('leaf01', 'swp51', 'spine01'))
      .run(5)
    expect(simulation.clear(down).run(35).raise(down).run(300).outline).toEqual(['firing 1'])
  })

  test('a fault that a node brings back from its boot is notified, while another node stays down', () => {
    const simulation = new Simulation()
      .raise(condition('node', 'leaf01'), condition('node', 'leaf07'))
      .run(600)
    simulation.clear(condition('node', 'leaf01')).run(2).raise(down).run(140)
    expect(simulation.outline).toEqual(['firing 1', 'firing 2'])
  })

  test('an alert that release 0.2.0 stored keeps its title, pages no more, and resolves', () => {
    const members = [down, session('leaf01', 'swp51', 'spine01')]
    const stored = members.map(({ diagnosis: _, ...old }) => old)
    const informed = { chat: 'default', pager: 'default', syslog: 'default' }
    const notification = { count: 1, time: START, severity: 'ERROR', informed, recipients: informed }
    const alert = {
      id: '7',
      state: 'firing',
      severity: 'ERROR',
      hostname: 'spine01',
      summary: 'old',
      since: START,
      firedAt: START,
      conditions: stored,
      notification,
    }
    const conditions = stored.map((old, i) => [
      `check ${old.key}`,
      { condition: old, alertId: '7', detectedAt: START, ...(i === 0 && { isOriginal: true }) },
    ])
    const simulation = new Simulation().raise(...members)
    simulation.tracker = new AlertTracker(
      { nextId: 8, alerts: new Map([['7', alert]]), conditions: new Map(conditions) },
      START,
    )
    simulation.failOver().run(20).unknown.clear()
    expect(simulation.run(300).clear().run(11).events).toMatchObject([
      { recovers: true, hostname: 'spine01', alert: { id: '7', summary: 'old' } },
    ])
  })

  test('a fault that spreads over the nodes for a minute pages three times, and leaves none out', () => {
    const simulation = new Simulation()
    for (let i = 0; i < 60; i++) simulation.raise(condition('node', `leaf${i}`)).run(1)
    expect(simulation.run(30).events.map(({ alert }) => alert.conditionCount)).toEqual([11, 30, 19])
  })

  test('a clock that is set back delays no alert and reopens no window', () => {
    const simulation = new Simulation().raise(down).run(300).raise(disk('leaf05')).run(2)
    simulation.now -= 600_000
    simulation.raise(link('spine01', 'swp9', 'leaf09')).run(12)
    expect(simulation.outline).toEqual(['firing 1', 'firing 3', 'firing 2'])
  })

  test('conditions that come and go do not pile up in an open alert', () => {
    const simulation = new Simulation().raise(down).run(11)
    for (let second = 0; second < 5; second++) {
      const churn = Array.from({ length: 500 }, (_, i) => ({
        ...session('leaf01', 'swp51'),
        key: `${second}-${i}`,
      }))
      simulation
        .raise(...churn)
        .run(1)
        .clear(...churn)
    }
    expect(simulation.run(2).tracker.getState().conditions.size).toBe(201)
  })

  test('a flapping member rewrites its alert about twice a minute', () => {
    const flapping = session('leaf01', 'swp51', 'spine01')
    const simulation = new Simulation().raise(down, flapping).run(11)
    for (let i = 0; i < 300; i++) simulation.clear(flapping).run(1).raise(flapping).run(1)
    expect(simulation.writes).toBeLessThan(35)
  })
})

describe('grouping', () => {
  const neighbors = ['spine01', 'spine02', 'server01']
  const lostLinks = neighbors.map((host) => link(host, 'swp1', 'leaf01'))
  const lostSessions = neighbors.slice(0, 2).map((host) => session(host, 'swp1', 'leaf01'))
  const paths = ['spine01', 'spine02'].map((host) => missingRoute(host, 'leaf01'))
  const silent = condition('node', 'leaf01')

  test('a dead switch is one alert, from its first link to the end of its boot', () => {
    const simulation = new Simulation()
      .raise(...lostLinks)
      .run(2)
      .raise(...lostSessions, paths[0])
      .run(12)
    expect(simulation.events).toMatchObject([
      {
        hostname: 'leaf01',
        alert: { summary: 'leaf01 appears to be down: 3 neighbors lost it' },
      },
    ])
    simulation
      .raise(...paths)
      .run(80)
      .raise(silent)
      .run(3600)
    expect(simulation.alerts).toMatchObject([{ summary: 'leaf01 appears to be down: 3 neighbors lost it' }])
    const booting = [session('leaf01', 'swp51', 'spine01'), condition('local', 'leaf01', { name: 'ntp' })]
    simulation
      .clear(silent, ...lostLinks)
      .run(2)
      .raise(...booting)
      .run(40)
      .clear()
      .run(11)
    expect(simulation.outline).toEqual(['firing 1', 'resolved 1'])
  })

  test('both ends, an event and a check count as one link', () => {
    const event = {
      ...link('leaf01', 'swp51', 'spine01'),
      key: 'Link leaf01 swp51',
      source: 'event',
      message: 'down',
    }
    const simulation = new Simulation().raise(
      event,
      link('leaf01', 'swp51', 'spine01'),
      link('spine01', 'swp1', 'leaf01'),
    )
    expect(simulation.run(11).alerts).toMatchObject([
      {
        summary: 'leaf01 swp51 to spine01 swp1 is down',
      },
    ])
  })

  test('the summary names the node that drops, rather than one whose probes are lost', () => {
    const simulation = new Simulation().raise(
      lostPath('probe', 'exit01', 'exit01', 'leaf03'),
      lostPath('drop', 'spine01', 'exit01', 'leaf03'),
    )
    expect(simulation.run(11).alerts).toMatchObject([
      { hostname: 'spine01', summary: 'path spine01 failed; affects leaf03' },
    ])
  })

  test('the nodes that claim one address are one alert', () => {
    const claims = ['leaf03', 'spine01'].map((host) =>
      condition('session', host, {
        name: 'addresses',
        interface: 'lo',
        diagnosis: { kind: 'duplicate', signatures: ['10.0.0.5'] },
      }),
    )
    expect(new Simulation().raise(...claims).run(11).outline).toEqual(['firing 1'])
  })

  test('a change on a neighbor is the cause of a failed link, but not of a dead switch', () => {
    const cause = { hostname: 'spine01', text: 'link swp1: state: up -> down', time: START }
    const simulation = new Simulation().raise(lostLinks[0])
    simulation.context = { findCause: () => cause }
    expect(simulation.run(3).alerts[0].cause).toEqual(cause)
    expect(simulation.raise(...lostLinks).run(10).alerts[0]).not.toHaveProperty('cause')
  })

  test('a peer without an agent is never the center', () => {
    const simulation = new Simulation().raise(
      session('exit01', 'swp1', 'isp'),
      session('exit02', 'swp1', 'isp'),
    )
    expect(simulation.run(11).alerts).toMatchObject([{ hostname: 'exit01' }])
  })

  test('simultaneous faults in two places are two alerts, although a path connects them', () => {
    const across = missingRoute('leaf01', 'leaf11')
    const simulation = new Simulation().raise(
      link('leaf01', 'swp51', 'spine01'),
      link('spine01', 'swp11', 'leaf11'),
      across,
    )
    expect(simulation.run(11).outline).toEqual(['firing 1', 'firing 2'])
  })

  test('a path that fails first merges with its cause', () => {
    const simulation = new Simulation().raise(paths[0]).run(3).raise(lostLinks[0]).run(60)
    expect(simulation.outline).toHaveLength(1)
    expect(simulation.alerts).toMatchObject([{ summary: 'spine01 swp1 to leaf01 swp51 is down' }])
  })

  test.each([
    ['another link of the node', link('leaf01', 'swp52', 'spine02'), 60],
    ['a parallel cable', link('leaf01', 'swp53', 'spine01'), 60],
    ['a path elsewhere', condition('path', 'leaf11'), 60],
    ['another link of the node, at once', link('leaf01', 'swp52', 'spine02'), 1],
    ['a path elsewhere, at once', condition('path', 'leaf11'), 1],
    ['the node itself, much later', silent, 600],
    ['its disk, at once', disk('leaf01'), 12],
  ])('an open alert does not hide a fault of %s', (_, second, seconds) => {
    const simulation = new Simulation()
    simulation.context = {
      graph: new NetworkGraph({ ...NO_WIRING, links: [['leaf01', 'swp52', 'spine02', 'swp1']] }),
    }
    simulation
      .raise(link('leaf01', 'swp51', 'spine01'))
      .run(seconds)
      .raise(second)
      .run(11)
    expect(simulation.outline).toEqual(['firing 1', 'firing 2'])
  })

  test('a session that notices the dead cable after its hold time joins the alert', () => {
    const simulation = new Simulation().raise(link('leaf01', 'swp51', 'spine01')).run(180)
    expect(simulation.raise(session('spine01', 'swp1', 'leaf01')).run(60).outline).toEqual(['firing 1'])
  })

  test('a condition that outlives the notified fault gets its own alert', () => {
    const first = link('leaf01', 'swp51', 'spine01')
    const simulation = new Simulation()
      .raise(first)
      .run(20)
      .raise(session('leaf01', 'swp51', 'spine01'))
      .run(60)
    expect(simulation.clear(first).run(135).outline).toEqual(['firing 1', 'resolved 1', 'firing 2'])
  })

  test('a probe that stays unanswered after the repair pages by itself', () => {
    const drop = lostPath('drop', 'spine01', 'exit01', 'leaf03')
    const probe = lostPath('probe', 'exit01', 'exit01', 'leaf03')
    probe.diagnosis.isUnanswered = true
    expect(new Simulation().raise(drop, probe).run(60).clear(drop).run(20).outline).toEqual([
      'firing 1',
      'resolved 1',
      'firing 2',
    ])
  })

  test.each([
    [
      'a fault of a VNI, which is polled',
      condition('session', 'leaf03', { diagnosis: { kind: 'overlay' } }),
      1,
    ],
    ['a missing route, which is seen at once', missingRoute('leaf03', 'leaf01'), 2],
  ])('only what shows late is the cause of probes that have paged: %s', (_, later, count) => {
    const simulation = new Simulation().raise(lostPath('probe', 'exit01', 'exit01', 'leaf03')).run(6)
    expect(simulation.raise(later).run(30).outline).toHaveLength(count)
  })

  test.each([
    ['to another peer on the LAN', session('rs', 'eth1', 'm1'), session('rs', 'eth1', 'm2')],
    ['on a parallel cable', session('leaf01', 'swp51', 'spine01'), session('leaf01', 'swp53', 'spine01')],
  ])('a failed session does not hide one %s', (_, first, second) => {
    expect(new Simulation().raise(first).run(15).raise(second).run(15).outline).toEqual([
      'firing 1',
      'firing 2',
    ])
  })

  test('a management outage is one alert', () => {
    const nodes = Array.from({ length: 1000 }, (_, i) => condition('node', `leaf${i}`))
    expect(new Simulation().raise(...nodes).run(11).alerts).toMatchObject([
      { summary: 'leaf0, leaf1, leaf2 and 997 other nodes are not responding', omitted: 900 },
    ])
  })

  test('one rule on several nodes is one alert for each set of receivers', async () => {
    const simulation = new Simulation().raise(disk('leaf01'), disk('leaf02'), disk('server01'))
    simulation.settings = await withFilters('rule: {hostname: leaf.*}, output: [chat]', 'output: [pager]')
    expect(simulation.run(11).events.map(({ alert }) => alert.conditionCount)).toEqual([2, 1])
  })

  testAtScale('the numbers of alerts and conditions are bounded, and the excess is counted', () => {
    const links = Array.from({ length: MAX_CONDITIONS + 7 }, (_, i) => link(`leaf${i}`, 'swp1'))
    const simulation = new Simulation().raise(...links).run(11)
    expect(simulation.alerts.length).toBeLessThanOrEqual(501)
    expect(simulation.tracker.untrackedCount).toBe(7)
  })
})

describe('a page', () => {
  const start = (context) =>
    Object.assign(new Simulation(), { context }).raise(link('leaf01', 'swp51', 'spine01'))
  const behind = () => Object.assign(new Watermarks(), { checks: START })

  test('waits for the checks to pass its onset, and says so', () => {
    const watermarks = behind()
    const simulation = start({ watermarks }).run(10)
    expect(formatWaits(toWaitsJson(simulation.alerts[0]))).toBe(
      '3.0 s for the fault to last, still for the checks to evaluate it',
    )
    watermarks.advance(simulation.now)
    expect(simulation.run(1).events).toHaveLength(1)
    expect(toWaitsJson(simulation.alerts[0]).at(-1)).toEqual({ reason: 'checks', seconds: 7 })
  })

  test('goes out at the deadline', () => {
    const simulation = start({ watermarks: behind() })
    expect([simulation.run(75).events.length, simulation.run(1).events.length]).toEqual([0, 1])
  })
})

describe('a fault that keeps returning', () => {
  const MINUTE = 60
  const down = link('leaf01', 'swp51', 'spine01')
  const repeat = (simulation, count, downSeconds, upSeconds) => {
    for (let i = 0; i < count; i++) simulation.raise(down).run(downSeconds).clear().run(upSeconds)
    return simulation
  }
  /** Its third alert is open, and the link is up. */
  const startFlapping = () => repeat(new Simulation(), 3, 10, 20)
  const listPages = ({ events }) => events.filter(({ recovers }) => !recovers).map(({ alert }) => alert)
  const listUpdates = (simulation) => listPages(simulation).flatMap(({ update }) => update ?? [])

  test('pages three times, and resolves after ten stable minutes', () => {
    const simulation = repeat(startFlapping(), 4, 10, 9 * MINUTE)
    expect(simulation.outline.slice(4)).toEqual(['firing 3'])
    expect(simulation.alerts.at(-1)).toMatchObject({ state: 'firing', unsent: [{ code: 'flapping' }] })
    expect(simulation.run(MINUTE).alerts.at(-1).state).toBe('firing')
    expect(simulation.run(1).alerts.at(-1).state).toBe('resolved')
  })

  test('pages for an outage of nine minutes in every hour, each time as a first failure', () => {
    const simulation = repeat(startFlapping().run(51 * MINUTE), 3, 9 * MINUTE, 51 * MINUTE)
    const pages = listPages(simulation).slice(3)
    expect(pages.map(({ id, summary }) => `${id} ${summary}`)).toEqual(
      ['4', '5', '6'].map((id) => `${id} leaf01 swp51 to spine01 swp1 is down`),
    )
  })

  test.each([false, true])('pages for each return of ten minutes; acknowledged: %s', (isAcknowledged) => {
    const simulation = startFlapping()
    simulation.context = { isAcknowledged: () => isAcknowledged }
    repeat(simulation, 3, 25 * MINUTE, MINUTE)
    expect(listUpdates(simulation)).toEqual(Array(3).fill('has now lasted for 10m:0s'))
  })

  test('stays open, and pages no more, while it is down for nine minutes in ten', () => {
    const simulation = repeat(startFlapping(), 16, 9 * MINUTE, MINUTE)
    expect([listPages(simulation).length, simulation.alerts.at(-1).state]).toEqual([3, 'firing'])
  })

  test('pages for a lasting return once its silence has ended', async () => {
    const simulation = startFlapping()
    simulation.settings = await withSilence('hostname: leaf01', 20 * MINUTE)
    expect(listUpdates(simulation.raise(down).run(15 * MINUTE))).toEqual([])
    expect(listUpdates(simulation.run(15 * MINUTE))).toHaveLength(1)
  })

  test('resolves if release 0.5.0 would have held it for days', () => {
    const simulation = startFlapping().run(5)
    const state = simulation.tracker.getState()
    const held = { longestPauseMs: 86_400_000, lastingMs: 6_000_000, holdMs: 172_800_000, returns: 9 }
    const alert = state.alerts.get('3')
    state.alerts.set('3', { ...alert, recurrence: { ...alert.recurrence, ...held } })
    simulation.now += 3_600_000
    simulation.tracker = new AlertTracker(state, simulation.now)
    expect(simulation.run(1).outline.at(-1)).toBe('resolved 3')
    expect(simulation.raise(down).run(5).alerts.at(-1).recurrence.returns).toBe(0)
  })
})

describe('the reasons in a row', () => {
  const down = link('leaf01', 'swp51', 'spine01')
  const both = (code, name) => ['chat', 'pager'].map((channel) => ({ code, channel, ...(name && { name }) }))
  const planned = { findSuspect: () => ({ hostname: 'leaf07', isProven: true }) }

  test.each([
    ['none', parseSettings(), down, undefined],
    ['a silence', withSilence('hostname: spine01'), down, [{ code: 'silenced', name: 's' }]],
    [
      'planned work',
      withSilence('hostname: leaf07'),
      down,
      [{ code: 'planned-work', name: 'leaf07' }],
      planned,
    ],
    ['an acknowledgment', parseSettings(), down, [{ code: 'acknowledged' }], { isAcknowledged: () => true }],
    ['an event', parseSettings(), { ...down, isSentAsEvent: true }, [{ code: 'sent-as-event' }]],
    ['no channel', { ...DEFAULT_SETTINGS, integrations: [] }, down, [{ code: 'no-channel' }]],
    ['a filter that drops', withFilters('output: [None]'), down, both('dropped', 'f0')],
    ['no filter', withFilters('rule: {hostname: exit01}, output: [chat]'), down, both('no-filter')],
    [
      'an earlier filter',
      withFilters('output: [chat]', 'output: [pager]'),
      down,
      [{ code: 'other-output', channel: 'pager', name: 'f0' }],
    ],
    [
      'a low severity',
      parseSettings(),
      disk('leaf01', { severity: 'WARNING' }),
      [{ code: 'below-severity', channel: 'pager', name: 'ERROR' }],
    ],
    [
      'the channels of a rule',
      parseSettings(),
      disk('leaf01', { channels: ['chat'] }),
      [{ code: 'other-channels', channel: 'pager', name: 'disk' }],
    ],
  ])('name %s, and are written once', async (_, settings, fault, unsent, context = {}) => {
    const simulation = Object.assign(new Simulation(), { settings: await settings, context })
    const { writes } = simulation.raise(fault).run(20)
    expect(simulation.run(60).writes).toBe(writes)
    expect(simulation.clear().run(11).alerts[0].state).toBe('resolved')
    expect(simulation.alerts[0].unsent).toEqual(unsent)
  })

  test('go once they no longer apply', async () => {
    const simulation = new Simulation().raise(down)
    simulation.settings = await withSilence('hostname: leaf01', 30)
    expect(simulation.run(40).alerts[0]).not.toHaveProperty('unsent')
  })
})

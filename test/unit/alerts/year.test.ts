import { expect, test } from 'vitest'
import { appendSilence } from '../../../src/notifier/config/silence-edits.ts'
import { toSilence } from '../../../src/protocol/notifier/silence.ts'
import { MAX_ACCEPTANCES } from '../../../src/settings/acceptances/schema.ts'
import { toTestTimeout } from '../../setup/background.ts'
import { readLimit } from '../../support/limits.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const DAY_MS = 86_400_000
/** What a collection may hold in the second half of the year, beyond its largest size in the first. */
const MAX_GROWTH_ENTRIES = 20
/** These keep what is no longer needed, up to a limit that has a test of its own. */
const LIMITED = [
  [/^NeighborMemory\.byHost\[\]$/, 'MAX_UNHEARD_PORTS'],
  [/^HeldTable\.terms$/, 'MAX_SPARE_TERMS'],
  [/^BridgedMacLister\.ips$/, 'MAX_CHURN_TERMS'],
  [/^(RouteRegistry\.\w+|\.networks|NextHopLister\.(listed|terms))$/, 'MAX_CHURN_ENTRIES'],
]

function findAllowance(name) {
  // The acceptance of a removed host stays, so that it can be undone. The store limits their number.
  if (name === 'ActiveAcceptances.records') return MAX_ACCEPTANCES
  const [, limit] = LIMITED.find(([pattern]) => pattern.test(name)) ?? []
  return limit ? readLimit(limit) : MAX_GROWTH_ENTRIES
}

/** Each day has a server, a port, a subnet and a host without an agent of its own. */
function createNetwork(day) {
  const network = leafSpine()
  const host = `guest${day}`
  const port = `swp${100 + day}`
  const subnet = `10.${100 + (day >> 8)}.${day & 255}`
  const near = network.link('leaf01', port)
  const far = network.node(host).link(host, 'eth1', { type: 'eth' })
  network.address('leaf01', port, `${subnet}.1/24`).address(host, 'eth1', `${subnet}.2/24`)
  network.neighbor('leaf01', port, `${subnet}.2`, far).neighbor(host, 'eth1', `${subnet}.1`, near)
  network.neighbor(
    'leaf02',
    'swp1',
    `10.1.2.${110 + (day % 100)}`,
    `02:77:00:00:0${day >> 8}:${(256 + (day & 255)).toString(16).slice(1)}`,
  )
  network.put('config', 'leaf01', { source: 'frr', section: '', line: `description day ${day}` })
  return network.cable('leaf01', port, host, 'eth1').route(host, '0.0.0.0/0', [`${subnet}.1: eth1`])
}

const FAULTS = [
  (network, day) => network.change('leaf01', `swp${100 + day}`, { state: 'down' }),
  (network, day) =>
    network.route('leaf01', '10.1.2.101/32', [], { type: 'blackhole', protocol: 'boot', metric: day }),
  (network, day) =>
    putChain(network, 'leaf02', 'forward', [`ip daddr 10.1.2.101 meta mark != ${1 + day} drop`]),
  (network) => network.drop('route', ({ row }) => row.prefix === '10.1.2.0/24' && !row.origin),
]

/** Returns the largest size of each kind of collection that can be reached from the roots. */
function measureCollections(roots) {
  const sizes = new Map()
  const names = new Map(Object.entries(roots).map(([name, root]) => [root, name]))
  for (const [value, name] of names) {
    const isCollection = value instanceof Map || value instanceof Set || Array.isArray(value)
    const size = value.size ?? value.length
    if (isCollection || ArrayBuffer.isView(value)) sizes.set(name, Math.max(size, sizes.get(name) ?? 0))
    if (ArrayBuffer.isView(value)) continue
    const owner = value.constructor === Object ? '' : value.constructor?.name
    const isNew = (child) => typeof child === 'object' && child !== null && !names.has(child)
    if (isCollection) {
      for (const children of value instanceof Map ? [value.keys(), value.values()] : [value])
        for (const child of children) if (isNew(child)) names.set(child, `${name}[]`)
      continue
    }
    for (const key of Object.getOwnPropertyNames(value)) {
      // A getter must not run.
      const child = Object.getOwnPropertyDescriptor(value, key).value
      if (isNew(child)) names.set(child, `${owner}.${key}`)
    }
  }
  return sizes
}

test(
  'every collection stays bounded during a year of alerts, outages, silences, changes and hosts that come and go',
  async () => {
    const { server, pages, change, accept } = await simulateCluster(createNetwork(0))
    const { store, engine, monitor } = server
    const sections = {}
    const settings = engine.deps.getSettings()
    const halves = [new Map(), new Map()]
    engine.deps.getSettings = () => ({
      ...settings,
      silences: (sections['notifier-silences'] ?? []).map(toSilence),
    })
    const skip = async (ms) => {
      store.now += ms
      await server.wait(1)
    }
    const outages = new Set()
    for (let day = 1; day <= 365; day++) {
      appendSilence(
        sections,
        { rule: { hostname: 'leaf01' }, until: store.now + 60_000 },
        store.now,
        store.now,
      )
      store.decommission(`guest${day - 1}`)
      await change(createNetwork(day), 4)
      for (const { id, state } of store.alertOverview.alerts) if (state === 'firing') await accept(id)
      await skip(DAY_MS / 4)
      await skip(DAY_MS / 4)
      await change(FAULTS[day % FAULTS.length](createNetwork(day), day), 6)
      for (const id of server.alertStore.saved.record.outages.keys()) outages.add(id)
      await change(createNetwork(day), 1)
      await skip(DAY_MS / 2)
      if (day % 15 !== 0) continue
      store.restartHistory()
      const baseline = [...(await store.baseline()).values()].map((text) => JSON.parse(text))
      const half = halves[day <= 182 ? 0 : 1]
      for (const [name, size] of measureCollections({ engine, monitor, sections, baseline }))
        half.set(name, Math.max(size, half.get(name) ?? 0))
    }
    expect(Math.min(pages.length, outages.size)).toBeGreaterThan(300)
    expect([...halves[1].keys()]).toEqual(
      expect.arrayContaining(['AlertTracker.pastFaults', 'PathModel.seen']),
    )
    expect(
      [...halves[1]].filter(([name, size]) => size > (halves[0].get(name) ?? 0) + findAllowance(name)),
    ).toEqual([])
  },
  toTestTimeout(1_800_000),
)

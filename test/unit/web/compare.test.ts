import { describe, expect, it } from 'vitest'
import { buildConfigDiff, type ConfigRow } from '../../../web/pages/compare/config-lines.ts'
import {
  type Difference,
  groupDifferences,
  listFieldChanges,
  sortDifferences,
} from '../../../web/pages/compare/differences.ts'

const differ = (table: string, before: object | null, after: object | null, hostname = 'leaf01') =>
  ({
    hostname,
    table,
    what: '',
    change: '',
    before,
    after,
    lastChanged: null,
    dbState: before && after ? 'Update' : after ? 'Add' : 'Del',
  }) as Difference

describe('groups', () => {
  const lostRoutes = (length: number) =>
    Array.from({ length }, () => differ('route', { protocol: 'bgp' }, null))
  const count = (rows: Difference[], canFold = true) => {
    const { sections, folds } = groupDifferences(rows, canFold)
    return [sections, folds].map((groups) => groups.map(({ title, rows }) => `${title} ${rows.length}`))
  }

  it('folds noise with counts, and never an edit, a move or a change of state', () => {
    const rows = [
      ...lostRoutes(200),
      differ('route', null, { protocol: 'boot', type: 'blackhole' }),
      differ('neighbor', null, {}),
      differ('mac', { origin: false }, null),
      differ('mac', { egressPort: 'swp1' }, { egressPort: 'swp2' }),
      differ('probe', { state: 'ok', rttMs: 1 }, { state: 'ok', rttMs: 3 }),
      differ('ntp', { ntpSync: 'yes', stratum: 3 }, { ntpSync: 'no', stratum: 16 }),
      differ('config', null, {}),
    ]
    expect(count(rows)).toEqual([
      ['Configuration 1', 'Routes 1', 'MAC addresses 1', 'NTP 1'],
      ['Dynamic routes 200', 'ARP, NDP and MAC entries learned or aged out 2', 'Counters and measurements 1'],
    ])
  })

  it('lists a few dynamic routes, and all rows of a selected table', () => {
    expect(count(lostRoutes(10))).toEqual([['Routes 10'], []])
    expect(count(lostRoutes(200), false)).toEqual([['Routes 200'], []])
  })

  it('sorts by the field in the URL, and keeps the order for any other value', () => {
    const rows = ['leaf2', 'leaf10', 'leaf1'].map((hostname) => differ('link', null, {}, hostname))
    const sort = (field: string) => sortDifferences(rows, field).map(({ hostname }) => hostname)
    expect(sort('-hostname')).toEqual(['leaf10', 'leaf2', 'leaf1'])
    expect(sort('')).toEqual(['leaf2', 'leaf10', 'leaf1'])
  })
})

it('lists changed fields, and only the changed items of a list', () => {
  const before = { mtu: 9216, same: 1, reason: null, vlans: [10, 20], order: ['a', 'b'] }
  const after = { mtu: 0, same: 1, reason: 'down', vlans: [20, 30], order: ['b', 'a'] }
  expect(listFieldChanges({ before, after })).toEqual([
    { field: 'mtu', removed: '9216', added: '0', isList: false },
    { field: 'reason', removed: '', added: 'down', isList: false },
    { field: 'vlans', removed: '10', added: '30', isList: true },
    { field: 'order', removed: 'a, b', added: 'b, a', isList: false },
  ])
})

it('shows the restart of a service as times', () => {
  expect(
    listFieldChanges({ before: { since: 1_795_446_000 }, after: { since: 1_795_446_060 } }),
  ).toMatchObject([{ removed: '2026-11-23 15:00:00 UTC', added: '2026-11-23 15:01:00 UTC' }])
})

describe('configuration', () => {
  const top = (line: string): ConfigRow => ({ section: '', line })
  const bgp = (line: string): ConfigRow => ({ section: 'router bgp 1', line })
  const neighbors = [1, 2, 3, 4, 5].map((i) => bgp(`neighbor ${i}`))
  const head = [top('hostname a'), top('router bgp 1'), ...neighbors]
  const before = [...head, bgp('old'), top('end')]
  const after = [...head, bgp('new'), top('end')]
  const changes = [differ('config', bgp('old'), null), differ('config', null, bgp('new'))]
  const SIGNS = { added: '+', removed: '-', changed: '~', context: ' ', gap: '...' }
  const print = (...args: Parameters<typeof buildConfigDiff>) =>
    buildConfigDiff(...args).map(({ kind, text }) => SIGNS[kind] + text)

  it('shows three lines of context and the enclosing section', () => {
    expect(print(changes, { before, after })).toEqual([
      ...['...', ' router bgp 1', '...', '   neighbor 3', '   neighbor 4', '   neighbor 5'],
      ...['-  old', '+  new', ' end'],
    ])
  })

  it('shows every change below its section if the whole text is missing or truncated', () => {
    const expected = [' router bgp 1', '-  old', '+  new']
    expect(print(changes)).toEqual(expected)
    expect(print(changes, { before: head, after })).toEqual(expected)
  })

  it('keeps a line that was added to a section above a removed section', () => {
    const versions = {
      before: [top('router bgp 1'), bgp('a'), top('router ospf')],
      after: [top('router bgp 1'), bgp('a'), bgp('b')],
    }
    const edits = [differ('config', top('router ospf'), null), differ('config', null, bgp('b'))]
    expect(print(edits, versions)).toEqual([' router bgp 1', '   a', '+  b', '-router ospf'])
  })

  it('marks a moved line at its new place', () => {
    const versions = { before: [top('a'), top('b')], after: [top('b'), top('a')] }
    expect(print([differ('config', top('a'), top('a'))], versions)).toEqual([' b', '~a'])
  })
})

import { describe, expect, test } from 'vitest'
import { SAMPLE_INTERVALS_MS } from '../../../src/protocol/stats/samples.ts'
import { findBusiestPort, listPorts, type PortRows } from '../../../web/pages/node/ports.ts'
import {
  buildChartData,
  findIsolatedValues,
  POLL_INTERVALS_MS,
  RANGES,
  toRangeParams,
} from '../../../web/pages/node/series.ts'
import { formatTick, toDbm, UNITS } from '../../../web/pages/node/units.ts'

describe('the default port', () => {
  const link = (name: string, fields = {}) => ({
    interface: name,
    type: name.startsWith('swp') ? 'swp' : 'eth',
    vrf: 'default',
    master: null,
    ...fields,
  })
  /** Earlier links carry more traffic. */
  function choose(links: ReturnType<typeof link>[], addresses: PortRows['addresses'] = []) {
    const counters = links.map((row, i) => ({
      interface: row.interface,
      rxBytes: 1000 - i,
      txBytes: 0,
      seconds: 15,
    }))
    return findBusiestPort(listPorts({ links, addresses, counters, servers: ['10.99.1.5', '2001:db8:1::5'] }))
  }
  const at = (name: string, address: string) => ({ interface: name, address })

  test.each<[string, ReturnType<typeof link>[], PortRows['addresses'], string | undefined]>([
    ['a switch', [link('eth1'), link('swp52'), link('swp1')], [], 'swp52'],
    ['a management VRF', [link('eth1', { vrf: 'mgmt' }), link('eth0')], [], 'eth0'],
    ["the servers' subnet", [link('eno2'), link('eth0')], [at('eno2', '10.99.1.28/24')], 'eth0'],
    ["the servers' IPv6 subnet", [link('eno2'), link('eno1')], [at('eno2', '2001:db8:1::28/64')], 'eno1'],
    [
      'other subnets',
      [link('eno2'), link('eno1')],
      [at('eno2', '10.99.1.200/25'), at('eno2', '2001:db8::1/48')],
      'eno2',
    ],
    ['eth0 in a bond', [link('eth0', { master: 'bond0' }), link('eth1', { master: 'bond0' })], [], 'eth0'],
    ['only a name to go by', [link('eth0'), link('eth1')], [], 'eth1'],
    ['in-band management', [link('eth0')], [at('eth0', '10.99.1.28/24')], 'eth0'],
    ['no data port', [link('eth0', { vrf: 'mgmt' })], [], undefined],
  ])('with %s', (_, links, addresses, expected) => expect(choose(links, addresses)).toBe(expected))

  test('is a physical port even without counters', () => {
    const links = [link('br0', { type: 'bridge' }), link('eth0'), link('swp10'), link('swp2')]
    expect(findBusiestPort(listPorts({ links, addresses: [], counters: [], servers: [] }))).toBe('swp2')
  })
})

describe('a line', () => {
  const grid = { from: 1000.5, to: 1150.5, stepSeconds: 30 }
  const build = (steps: object[], convert = (value: number) => value) => {
    const rows = steps.map((step, i) => ({ time: grid.from + 30 * i, ...step }))
    return buildChartData(grid, [{ label: 'a', rows, field: 'average', convert }]).lines[0]
  }

  test('keeps gaps apart from zeros, and has no latest value if it ends early', () => {
    expect(build([{ average: 0 }, { average: null }, { average: 6, maximum: 9 }])).toEqual({
      label: 'a',
      values: [0, null, 6, null, null],
      latest: undefined,
      average: 3,
      maximum: 9,
    })
    expect(build([])).toMatchObject({ latest: undefined, average: undefined, maximum: undefined })
  })

  test('weights rates by the time that they cover', () => {
    const steps = [{}, {}, { average: 10, coveredSeconds: 30 }, { average: 40, coveredSeconds: 15 }]
    expect(build(steps)).toMatchObject({ latest: 40, average: 20, maximum: 40 })
  })

  test('averages power before converting it, and shows no light as the lowest reading', () => {
    expect(build([{ average: 2 }, { average: 0 }], toDbm)).toMatchObject({ average: 0, values: { 1: -40 } })
  })

  test('marks the values between gaps', () => {
    expect(findIsolatedValues([0, null, 1, 2, null, 3])).toEqual([0, 5])
  })
})

test('a range ends at the selected time, in whole steps of at least two samples', () => {
  expect(toRangeParams(RANGES[2]!, Date.parse('2026-11-23T15:00:00Z'))).toEqual({
    between: '2026-11-23T09:00:00Z',
    and: '2026-11-23T15:00:00Z',
    step: '120s',
  })
  expect(SAMPLE_INTERVALS_MS).toMatchObject(POLL_INTERVALS_MS)
  for (const { seconds, stepSeconds } of RANGES) {
    expect(seconds % stepSeconds).toBe(0)
    expect(1000 * stepSeconds).toBeGreaterThanOrEqual(2 * POLL_INTERVALS_MS.interfaces)
  }
})

test('values have units, and a rare error is not rounded to 0', () => {
  expect([1 / 14_400, 12.34, 2500].map(UNITS.events.format)).toEqual(['0.000069/s', '12.3/s', '2.5 k/s'])
  expect([formatTick(UNITS.bits, 2e4), formatTick(UNITS.dBm, -2.05)]).toEqual(['20 kbit/s', '-2.05 dBm'])
})

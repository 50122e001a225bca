import { expect, it } from 'vitest'
import { parseOptics } from '../../../../src/agent/sample/optics.ts'
import { createLaneLister } from '../../../../src/protocol/stats/optics-lanes.ts'
import type { OpticsSample } from '../../../../src/protocol/stats/samples.ts'
import { measureOptics } from '../../../../src/settings/thresholds/measurements.ts'
import { compileScope } from '../../../../src/settings/thresholds/scope.ts'
import { agent, FakeReader, NOW, show } from '../../../support/query/fake-reader.ts'
import { createFakeSamples } from '../../../support/query/fake-samples.ts'

const createModule = (rx: number[], bias = rx.map(() => 7)): OpticsSample => ({
  rxPower: { values: rx, lowAlarm: 0.1, highAlarm: 3 },
  biasCurrent: { values: bias },
  temperature: { values: [40] },
})
const HALF_USED = createModule([1.5, 1.4, 1.6, 1.5, 0, 0, 0, 0], [80, 80, 80, 80, 0, 0, 0, 0])
const split = (module: OpticsSample, ...names: string[]) => new Map(names.map((name) => [name, module]))

async function showDom(data: ReadonlyMap<string, OpticsSample>): Promise<string[]> {
  const samples = createFakeSamples({ optics: { leaf01: { time: NOW, data } } })
  const request = { question: 'dom', args: { laser_rx_power: true, json: true } } as const
  const { body } = await show(request, new FakeReader([agent('leaf01')]), NOW, undefined, [], undefined, {
    samples,
  })
  return JSON.parse(body).dom.map(
    (row: Record<string, string>) => `${row.interface} ${row.channel} ${row.state}`,
  )
}

it('shows the lanes that a module does not use as unused, and a dark one with a laser as an alarm', async () => {
  expect((await showDom(split(HALF_USED, 'swp1'))).slice(3, 5)).toEqual(['swp1 4 ok', 'swp1 5 unused'])
  expect(await showDom(split(createModule([1, 0]), 'swp1'))).toEqual(['swp1 1 ok', 'swp1 2 low alarm'])
  expect(await showDom(split(createModule([0], [0]), 'swp1'))).toEqual(['swp1 1 low alarm'])
})

it('gives each port of a split module its own lanes', async () => {
  const ports = split(createModule([1, 0.002, 1.1, 0.9]), 'swp1s0', 'swp1s1', 'swp1s2', 'swp1s3')
  expect(await showDom(ports)).toEqual(['swp1s0 1 ok', 'swp1s1 2 low alarm', 'swp1s2 3 ok', 'swp1s3 4 ok'])
  const links = [...ports.keys()].map((name) => ({ interface: name, state: 'up' }))
  expect(
    measureOptics(ports, links).map(({ values }) => [values['rxPower:lower'], values['temperature:upper']]),
  ).toEqual([1, 0.002, 1.1, 0.9].map((power) => [power, 40]))
})

it.for<[string, OpticsSample, string[], number[][]]>([
  [
    'in halves',
    createModule([1, 1, 1, 1]),
    ['swp1s0', 'swp1s1'],
    [
      [0, 1],
      [2, 3],
    ],
  ],
  [
    'in halves with even numbers',
    createModule([1, 1, 1, 1]),
    ['sw1p2s0', 'sw1p2s2'],
    [
      [0, 1],
      [2, 3],
    ],
  ],
  ['with a port missing', createModule([1, 1, 1, 1]), ['swp1s0', 'swp1s3'], [[0], [3]]],
  [
    'with four of eight lanes',
    HALF_USED,
    ['swp1s0', 'swp1s1'],
    [
      [0, 1],
      [2, 3],
    ],
  ],
  ['by its driver', createModule([1]), ['swp1s0', 'swp1s1'], [[0], [0]]],
  [
    'not at all, in two PCI slots',
    createModule([1, 1]),
    ['enp1s0', 'enp1s1'],
    [
      [0, 1],
      [0, 1],
    ],
  ],
])('assigns the lanes of a module that is split %s', ([, module, names, lanes]) => {
  const listLanes = createLaneLister(split(module, ...names))
  expect(names.map((name) => listLanes(name, 'rxPower').map(({ lane }) => lane))).toEqual(lanes)
})

it('takes a register of all ones for no reading, also from an older agent', async () => {
  const text = 'port swp1\n\tModule temperature : -0.00 degrees C\n\tModule voltage : 6.5535 V\n'
  expect(parseOptics(text).size).toBe(0)
  expect(await showDom(split({ ...createModule([1]), voltage: { values: [6.5535] } }, 'swp1'))).toEqual([])
  expect(await showDom(split(createModule([6.5535, 1]), 'swp1'))).toEqual(['swp1 2 ok'])
})

it('ignores case in the scope of a sensor, but not in that of an interface', () => {
  const matches = (eventId: string) =>
    compileScope({ eventId, hostname: '*', object: 'temp*' }).matchesObject({ name: 'Temp1' })
  expect(['TCA_SENSOR_TEMPERATURE_UPPER', 'TCA_TX_UTILIZATION_UPPER'].map(matches)).toEqual([true, false])
})

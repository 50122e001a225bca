import { expect, test } from 'vitest'
import { followFlows } from '../../../../src/alerts/outages/outage-builder.ts'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import { toNodeList } from '../../../../src/protocol/outages/node-list.ts'
import { AvailabilityMeter } from '../../../../src/query/flows/availability.ts'
import { listFlowItems } from '../../../../src/query/metrics/flow-metrics.ts'

const paths = [{ from: toNodeList(['web']), to: toNodeList(['db']) }]
const outage = (start, end, flows) => ({
  id: `${start}`,
  start: { time: start },
  end: end && { time: end },
  paths,
  flows,
})
const OWN = [{ names: ['f'] }]

test.each([
  ['overlapping outages', { outages: [outage(10, 30, OWN), outage(20, 35, OWN)] }, [25, 0, 0.75]],
  ['the outage of another flow', { outages: [outage(10, 30, [{ names: ['g'] }])] }, [0, 0, 1]],
  [
    'its own part of an outage',
    { outages: [outage(10, undefined, [{ names: ['f'], start: 50 }])] },
    [50, 0, 0.5],
  ],
  ['too many flows to name', { outages: [outage(10, 30, [{ names: ['*'] }])] }, [0, 20, 1]],
  ['an outage from 0.3.0', { outages: [outage(10, 30)], rule: { name: 'f' } }, [0, 20, 1]],
  ['a gap', { outages: [outage(40, 60, OWN)], gaps: [{ start: 0, end: 50 }] }, [20, 40, 2 / 3]],
  ['a gap on another node', { gaps: [{ start: 0, nodes: toNodeList(['x']) }] }, [0, 0, 1]],
  ['a new rule', { rule: { name: 'f', since: 100 } }, [0, 100, null]],
  ['an accepted loss', { outages: [outage(10, 20, OWN)], isBroken: true }, [10, 80, 0.5]],
])(
  'availability with %s',
  (_, { outages = [], gaps = [], rule = { name: 'f', since: 0 }, isBroken }, expected) => {
    const meter = new AvailabilityMeter({ outages, gaps }, { from: 0, to: 100 })
    const { downMs, unknownMs, ratio } = meter.measure(rule, new Set(['web', 'db']), isBroken)
    expect([downMs, unknownMs, ratio]).toEqual(expected)
  },
)

test('the flows of an outage stay bounded', () => {
  let spans = []
  for (let time = 0; time < 1000; time++) spans = followFlows(spans, new Set([`f${time % 2}`]), time, time)
  expect(spans.length).toBeLessThan(25)
  expect([spans[0], spans.at(-1).names]).toEqual([{ names: ['f0'], start: 0, end: 1 }, ['*']])
})

test.each([
  [[], 1e6, [true, false]],
  [[['1', { start: 0 }]], 1e6, [true, undefined]],
  [[], 0, [undefined, undefined]],
])('the metric with the gaps %j and a record until %d', (gaps, recordedUntil, expected) => {
  const state = { outages: new Map([['1', outage(1, undefined, OWN)]]), gaps: new Map(gaps), recordedUntil }
  const rules = ['f', 'g'].map((name) => ({ name, kind: 'reach', targets: [] }))
  expect(listFlowItems(rules, Baseline.of(new Map()), state, 1e6).map(({ isLost }) => isLost)).toEqual(
    expected,
  )
})

test('the metric never says that a scheduled trace is up', () => {
  const state = { outages: new Map([['1', outage(1, undefined, OWN)]]), gaps: new Map(), recordedUntil: 1e6 }
  const rules = ['f', 'g'].map((name) => ({ name, kind: 'reach', targets: [], trace: {} }))
  expect(listFlowItems(rules, Baseline.of(new Map()), state, 1e6).map(({ isLost }) => isLost)).toEqual([
    true,
    undefined,
  ])
})

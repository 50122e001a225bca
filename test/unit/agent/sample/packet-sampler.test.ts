import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MasterClock } from '../../../../src/agent/sample/master-clock.ts'
import { PacketSampler } from '../../../../src/agent/sample/packet-sampler.ts'
import { PortMeter } from '../../../../src/agent/sample/port-meter.ts'
import { type PacketSample, TICK_MS } from '../../../../src/protocol/stats/packet-counts.ts'
import { encodeSampleDocument, parseSampleDocument } from '../../../../src/protocol/stats/samples.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

const START = 1_000_000 * TICK_MS

beforeEach(() => void vi.useFakeTimers({ now: START + 1000 }))
afterEach(() => void vi.useRealTimers())

/** Starts a sampler on a node whose swp1 has sent `countPackets()` packets, and whose swp2 is idle. */
function startSampler(countPackets: () => number, masterLeadMs = 0, files: readonly string[] = []) {
  const root = createTempDir()
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  for (const file of files) write(file, '')
  const meter = new PortMeter(root)
  const readLines = meter.readLines.bind(meter)
  meter.readLines = () => {
    const packets = BigInt(Math.floor(countPackets()))
    const busy = `0 0 0 0 0 0 0 0 ${2n ** 60n + 101n * packets} ${packets} 0 0 0 0 0 0`
    write('proc/net/dev', `  swp1: ${busy}\n  swp2: ${'7 '.repeat(16)}\nvlan10: ${busy}\n`)
    return readLines()
  }
  const clock = new MasterClock()
  clock.record(Date.now(), Date.now() + masterLeadMs, Date.now())
  const samples: PacketSample[] = []
  const put = (_kind: string, data: unknown) =>
    samples.push(parseSampleDocument('packets', encodeSampleDocument('packets', data as PacketSample))!) > 0
  const sampler = new PacketSampler({ put }, clock, meter)
  sampler.turnOn()
  const advance = (ticks: number) => {
    vi.advanceTimersByTime(ticks * TICK_MS)
    return samples.at(-1)!.readings.at(-1)!
  }
  return { sampler, samples, write, advance }
}

test("reads the busy physical ports at the master's ticks", () => {
  const times: number[] = []
  const { advance } = startSampler(() => 1000 * times.push(Date.now()), 62_000)
  expect(advance(2)).toEqual({ tick: 1_000_014, errorMs: 2, ports: { swp1: [1000, 101_000, 0, 0, 0, 0, 0] } })
  expect(times).toEqual([START + 3001, START + 8001])
})

test('a quiet node sends every third reading, and none is missed', () => {
  const { samples, advance, sampler } = startSampler(() => 5)
  expect(advance(9).ports).toEqual({})
  expect(new Set(samples.flatMap(({ readings }) => readings.map(({ tick }) => tick))).size).toBe(9)
  sampler.turnOff()
  advance(9)
  expect(samples).toHaveLength(3)
})

test('has no counts across a reset, a flap or a step of the clock', () => {
  let resetAt = START
  const { advance, write } = startSampler(() => Date.now() - resetAt)
  advance(3)
  const disturbances = [
    () => (resetAt = Date.now()),
    () => write('sys/class/net/swp1/carrier_changes', '2'),
    () => vi.setSystemTime(Date.now() + 60_000),
  ]
  for (const disturb of disturbances) {
    disturb()
    expect(advance(1).ports.swp1).toBeNull()
    expect(advance(2).ports.swp1?.[0]).toBe(TICK_MS)
  }
})

test.each([
  [1, 0],
  [1000, 2000],
])('hardware counters that move every %i ms may be %i ms old', (periodMs, lagMs) => {
  const { advance } = startSampler(() => Date.now() - (Date.now() % periodMs), 0, [
    'sys/class/net/swp1/device',
  ])
  expect(advance(2).ports.swp1?.[6]).toBe(2000)
  expect(advance(7).ports.swp1?.[6]).toBe(lagMs)
})

test("the master's clock is bounded by the fastest exchange, until one contradicts it", () => {
  const clock = new MasterClock()
  clock.record(0, 2, 4)
  clock.record(10_000, 10_400, 10_500)
  expect(clock.offsetMs).toBe(0)
  expect(clock.errorMs).toBeLessThan(5)
  clock.record(20_000, 17_002, 20_004)
  expect([clock.offsetMs, clock.errorMs]).toEqual([-2997, 6])
})

test('malformed counts are not taken for an idle port', () => {
  const text = '{"readings":[7,{"tick":-1},{"tick":1,"errorMs":0,"ports":{"a":[1],"b":[1,1,1,1,1,1,"x"]}}]}'
  expect(parseSampleDocument('packets', text)?.readings).toEqual([
    { tick: 1, errorMs: 0, ports: { a: null, b: null } },
  ])
})

import fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, describe, expect, it, test } from 'vitest'
import {
  type CounterSample,
  type CounterValues,
  computeCounterIncrease,
  INTERFACE_COUNTERS,
  type InterfaceCounter,
  sumCounterIncreases,
} from '../../../src/protocol/stats/counter-increases.ts'
import { InfluxClient } from '../../../src/stats/influx/client.ts'
import { queryInterfaceUsage } from '../../../src/stats/influx/interface-usage-query.ts'
import { entryToLineProtocol } from '../../../src/stats/influx/line-protocol.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'

const counters = (values: Partial<Record<InterfaceCounter, number>>): CounterValues =>
  ({ ...Object.fromEntries(INTERFACE_COUNTERS.map((counter) => [counter, 0])), ...values }) as CounterValues

/** Returns the nonzero increases. */
const increases = (before: Partial<CounterValues>, after: Partial<CounterValues>) =>
  Object.fromEntries(
    Object.entries(computeCounterIncrease(counters(before), counters(after))).filter(([, by]) => by !== 0),
  )

describe('the increase between two samples', () => {
  it('is the difference', () => {
    expect(increases({ rx_bytes: 2 ** 40, rx_errs: 1 }, { rx_bytes: 2 ** 40 + 9, rx_errs: 1 })).toEqual({
      rx_bytes: 9,
    })
  })

  it('allows for a 32-bit counter that wrapped', () => {
    expect(increases({ rx_bytes: 2 ** 32 - 10, rx_packets: 50 }, { rx_bytes: 90, rx_packets: 60 })).toEqual({
      rx_bytes: 100,
      rx_packets: 10,
    })
  })

  it('is the new value of every counter after a restart, even of those that are now larger', () => {
    expect(
      increases(
        { rx_bytes: 9e9, tx_bytes: 5, rx_packets: 7e6 },
        { rx_bytes: 1000, tx_bytes: 40, rx_packets: 10 },
      ),
    ).toEqual({ rx_bytes: 1000, tx_bytes: 40, rx_packets: 10 })
  })

  it('treats a drop from below 2^31 as a restart', () => {
    expect(increases({ rx_bytes: 2 ** 31 - 1 }, { rx_bytes: 5 })).toEqual({ rx_bytes: 5 })
  })
})

/** A node's counter width, and its traffic and restarts between samples. */
const scenario = fc.record({
  bits: fc.constantFrom(32, 64),
  steps: fc.array(
    fc.record({
      // Stay below half the counter range: a larger step cannot be told apart from a restart.
      bytes: fc.integer({ min: 0, max: 2 ** 31 - 1 }),
      packets: fc.integer({ min: 0, max: 2 ** 22 }),
      restart: fc.boolean(),
    }),
    { minLength: 1, maxLength: 30 },
  ),
})

test('sums the true traffic across wraps and restarts', () => {
  fc.assert(
    fc.property(scenario, ({ bits, steps }) => {
      const modulus = bits === 32 ? 2 ** 32 : Number.POSITIVE_INFINITY
      let bytes = 3_000_000_000
      let packets = 10_000_000
      const samples: CounterSample[] = [
        { time: 0, counters: counters({ rx_bytes: bytes, rx_packets: packets }) },
      ]
      let expected = 0
      for (const [i, step] of steps.entries()) {
        // A restart is only detectable if the packet counter decreases.
        const restart = step.restart && packets > step.packets
        bytes = restart ? step.bytes : (bytes + step.bytes) % modulus
        packets = restart ? step.packets : packets + step.packets
        expected += step.bytes
        samples.push({ time: i + 1, counters: counters({ rx_bytes: bytes, rx_packets: packets }) })
      }
      expect(sumCounterIncreases(samples).rx_bytes).toBe(expected)
    }),
  )
})

describe('interface usage from InfluxDB', () => {
  let influx: TestInflux
  let database: InfluxStore
  beforeEach(needsInflux)
  beforeAll(async () => {
    if (!hasInflux) return
    influx = new TestInflux()
    await influx.start()
    database = new InfluxStore(influx.place)
    await database.ensureDatabase(30)
  })
  afterAll(() => influx?.remove())

  it('matches the sum of all samples, per interface', async () => {
    const start = Date.now() - 60_000
    const interfaces = {
      misread: [5_000_000, 0, 5_000_070],
      steady: [100, 200, 350],
      turned: [2 ** 32 - 100, 2 ** 32 - 50, 70],
      restarted: [5_000_000, 6_000_000, 40],
    }
    const entries = Object.entries(interfaces).flatMap(([name, values]) =>
      values.map((value, i) => ({
        id: '',
        host: 'leaf01',
        time: String(start + i * 15_000),
        lines: `${name}\t{"rx_bytes":${value},"rx_packets":${value}}`,
      })),
    )
    await database.write(entries.flatMap(entryToLineProtocol))
    // Both the exact and the downsampled query.
    for (const exact of [undefined, 0]) {
      const usages = await queryInterfaceUsage(
        new InfluxClient(influx.place),
        { from: start - 1, to: Date.now() },
        {},
        exact,
      )
      const shown = usages.map((usage) => [
        usage.interface,
        usage.totals.rx_bytes,
        usage.samples,
        usage.to - usage.from,
      ])
      expect(shown.sort()).toEqual([
        ['misread', 70, 3, 30_000],
        ['restarted', 1_000_040, 3, 30_000],
        ['steady', 250, 3, 30_000],
        ['turned', 170, 3, 30_000],
      ])
    }
    expect(
      await database.readUsage(
        { from: start - 1, to: Date.now() },
        { hostnames: ["x' OR 1=1", 'x)|(.*', 'x/ OR \\', 'leaf0.'] },
      ),
    ).toEqual([])
    const filtered = await database.readUsage(
      { from: start - 1, to: Date.now() },
      { matchesInterface: (name) => name === 'steady' },
    )
    expect(filtered.map(({ interface: name }) => name)).toEqual(['steady'])
  })

  it('rejects a range with too many samples', async () => {
    const year = { from: Date.now() - 365 * 86_400_000, to: Date.now() }
    await expect(database.readUsage(year, {})).rejects.toMatchObject({
      reason: { code: 'many-samples', facts: { samples: 8_409_600, interfaces: 4 } },
    })
  })
})

import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { SimulatedCable, type Traffic } from './simulated-cable.ts'

const RUNS = { numRuns: 40, seed: 1 }
const seed = fc.nat()
const BUSY = { rate: 300 }
const between = (min: number, max: number) => fc.double({ min, max, noNaN: true })
const startNormal = (sampling = {}) => new SimulatedCable(sampling).run(20, BUSY)

describe('a healthy cable is never lossy', () => {
  const phase = fc.record({
    rate: fc.constantFrom(0, 0.5, 20, 300, 5000, 1_000_000),
    duty: between(0.02, 1),
    bytes: fc.constantFrom(100, 1500, 9000),
  })

  test('with bursts, changes of the rate and unreported skew', () => {
    const property = fc.property(
      seed,
      fc.array(phase, { maxLength: 12 }),
      fc.nat(20),
      (seed, phases, jitterMs) => {
        const cable = startNormal({ seed, jitterMs })
        for (const traffic of phases) cable.run(30, traffic)
        expect(cable.states).not.toContain('lossy')
      },
    )
    fc.assert(property, RUNS)
  })

  test('while its traffic grows and one end reads early', () => {
    const property = fc.property(seed, fc.nat(1000), between(1.02, 2), (seed, offsetMs, growth) => {
      const cable = startNormal({ seed, offsetMs, errorMs: offsetMs })
      for (let i = 0; i < 20; i++) cable.step({ rate: 300 * growth ** i })
      expect(cable.states).not.toContain('lossy')
    })
    fc.assert(property, RUNS)
  })

  test('if a driver updates its counters periodically', () => {
    const property = fc.property(seed, fc.integer({ min: 950, max: 2000 }), (seed, updateMs) => {
      expect(new SimulatedCable({ seed, updateMs }).run(300, { rate: 5000 }).states).not.toContain('lossy')
    })
    fc.assert(property, RUNS)
  })

  test('with any offload', () => {
    const offload = fc.oneof(between(0.03, 1), between(0.98, 1), between(1, 40))
    const property = fc.property(seed, offload, fc.constantFrom(0, 4, -4), (seed, offload, overheadBytes) => {
      const cable = startNormal({ seed, overheadBytes }).run(200, { rate: 5000, offload })
      expect(cable.states).not.toContain('lossy')
    })
    fc.assert(property, RUNS)
  })

  test('if the sender counts the drops of its full queue', () => {
    expect(startNormal().run(300, { rate: 50_000, queueDrops: 0.3 }).states).not.toContain('lossy')
  })

  test('after one burst of loss, or while it flaps', () => {
    const cable = startNormal()
      .run(5, { ...BUSY, loss: 0.9 })
      .run(200, BUSY)
    for (let i = 0; i < 20; i++) cable.step({ ...BUSY, loss: 0.4 }, i % 2 === 0)
    expect(cable.states).not.toContain('lossy')
  })
})

test('a busy cable becomes normal soon after a bad first reading', () => {
  expect(new SimulatedCable().run(5, { ...BUSY, loss: 0.4 }).runUntil('normal', BUSY)).toBeLessThanOrEqual(30)
})

describe('two ends are incomparable', () => {
  test.each<[string, Partial<Traffic>, RegExp]>([
    ['coalescing', { offload: 0.2 }, /merges packets/],
    ['segmentation', { offload: 10 }, /more packets arrive/],
    ['a third device', { diverted: 0.1 }, /third device/],
  ])('with %s', (_, traffic, reason) => {
    const cable = startNormal().run(60, { ...BUSY, ...traffic })
    expect(cable.verdict).toEqual({ state: 'incomparable', reason: expect.stringMatching(reason) })
    expect(cable.states).not.toContain('lossy')
  })

  test('if they have never agreed in either direction', () => {
    const cable = new SimulatedCable().run(120, { ...BUSY, loss: 0.3, reverseLoss: 0.3 })
    expect([...cable.states]).toEqual(['learning', 'incomparable'])
  })

  test('until an offload has been absent for 15 minutes, and loss is found meanwhile', () => {
    const cable = startNormal().run(30, { ...BUSY, offload: 0.2 })
    expect(cable.run(600, BUSY).verdict.state).toBe('incomparable')
    expect(cable.run(600, BUSY).verdict.state).toBe('normal')
    cable.run(30, { ...BUSY, offload: 0.2 }).run(200, BUSY)
    expect(cable.runUntil('lossy', { ...BUSY, loss: 0.05 })).toBeLessThanOrEqual(20)
  })
})

describe('loss', () => {
  test.each([
    [1, 45],
    [5, 15],
    [20, 15],
    [100, 15],
  ])('of %i percent is found within %i s, and ends within 30 s of the repair', (percent, seconds) => {
    const property = fc.property(seed, fc.constantFrom(300, 2000, 100_000), (seed, rate) => {
      const cable = new SimulatedCable({ seed, jitterMs: 10 }).run(20, { rate })
      expect(cable.verdict.state).toBe('normal')
      const fault = { rate, loss: percent / 100 }
      expect(cable.runUntil('lossy', fault)).toBeLessThanOrEqual(seconds)
      cable.states.clear()
      expect(cable.run(60, fault).verdict).toEqual({ state: 'lossy', lossPercent: percent })
      expect([...cable.states]).toEqual(['lossy'])
      expect(cable.comparator.fromB.verdict.state).toBe('normal')
      expect(cable.runUntil('normal', { rate })).toBeLessThanOrEqual(30)
      expect(cable.run(60, { rate }).verdict.state).toBe('normal')
    })
    fc.assert(property, RUNS)
  })

  test('is not diluted by the traffic before it, if the senders stall', () => {
    const cable = startNormal().run(5, { ...BUSY, loss: 0.05 })
    expect(cable.run(10, { rate: 4, loss: 1 }).verdict).toEqual({ state: 'lossy', lossPercent: 100 })
  })

  test('that was there from the start never becomes normal', () => {
    expect([...new SimulatedCable().run(3600, { ...BUSY, loss: 0.01 }).states]).toEqual(['learning', 'lossy'])
  })

  test('in both directions is found in both', () => {
    const { comparator } = startNormal().run(20, { ...BUSY, loss: 0.05, reverseLoss: 0.05 })
    expect([comparator.fromA.verdict.state, comparator.fromB.verdict.state]).toEqual(['lossy', 'lossy'])
  })

  test('of 5 % shows through counters that are updated periodically', () => {
    const cable = new SimulatedCable({ updateMs: 1024 }).run(200, BUSY)
    expect(cable.runUntil('lossy', { ...BUSY, loss: 0.05 })).toBeLessThanOrEqual(180)
  })

  test.each([
    [1, 45],
    [0.2, 240],
  ])('of a share of %d shows in 40 packets a minute within %i s', (loss, seconds) => {
    const probes = { rate: 40 / 60, bytes: 98 }
    expect(
      startNormal()
        .run(200, probes)
        .runUntil('lossy', { ...probes, loss }),
    ).toBeLessThanOrEqual(seconds)
  })

  test('is not repaired by an idle link, a few keepalives or a flap', () => {
    const cable = startNormal().run(60, { ...BUSY, loss: 0.01 })
    cable.run(600, { rate: 0 }).run(600, { rate: 0.5 }).step(BUSY, true)
    expect(cable.verdict.state).toBe('lossy')
    expect(cable.runUntil('normal', BUSY)).toBeLessThanOrEqual(30)
  })

  test('of large frames is not repaired by small ones', () => {
    const { comparator } = startNormal()
    const send = (large: number, lost: number) => {
      const sent = 100 + large
      const arrived = 100 + large - lost
      comparator.compare(
        comparator.lastTick + 1,
        { counts: [sent, 7000 + 9000 * large, 0, 0, 0, 0, 0], errorMs: 2 },
        { counts: [0, 0, 0, arrived, 7000 + 9000 * (large - lost), 0, 0], errorMs: 2 },
      )
      return comparator.fromA.verdict.state
    }
    const repeat = (large: number, lost: number) => Array.from({ length: 6 }, () => send(large, lost)).at(-1)
    expect([repeat(20, 20), repeat(0, 0), repeat(20, 0)]).toEqual(['lossy', 'lossy', 'normal'])
  })
})

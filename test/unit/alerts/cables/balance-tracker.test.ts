import { expect, test } from 'vitest'
import { BalanceTracker } from '../../../../src/alerts/cables/balance-tracker.ts'
import { NO_WIRING, type Wiring } from '../../../../src/protocol/alerts/diagnosis.ts'
import type { PacketReading, PortCounts } from '../../../../src/protocol/stats/packet-counts.ts'
import type { CableBalance } from '../../../../src/tables/link/cable-balance.ts'

const CABLE = ['spine01', 'swp1', 'leaf01', 'swp51'] as const

/** Two agents, of which spine01 sends 1,000 packets per tick and leaf01 none. */
class Rig {
  wiring: Wiring = { ...NO_WIRING, links: [CABLE] }
  tracker = new BalanceTracker([])
  balances: CableBalance[] = []
  tick = 100
  private readonly readings = new Map<string, PacketReading[]>()
  private readonly sent = new Map<string, PacketReading[]>()

  /** @param leafEvery how many ticks pass between the samples of leaf01 */
  run(ticks: number, received: number, leafEvery = 1): this {
    for (let i = 0; i < ticks; i++) {
      this.tick++
      this.read('spine01', { swp1: [1000, 1e6, 0, 0, 0, 0, 0] }, 1)
      this.read('leaf01', received ? { swp51: [0, 0, 0, received, 1000 * received, 0, 0] } : {}, leafEvery)
      this.balances = this.tracker.step(this.wiring, this.sent, this.tick)
    }
    return this
  }

  get toLeaf(): CableBalance | undefined {
    return this.balances.find(({ receiver }) => receiver.hostname === 'leaf01')
  }

  private read(hostname: string, ports: Record<string, PortCounts>, every: number): void {
    const readings = [...(this.readings.get(hostname) ?? []), { tick: this.tick, errorMs: 2, ports }].slice(
      -4,
    )
    this.readings.set(hostname, readings)
    if (this.tick % every === 0) this.sent.set(hostname, readings)
  }
}

test('keeps a balance until its verdict changes, and takes an omitted port as idle', () => {
  const rig = new Rig().run(3, 1000)
  const normal = rig.toLeaf
  expect(normal).toEqual({
    sender: { hostname: 'spine01', port: 'swp1' },
    receiver: { hostname: 'leaf01', port: 'swp51' },
    state: 'normal',
    since: 103,
  })
  expect(rig.run(100, 1000).toLeaf).toBe(normal)
  expect(rig.run(6, 0, 3).toLeaf).toMatchObject({ state: 'lossy', lossPercent: 100 })
})

test('has no verdict on a port that is not sampled, or that has two neighbors', () => {
  expect(new Rig().run(10, 0).balances).toEqual([])
  const rig = new Rig()
  rig.wiring = { ...NO_WIRING, links: [CABLE, ['spine01', 'swp1', 'leaf02', 'swp51']] }
  expect(rig.run(10, 500).balances).toEqual([])
})

test('withdraws a verdict 90 s after the last reading of an end', () => {
  const rig = new Rig().run(3, 1000)
  expect(rig.run(18, 1000, Infinity).toLeaf?.state).toBe('normal')
  expect(rig.run(1, 1000, Infinity).balances).toEqual([])
})

test("continues from another server's verdict", () => {
  const rig = new Rig().run(3, 1000).run(9, 950)
  const lossy = rig.toLeaf
  expect(lossy).toMatchObject({ state: 'lossy', lossPercent: 5 })
  rig.tracker = new BalanceTracker(rig.balances)
  expect(rig.run(20, 950).toLeaf).toBe(lossy)
  expect(rig.run(4, 1000).toLeaf?.state).toBe('normal')
})

test('goes on after the clock was set back', () => {
  const rig = new Rig().run(5, 1000)
  rig.tick = 10
  expect(rig.run(8, 900).toLeaf?.state).toBe('lossy')
})

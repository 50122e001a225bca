import fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import { MAX_BOUNCE_PAUSE_MS } from '../../../src/protocol/alerts/resolution-wait.ts'
import { agent, FakeReader, NOW, SECOND, show, stored } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND

const swp1 = (state: string, adminState = 'up') => ({
  interface: 'swp1',
  type: 'swp',
  state,
  adminState,
  vrf: 'default',
  mtu: 9216,
})
/** Runs only the flaps test. */
async function checkFlaps(history: HistoryFixture, extraArgs = {}) {
  const args = { include: true, tests: '4', ...extraArgs } as const
  return show({ question: 'check-interfaces', args }, history.history.openAt(NOW, NOW), NOW, history.history)
}

/** A port goes down (or admin down) and up again. Steps are ordered oldest first. */
type Step = { readonly minute: number; readonly isShut: boolean }
function createHistory(begin: number, steps: readonly Step[]): HistoryFixture {
  const history = new HistoryFixture(begin)
  history.add(begin, 'leaf01', { link: swp1('up') })
  for (const { minute, isShut } of steps) {
    const at = NOW - minute * MINUTE
    history.add(at, 'leaf01', { link: swp1('down', isShut ? 'down' : 'up') })
    history.add(at + SECOND, 'leaf01', { link: swp1('up') })
  }
  return history
}
const times = (minutes: readonly number[], isShut = false) => minutes.map((minute) => ({ minute, isShut }))

it('fails for a link that is up but has been flapping, and shows the time of the last flap', async () => {
  const history = createHistory(NOW - 120 * MINUTE, times([50, 40, 30, 20, 10]))
  const { body, exit } = await checkFlaps(history, { explain: true })
  history.close()
  expect(exit).toBe(1)
  expect(body).toMatch(/^leaf01 +swp1 +link flapped 5 times in the last hour +10m:0s$/m)
})

it.each([
  ['LACP goes down on a link that stays up', { lacp: 'defaulted' }, 1],
  ['only the MTU changes', { mtu: 1500 }, 0],
])('evaluates the history in which %s', async (_, change, status) => {
  const history = new HistoryFixture(NOW - 120 * MINUTE)
  const link = { ...swp1('up'), master: 'bond0', lacp: 'up' }
  history.add(NOW - 120 * MINUTE, 'leaf01', { link })
  for (const minute of [50, 40, 30, 20, 10]) {
    history.add(NOW - minute * MINUTE, 'leaf01', { link: { ...link, ...change } })
    history.add(NOW - minute * MINUTE + SECOND, 'leaf01', { link })
  }
  const { exit } = await checkFlaps(history)
  history.close()
  expect(exit).toBe(status)
})

it.each([
  [3 * MINUTE, 0],
  [60 * MINUTE, 1],
])('evaluates three brief losses %i ms after a boot', async (uptimeMs, status) => {
  const history = createHistory(NOW - 120 * MINUTE, times([2.5, 2.25, 2]))
  const node = agent('leaf01', {}, { systemStart: NOW - uptimeMs })
  const now = new FakeReader([node], { link: [stored('leaf01', swp1('up'), NOW - 2 * MINUTE)] })
  const { exit } = await history.query(
    { question: 'check-interfaces', args: { include: true, tests: '4' } },
    now,
  )
  history.close()
  expect(exit).toBe(status)
})

it.each([
  [-SECOND, 1],
  [0, 0],
])('evaluates three brief losses whose pauses are %i ms off the limit', async (offsetMs, status) => {
  const pause = (MAX_BOUNCE_PAUSE_MS + offsetMs) / MINUTE
  const history = createHistory(NOW - 120 * MINUTE, times([1 + 2 * pause, 1 + pause, 1]))
  const { exit } = await checkFlaps(history)
  history.close()
  expect(exit).toBe(status)
})

it('is cut short if the search of the history misses its deadline', async () => {
  const history = createHistory(NOW - 120 * MINUTE, times([50]))
  history.add(NOW - MINUTE, 'leaf02', { link: swp1('up') })
  let now = 0
  const slowClock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 5 * SECOND))
  const { exit, warnings } = await checkFlaps(history).finally(() => slowClock.mockRestore())
  history.close()
  expect([exit, warnings]).toEqual([
    2,
    expect.arrayContaining([expect.objectContaining({ code: 'cut-short' })]),
  ])
})

it.each([
  ['30 minutes ago', 30, 2],
  ['2 hours ago', 120, 0],
])('with 10 minutes of history, handles a link that changed %s', async (_, ago, status) => {
  const history = new HistoryFixture(NOW - 10 * MINUTE)
  const row = JSON.stringify(swp1('up'))
  const base = new Map([['swp1', { taken: NOW, changed: NOW - ago * MINUTE, row }]])
  history.file.addChunk({
    host: 'leaf01',
    table: 'link',
    ms: NOW - 10 * MINUTE,
    bytes: encodeChunk({ base, changes: [] }),
  })
  history.add(NOW - MINUTE, 'leaf01', { link: { ...swp1('up'), interface: 'swp2' } })
  const { body, exit } = await checkFlaps(history)
  history.close()
  expect(exit).toBe(status)
  expect(/^leaf01 +flap count unknown: history starts 10m:0s ago/m.test(body)).toBe(status === 2)
})

it('is unknown for a port that changed just before the history started', async () => {
  const begin = NOW - MINUTE
  const history = new HistoryFixture(begin)
  const toEntry = (name: string, changed: number) =>
    [name, { taken: begin, changed, row: JSON.stringify({ ...swp1('up'), interface: name }) }] as const
  const base = new Map([toEntry('swp1', begin - 20 * SECOND), toEntry('swp2', NOW - 600 * MINUTE)])
  history.file.addChunk({
    host: 'leaf01',
    table: 'link',
    ms: begin,
    bytes: encodeChunk({ base, changes: [] }),
  })
  history.add(NOW - 30 * SECOND, 'leaf01', { link: swp1('down') })
  const { body, exit } = await checkFlaps(history)
  history.close()
  expect(body).toMatch(/^leaf01 +flap count unknown: history starts 1m:0s ago/m)
  expect(exit).toBe(2)
})

it('is unknown during a gap caused by a clock step', async () => {
  const history = createHistory(NOW - 120 * MINUTE, times([50]))
  history.file.metadata.addGap({
    from: NOW - 20 * MINUTE,
    until: NOW + 20 * MINUTE,
    why: 'the clock was set back',
  })
  const now = new FakeReader([agent('leaf01')], { link: [stored('leaf01', swp1('up'), NOW - MINUTE)] })
  const { body, exit } = await history.query(
    { question: 'check-interfaces', args: { include: true, tests: '4' } },
    now,
  )
  history.close()
  expect(body).toMatch(/^leaf01 +flap count unknown: the clock was set back/m)
  expect(exit).toBe(2)
})

it('fails exactly if a link went down five times in the last hour, or keeps bouncing', async () => {
  const steps = fc.uniqueArray(fc.record({ minute: fc.integer({ min: 1, max: 90 }), isShut: fc.boolean() }), {
    selector: ({ minute }) => minute,
    maxLength: 12,
  })
  await fc.assert(
    fc.asyncProperty(steps, async (sample) => {
      const history = createHistory(
        NOW - 120 * MINUTE,
        [...sample].sort((a, b) => b.minute - a.minute),
      )
      const { exit } = await checkFlaps(history)
      history.close()
      const lost = sample.filter(({ minute, isShut }) => minute < 60 && !isShut)
      const [a = 99, b = 99, c = 99] = lost.map(({ minute }) => minute).sort((x, y) => x - y)
      const isBouncing = a < 5 && b - a < 5 && c - b < 5
      expect(exit).toBe(lost.length >= 5 || isBouncing ? 1 : 0)
    }),
    { numRuns: 40 },
  )
})

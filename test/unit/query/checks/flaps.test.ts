import fc from 'fast-check'
import { expect, it } from 'vitest'
import { encodeChunk } from '../../../../src/history/storage/chunk.ts'
import { agent, FakeReader, NOW, SECOND, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND

const swp1 = (state: string, adminState = 'up') => ({
  ...{ interface: 'swp1', type: 'swp', state, adminState, vrf: 'default', mtu: 9216 },
})
/** What the test of flaps says of now. */
async function flapsIn(past: HistoryFixture, more = {}) {
  const args = { include: true, tests: '4', ...more } as const
  return show({ question: 'check-interfaces', args }, past.history.openAt(NOW, NOW), NOW, past.history)
}

/** A port goes down and up again, or is shut down and let up: the first times first. */
type Step = { readonly minute: number; readonly isShut: boolean }
function pastOf(begin: number, steps: readonly Step[]): HistoryFixture {
  const past = new HistoryFixture(begin)
  past.add(begin, 'leaf01', { link: swp1('up') })
  for (const { minute, isShut } of steps) {
    const at = NOW - minute * MINUTE
    past.add(at, 'leaf01', { link: swp1('down', isShut ? 'down' : 'up') })
    past.add(at + SECOND, 'leaf01', { link: swp1('up') })
  }
  return past
}
const times = (minutes: readonly number[], isShut = false) => minutes.map((minute) => ({ minute, isShut }))

it('a link that is up now and was lost again and again has failed, and since when', async () => {
  const past = pastOf(NOW - 120 * MINUTE, times([50, 40, 30, 20, 10]))
  const { body, exit } = await flapsIn(past, { explain: true })
  past.close()
  expect(exit).toBe(1)
  expect(body).toMatch(/^leaf01 +swp1 +its link was lost 5 times within an hour +10m:0s$/m)
})

it.each([
  ['30 minutes ago', 30, 2],
  ['2 hours ago', 120, 0],
])('of a server that keeps the past for 10 minutes, and a link that changed %s', async (_, ago, status) => {
  const past = new HistoryFixture(NOW - 10 * MINUTE)
  const row = JSON.stringify(swp1('up'))
  const base = new Map([['swp1', { taken: NOW, changed: NOW - ago * MINUTE, row }]])
  past.file.addChunk({
    ...{ host: 'leaf01', table: 'link', ms: NOW - 10 * MINUTE, bytes: encodeChunk({ base, changes: [] }) },
  })
  past.add(NOW - MINUTE, 'leaf01', { link: { ...swp1('up'), interface: 'swp2' } })
  const { body, exit } = await flapsIn(past)
  past.close()
  expect(exit).toBe(status)
  expect(/^leaf01 +how often it lost links: the past begins 10m:0s ago/m.test(body)).toBe(status === 2)
})

it('a port that changed just before the past began may have done so all the time', async () => {
  const begin = NOW - MINUTE
  const past = new HistoryFixture(begin)
  const kept = (name: string, changed: number) =>
    [name, { taken: begin, changed, row: JSON.stringify({ ...swp1('up'), interface: name }) }] as const
  const base = new Map([kept('swp1', begin - 20 * SECOND), kept('swp2', NOW - 600 * MINUTE)])
  past.file.addChunk({ host: 'leaf01', table: 'link', ms: begin, bytes: encodeChunk({ base, changes: [] }) })
  past.add(NOW - 30 * SECOND, 'leaf01', { link: swp1('down') })
  const { body, exit } = await flapsIn(past)
  past.close()
  expect(body).toMatch(/^leaf01 +how often it lost links: the past begins 1m:0s ago/m)
  expect(exit).toBe(2)
})

it('nothing has passed while the past has no times', async () => {
  const past = pastOf(NOW - 120 * MINUTE, times([50]))
  past.file.addGap({ from: NOW - 20 * MINUTE, until: NOW + 20 * MINUTE, why: 'the clock was set back' })
  const now = new FakeReader([agent('leaf01')], { link: [stored('leaf01', swp1('up'), NOW - MINUTE)] })
  const { body, exit } = await past.query(
    { question: 'check-interfaces', args: { include: true, tests: '4' } },
    now,
  )
  past.close()
  expect(body).toMatch(/^leaf01 +how often it lost links: the clock was set back/m)
  expect(exit).toBe(2)
})

it('fails where links were lost five times in the last hour, and nowhere else', async () => {
  const steps = fc.uniqueArray(fc.record({ minute: fc.integer({ min: 1, max: 90 }), isShut: fc.boolean() }), {
    selector: ({ minute }) => minute,
    maxLength: 12,
  })
  await fc.assert(
    fc.asyncProperty(steps, async (some) => {
      const past = pastOf(
        NOW - 120 * MINUTE,
        [...some].sort((a, b) => b.minute - a.minute),
      )
      const { exit } = await flapsIn(past)
      past.close()
      const lost = some.filter(({ minute, isShut }) => minute < 60 && !isShut)
      expect(exit).toBe(lost.length >= 5 ? 1 : 0)
    }),
    { numRuns: 40 },
  )
})

import { expect, it, onTestFinished, vi } from 'vitest'
import { TableOrdering } from '../../../../src/agent/collect/table-ordering.ts'
import type { Table } from '../../../../src/tables/core/table.ts'
import { routeTable } from '../../../../src/tables/l3/route.ts'
import { sampleTable } from '../../../support/agent/helpers.ts'

const link = sampleTable('link', ['ip'], ['link'])
const bgp: Table = {
  ...sampleTable('bgp', ['vtysh']),
  sources: [{ argv: ['vtysh'], triggers: [], dependsOn: { table: 'link', ms: 100 } }],
}

/** The order of these two; `news` is whether a link has changed that was not told of yet. */
function made() {
  const state = { news: false, unheard: false, read: [] as string[] }
  const group = {
    hasPendingChanges: (table: Table) => table === link && state.news,
    pollDependents: (name: string) => void state.read.push(name),
  }
  const fetch = () => {
    state.news ||= state.unheard
  }
  return { state, succession: new TableOrdering([link, bgp], () => [group], fetch) }
}
const up = [{ name: 'swp1', size: 1 }]
const down = [{ name: 'swp1', size: 0 }]

it('a session that was read before the news of its link is left out, and read again after them', () => {
  const { state, succession } = made()
  succession.recordEmitted(link, up)
  expect(succession.shouldDefer(bgp)).toBe(false)
  // The kernel has said it, and nobody has listened yet.
  state.unheard = true
  expect(succession.shouldDefer(bgp)).toBe(true)
  expect(succession.shouldDefer(link)).toBe(false)
  state.unheard = false
  state.news = false
  // What the link was told for was something else, and the session has waited all the same.
  succession.recordEmitted(link, up)
  expect(state.read).toEqual(['link'])
  expect(succession.shouldDefer(bgp)).toBe(false)
})

it('sessions are read when links have changed, and not when they are as they were', () => {
  const { state, succession } = made()
  for (const rows of [up, up, down, down]) succession.recordEmitted(link, rows)
  succession.recordEmitted(bgp, up)
  expect(state.read).toEqual(['link'])
})

it.each([
  ['until that is told', 3, 3],
  ['for a second where links have some always', Number.POSITIVE_INFINITY, 10],
])('routes wait for news of a link that the kernel has still to say, %s', async (_, toldAt, waited) => {
  let looks = 0
  const now = vi.spyOn(performance, 'now').mockImplementation(() => 100 * looks)
  onTestFinished(() => now.mockRestore())
  const group = { hasPendingChanges: () => looks > 0 && looks < toldAt, pollDependents: () => {} }
  await new TableOrdering(
    [link, routeTable],
    () => [group],
    () => void looks++,
  ).waitForDependency(routeTable)
  expect(looks).toBe(waited)
})

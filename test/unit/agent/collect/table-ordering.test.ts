import { expect, it, onTestFinished, vi } from 'vitest'
import { TableOrdering } from '../../../../src/agent/collect/table-ordering.ts'
import type { LinuxTable } from '../../../../src/tables/linux/core/linux-table.ts'
import { linuxRouteTable } from '../../../../src/tables/linux/l3/route.ts'
import { sampleTable } from '../../../support/agent/helpers.ts'

const link = sampleTable('link', ['ip'], ['link'])
const bgp: LinuxTable = {
  ...sampleTable('bgp', ['vtysh']),
  sources: [{ kind: 'exec', argv: ['vtysh'], triggers: [], dependsOn: { table: 'link', ms: 100 } }],
}

/** Orders link and bgp. `state` controls whether a link change is pending or still queued in the kernel. */
function createOrdering() {
  const state = { isPending: false, isQueued: false, polled: [] as string[] }
  const group = {
    hasPendingChanges: (table: LinuxTable) => table === link && state.isPending,
    pollDependents: (name: string) => void state.polled.push(name),
  }
  const drainNetlink = () => {
    state.isPending ||= state.isQueued
  }
  return { state, succession: new TableOrdering([link, bgp], () => [group], drainNetlink) }
}
const up = [{ name: 'swp1', size: 1 }]
const down = [{ name: 'swp1', size: 0 }]

it('discards a session snapshot that would overtake a link change, and polls it again afterwards', () => {
  const { state, succession: ordering } = createOrdering()
  ordering.recordEmitted(link, up)
  expect(ordering.shouldDefer(bgp)).toBe(false)
  // The event is still queued in the netlink socket.
  state.isQueued = true
  expect(ordering.shouldDefer(bgp)).toBe(true)
  expect(ordering.shouldDefer(link)).toBe(false)
  state.isQueued = false
  state.isPending = false
  // The link rows turn out unchanged, but the deferred session must still be polled.
  ordering.recordEmitted(link, up)
  expect(state.polled).toEqual(['link'])
  expect(ordering.shouldDefer(bgp)).toBe(false)
})

it('polls sessions only when the links have changed', () => {
  const { state, succession: ordering } = createOrdering()
  for (const rows of [up, up, down, down]) ordering.recordEmitted(link, rows)
  ordering.recordEmitted(bgp, up)
  expect(state.polled).toEqual(['link'])
})

it.each([
  ['until it is emitted', 3, 3],
  ['for at most a second', Number.POSITIVE_INFINITY, 10],
])('routes wait for a pending link change %s', async (_, emittedAt, waited) => {
  let drainCount = 0
  const now = vi.spyOn(performance, 'now').mockImplementation(() => 100 * drainCount)
  onTestFinished(() => now.mockRestore())
  const group = {
    hasPendingChanges: () => drainCount > 0 && drainCount < emittedAt,
    pollDependents: () => {},
  }
  await new TableOrdering(
    [link, linuxRouteTable],
    () => [group],
    () => void drainCount++,
  ).waitForDependency(linuxRouteTable)
  expect(drainCount).toBe(waited)
})

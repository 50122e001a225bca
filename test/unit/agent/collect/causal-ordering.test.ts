import { expect, it, onTestFinished, vi } from 'vitest'
import { CausalOrdering } from '../../../../src/agent/collect/causal-ordering.ts'
import { createLinuxConfigTables } from '../../../../src/collect/linux/config/config.ts'
import type { LinuxTableDefinition } from '../../../../src/collect/linux/core/linux-table.ts'
import { linuxRouteTable } from '../../../../src/collect/linux/l3/route.ts'
import { linuxBgpDetailsTable } from '../../../../src/collect/linux/routing/bgp.ts'
import { createRowSink, sampleTable } from '../../../support/agent/helpers.ts'

const link = sampleTable('link', ['ip'], ['link'])
const bgp: LinuxTableDefinition = {
  ...sampleTable('bgp', ['vtysh']),
  sources: [{ kind: 'exec', argv: ['vtysh'], triggers: [], dependsOn: { table: 'link', ms: 100 } }],
}

/** Orders link and bgp. `state` controls whether a link change is pending or still queued in the kernel. */
function createOrdering(tables = [link, bgp]) {
  const state = { isPending: false, isQueued: false, polled: [] as string[], emitted: [] as string[] }
  const scheduler = {
    hasPendingChanges: (table: LinuxTableDefinition) => table === link && state.isPending,
    pollDependents: (name: string) => void state.polled.push(name),
  }
  const drain = () => {
    state.isPending ||= state.isQueued
  }
  const sink = createRowSink({ onRows: ({ name }) => state.emitted.push(name) })
  const netlink = { isListening: true, drain }
  return { state, ordering: new CausalOrdering(tables, { scheduler, netlink, sink }) }
}
const up = [{ name: 'swp1', size: 1 }]
const down = [{ name: 'swp1', size: 0 }]

it('discards a session snapshot that would overtake a link change, and polls it again afterwards', () => {
  const { state, ordering } = createOrdering()
  ordering.emit(link, up)
  ordering.emit(bgp, up)
  expect(state.emitted.splice(0)).toEqual(['link', 'bgp'])
  // The event is still queued in the netlink socket.
  state.isQueued = true
  ordering.emit(bgp, down)
  expect(state.emitted).toEqual([])
  // The link is never deferred. Its rows turn out unchanged, but the deferred session must still be polled.
  ordering.emit(link, up)
  expect(state.polled).toEqual(['link'])
  state.isQueued = false
  state.isPending = false
  ordering.emit(bgp, down)
  expect(state.emitted).toEqual(['link', 'bgp'])
})

it('polls sessions only when the links have changed', () => {
  const { state, ordering } = createOrdering()
  for (const rows of [up, up, down, down]) ordering.emit(link, rows)
  ordering.emit(bgp, up)
  expect(state.polled).toEqual(['link'])
})

it('polls the BGP details after an edit of the configuration', () => {
  const config = createLinuxConfigTables()[0]!
  const { state, ordering } = createOrdering([config, linuxBgpDetailsTable])
  for (const line of ['a', 'a', 'b']) ordering.emit(config, [{ line }])
  expect(state.polled).toEqual(['config'])
})

it.each([
  ['until it is emitted', 3, 3],
  ['for at most a second', Number.POSITIVE_INFINITY, 10],
])('routes wait for a pending link change %s', async (_, emittedAt, waited) => {
  let drainCount = 0
  const now = vi.spyOn(performance, 'now').mockImplementation(() => 100 * drainCount)
  onTestFinished(() => now.mockRestore())
  const scheduler = {
    hasPendingChanges: () => drainCount > 0 && drainCount < emittedAt,
    pollDependents: () => {},
  }
  const netlink = { isListening: true, drain: () => void drainCount++ }
  const ordering = new CausalOrdering([link, linuxRouteTable], { scheduler, netlink, sink: createRowSink() })
  await ordering.waitForDependency(linuxRouteTable)
  expect(drainCount).toBe(waited)
})

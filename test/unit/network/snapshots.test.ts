import { expect, test } from 'vitest'
import { findEndpoints } from '../../../src/network/graph/endpoints.ts'
import { NetworkModel } from '../../../src/network/state/network-model.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { addressTable } from '../../../src/tables/l3/address.ts'
import { routeTable } from '../../../src/tables/l3/route.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { agent, healthy, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { leafSpine } from '../query/trace/helpers.ts'

function createModel() {
  const network = leafSpine()
  const model = new NetworkModel()
  const takeSnapshot = (at = NOW) =>
    model.takeSnapshot(network.reader(), [addressTable, linkTable], {
      agents: [...network.agents.values()],
      health: { ...healthy, markerTime: at },
      at,
    })
  const deleteRow = (table, { hostname, row }) =>
    model.apply(hostname, table.name, formatRowKey(table, row), () => undefined)
  return { network, takeSnapshot, deleteRow }
}

const hasLoopback = (snapshot, name) =>
  findEndpoints(snapshot).routers.some(({ hostname }) => hostname === name)

test('after a change of routes alone, a snapshot shares what the last one has derived', async () => {
  const { network, takeSnapshot, deleteRow } = createModel()
  const before = await takeSnapshot()
  deleteRow(routeTable, network.rows('route')[0])
  const after = await takeSnapshot(NOW + SECOND)
  expect(after.identifyState('small')).toBe(before.identifyState('small'))
  expect(after.at).toBe(NOW + SECOND)
})

test('a change of a small table is seen', async () => {
  const { network, takeSnapshot, deleteRow } = createModel()
  expect(hasLoopback(await takeSnapshot(), 'leaf01')).toBe(true)
  for (const stored of network.rows('address'))
    if (stored.hostname === 'leaf01') deleteRow(addressTable, stored)
  expect(hasLoopback(await takeSnapshot(), 'leaf01')).toBe(false)
})

test('the rows of an agent go stale although nothing changes but the time', async () => {
  const { network, takeSnapshot } = createModel()
  network.agents.set('leaf01', agent('leaf01', { seen: NOW - 80 * SECOND }))
  expect((await takeSnapshot()).rows(linkTable, 'leaf01')).toBeDefined()
  const later = await takeSnapshot(NOW + 20 * SECOND)
  expect(later.rows(linkTable, 'leaf01')).toBeUndefined()
  expect(later.rows(linkTable, 'leaf02')).toBeDefined()
})

test('a table that an agent can no longer read is unknown at once', async () => {
  const { network, takeSnapshot } = createModel()
  expect((await takeSnapshot()).rows(linkTable, 'leaf01')).toBeDefined()
  network.silent('leaf01', { link: { since: NOW, why: 'broken' } })
  expect((await takeSnapshot()).rows(linkTable, 'leaf01')).toBeUndefined()
})

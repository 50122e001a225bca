import { expect, it } from 'vitest'
import { createNodeTables } from '../../../../src/watch/nodes/node-tables.ts'

function createTables() {
  const tables = createNodeTables({
    isBridge: false,
    access: { hasTableNames: () => false },
    listCables: () => [],
    createFilter: () => (_, rows) => rows,
  })
  return new Map(tables.map((table) => [table.name, table]))
}

/** test/system/agent/missing-programs.test.ts has the scripts with a subject. */
it('starts few scripts on a node that has none of their subjects', () => {
  const sources = [...createTables().values()].flatMap((table) => table.sources)
  const started = sources.filter((one) => one.scriptName && !one.subject && one.isNeeded?.() !== false)
  expect([...new Set(started.map(({ scriptName }) => scriptName))].sort()).toEqual(['keepalived', 'nexthops'])
})

it("does not report one node's failed gateway on another", () => {
  const first = createTables()
  const second = createTables()
  first
    .get('route')
    .parse([JSON.stringify([{ dst: 'default', gateway: '10.0.0.1', dev: 'eth1' }]), '[]', '[]'])
  first.get('neighbor').parse([JSON.stringify([{ dst: '10.0.0.1', dev: 'eth1', state: ['FAILED'] }]), '[]'])
  expect(first.get('neighbor-state').parse(['[]'])).toMatchObject([
    { ipAddress: '10.0.0.1', state: 'failed' },
  ])
  expect(second.get('neighbor-state').parse(['[]'])).toEqual([])
})

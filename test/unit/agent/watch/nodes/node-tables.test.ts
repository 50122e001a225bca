import { expect, it, onTestFinished, vi } from 'vitest'
import * as exec from '../../../../../src/agent/sources/exec.ts'
import { createNodeTables } from '../../../../../src/agent/watch/nodes/node-tables.ts'

function createTables(kinds: readonly string[] = [], hasNftables = false) {
  const links = kinds.map((kind, index) => ({ index, kind, name: `link${index}` }))
  const tables = createNodeTables({
    isBridge: false,
    namespace: { listLinks: () => links, hasNftables: () => hasNftables },
    access: { enter: () => false, hasTableNames: () => false },
    listCables: () => [],
    createFilter: () => (_, rows) => rows,
  })
  return new Map(tables.map((table) => [table.name, table]))
}

function listStartedScripts(kinds: readonly string[]): string[] {
  const sources = [...createTables(kinds).values()].flatMap((table) => table.sources)
  const started = sources.filter((one) => one.scriptName && one.isNeeded?.() !== false)
  return [...new Set(started.map(({ scriptName }) => scriptName))].sort()
}

it('starts a script only on a node that has its subject', () => {
  const always = ['keepalived', 'nexthops', 'tc filters']
  expect(listStartedScripts(['veth'])).toEqual(always)
  expect(listStartedScripts(['vxlan'])).toEqual(
    [...always, 'flood lists', 'router MACs', 'vlan tunnels'].sort(),
  )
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

it("does not show a node's firewall as empty because this machine lacks nft", () => {
  const environment = vi.spyOn(exec, 'commandEnvironment').mockReturnValue({ PATH: '/nowhere' })
  onTestFinished(() => environment.mockRestore())
  const parse = (hasRules: boolean) => createTables([], hasRules).get('ruleset').parse(['', '', '', ''])
  expect(parse(false)).toEqual([])
  expect(() => parse(true)).toThrow('lacks nft')
})

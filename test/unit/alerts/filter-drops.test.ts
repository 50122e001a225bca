import { describe, expect, test } from 'vitest'
import { FilterDrops } from '../../../src/alerts/filter-drops.ts'
import { NetworkGraph } from '../../../src/alerts/network-graph.ts'
import { NO_WIRING } from '../../../src/protocol/alerts/diagnosis.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { DATABASE, WEB, watchFlows } from '../../support/query/flows.ts'
import { leafSpine } from '../query/trace/helpers.ts'

describe('a rule that drops what an allowlist leaves to it', () => {
  const ADDRESSES = { server01: WEB, leaf01: '10.0.0.11', spine01: '10.0.0.21' }

  function block(...nodes: string[]) {
    const allowed = Object.entries(ADDRESSES).flatMap(([node, ip]) => (nodes.includes(node) ? [] : ip))
    return putChain(leafSpine(), 'leaf02', 'forward', [
      `ip saddr { ${allowed.join(', ')} } accept`,
      `ip daddr ${DATABASE} drop`,
    ])
  }
  const FIRST = ['leaf01']
  const MORE = [...FIRST, 'server01']

  async function start() {
    const pipeline = await watchFlows(await leafSpine().learn())
    return pipeline.report(block(...FIRST)).run(40)
  }
  const listUpdates = ({ events }) =>
    events.filter(({ recovers }) => !recovers).map(({ alert }) => alert.update ?? 'first')
  const UPDATES = ['first', expect.stringMatching(/^now also drops traffic between .*server01/)]

  test.each([false, true])('pages for one further host; acknowledged: %s', async (isAcknowledged) => {
    const pipeline = await start()
    if (isAcknowledged) pipeline.acknowledged.add('1')
    await pipeline.failOver().run(5)
    await pipeline.report(block(...MORE)).run(6)
    expect(listUpdates(pipeline)).toEqual(UPDATES)
  })

  test('pages for a further host after it was accepted', async () => {
    const pipeline = await start()
    pipeline.accepted.add('1')
    await pipeline.run(5)
    expect((await pipeline.report(block(...MORE)).run(6)).pages).toHaveLength(2)
  })

  test('does not page for a loss of a moment, and only once for a host that comes and goes', async () => {
    const pipeline = await start()
    await pipeline.report(block(...MORE)).run(2)
    expect(listUpdates(await pipeline.report(block(...FIRST)).run(40))).toEqual(['first'])
    for (const nodes of [MORE, FIRST, MORE]) await pipeline.report(block(...nodes)).run(40)
    expect(listUpdates(pipeline)).toEqual(UPDATES)
  })

  test('pages after a silence for what it has taken meanwhile', async () => {
    const pipeline = await start()
    pipeline.silenced.add('leaf02')
    expect(listUpdates(await pipeline.report(block(...MORE)).run(40))).toEqual(['first'])
    pipeline.silenced.clear()
    expect(listUpdates(await pipeline.run(40))).toEqual(UPDATES)
  })
})

describe('the pairs of a filter', () => {
  const graph = new NetworkGraph(NO_WIRING)
  const hosts = (count: number) => Array.from({ length: count }, (_, i) => `host${i}`)
  const toMembers = ({ hasPorts = false, ...loss }) => [
    {
      isOriginal: true,
      condition: {
        hostname: 'firewall',
        examplePath: { protocol: 'tcp' },
        diagnosis: { kind: 'drop', isFilter: true, hasPorts, loss },
      },
    },
  ]
  /** Both directions are lost, so that every host is at both ends. */
  const isolate = (count: number, ...victims: string[]) => ({ from: hosts(count), to: hosts(count), victims })

  test.each([
    ['a second victim among all hosts', isolate(9, 'host1'), isolate(9, 'host1', 'host2'), true],
    ['a second victim among very many', isolate(900, 'host1'), isolate(900, 'host1', 'host2'), true],
    ['one victim fewer', isolate(9, 'host1', 'host2'), isolate(9, 'host1'), false],
    ['the other direction', { from: ['a'], to: ['b'] }, { from: ['b'], to: ['a'] }, false],
    ['pings after one port', { from: ['a'], to: ['b'], hasPorts: true }, { from: ['a'], to: ['b'] }, true],
    [
      'a further client of one port',
      { from: ['a', 'b', 'c'], to: ['db'], hasPorts: true },
      { from: ['a', 'b', 'c', 'd'], to: ['db'], hasPorts: true },
      true,
    ],
  ])('with %s', (_, before, after, isDue) => {
    const paged = new FilterDrops({}, toMembers(before), graph).toRowFields(true, 0)
    const noticed = new FilterDrops(paged, toMembers(after), graph).toRowFields(false, 0)
    expect(new FilterDrops(noticed, toMembers(after), graph).findUpdate(60_000) !== undefined).toBe(isDue)
  })
})

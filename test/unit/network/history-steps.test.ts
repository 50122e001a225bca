import { expect, onTestFinished, test } from 'vitest'
import { evaluateCheck } from '../../../src/checks/engine/evaluate.ts'
import { reachabilityCheck } from '../../../src/checks/reachability.ts'
import { forEachTransition } from '../../../src/history/read/change-scan.ts'
import { type ParsedChange, parseTransition } from '../../../src/history/read/parsed-change.ts'
import { selectReachabilityRows } from '../../../src/network/expectations/load-rows.ts'
import { NetworkModel } from '../../../src/network/state/network-model.ts'
import type { NetworkState } from '../../../src/network/state/network-state.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { tables } from '../../../src/tables/index.ts'
import { routeTable } from '../../../src/tables/l3/route.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const START = NOW - HOUR

test('a model of a past time steps through the history, and agrees with one loaded at each step', async () => {
  const fixture = new HistoryFixture(START - HOUR)
  onTestFinished(() => fixture.close())
  const network = await leafSpine().learn()
  for (const { name } of tables)
    for (const { hostname, row } of network.rows(name)) fixture.add(START - SECOND, hostname, { [name]: row })
  const findRow = (table: string, host: string, field: string, value: string) =>
    network.rows(table).find(({ hostname, row }) => hostname === host && row[field] === value)!.row
  const route = findRow('route', 'leaf01', 'prefix', '10.1.2.0/24')
  const port = findRow('link', 'leaf02', 'interface', 'swp1')
  const steps = [
    ['leaf01', { route: formatRowKey(routeTable, route) }],
    ['leaf01', { route }],
    ['leaf02', { link: { ...port, state: 'down' } }],
    ['leaf02', { link: port }],
  ] as const
  for (const [i, [hostname, rows]] of steps.entries()) fixture.add(START + (i + 1) * SECOND, hostname, rows)

  const load = async (at: number) => {
    const model = new NetworkModel()
    const store = fixture.history.openAt(at, NOW)
    const present = network.reader()
    const context = { agents: await present.agents(), health: await present.health(), at: NOW }
    const small = await model.takeSnapshot(store, reachabilityCheck.reads, context)
    const selector = { ...model.createSelector(store), readBaseline: async () => network.baseline }
    return selectReachabilityRows(small, selector)
  }
  const listFailures = (snapshot: NetworkState) =>
    evaluateCheck(
      reachabilityCheck,
      snapshot,
      snapshot.hostnames,
      () => true,
      () => undefined,
    ).failed.map(({ hostname, reason }) => `${hostname}: ${reason}`)
  let snapshot = await load(START)
  const failing = [listFailures(snapshot).length > 0]
  for (const [i, [hostname]] of steps.entries()) {
    const changes = [] as ParsedChange[]
    const to = START + (i + 1) * SECOND
    forEachTransition(fixture.file, hostname, ['route', 'link'], { from: to - 1, to }, (transition) => {
      changes.push(parseTransition(transition)!)
    })
    const before = listFailures(snapshot)
    snapshot = snapshot.apply(changes)
    expect(listFailures(snapshot)).toEqual(listFailures(await load(to)))
    expect(listFailures(snapshot.revert(changes))).toEqual(before)
    failing.push(listFailures(snapshot).length > 0)
  }
  expect(failing).toEqual([false, true, false, true, false])
})

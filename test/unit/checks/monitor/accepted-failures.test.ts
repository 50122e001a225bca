import { expect, test } from 'vitest'
import { bgpCheck } from '../../../../src/checks/bgp.ts'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { executeBaselineEdit } from '../../../../src/query/checks/baseline-handler.ts'
import { LocalHistory } from '../../../../src/query/core/time-range.ts'
import { tables } from '../../../../src/tables/index.ts'
import { buildAlertAcceptance } from '../../../support/acceptances.ts'
import { AlertPipeline } from '../../../support/notifier/alert-pipeline.ts'
import { FakeFabric } from '../../../support/notifier/fake-fabric.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

const { baseline } = await new FakeFabric([]).toNetwork().learn()
const UPLINK = 'cut leaf01 spine01'

class Operator extends AlertPipeline {
  static start() {
    return new Operator(Object.assign(new FakeFabric([]).toNetwork(), { baseline })).run(1)
  }

  get sources() {
    const none = async () => []
    const members = [...this.tracker.getState().conditions.values()].filter(({ clearedAt }) => !clearedAt)
    return {
      store: this.network.reader(),
      history: new LocalHistory('/nowhere', 'ts01'),
      acceptances: async () => [...this.accepted].map((id) => buildAlertAcceptance(id)),
      ...{ intent: none, customChecks: none, blueprint: async () => undefined },
      alertMembers: async (selection) =>
        members.filter(({ isAccepted }) => isAccepted || selection === 'all'),
    }
  }

  get open() {
    return this.alerts.filter(({ state }) => state !== 'resolved')
  }

  keep(...texts) {
    const faults = texts.map((text) => text.split(' ')).map(([kind, node, other]) => ({ kind, node, other }))
    const dead = faults.flatMap(({ kind, node }) => (kind === 'dead' ? node : []))
    return this.report(new FakeFabric(faults).toNetwork(), dead).run(40)
  }

  /** Takes the steps of `netq accept alert`, and returns the accepted losses. */
  async accept(alert = this.open[0].id) {
    this.accepted.add(alert)
    await this.run(1)
    const reply = JSON.parse((await executeBaselineEdit({ args: { alert } }, this.sources, NOW)).body)
    this.network.save(reply.edit)
    await this.failOver().run(120)
    return reply.accepted
  }

  check(name, args = {}) {
    const { sources } = this
    return show({ question: `check-${name}`, args }, sources.store, NOW, undefined, [], undefined, sources)
  }

  async listFailures() {
    const names = ['agents', 'coverage', 'interfaces', 'bgp', 'reachability']
    const results = await Promise.all(names.map((name) => this.check(name, { json: true })))
    return results.flatMap(({ body }) => JSON.parse(body).failedNodes)
  }
}

test.each([
  UPLINK,
  'session spine02 leaf01',
  'dead leaf03',
  'dead spine01',
  'withdraw leaf03',
  'blackhole spine01 leaf03',
])('after accepting "%s", no check fails and nothing pages', async (fault) => {
  const operator = await (await Operator.start()).keep(fault)
  expect(await operator.listFailures()).not.toEqual([])
  await operator.accept()
  expect(await operator.listFailures()).toEqual([])
  expect([operator.open, operator.pages.slice(1)]).toEqual([[], []])
})

test('a BGP neighbor that was removed at both ends can be accepted', async () => {
  const network = new FakeFabric([{ kind: 'session', node: 'leaf01', other: 'spine01' }]).toNetwork()
  network.drop('bgp', ({ row }) => row.state !== 'established')
  const operator = await (await Operator.start()).report(network).run(40)
  await operator.accept()
  expect([await operator.listFailures(), operator.open, operator.pages.length]).toEqual([[], [], 1])
})

test('a route whose loss was accepted pages when a further node loses it', async () => {
  const filters = ['leaf01', 'leaf02', 'leaf04'].map((leaf) => `filter ${leaf} leaf03`)
  const operator = await (await Operator.start()).keep(...filters.slice(0, 2))
  await operator.accept()
  expect((await operator.keep(...filters)).pages).toHaveLength(2)
  expect((await operator.check('reachability')).exit).toBe(1)
})

test('a check lists an accepted failure, and fails if it returns after a repair', async () => {
  const operator = await (await Operator.start()).keep(UPLINK)
  await operator.accept()
  expect(await operator.check('bgp')).toMatchObject({
    exit: 0,
    body: expect.stringMatching(/^Accepted:\n.* Alert\n.*\nleaf01 .*swp51 .* 1$/m),
    warnings: [{ code: 'accepted' }],
  })
  await (await operator.keep()).keep(UPLINK)
  expect(await operator.check('bgp')).toMatchObject({ exit: 1, warnings: [] })
})

test.each([
  ['withdraw leaf03', 'filter leaf01 leaf04'],
  ['filter leaf01 leaf03', 'filter leaf01 leaf04'],
  ['filter leaf01 leaf03', 'cut leaf03 spine01'],
  [UPLINK, 'filter leaf02 leaf01'],
])('accepting "%s" leaves "%s" failing, until that is accepted too', async (first, second) => {
  const operator = await (await (await Operator.start()).keep(first)).keep(first, second)
  const [, other] = operator.open
  await operator.accept()
  expect(operator.open.map(({ id }) => id)).toEqual([other.id])
  expect((await operator.check('reachability')).exit).toBe(1)
  expect(await operator.accept()).not.toEqual([])
  expect([await operator.listFailures(), operator.open]).toEqual([[], []])
})

test('the monitor stops counting an accepted failure, but keeps reporting its condition', async () => {
  const operator = await (await Operator.start()).keep(UPLINK)
  const clock = { now: () => operator.now, cost: () => 0 }
  const monitor = new CheckMonitor([bgpCheck], new LiveModel(async () => true), clock)
  let sequence = 0
  const poll = async () => {
    const replies = []
    do replies.push(await monitor.poll(sequence++, operator.sources, NOW))
    while (replies.at(-1).hasMore)
    const conditions = replies.flatMap(({ reports }) => reports).flatMap((report) => report.conditions)
    return { ...replies.at(-1).results[0], conditions: conditions.length }
  }
  const { failed, conditions } = await poll()
  expect(conditions).toBeGreaterThan(0)
  await operator.accept()
  expect(await poll()).toMatchObject({ failed: 0, accepted: failed, conditions })
})

test.each([
  ['accept alert 7', { command: { usage: expect.stringMatching(/^accept alert/) } }],
  ['ac alert 7', { problem: '`ac` is ambiguous: it could be accept or ack.' }],
  ['resolve alert 7', { usage: ['netq accept alert 7'] }],
  ['close show bgp', { args: { hostname: 'close' } }],
  ['accept show bgp', { usage: ["netq 'accep[t]' show bgp"] }],
])('netq %s', (line, expected) => {
  expect(findCommand(buildCommands(tables), line.split(' '))).toMatchObject(expected)
})

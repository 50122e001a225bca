import { expect, test } from 'vitest'
import type { CheckTest } from '../../../../src/checks/engine/types.ts'
import { interfacesCheck } from '../../../../src/checks/interfaces.ts'
import { runChecks } from '../../../../src/query/checks/run.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { SharedModel } from '../../../support/query/shared-model.ts'

/** Records the order of polls and tests, and the MTU that each test sees. */
function createRig() {
  const network = new FakeNetwork().node('leaf01')
  const model = new SharedModel(network)
  const events: string[] = []
  const poll = async () => {
    network.change('leaf01', 'lo', { mtu: 1500 })
    await model.poll('link', 'leaf01')
    events.push('poll')
  }
  const defineTest = (name: string, extra: Partial<CheckTest> = {}, onRun = () => {}): CheckTest => ({
    name,
    needs: [linkTable],
    createEvaluator: (snapshot) => (hostname) => {
      events.push(`${name} ${snapshot.findLink(hostname, 'lo')!.mtu}`)
      onRun()
      return { checked: 1, findings: [] }
    },
    ...extra,
  })
  const check = (...tests: CheckTest[]) =>
    model.run((sources) => runChecks([{ ...interfacesCheck, tests }], { args: {} }, sources, NOW))
  return { events, poll, defineTest, check }
}

test('a poll that arrives during a check runs before its next test', async () => {
  const { events, poll, defineTest, check } = createRig()
  const { results } = await check(
    defineTest('first', {}, () => setImmediate(poll)),
    defineTest('second'),
    defineTest('graph', { selectRows: async (snapshot) => snapshot }),
  )
  // The check keeps its snapshot, but does not take the shared graph back to it.
  expect(events).toEqual(['first 65536', 'poll', 'second 65536', 'graph 1500'])
  expect(results[0]!.verdict).toBe('passed')
})

test('a poll runs while a check waits for the history or for SQL', async () => {
  const { events, poll, defineTest, check } = createRig()
  await check(defineTest('slow', { load: poll }))
  expect(events).toEqual(['poll', 'slow 65536'])
})

test('work that outlives its query does not keep the model from the polls', async () => {
  const model = new SharedModel(new FakeNetwork().node('leaf01'))
  const sources = await model.run(async (sources) => sources)
  await expect(sources.model!()).rejects.toThrow('the query has ended')
  await model.poll('link', 'leaf01')
})

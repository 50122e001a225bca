import { afterAll, expect, it } from 'vitest'
import { runNetqInProcess } from '../../../lab/cluster/run-cli.ts'
import { formatJunit } from '../../../src/base/text/format/junit.ts'
import { toChangeJson } from '../../../src/protocol/change-gate/change.ts'
import { formatChangeReport } from '../../../src/protocol/change-gate/format.ts'
import { checkSpecs } from '../../../src/protocol/query/check-specs.ts'
import { parseJunit } from '../../support/junit.ts'
import { FakeReader, HOUR, NOW } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'
import { buildSampleChange } from '../../support/query/sample-change.ts'

const fixture = new HistoryFixture(NOW - 2 * HOUR)
afterAll(() => fixture.close())
const session = { vrf: 'default', peerName: 'swp1', peerHostname: '<spine&01>', asn: 1, peerAsn: 2 }
fixture.add(NOW - 2 * HOUR, 'leaf01', { bgp: { ...session, state: 'established' } })
fixture.add(NOW - HOUR / 2, 'leaf01', { bgp: { ...session, state: 'failed' } })

async function check(question: string, args = {}, store = fixture.history.openAt(NOW, NOW)) {
  const { body, exit } = await fixture.query({ question, args: { junit: true, ...args } }, store)
  const cases = parseJunit(body)
  const has = (kind: string) => Object.values(cases).some((outcome) => outcome.startsWith(kind))
  expect(has('Failure') ? 1 : has('Error') ? 2 : 0).toBe(exit)
  return cases
}

it.each(Object.values(checkSpecs))('$name agrees with its exit status', async ({ name, usage }) => {
  expect(usage).toContain('|junit')
  await check(name)
})

it('has a case per test, and passes none that evaluated nothing', async () => {
  expect((await check('check-all'))['bgp: Session Establishment']).toBe(
    'Failure: failed: leaf01 default swp1 <spine&01>: not established',
  )
  expect(Object.values(await check('check-bgp', {}, new FakeReader([])))).not.toContain('Passed')
  expect((await check('check-bgp', { hostnames: 'leaf09' }))['bgp: Session Establishment']).toMatch(
    /^Error: unknown: leaf09/,
  )
})

it.each([
  ['1h', /^Failure: new/],
  ['10m', /^Skipped: still failing/],
])('fails only what is new against %s', async (time, outcome) => {
  expect(
    (await check('check-bgp', { against: true, 'text-endtime': time }))['bgp: Session Establishment'],
  ).toMatch(outcome)
})

it('keeps any text valid, and numbers repeated names', () => {
  const names = ['"<&]]>\u0000', '"<&]]>\ud800', '"<&]]>\uffff']
  const cases = names.map((name) => ({ name, verdict: 'failed', message: 'é', details: name }) as const)
  expect(Object.keys(parseJunit(formatJunit([{ name: '<', cases }])))).toEqual([
    '"<&]]>?',
    '"<&]]>? (2)',
    '"<&]]>? (3)',
  ])
})

it('reports an open change, and a server that does not respond, as errors', async () => {
  const open = toChangeJson({ ...buildSampleChange(NOW), report: undefined })
  expect(parseJunit(formatChangeReport(open, { junit: true })).upgrade).toMatch(/^Error/)
  for (const line of ['check all junit', 'change end upgrade junit']) {
    const { out, status } = await runNetqInProcess(line.split(' '), { NETQ_ROOT: `${fixture.path}.absent` })
    expect([parseJunit(out), status]).toEqual([{ netq: 'Error: unanswered' }, 3])
  }
})

it('has a time at all three levels', () => {
  const xml = formatJunit([{ name: 'a', cases: [{ name: 'b', verdict: 'passed' }] }])
  expect(xml.match(/<test\w+ [^>]*time="0"/g)).toHaveLength(3)
})

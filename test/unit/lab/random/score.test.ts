import { expect, test } from 'vitest'
import { parseOptions } from '../../../../lab/random/options.ts'
import { readTrace } from '../../../../lab/random/score/answers.ts'
import { isBehindHiddenRouter } from '../../../../lab/random/score/hidden-router.ts'
import { classifyChange, isLargePacketLoss } from '../../../../lab/random/score/packets.ts'
import {
  listPages,
  scoreCause,
  scoreGateOnLoss,
  scoreHealthyChecks,
  scoreImpact,
  scoreTrace,
  scoreVictims,
} from '../../../../lab/random/score/rules.ts'
import { RunTally } from '../../../../lab/random/score/tally.ts'

const R1 = '10.1.0.1'
const H1 = '10.8.0.2'
const H2 = '10.8.0.3'
const GATEWAY = '10.8.0.1'
const facts = {
  nodes: [
    { name: 'r1', hasAgent: true, endpoints: [R1], otherAddresses: [GATEWAY] },
    { name: 'h1', hasAgent: true, endpoints: [H1], otherAddresses: [] },
    { name: 'h2', hasAgent: false, endpoints: [H2], otherAddresses: [] },
  ],
}
const PING = `ping ${H1} ${H2}`

test.each([
  ['outage', 'r1', [`tcp ${H1} ${H2}`, PING], []],
  ['partial', 'r1', [`tcp ${H1} ${H2}`, `large ${H1} ${H2}`], []],
  ['harmless', 'r1', [`tcp ${R1} ${H1}`, `ping ${H1} ${GATEWAY}`], []],
  ['agentless', 'h2', [PING], []],
  ['withdrawal', 'h1', [PING, `ping ${R1} ${H1}`], [H1]],
  ['outage', 'r1', [PING, `ping ${R1} ${H1}`], [R1]],
])(
  'the packets make it %s: a change on %s that leaves %j unanswered',
  (name, node, unanswered, withdrawn) => {
    const before = { unanswered: [`tcp ${R1} ${H1}`] }
    expect(classifyChange(facts, before, { node }, { unanswered, withdrawn }).class).toBe(name)
  },
)

test.each([
  [['large'], true],
  [['bulk'], true],
  [['tcp'], false],
  [['tcp', 'bulk'], false],
])('the loss of %j is one of large packets: %s', (kinds, isLarge) => {
  expect(isLargePacketLoss(kinds.map((kind) => `${kind} ${H1} ${H2}`))).toBe(isLarge)
})

test('unknown is never right', () => {
  const checks = [{ check: 'mtu', verdict: 'unknown', applicable: true }]
  expect(scoreHealthyChecks({ verdict: 'unknown', checks })?.kind).toBe('healthy-not-green')
  expect(scoreGateOnLoss({ verdict: 'unknown', findings: [] }, '')?.kind).toBe('gate-unknown')
  for (const isAnswered of [true, false]) {
    expect(scoreTrace(PING, isAnswered, { verdict: 'unknown' })?.kind).toBe('trace-unknown')
    expect(scoreImpact({ result: 'unknown', impact: [] }, isAnswered ? [] : [PING])?.kind).toBe(
      'impact-unknown',
    )
  }
})

test.each([
  ['delivered', ['delivered'], ['delivered'], undefined, 'trace-delivers-lost'],
  ['dropped', ['delivered'], ['dropped'], 'trace-drops-answered', undefined],
  ['dropped', ['dropped', 'delivered'], ['delivered'], undefined, undefined],
  ['dropped', ['dropped', 'unknown'], ['delivered'], 'trace-unknown', 'trace-unknown'],
])('a trace that is %s with the paths %j and back %j', async (verdict, there, back, ifAnswered, ifLost) => {
  const toPaths = (verdicts) => verdicts.map((one) => ({ verdict: one, errors: [], unknown: [] }))
  const fakeServer = { ask: async () => ({ verdict, paths: toPaths(there), back: { paths: toPaths(back) } }) }
  const answer = await readTrace(fakeServer, PING)
  expect([true, false].map((is) => scoreTrace(PING, is, answer)?.kind)).toEqual([ifAnswered, ifLost])
})

test('impact is wrong if it calls a loss safe, or cuts what survives', () => {
  const score = (result, lost) => scoreImpact({ result, impact: [] }, lost)?.kind
  expect([score('survives', [PING]), score('cut', [])]).toEqual(['impact-wrong-safe', 'impact-wrong-cut'])
  expect(['impact-missed-cut', undefined]).toEqual([
    score('reconvergence', [PING]),
    score('reconvergence', []),
  ])
  expect([score('survives', []), score('cut', [PING])]).toEqual([undefined, undefined])
})

test('an alert that is already firing is a page only if it has changed', () => {
  const alert = { id: '1', firedAt: 5, severity: 'ERROR', update: null }
  expect(listPages([alert], [alert])).toEqual([])
  for (const change of [{ id: '2' }, { severity: 'CRITICAL' }, { update: 'the loss has spread' }])
    expect(listPages([alert], [{ ...alert, ...change }])).toHaveLength(1)
})

test('the cause must be on the changed node', () => {
  const score = (hostname) => scoreCause([{ cause: hostname && { hostname } }], [{ node: 'r1' }])?.kind
  expect(['r1', 'h1', null].map(score)).toEqual([undefined, 'wrong-cause', 'missing-cause'])
})

test('the victims are those who lost traffic', () => {
  const score = (...affected) => scoreVictims(facts, [{ affected, paths: [] }], [PING])?.kind
  expect([score('h2'), score('h2', 'r1'), score()]).toEqual([undefined, 'wrong-victim', 'missed-victim'])
  // The subnet also has the router's address, and a default route names no node inside.
  const byAddress = [score(H2), score('10.8.0.2/31'), score('10.8.0.0/24'), score('0.0.0.0/0')]
  expect(byAddress).toEqual([undefined, undefined, 'wrong-victim', 'wrong-victim'])
})

test.each([
  ['--seed x', '--seed needs a number from 0 to 2147483647, but got "x"'],
  ['--changes 101', '--changes needs a number from 0 to 100, but got "101"'],
  ['--replay a.json --real', '--replay and --shrink take no other option'],
  ['--fast', "Unknown option '--fast'"],
])('the options %s are refused', (line, problem) => {
  expect(parseOptions(line.split(' '))).toBe(problem)
})

test.for([
  [5, 'r1', ['r1 r3'], true],
  [4, 'r1', ['r1 r3'], false],
  [4, 'r1', ['h1 r1', 'r1 r2'], true],
  [4, 'r1', ['h1 r1', 'r1 r4'], false],
  [4, 'h1', [], true],
  [4, 'r1', [], false],
])('in a ring of %i, a change on %s that loses %j is behind r2: %s', ([size, node, pairs, isHidden]) => {
  const routers = Array.from({ length: size }, (_, i) => i + 1)
  const plan = {
    links: routers.map((id) => [id, (id % size) + 1]),
    hosts: [{ id: 1, router: 2 }],
    withoutAgent: ['r2', 'h1'],
  }
  const names = ['h1', ...routers.map((id) => `r${id}`)]
  const nodes = names.map((name) => ({ name, endpoints: [name], otherAddresses: [] }))
  const lost = pairs.map((pair) => `ping ${pair}`)
  expect(isBehindHiddenRouter({ plan, facts: { nodes } }, { node }, lost)).toBe(isHidden)
})

test('the right answers behind a router without an agent are counted apart like the wrong ones', () => {
  const tally = new RunTally()
  const outcomes = [
    { aspect: 'alert', step: 1 },
    { aspect: 'large packets only', step: 2 },
    { aspect: 'alert', step: 3, failure: { kind: 'missed-alert' } },
  ]
  const changes = [false, true, true].map((isHidden) => ({ isHidden }))
  tally.add({ facts, steps: [] }, { outcomes, changes })
  expect(tally.formatPaging()).toMatch(/packets alerts +1 of 1 \(100.0 %\) +1 of 2 \(50.0 %\)/)
})

test.for([
  ['r1', true],
  ['h1', false],
])('a change on %s that cuts off the container of h1 is a side loss: %s', ([node, hasSideLoss]) => {
  const container = '10.8.0.34'
  const nodes = facts.nodes.with(1, { ...facts.nodes[1], isHost: true, otherAddresses: [container] })
  const unanswered = [R1, H2].map((from) => `ping ${from} ${container}`)
  const verdict = classifyChange({ nodes }, { unanswered: [] }, { node }, { unanswered, withdrawn: [] })
  expect(verdict).toMatchObject({ class: 'harmless', hasSideLoss })
})

import { expect, it } from 'vitest'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import { listNumbers, listSides, readLimit, runCheck } from '../../../support/limits.ts'
import { createEdgeNetwork, PROVIDER } from '../../../support/query/edge-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { suspendDeadlines, testAtScale } from '../../../support/thorough.ts'

const create = () =>
  createEdgeNetwork({ hasNat: true }).route('leaf02', '10.50.0.0/16', [`${PROVIDER.ip}: swp9`])
const filter = (network, ...rules) => putChain(network, 'leaf02', 'forward', rules)
const getOutcome = async (network) => (await runCheck(network, 'reachability')).outcome
const showEndpoints = async (network) =>
  JSON.parse((await show({ question: 'endpoints', args: { json: true } }, network.reader(), NOW)).body)

it.each([
  'ip daddr 198.51.100.7 drop',
  'ip daddr { 198.51.100.7, 198.51.100.9 } reject',
  '-d 198.51.100.0/24 -j DROP',
  'ip daddr 10.50.7.0/24 drop',
  'ip saddr 10.50.7.9 drop',
])('a new rule for a part of an outside prefix is a loss until it is accepted: %s', async (rule) => {
  const network = filter(await create().learn(), rule)
  expect(await getOutcome(await network.learn())).toBe('failed')
  const { endpoints } = await showEndpoints(network)
  expect(endpoints.filter(({ state }) => state.endsWith('lost'))).toMatchObject([
    { kind: 'outside', state: 'partly lost', reason: expect.stringContaining('packet filter on leaf02') },
  ])
  await network.editBaseline({ accept: 'all' })
  expect(await getOutcome(network)).toBe('passed')
  expect(await getOutcome(filter(network, rule, 'oifname "swp9" drop'))).toBe('failed')
})

it.each([
  ['a ban', ['ip saddr 198.51.100.7 drop']],
  ['a ban in both directions', ['-s 198.51.100.7/32 -j DROP', '-d 198.51.100.7/32 -j DROP']],
  ['a filter for private addresses that are not routed', ['ip daddr 192.168.0.0/16 drop']],
  ['a rule for the metadata service', ['ip daddr 169.254.169.254 drop']],
  ['a rule that no packet gets to', ['accept', 'ip daddr 198.51.100.7 drop']],
])('%s is no loss', async (_, rules) => {
  expect(await getOutcome(filter(await create().learn(), ...rules))).toBe('passed')
})

it('a rule that was there first is no loss, and one for a port does not excuse a later one', async () => {
  const rules = [
    'ip daddr 198.51.100.7 drop',
    'ip daddr 198.51.100.8 tcp dport 25 drop',
    '-d 198.51.100.8/32 -p udp -j DROP',
  ]
  const network = await filter(create(), ...rules).learn()
  expect(await getOutcome(network)).toBe('passed')
  expect(await getOutcome(filter(network, ...rules, 'ip daddr 198.51.100.8 drop'))).toBe('failed')
})

it('a rule that is added during another fault is a loss after the repair', async () => {
  const network = putChain(await create().learn(), 'spine01', 'forward', ['drop'])
  await filter(network, 'iifname "swp51" ip daddr 198.51.100.7 drop').learn()
  expect(await getOutcome(putChain(network, 'spine01', 'forward', []))).toBe('failed')
})

it('an unreadable ruleset hides no new policy rule, and neither its NAT nor its drops count as changed', async () => {
  const network = await filter(create(), 'ip daddr 198.51.100.9 drop').learn()
  network.silent('leaf02', { ruleset: { since: 1, why: 'timeout' } })
  expect(await getOutcome(await network.learn())).toBe('unknown')
  expect(await getOutcome(network.node('leaf02'))).toBe('passed')

  network.silent('leaf02', { ruleset: { since: 1, why: 'timeout' } })
  network.rules('leaf02', ['from all to 198.51.100.7', 'blackhole'])
  expect(await getOutcome(network)).toBe('failed')
})

testAtScale('past MAX_DISCARDS_PER_NODE, the rules are a block list, and the output says so', async () => {
  suspendDeadlines()
  const describeWith = async (count) => {
    const rules = listNumbers(count).map((n) => `ip daddr 11.0.${n >> 8}.${n & 255} drop`)
    const network = filter(await filter(create(), ...rules.slice(1)).learn(), ...rules)
    const { notes = [] } = await showEndpoints(network)
    const outcome = await getOutcome(network)
    expect(await getOutcome(filter(await network.learn(), ...rules.slice(1)))).toBe('passed')
    return [outcome, notes.some(({ code }) => code === 'rule-feed')]
  }
  const [at, past] = listSides('MAX_DISCARDS_PER_NODE')
  expect(await describeWith(at)).toEqual(['failed', false])
  expect(await describeWith(past)).toEqual(['unknown', true])
})

it('a rule for what the exit has always discarded is no loss', async () => {
  const network = await filter(create(), 'ip daddr 198.51.100.0/24 drop').learn()
  putChain(network, 'spine01', 'forward', ['ip daddr 198.51.100.7 drop'])
  expect(await getOutcome(filter(network, 'ip daddr 198.51.100.0/25 drop'))).toBe('passed')
})

it('the learner takes MAX_LEARNED_PARTS new rules in a step, and the check takes them all', async () => {
  const limit = readLimit('MAX_LEARNED_PARTS')
  const idle = listNumbers(limit + 1).map((n) => `iifname "swp40" ip daddr 11.0.0.${n} drop`)
  const network = filter(await create().learn(), ...idle, 'ip daddr 198.51.100.7 drop')
  const countLearned = async () => Baseline.of((await network.learn()).baseline).list('discard').length
  expect(await getOutcome(network)).toBe('failed')
  expect([await countLearned(), await countLearned()]).toEqual([limit, limit + 1])
  expect(await getOutcome(network)).toBe('failed')
})

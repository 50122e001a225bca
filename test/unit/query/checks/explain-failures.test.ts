import fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import { bgpCheck } from '../../../../src/checks/bgp.ts'
import { toCheckFinding } from '../../../../src/checks/engine/evaluate.ts'
import type { CheckTest } from '../../../../src/checks/engine/types.ts'
import { NetworkState } from '../../../../src/network/state/network-state.ts'
import { explainFailures } from '../../../../src/query/checks/explain-failures.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'
import { NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { countRuns } from '../../../support/thorough.ts'

const MINUTE = 60 * SECOND

function createHistory(begin: number): HistoryFixture {
  const history = new HistoryFixture(begin)
  onTestFinished(() => history.close())
  return history
}

/** Runs a check against the history. */
const check = (history: HistoryFixture, name: string, args = {}, at = NOW) =>
  show({ question: `check-${name}`, args }, history.history.openAt(at, NOW), at, history.history)

const session = (state: string, reason: string | null = null) => ({
  vrf: 'default',
  peerName: 'swp51',
  peerHostname: 'spine01',
  asn: 65011,
  peerAsn: 65020,
  state,
  reason,
})
const port = (name: string, changed = {}) => ({
  interface: name,
  type: 'swp',
  state: 'up',
  adminState: 'up',
  vrf: 'default',
  mtu: 9216,
  ...changed,
})
const cable = (localPort: string, peerHostname: string, peerInterface: string) => ({
  interface: localPort,
  peerHostname,
  peerInterface,
})

describe('netq check bgp explain', () => {
  /** A spine port is shut down. The leaf's session fails, and later changes its reason. */
  function createBrokenSession(begin: number): HistoryFixture {
    const history = createHistory(begin)
    history.add(begin, 'leaf01', { bgp: session('established'), link: port('swp51') })
    history.add(begin, 'spine01', { link: [port('swp1'), port('swp2')] })
    history.add(Math.max(begin, NOW - 20 * MINUTE), 'spine01', { link: port('swp2', { mtu: 1500 }) })
    history.add(NOW - 601 * SECOND, 'spine01', { link: port('swp1', { state: 'down', adminState: 'down' }) })
    history.add(NOW - 600 * SECOND, 'leaf01', { bgp: session('failed', 'Interface down') })
    history.add(NOW - 5 * MINUTE, 'leaf01', { bgp: session('failed', 'Hold Timer Expired') })
    return history
  }

  it('shows when a session failed and the preceding changes on both ends', async () => {
    const { body, exit } = await check(createBrokenSession(NOW - 60 * MINUTE), 'bgp', {
      explain: true,
      include: true,
      tests: '0',
    })
    expect(exit).toBe(1)
    expect(body.split('\nTest  ')[0]).toBe(`\
Probable cause: spine01 link swp1: state: up -> down, admin state: up -> down (10m:1s ago)

Total Nodes: 2, Failed Nodes: 1, Unknown Nodes: 0, Total Sessions: 1, Failed Sessions: 1

Hostname    VRF      Peer Name    Peer Hostname    Reason                               Failing For
----------  -------  -----------  ---------------  -----------------------------------  -------------
leaf01      default  swp51        spine01          not established: Hold Timer Expired  10m:0s

Changes around the start of the failure, causes first:
When    Hostname    Table    What            Change                                                Layer
------  ----------  -------  --------------  ----------------------------------------------------  -----------
10m:1s  spine01     link     swp1            state: up -> down, admin state: up -> down            admin state
10m:0s  leaf01      bgp      swp51(spine01)  state: established -> failed, reason: Interface down  session
`)
  })

  const since = NOW - 620 * SECOND
  it.each<[string, number, (history: HistoryFixture) => void, string[]]>([
    ['it is complete', NOW - 60 * MINUTE, () => {}, []],
    ['the history starts in it', since, () => {}, ['past-begins']],
    [
      'a gap ends in it',
      NOW - 60 * MINUTE,
      ({ file }) => file.metadata.addGap({ from: since - MINUTE, until: since, why: 'the server was down' }),
      ['changes-unknown'],
    ],
    [
      'the peer was pruned',
      NOW - 60 * MINUTE,
      (p) => p.file.metadata.setHostCutoff('spine01', since),
      ['forgotten'],
    ],
    [
      'a table was pruned',
      NOW - 60 * MINUTE,
      (p) => p.file.metadata.setTableCutoff('route', since),
      ['forgotten'],
    ],
  ])('warns if the minute before the failure is incomplete: %s', async (_, begin, lose, codes) => {
    const history = createBrokenSession(begin)
    lose(history)
    const { warnings } = await check(history, 'bgp', { explain: true })
    expect(warnings.map(({ code }) => code)).toEqual(['as-of', ...codes])
  })

  it('reports a failure that predates the history', async () => {
    const history = createHistory(NOW - 60 * MINUTE)
    history.add(NOW - 60 * MINUTE, 'leaf01', { bgp: session('failed') })
    const { body, warnings } = await check(history, 'bgp', { explain: true })
    expect(body).toMatch(/ not established +over 1h:0m:0s\n/)
    expect(warnings.map(({ code }) => code)).toContain('failed-before')
    const json = JSON.parse((await check(history, 'bgp', { explain: true, json: true })).body)
    expect(json).toMatchObject({ failedNodes: [{ hostname: 'leaf01', failingSince: null }], changes: [] })
  })
})

describe('many failures', () => {
  /** Each failure is a session of its own, which fails a second after its port is shut down. */
  async function explainSessions(agesSeconds: number[], routesPerLeaf: number) {
    const history = createHistory(NOW - 60 * MINUTE)
    const leaves = Array.from({ length: 10 }, (_, i) => `leaf${i}`)
    for (const leaf of leaves)
      history.add(NOW - 60 * MINUTE, leaf, { bgp: session('established'), link: port('swp51') })
    for (const [i, age] of agesSeconds.entries()) {
      const at = NOW - age * SECOND
      history.add(at - SECOND, leaves[i], { link: port('swp51', { state: 'down', adminState: 'down' }) })
      history.add(at, leaves[i], { bgp: session('failed', 'Interface down') })
      const route = Array.from({ length: routesPerLeaf }, (_, n) => ({
        vrf: 'default',
        prefix: `10.${i}.${n}.0/24`,
        protocol: 'bgp',
      }))
      for (const [n, leaf] of leaves.entries()) history.add(at + 1 + n, leaf, { route })
    }
    const json = JSON.parse((await check(history, 'bgp', { explain: true, json: true })).body)
    const shut = json.changes.filter(({ layer }) => layer === 'admin state').map(({ hostname }) => hostname)
    expect(json.failedNodes.filter(({ failingSince }) => failingSince)).toHaveLength(agesSeconds.length)
    return { shut: shut.sort(), isComplete: json.changesComplete }
  }

  it('are all explained in a quiet network', async () => {
    expect(await explainSessions([1800, 1200, 600], 1)).toEqual({
      shut: ['leaf0', 'leaf1', 'leaf2'],
      isComplete: true,
    })
  })

  it('are explained from the newest back, until there are enough changes', async () => {
    expect(await explainSessions([1800, 1200, 600], 60)).toEqual({
      shut: ['leaf1', 'leaf2'],
      isComplete: false,
    })
  })

  it('are explained for the last five minutes of an unbroken series', async () => {
    expect(await explainSessions([450, 380, 310, 240, 170, 100], 1)).toEqual({
      shut: ['leaf1', 'leaf2', 'leaf3', 'leaf4', 'leaf5'],
      isComplete: false,
    })
  })
})

it.each(['leaf0', 'leaf7'])('skips the churn of a large network to find a cause on %s', async (culprit) => {
  const history = createHistory(NOW - 60 * MINUTE)
  for (let i = 0; i < 60; i++) history.add(NOW - 60 * MINUTE, `leaf${i}`, { link: port('swp1') })
  for (let i = 300; i > 0; i--) {
    history.add(NOW - i * SECOND, `leaf${10 + (i % 50)}`, { link: port('swp1', { mtu: 2000 + i }) })
    if (i === 200) history.add(NOW - i * SECOND + 500, culprit, { link: port('swp1', { state: 'down' }) })
  }
  let evaluations = 0
  const finding = { verdict: 'failed', about: { pairs: '1' }, reason: 'a link is down' } as const
  const test: CheckTest = {
    name: 'Fake network-wide test',
    needs: [linkTable],
    createEvaluator(snapshot) {
      evaluations++
      const isDown = snapshot.allRows(linkTable).some(({ row }) => row.state === 'down')
      return () => ({ checked: 1, findings: isDown ? [finding] : [] })
    },
  }
  const wide = { ...bgpCheck, detailColumns: ['pairs'], tests: [test] }
  const range = history.history.openRange({ from: 0, to: NOW }, NOW)
  const { store } = range
  const snapshot = await NetworkState.load(
    [linkTable],
    store,
    await store.agents(),
    await store.health(),
    NOW,
  )
  const failed = [toCheckFinding(wide, test, 'leaf0', finding)]
  const { onsets } = await explainFailures([{ check: wide, failed }], snapshot, range)
  expect(onsets.get(failed[0]!)?.changed).toBe(NOW - 200 * SECOND + 500)
  expect(evaluations).toBeLessThan(20)
})

/** A sequence of MTU changes on either end of a link. */
const changes = fc.array(
  fc.record({
    after: fc.integer({ min: 1, max: 3 }),
    isLeaf: fc.boolean(),
    mtu: fc.constantFrom(1500, 9216),
  }),
  { minLength: 1, maxLength: 80 },
)

it('finds the same start time as running the check at every timestamp', async () => {
  await fc.assert(
    fc.asyncProperty(changes, async (steps) => {
      const begin = NOW - 60 * MINUTE
      const history = new HistoryFixture(begin)
      history.add(begin, 'leaf01', { link: port('swp51'), lldp: cable('swp51', 'spine01', 'swp1') })
      history.add(begin, 'spine01', { link: port('swp1'), lldp: cable('swp1', 'leaf01', 'swp51') })
      const times = [begin]
      for (const { after, isLeaf, mtu } of steps) {
        times.push(times.at(-1)! + after * SECOND)
        const host = isLeaf ? 'leaf01' : 'spine01'
        const name = isLeaf ? 'swp51' : 'swp1'
        history.add(times.at(-1)!, host!, { link: port(name!, { mtu }) })
      }
      const verdicts = await Promise.all(
        times.map(async (at) => (await check(history, 'mtu', { include: true, tests: '0' }, at)).exit),
      )
      const lastPassed = verdicts.lastIndexOf(0)
      const { body } = await check(history, 'mtu', { explain: true, json: true })
      history.close()
      const since = (JSON.parse(body).failedNodes as { failingSince: number }[]).map(
        (item) => item.failingSince,
      )
      const expected = lastPassed === times.length - 1 ? [] : Array(2).fill(times[lastPassed + 1]! / 1000)
      expect(since).toEqual(expected)
    }),
    { numRuns: countRuns(40) },
  )
})

import fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import { NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND

function made(begin: number): HistoryFixture {
  const past = new HistoryFixture(begin)
  onTestFinished(() => past.close())
  return past
}

/** What a check says of a moment, by what is kept. */
const check = (past: HistoryFixture, name: string, args = {}, at = NOW) =>
  show({ question: `check-${name}`, args }, past.history.openAt(at, NOW), at, past.history)

const session = (state: string, reason: string | null = null) => ({
  ...{ vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', asn: 65011, peerAsn: 65020 },
  ...{ state, reason },
})
const port = (name: string, changed = {}) => ({
  ...{ interface: name, type: 'swp', state: 'up', adminState: 'up', vrf: 'default', mtu: 9216, ...changed },
})
const cable = (own: string, peerHostname: string, peerInterface: string) => ({
  ...{ interface: own, peerHostname, peerInterface },
})

describe('netq check bgp explain', () => {
  /** A port of the spine is shut down, and what the leaf says of its session changes once more later. */
  function broken(begin: number): HistoryFixture {
    const past = made(begin)
    past.add(begin, 'leaf01', { bgp: session('established'), link: port('swp51') })
    past.add(begin, 'spine01', { link: [port('swp1'), port('swp2')] })
    past.add(Math.max(begin, NOW - 20 * MINUTE), 'spine01', { link: port('swp2', { mtu: 1500 }) })
    past.add(NOW - 601 * SECOND, 'spine01', { link: port('swp1', { state: 'down', adminState: 'down' }) })
    past.add(NOW - 600 * SECOND, 'leaf01', { bgp: session('failed', 'Interface down') })
    past.add(NOW - 5 * MINUTE, 'leaf01', { bgp: session('failed', 'Hold Timer Expired') })
    return past
  }

  it('tells since when a session fails, and what changed on both ends before', async () => {
    const { body, exit } = await check(broken(NOW - 60 * MINUTE), 'bgp', {
      explain: true,
      include: true,
      tests: '0',
    })
    expect(exit).toBe(1)
    expect(body.split('\nTest  ')[0]).toBe(`\
Total Nodes: 2, Failed Nodes: 1, Unknown Nodes: 0, Total Sessions: 1, Failed Sessions: 1

Hostname    VRF      Peer Name    Peer Hostname    Reason                               Failing For
----------  -------  -----------  ---------------  -----------------------------------  -------------
leaf01      default  swp51        spine01          not established: Hold Timer Expired  10m:0s

What changed on both ends in the minute before:
When    Hostname    Table    What            Change
------  ----------  -------  --------------  ----------------------------------------------------
10m:0s  leaf01      bgp      swp51(spine01)  state: established -> failed, reason: Interface down
10m:1s  spine01     link     swp1            state: up -> down, admin state: up -> down
`)
  })

  const since = NOW - 620 * SECOND
  it.each<[string, number, (past: HistoryFixture) => void, string[]]>([
    ['all', NOW - 60 * MINUTE, () => {}, []],
    ['the past begins in it', since, () => {}, ['past-begins']],
    [
      'a gap ends in it',
      NOW - 60 * MINUTE,
      ({ file }) => file.addGap({ from: since - MINUTE, until: since, why: 'it was away' }),
      ['changes-unknown'],
    ],
    [
      'the other end is forgotten',
      NOW - 60 * MINUTE,
      (p) => p.file.setHostCutoff('spine01', since),
      ['forgotten'],
    ],
    ['a table is forgotten', NOW - 60 * MINUTE, (p) => p.file.setTableCutoff('route', since), ['forgotten']],
  ])('says what it knows of the minute before: %s', async (_, begin, lose, codes) => {
    const past = broken(begin)
    lose(past)
    const { warnings } = await check(past, 'bgp', { explain: true })
    expect(warnings.map(({ code }) => code)).toEqual(['as-of', ...codes])
  })

  it('says that it failed before the past was kept', async () => {
    const past = made(NOW - 60 * MINUTE)
    past.add(NOW - 60 * MINUTE, 'leaf01', { bgp: session('failed') })
    const { body, warnings } = await check(past, 'bgp', { explain: true })
    expect(body).toMatch(/ not established +over 1h:0m:0s\n/)
    expect(warnings.map(({ code }) => code)).toContain('failed-before')
    const json = JSON.parse((await check(past, 'bgp', { explain: true, json: true })).body)
    expect(json).toMatchObject({ failedNodes: [{ hostname: 'leaf01', failingSince: null }], changes: [] })
  })
})

/** MTUs of both ends of a cable, one after the other. */
const changes = fc.array(
  fc.record({
    after: fc.integer({ min: 1, max: 3 }),
    isLeaf: fc.boolean(),
    mtu: fc.constantFrom(1500, 9216),
  }),
  { minLength: 1, maxLength: 80 },
)

it('a failure began where the check, asked of each moment, fails ever since', async () => {
  await fc.assert(
    fc.asyncProperty(changes, async (steps) => {
      const begin = NOW - 60 * MINUTE
      const past = new HistoryFixture(begin)
      past.add(begin, 'leaf01', { link: port('swp51'), lldp: cable('swp51', 'spine01', 'swp1') })
      past.add(begin, 'spine01', { link: port('swp1'), lldp: cable('swp1', 'leaf01', 'swp51') })
      const moments = [begin]
      for (const { after, isLeaf, mtu } of steps) {
        moments.push(moments.at(-1)! + after * SECOND)
        const [host, name] = isLeaf ? ['leaf01', 'swp51'] : ['spine01', 'swp1']
        past.add(moments.at(-1)!, host!, { link: port(name!, { mtu }) })
      }
      const verdicts = await Promise.all(
        moments.map(async (at) => (await check(past, 'mtu', { include: true, tests: '0' }, at)).exit),
      )
      const right = verdicts.lastIndexOf(0)
      const { body } = await check(past, 'mtu', { explain: true, json: true })
      past.close()
      const since = (JSON.parse(body).failedNodes as { failingSince: number }[]).map(
        (one) => one.failingSince,
      )
      const expected = right === moments.length - 1 ? [] : Array(2).fill(moments[right + 1]! / 1000)
      expect(since).toEqual(expected)
    }),
    { numRuns: 40 },
  )
})

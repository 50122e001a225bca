import { expect, it } from 'vitest'
import { createLinuxPacketFilterTable } from '../../../../src/collect/linux/filter/packet-filter.ts'

/** Returns a function that polls one qdisc at a time in seconds, and returns `drops` and `dropped`. */
function createPoller(qdisc: string) {
  const table = createLinuxPacketFilterTable()
  return (seconds: number, passed: number, dropped: number, options = '') => {
    const output = `qdisc ${qdisc} dev swp1 root ${options}\n Sent 9 bytes ${passed} pkt (dropped ${dropped}, overlimits 0)\n`
    return table.parse(['', '', output], seconds * 1000).map((row) => `${row.drops} ${row.dropped}`)[0]
  }
}

it('a queue drops all until it passes a packet or is changed', () => {
  const poll = createPoller('tbf 8001:')
  expect([poll(0, 5, 0), poll(5, 5, 12), poll(10, 5, 12), poll(15, 6, 12), poll(20, 6, 13)]).toEqual([
    ...['none 0', 'all 10', 'all 10', 'none 10', 'all 10'],
  ])
  expect(poll(20.1, 6, 14, 'rate 1Gbit')).toBe('none 10')
})

it('a moment without a sent packet is not an outage', () => {
  const poll = createPoller('tbf 8001:')
  expect([poll(0, 5, 0), poll(0.1, 5, 3), poll(5, 9, 3)]).toEqual(['none 0', 'none 0', 'some 1'])
})

it('a default queue is listed only while it drops, and occasional loss changes nothing', () => {
  const poll = createPoller('fq_codel 0:')
  expect(poll(0, 1, 100)).toBeUndefined()
  expect([poll(30, 2, 101), poll(60, 3, 101), poll(300, 4, 150), poll(590, 5, 150)]).toEqual(
    Array(4).fill('some 100'),
  )
  expect(poll(620, 6, 150)).toBeUndefined()
})

it('a chain is listed if it reaches a drop through a verdict map, unless its table is dormant', () => {
  const ruleset = (
    flags: string,
  ) => `table ip fw {\n${flags}\tchain deny {\n\t\tip protocol vmap { udp : drop, tcp : goto in }\n\t}
\tchain in {\n\t\ttype filter hook input priority filter; policy accept;\n\t\tiif vmap { "lo" : jump deny, "swp1" : accept }\n\t}\n}\n`
  const table = createLinuxPacketFilterTable()
  expect(table.parse([ruleset('')])).toMatchObject([{ name: 'ip fw in', family: 'ipv4', drops: null }])
  expect(table.parse([ruleset('\tflags dormant\n')])).toEqual([])
})

/** Polls every 5 s with 1,000 more packets, of which these are dropped. Returns each `lossPercent`. */
function measureLoss(drops: readonly number[], qdisc = 'tbf 8001: dev swp1 root', filters = '') {
  const table = createLinuxPacketFilterTable()
  let offered = 0
  let dropped = 0
  return [0, ...drops].map((count, i) => {
    offered += 1000
    dropped += count
    const sent = filters ? offered : offered - dropped
    const output = `qdisc ${qdisc} \n Sent 9 bytes ${sent} pkt (dropped ${dropped}, overlimits 0)\n`
    return table.parse(['', '', output, filters], i * 5000)[0]!.lossPercent
  })
}
const repeat = (count: number, polls: number) => Array<number>(polls).fill(count)

it('a queue that keeps dropping 5% has a loss after 50 s, and none 20 s after that ends', () => {
  const losses = measureLoss([...repeat(50, 12), ...repeat(0, 4)])
  expect([losses.indexOf(5), losses.lastIndexOf(5), losses.at(-1)]).toEqual([10, 15, null])
})

it.each([
  ['steady congestion', repeat(20, 60)],
  ['a burst of 25 s', [0, ...repeat(600, 5), ...repeat(0, 20)]],
  ['a burst every 30 s', repeat(0, 60).map((_, i) => (i % 6 === 0 ? 900 : 1))],
])('%s is no lasting loss', (_, drops) => {
  expect(new Set(measureLoss(drops))).toEqual(new Set([null]))
})

it('a policer has a loss, and a filter that drops on purpose has none', () => {
  const measure = (action: string) =>
    measureLoss(
      repeat(300, 10),
      'ingress ffff: dev swp1 parent ffff:fff1',
      `on swp1 ingress\nfilter parent ffff: protocol all pref 1 matchall chain 0 handle 0x1\n\taction order 1: ${action}\n`,
    ).at(-1)
  expect(measure(' police 0x1 rate 1Mbit burst 10Kb mtu 2Kb action drop overhead 0b')).toBe(25)
  expect(measure('gact action drop')).toBeNull()
})

it.each([
  ['pfifo', 'limit 0p', 'all'],
  ['bfifo', 'limit 0b', 'all'],
  ['netem', 'limit 1000 loss 100%', 'all'],
  ['blackhole', '', 'all'],
  ['pfifo', 'limit 10p', 'none'],
  ['netem', 'limit 1000 loss 10% duplicate 100%', 'none'],
  ['netem', 'limit 1000 loss 100% ecn', 'none'],
])('before any traffic, the qdisc %s %s drops %s', (kind, options, drops) => {
  const output = `qdisc ${kind} 8001: dev swp1 root refcnt 2 ${options}\n Sent 0 bytes 0 pkt (dropped 0, overlimits 0)\n`
  expect(createLinuxPacketFilterTable().parse([undefined, undefined, output])).toMatchObject([{ drops }])
})

import { describe, expect, test } from 'vitest'
import { createLinuxConnectionLimitTable } from '../../../../src/collect/linux/filter/connection-limit.ts'
import { createLinuxKernelLimitTable } from '../../../../src/collect/linux/l3/kernel-limit.ts'

const POLL_MS = 15_000
const toHex = (count: number) => count.toString(16).padStart(8, '0')

/** Two CPUs, of which the second has dropped. */
const printStatistics = (file: string, column: string, entries: number, drops: number) =>
  `# /proc/net/stat/${file}\nentries  early_drop ${column}\n` +
  [0, drops].map((count) => `${toHex(entries)}  0000ffff ${toHex(count)}\n`).join('')

const printConntrack = ([used, drops, size = 1000]: number[]) => [
  `net/netfilter/nf_conntrack_count = ${used}\nnet/netfilter/nf_conntrack_max = ${size}\n` +
    printStatistics('nf_conntrack', 'drop', used, drops),
]

const printNeighbors = ([entries, drops, active]: number[]) => [
  'net/ipv6/neigh/default/gc_thresh3 = 1000\n' +
    printStatistics('ndisc_cache', 'table_fulls', entries, drops),
  `arp = 0\nndisc = ${active}\n`,
]

/** Returns the state after each poll. */
function follow(table, polls: string[][]): string {
  return polls.map((outputs, i) => table.parse(outputs, i * POLL_MS)[0]?.state ?? '-').join(' ')
}

const repeat = <T>(count: number, poll: T): T[] => Array.from({ length: count }, () => poll)
const parsePolls = (text: string) => text.split(', ').map((poll) => poll.split(' ').map(Number))

describe('the tables of the kernel', () => {
  test.each([
    ['is busy', '850 0, 890 0, 850 0, 890 0, 890 0', '- - - - -'],
    ['has a peak', '990 0, 990 0, 500 0, 990 0, 990 0', '- - - - -'],
    ['drops for another reason', '100 0, 100 500', '- -'],
    ['dropped before the agent started', '1000 500, 1000 500', '- -'],
    ['stays high', '900 0, 900 0, 900 0, 900 0, 810 0, 790 0', '- - - nearly-full nearly-full -'],
    ['drops', '10 0, 1000 5, 1000 10', '- - full'],
    ['is enlarged', '10 0, 1000 50, 1000 50 4000', '- full -'],
  ])('a conntrack table that %s', (_, polls, states) => {
    expect(follow(createLinuxKernelLimitTable(), parsePolls(polls).map(printConntrack))).toBe(states)
  })

  test('a table is full until it has not dropped for two minutes', () => {
    const polls = [[10, 0], [1000, 50], ...repeat(9, [10, 50])].map(printConntrack)
    expect(follow(createLinuxKernelLimitTable(), polls)).toBe(`- ${'full '.repeat(9)}-`)
  })

  test.each([
    ['has stale entries, or those of EVPN', '5000 0 200, 5000 0 200, 5000 0 200, 5000 0 200', '- - - -'],
    ['has active entries', '950 0 950, 950 0 950, 950 0 950, 950 0 950', '- - - nearly-full'],
    ['overflows by the entries of containers', '10 0 5, 1000 40 5', '- full'],
  ])('a neighbor table that %s', (_, polls, states) => {
    expect(follow(createLinuxKernelLimitTable(), parsePolls(polls).map(printNeighbors))).toBe(states)
  })

  test('the neighbors are listed only while the table has many', () => {
    const table = createLinuxKernelLimitTable()
    const isListed = (entries: number) => {
      table.parse(printNeighbors([entries, 0, 0]))
      return table.sources[1].isNeeded()
    }
    expect([100, 900, 100].map(isListed)).toEqual([false, true, false])
  })
})

describe('connection limits', () => {
  const printNftables = (rule: string, packets: number) =>
    `table inet f {
\tchain input {
\t\ttype filter hook input priority filter; policy accept;
\t\tiif "lo" accept
\t\t${rule.replace('counter', `counter packets ${packets} bytes 0`)}
\t}
\tchain refuse {
\t\tlog prefix "no accept"
\t\tdrop
\t}
}`
  const printIptables = (rule: string, packets: number) =>
    `# iptables-save\n*filter\n:INPUT ACCEPT [0:0]\n[${packets}:0] -A INPUT ${rule}\nCOMMIT\n`

  function evaluate(rule: string, counts: number[]) {
    const table = createLinuxConnectionLimitTable()
    const print = (count: number) =>
      rule.startsWith('-') ? ['', printIptables(rule, count)] : [printNftables(rule, count), '']
    return counts.map((count, i) => table.parse(print(count), i * POLL_MS)).at(-1)
  }

  test.each([
    ['tcp dport 80 ct count over 5 counter drop', false],
    ['ct count over 5 counter jump refuse', false],
    ['ct state new add @s { ip saddr ct count over 2 } counter reject', true],
    ['tcp dport 80 xt match connlimit counter reject with tcp reset', null],
    ['-p tcp -m connlimit --connlimit-above 5 --connlimit-mask 0 --connlimit-saddr -j DROP', false],
    ['-p tcp -m connlimit --connlimit-above 5 --connlimit-mask 32 --connlimit-saddr -j REJECT', true],
  ])('%s is reported only while it drops', (rule, isPerClient) => {
    expect(evaluate(rule, [70, 70, 72])).toEqual([])
    expect(evaluate(rule, [0, 40])).toMatchObject([{ state: 'dropping', rule, isPerClient }])
  })

  test.each([
    'tcp dport 80 ct count over 5 drop',
    'tcp dport 80 counter ct count over 5 drop',
    'tcp dport 80 ct count 5 counter accept',
    '-p tcp -m connlimit --connlimit-upto 5 --connlimit-mask 0 --connlimit-saddr -j ACCEPT',
  ])('%s does not show its drops', (rule) => {
    expect(evaluate(rule, [0, 40])).toMatchObject([{ state: 'unknown' }])
  })

  test('a limit that drops is reported after as many others as the table has rows', () => {
    const uncounted = repeat(100, 'ct count over 9 drop')
    const rows = evaluate([...uncounted, 'ct count over 5 counter drop'].join('\n\t\t'), [0, 40])
    expect(rows).toHaveLength(uncounted.length)
    expect(rows).toContainEqual(expect.objectContaining({ state: 'dropping', position: 102 }))
  })

  test.each(['ct count over 5 counter log prefix "drop"', 'tcp dport 80 counter drop comment "ct count"'])(
    '%s is no limit',
    (rule) => expect(evaluate(rule, [0, 40])).toEqual([]),
  )
})

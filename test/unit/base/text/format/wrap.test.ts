import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { formatTable } from '../../../../../src/base/text/format/table.ts'
import { TextWrapper, wrapText } from '../../../../../src/base/text/format/wrap.ts'

const lines = (...all: string[]) => `${all.join('\n')}\n`
const maxLineWidth = (text: string) => Math.max(...text.split('\n').map((line) => [...line].length))

const servers = formatTable(
  ['Server', 'Role', 'Master', 'Replicas', 'Status', 'Last Changed'],
  [
    ['10.0.0.5', 'master', '10.0.0.5', '10.0.0.7, 10.0.0.6', 'ok', '55s'],
    ['10.0.0.6', 'replica', '10.0.0.5', '-', 'unreachable: cts-auth on 10.0.0.6 is not running', '1h:2m:3s'],
  ],
)

describe('wrapText', () => {
  it('leaves a NetQ table unchanged if it fits', () => {
    const netqTable = formatTable(
      ['Server', 'Role', 'Master', 'Replicas', 'Status', 'Last Changed'],
      [['10.0.0.5', 'master', '10.0.0.5', '10.0.0.7, 10.0.0.6', 'ok', '55s']],
    )
    expect(wrapText(netqTable, 80)).toBe(netqTable)
  })

  it('wraps a wide table within its columns', () => {
    expect(wrapText(servers, 80)).toBe(
      lines(
        'Server    Role     Master    Replicas   Status                    Last Changed',
        '--------  -------  --------  ---------  ------------------------  ------------',
        '10.0.0.5  master   10.0.0.5  10.0.0.7,  ok                        55s',
        '                             10.0.0.6',
        '10.0.0.6  replica  10.0.0.5  -          unreachable: cts-auth on  1h:2m:3s',
        '                                        10.0.0.6 is not running',
      ),
    )
  })

  const headers = ['Hostname', 'Interface', 'RX Rate', 'TX Rate', 'RX Bytes', 'TX Bytes', 'RX Packets']
  const statistics = (...rows: string[][]) =>
    formatTable([...headers, 'TX Packets', 'RX Multicast', 'Over'], rows)

  it('narrows the column gap to one space before breaking a word', () => {
    const table = statistics(
      ['leaf01', 'swp2', '-', '-', '0', '0', '0', '0', '0', '0s'],
      ['leaf01', 'swp10', '1.0 Mbit/s', '0 bit/s', '7500000', '0', '6000', '0', '0', '1m:0s'],
    )
    expect(wrapText(table, 80)).toBe(
      lines(
        'Hostname Interface RX Rate TX    RX      TX    RX      TX      RX        Over',
        '                           Rate  Bytes   Bytes Packets Packets Multicast',
        '-------- --------- ------- ----- ------- ----- ------- ------- --------- -----',
        'leaf01   swp2      -       -     0       0     0       0       0         0s',
        'leaf01   swp10     1.0     0     7500000 0     6000    0       0         1m:0s',
        '                   Mbit/s  bit/s',
      ),
    )
  })

  it('breaks long words before headers, and headers before numbers', () => {
    const path = `/var/backup/${'a'.repeat(40)}.gz`
    const table = formatTable(['Interface', 'Multicast', 'File'], [['swp10', '12345678901', path]])
    expect(wrapText(table, 50)).toMatch(/^Interface {2}Multicast {4}File\n.*\nswp10 {6}12345678901 {2}\/var/)
    const counters = ['12345678901', '98765432109', '12345678', '87654321', '0']
    const wrapped = wrapText(
      statistics(['leaf01', 'swp10', '1.0 Mbit/s', '0 bit/s', ...counters, '5m:0s']),
      80,
    )
    expect(maxLineWidth(wrapped)).toBeLessThanOrEqual(80)
    for (const number of counters) expect(wrapped).toContain(number)
  })

  it('keeps headers in their columns, and trailing text out of the table', () => {
    const text = `Matching agents records:\n${formatTable(
      [
        'Hostname',
        'Status',
        'NTP Sync',
        'Version',
        'Sys Uptime',
        'Agent Uptime',
        'Reinitialize Time',
        'Last Changed',
      ],
      [['leaf01', 'Fresh', 'yes', '0.1.0', '3d:2h:42m:27s', '2h:15m:36s', '2h:15m:36s', '23s']],
    )}netq-agent last reported its status an hour ago; it may be hung\n`
    const wrapped = wrapText(text, 80)
    expect(maxLineWidth(wrapped)).toBeLessThanOrEqual(80)
    expect(wrapped).toMatch(/^Matching agents records:\n/)
    expect(wrapped).toContain('\nnetq-agent last reported its status an hour ago; it may be hung\n')
    expect(wrapped).toMatch(/Reinitialize\s/)
  })

  it('breaks words only when necessary, and never drops characters', () => {
    const cell = fc.stringMatching(/^[a-z:.]{0,30}( [a-z:.]{1,30}){0,3}$/)
    fc.assert(
      fc.property(fc.array(fc.tuple(cell, cell, cell, cell), { maxLength: 5 }), (rows) => {
        const wrapped = wrapText(formatTable(['A', 'B b', 'C', 'D'], rows), 60)
        expect(maxLineWidth(wrapped)).toBeLessThanOrEqual(60)
        const sortedChars = (text: string) => [...text.replace(/[\s-]/g, '')].sort().join('')
        expect(sortedChars(wrapped)).toBe(sortedChars(formatTable(['A', 'B b', 'C', 'D'], rows)))
      }),
    )
  })

  it('wraps prose at word boundaries with a hanging indent', () => {
    const sentence =
      'ROTTEN: no heartbeat from leaf1 (14m:10s), leaf2 (14m:10s); previous data is shown for them.'
    expect(wrapText(`${sentence}\n`, 60)).toBe(
      lines(
        'ROTTEN: no heartbeat from leaf1 (14m:10s), leaf2 (14m:10s);',
        'previous data is shown for them.',
      ),
    )
    expect(wrapText('Status      unreachable: cts-auth on 10.0.0.6 is not running\n', 40)).toBe(
      lines('Status      unreachable: cts-auth on', '            10.0.0.6 is not running'),
    )
  })

  it('keeps a command on one line so that it can be copied', () => {
    const command = 'netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.8'
    expect(wrapText(`Now run the same command on 10.0.0.8: ${command}\n`, 80)).toBe(
      lines('Now run the same command on 10.0.0.8:', command),
    )
    expect(wrapText(`This requires root. Nothing was changed. Run: sudo ${command}\n`, 60)).toContain(
      `\nsudo ${command}\n`,
    )
  })

  it('breaks a fingerprint after each 8 bytes, and a list of alternatives between items', () => {
    const pairs = Array.from({ length: 32 }, (_, i) => `${i + 10}`)
    expect(wrapText(`Fingerprint                   ${pairs.join(':')}\n`, 80)).toBe(
      lines(
        `Fingerprint                   ${pairs.slice(0, 16).join(':')}:`,
        `                              ${pairs.slice(16).join(':')}`,
      ),
    )
    const detail = `(${pairs.join(':')}) but ${pairs.join(':')}; compare this with what netq config ts show server 10.0.0.6 says, and run: netq config ts trust server 10.0.0.6`
    const sentence = wrapText(`10.0.0.5: the certificate is not the known one ${detail}\n`, 80)
    expect(maxLineWidth(sentence)).toBeLessThanOrEqual(80)
    expect(sentence).toContain('netq config ts trust server 10.0.0.6\n')
    const kinds =
      '(bond|bridge|dummy|eth|geneve|gre|loopback|macvlan|swp|veth|vlan|vrf|vxlan|wireguard|<kind>)'
    const usage = wrapText(`netq [<hostname>] show interfaces type ${kinds} [json]\n`, 80)
    expect(maxLineWidth(usage)).toBeLessThanOrEqual(80)
    expect(usage.replaceAll(/\|\n +/g, '|')).toContain(kinds)
  })

  it('also breaks a list of optional alternatives', () => {
    const tables = `[${Array.from({ length: 20 }, (_, i) => `table${i}`).join('|')}]`
    const usage = wrapText(`netq diff <text-time> <text-endtime> ${tables} [json]\n`, 80)
    expect(maxLineWidth(usage)).toBeLessThanOrEqual(80)
    expect(usage.replace(/\n +/g, '')).toContain(tables)
  })

  it('does not wrap JSON, or when the width is unknown', () => {
    const json = `{\n    "notes": ["${'long '.repeat(40)}"]\n}\n`
    expect(wrapText(json, 80)).toBe(json)
    expect(wrapText(servers, 0)).toBe(servers)
  })
})

describe('TextWrapper with chunked input', () => {
  it('produces the same output wherever the chunks end', () => {
    const text = `STALE: ${'old '.repeat(30)}\nMatching link records:\n${servers}\nthe end`
    fc.assert(
      fc.property(fc.array(fc.nat(text.length), { maxLength: 6 }), (cuts) => {
        const ends = [...cuts.sort((a, b) => a - b), text.length]
        const wrapper = new TextWrapper(80)
        const parts = ends.map((end, index) =>
          wrapper.push(text.slice(index === 0 ? 0 : ends[index - 1], end)),
        )
        expect(parts.join('') + wrapper.end()).toBe(wrapText(text, 80))
      }),
    )
  })

  it('emits a complete line immediately, and a partial line at the end', () => {
    const wrapper = new TextWrapper(80)
    expect(wrapper.push('  127.0.0.7 follows 127.0.0.5\n')).toBe('  127.0.0.7 follows 127.0.0.5\n')
    expect(wrapText('Restarting netqd... ', 80)).toBe('Restarting netqd... ')
  })
})

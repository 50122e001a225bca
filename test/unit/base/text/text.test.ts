import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { formatAge } from '../../../../src/base/text/format/duration.ts'
import { convertTimesToSeconds } from '../../../../src/base/text/format/json.ts'
import { naturalCompare } from '../../../../src/base/text/format/natural-sort.ts'
import { pluralize } from '../../../../src/base/text/format/plurals-and-periods.ts'
import { formatTable } from '../../../../src/base/text/format/table.ts'
import { formatBytes } from '../../../../src/base/text/format/units.ts'
import { containsSubnet, hasHostBits, normalizeIp, parsePrefix } from '../../../../src/base/text/net/ip.ts'
import { compileGlob } from '../../../../src/base/text/parse/glob.ts'

describe('formatAge', () => {
  it.each([
    [55_999, '55s'],
    [850_000, '14m:10s'],
    [9_747_000, '2h:42m:27s'],
    [266_701_000, '3d:2h:5m:1s'],
    [86_400_000, '1d:0h:0m:0s'],
    [0, '0s'],
    [-3_000, '0s'],
  ])('formats %i ms as %s', (ms, text) => {
    expect(formatAge(ms)).toBe(text)
  })

  it('preserves the value to the second', () => {
    const units: Record<string, number> = { d: 86_400, h: 3600, m: 60, s: 1 }
    fc.assert(
      fc.property(fc.nat(2_000_000_000), (seconds) => {
        const parts = formatAge(seconds * 1000).split(':')
        expect(parts.reduce((sum, part) => sum + Number(part.slice(0, -1)) * units[part.slice(-1)]!, 0)).toBe(
          seconds,
        )
        expect(parts.length === 1 || !parts[0]!.startsWith('0')).toBe(true)
      }),
    )
  })
})

describe('formatTable', () => {
  it('sizes each column to its widest cell or its header plus two, and underlines it', () => {
    expect(
      formatTable(
        ['Hostname', 'State', 'Last Changed'],
        [
          ['leaf01', 'up', '2h:0m:0s'],
          ['oob-mgmt-server', '', '9s'],
        ],
      ),
    ).toBe(
      [
        'Hostname         State    Last Changed',
        '---------------  -------  --------------',
        'leaf01           up       2h:0m:0s',
        'oob-mgmt-server           9s',
        '',
      ].join('\n'),
    )
  })

  it('replaces control characters from untrusted input', () => {
    const table = formatTable(['Peer'], [['\x1b[2Jevil\nleaf02 \u202ecod\x9b']])
    expect(table.split('\n')[2]).toBe('?[2Jevil?leaf02 ?cod?')
  })

  it('aligns the columns for any cell content', () => {
    const cell = fc.string({ unit: 'binary', maxLength: 12 })
    fc.assert(
      fc.property(fc.array(cell, { maxLength: 8 }), (cells) => {
        const lines = formatTable(
          ['A', 'B'],
          cells.map((text) => [text, 'end']),
        ).split('\n')
        expect(lines).toHaveLength(cells.length + 3)
        expect(new Set(lines.slice(2, -1).map((line) => [...line].length)).size).toBeLessThan(2)
        for (const line of lines.slice(2, -1)) expect(line).toMatch(/ {2}end$/)
        for (const line of lines) expect(line).toBe(line.trimEnd())
      }),
    )
  })
})

describe('naturalCompare', () => {
  it('compares embedded numbers by value', () => {
    const names = [
      'swp10',
      'swp2',
      'leaf2',
      'leaf10',
      'swp1s3',
      'swp1s10',
      'swp1',
      '10.0.0.9/32',
      '10.0.0.10/32',
    ]
    expect(names.sort(naturalCompare)).toEqual([
      ...['10.0.0.9/32', '10.0.0.10/32', 'leaf2', 'leaf10'],
      ...['swp1', 'swp1s3', 'swp1s10', 'swp2', 'swp10'],
    ])
  })

  it('sorts MAC addresses as text, and what follows them by number', () => {
    const rows = ['4a:00:00:00:00:01 2', '12:00:00:00:00:01 10', '12:00:00:00:00:01 9', '02:00:00:00:00:0a 1']
    expect(rows.toSorted(naturalCompare)).toEqual([rows[3], rows[2], rows[1], rows[0]])
    expect(['5a:89:19:43:62:b4', '12:1d:64:43:53:a7'].sort(naturalCompare)[0]).toBe('12:1d:64:43:53:a7')
  })

  it('orders arbitrarily large numbers correctly', () => {
    fc.assert(
      fc.property(fc.bigInt({ min: 0n }), fc.bigInt({ min: 0n }), (a, b) => {
        expect(Math.sign(naturalCompare(`swp${a}`, `swp${b}`))).toBe(a < b ? -1 : a > b ? 1 : 0)
      }),
    )
  })

  it('is independent of the input order', () => {
    const name = fc.stringMatching(/^[a-c0-3.-]{0,8}$/)
    fc.assert(
      fc.property(fc.array(name), (names) => {
        expect([...names].reverse().sort(naturalCompare)).toEqual([...names].sort(naturalCompare))
      }),
    )
  })
})

describe('compileGlob', () => {
  it.each([
    ['leaf*', 'leaf01', true],
    ['leaf*', 'aleaf01', false],
    ['*', '', true],
    ['leaf0?', 'leaf01', true],
    ['leaf0?', 'leaf011', false],
    ['leaf0[13]', 'leaf03', true],
    ['leaf0[1-3]', 'leaf02', true],
    ['leaf0[!1-3]', 'leaf02', false],
    ['leaf0[!1-3]', 'leaf04', true],
    ['leaf[01', 'leaf[01', true],
    ['leaf.1', 'leafx1', false],
    ['*leaf*1', 'oob-leaf01-leaf11', true],
    ['leaf01', 'LEAF01', false],
  ])('%s against %s is %s', (pattern, name, expected) => {
    expect(compileGlob(pattern)(name)).toBe(expected)
  })

  it('agrees with the equivalent regular expression', () => {
    fc.assert(
      fc.property(fc.stringMatching(/^[ab*?]{0,7}$/), fc.stringMatching(/^[ab]{0,8}$/), (pattern, name) => {
        const regex = new RegExp(`^${pattern.replaceAll('*', '.*').replaceAll('?', '.')}$`)
        expect(compileGlob(pattern)(name)).toBe(regex.test(name))
      }),
    )
  })

  it('stays fast on a pathological pattern', () => {
    const start = performance.now()
    expect(compileGlob(`${'*a'.repeat(60)}b`)('a'.repeat(5000))).toBe(false)
    expect(performance.now() - start).toBeLessThan(1000)
  })
})

describe('IP addresses and prefixes', () => {
  const prefix = (text: string) => parsePrefix(text)!

  it.each([
    '10.0.0',
    '10.0.0.256',
    '10.0.0.1/33',
    '10.0.0.1/',
    '10.0.0.1/8/8',
    'swp1',
    'fe80::1%swp1',
    '::/129',
    '',
  ])('rejects %j', (text) => {
    expect(parsePrefix(text)).toBeUndefined()
  })

  it('parses equivalent IPv6 notations to the same value', () => {
    expect(prefix('2001:DB8:0:0::1')).toEqual(prefix('2001:db8::0001'))
    expect(prefix('::ffff:10.0.0.1').bits).toBe(0xffff0a000001n)
    expect(prefix('::').bits).toBe(0n)
  })

  it.each([
    ['FD00:0:0::1', 'fd00::1'],
    ['::FFFF:10.0.0.1', '10.0.0.1'],
    ['::ffff:a00:1', '10.0.0.1'],
    ['10.0.0.1', '10.0.0.1'],
    ['10.0.0.0/24', '10.0.0.0/24'],
  ])('normalizes %s to %s', (text, expected) => {
    expect(normalizeIp(text)).toBe(expected)
  })

  it.each([
    ['10.0.0.0/8', '10.255.0.1', true],
    ['0.0.0.0/0', '192.168.0.1', true],
    ['10.0.0.0/24', '10.0.1.0', false],
    ['10.0.0.0/24', '10.0.0.0/16', false],
    ['::/0', '10.0.0.1', false],
    ['2001:db8::/32', '2001:db8:ffff::/48', true],
  ])('%s contains %s: %s', (outer, inner, expected) => {
    expect(containsSubnet(prefix(outer), prefix(inner))).toBe(expected)
  })

  it('detects host bits', () => {
    expect(hasHostBits(prefix('10.0.0.1/24'))).toBe(true)
    expect(hasHostBits(prefix('10.0.0.0/24'))).toBe(false)
    expect(hasHostBits(prefix('10.0.0.1'))).toBe(false)
  })
})

describe('convertTimesToSeconds', () => {
  it('converts to seconds, renaming durations but not timestamps', () => {
    const value = {
      at: 1500,
      noQuorumMs: 700,
      ms: 3,
      list: [{ time: 2000, why: 'x' }],
      none: null,
      time: 'soon',
    }
    expect(convertTimesToSeconds(value, ['at', 'time'])).toEqual({
      at: 1.5,
      noQuorumSeconds: 0.7,
      ms: 3,
      list: [{ time: 2, why: 'x' }],
      none: null,
      time: 'soon',
    })
    expect(convertTimesToSeconds(undefined, [])).toBeUndefined()
  })
})

describe('formatBytes', () => {
  it('picks the binary unit that suits the size', () => {
    const mebibytes = [0.1, 1023.94, 1023.96, 78163.1, 3 * 2 ** 20]
    expect(mebibytes.map((size) => formatBytes(size * 2 ** 20))).toEqual([
      '0.1 MiB',
      '1023.9 MiB',
      '1.0 GiB',
      '76.3 GiB',
      '3.0 TiB',
    ])
  })
})

describe('pluralize', () => {
  it('uses the singular only for 1', () => {
    expect([
      pluralize(0, 'byte'),
      pluralize(1, 'batch', 'batches'),
      pluralize(2, 'batch', 'batches'),
    ]).toEqual(['0 bytes', '1 batch', '2 batches'])
  })
})

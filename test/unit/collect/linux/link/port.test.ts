import { describe, expect, it } from 'vitest'
import { linuxPortTable } from '../../../../../src/collect/linux/link/port.ts'
import { physicalPortTable } from '../../../../../src/tables/link/port.ts'
import { handwritten, renderRows } from '../../../../support/tables/fixtures.ts'

/** In ethtool 6.1's format. The eth0 entry was captured from a virtual machine. */
const outputs = [handwritten('ports.txt'), handwritten('ethtool.txt')]
const render = (args = {}) => renderRows(physicalPortTable.shows[0]!, linuxPortTable.parse(outputs), args)

describe('show interfaces physical', () => {
  it('shows ports and their modules', () => {
    expect(render()).toEqual([
      'eth0 | up | - | off | - | - | -',
      'swp1 | up | 100G | off | QSFP28 | Mellanox | MCP1600-C003',
      'swp10 | down | - | on | empty | - | -',
      'swp2 | up | 100M | on | RJ45 | - | -',
      'swp3 | down | - | - | - | - | -',
    ])
  })

  it.each([-1, 65_535, 4_294_967_295])('shows no speed if the driver reports %i', (speed) => {
    expect(linuxPortTable.parse([`swp1/carrier:1\nswp1/speed:${speed}\n`])).toMatchObject([{ speed: null }])
  })

  it.each([
    [{ 'physical-port': 'swp2' }, ['swp2']],
    [{ empty: true }, ['swp10']],
    [{ plugged: true }, ['swp1', 'swp2']],
    [{ vendor: 'mellanox' }, ['swp1']],
    [{ model: 'MCP1600-C003', plugged: true }, ['swp1']],
    [{ vendor: 'Finisar' }, []],
  ])('filters by %j', (args, names) => {
    expect(render(args).map((line) => line.split(' ')[0])).toEqual(names)
  })
})

describe('ports', () => {
  it('lists ports without ethtool', () => {
    const rows = linuxPortTable.parse([outputs[0], ''])
    expect(rows.map((row) => [row.interface, row.speed, row.module])).toEqual([
      ['eth0', null, null],
      ['swp1', '100G', null],
      ['swp10', null, null],
      ['swp2', '100M', null],
      ['swp3', null, null],
    ])
    for (const row of rows) expect(Object.keys(row)).toEqual(physicalPortTable.fields)
  })

  it('returns no rows on a host without physical ports', () => {
    expect(linuxPortTable.parse(['', ''])).toEqual([])
  })

  it('throws on unexpected output', () => {
    expect(() => linuxPortTable.parse(['what?\n', ''])).toThrow(
      /^cannot parse the output of the script "ports": expected a port state, got .+$/,
    )
    expect(() => linuxPortTable.parse(['', 'what?\n'])).toThrow(
      /^cannot parse the output of "ethtool": expected a port name, got .+$/,
    )
  })
})

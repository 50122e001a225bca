import { describe, expect, it } from 'vitest'
import { RowDiffer } from '../../../../src/agent/collect/differ.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { bgpPrefixesTable, bgpTable } from '../../../../src/tables/routing/bgp.ts'
import { bgpDetailsTable } from '../../../../src/tables/routing/bgp-details.ts'
import { captured, screen } from '../../../support/tables/fixtures.ts'

/**
 * Captured from FRR 8.4.4: two sessions over veth pairs to one spine, IPv4, IPv6 and EVPN among them, one
 * neighbour that does not answer, one that is shut down, and a session in a VRF.
 */
const output = captured('bgp')
const shown = (args = {}) => screen(bgpTable.shows[0]!, completed(), args)

/** As netqd gives them to the screen. */
function completed(): Row[] {
  const prefixes = new Map(bgpPrefixesTable.parse([output]).map((row) => [`${row.vrf} ${row.peerName}`, row]))
  return bgpTable.parse([output]).map((row) => ({ ...prefixes.get(`${row.vrf} ${row.peerName}`), ...row }))
}

describe('show bgp', () => {
  it('shows every session once, whatever address families it has', () => {
    expect(shown()).toEqual([
      '10.9.9.8 | default | 65011 | 65098 | shut down',
      '10.9.9.9 | default | 65011 | 65099 | failed',
      'swp51(spine01) | default | 65011 | 65020 | 3/-/0',
      'swp52(spine01) | default | 65011 | 65020 | 3/1/-',
      '10.9.2.2 | red | 65011 | 65020 | failed',
    ])
  })

  it.each([
    [{ 'bgp-session': 'swp51' }, 1],
    [{ 'bgp-session': 'spine01' }, 2],
    [{ 'bgp-session': 'swp52(spine01)' }, 1],
    [{ asn: true, 'number-asn': '65020' }, 3],
    [{ asn: true, 'number-asn': '65011', vrf: 'default' }, 4],
    [{ vrf: 'red' }, 1],
    [{ 'bgp-session': 'swp7' }, 0],
  ])('narrowed by %j', (args, count) => {
    expect(shown(args)).toHaveLength(count)
  })

  it('refuses what is no AS number', () => {
    expect(() => shown({ asn: true, 'number-asn': 'spine01' })).toThrow(
      '"spine01" is not an AS number such as 65020, so nothing was looked up',
    )
  })
})

describe('BGP sessions', () => {
  it('do not change with counters, prefixes and the way to a neighbour that does not answer', () => {
    const later = output
      .replace(/"(msgRcvd|msgSent|peerUptimeMsec|peerUptimeEstablishedEpoch|pfxRcd)":\d+/g, '"$1":4711')
      .replaceAll('"Active"', '"Connect"')
    expect(later).not.toBe(output)
    expect(bgpTable.parse([later])).toEqual(bgpTable.parse([output]))
    expect(bgpPrefixesTable.parse([later])).not.toEqual(bgpPrefixesTable.parse([output]))
  })

  it('are none where bgpd does not run or knows of none, and vtysh is not installed', () => {
    for (const none of ['no bgpd\n', '{\n}\n', undefined]) expect(bgpTable.parse([none])).toEqual([])
  })

  it('are refused in one sentence if the output is something else', () => {
    for (const wrong of ['', '[]', '"text"', '{"default": {"a": 1}}', `${output.slice(0, 500)}\nno bgpd\n`])
      expect(() => bgpTable.parse([wrong])).toThrow(
        /^"vtysh .*" printed .*, so what it reports was not read$/,
      )
  })
})

describe('what both ends of a session agree on', () => {
  const neighbors = captured('frr/bgp-neighbors')
  const at = (ms: number, text = neighbors) => bgpDetailsTable.parse([text], ms)

  it('is dated by the time of the reading', () => {
    const [first] = at(1_795_446_000_000)
    expect(first).toMatchObject({ peerName: '10.9.3.2', lastReset: 1_795_446_000 - 29, peerRouterId: null })
  })

  it('is no news while only counters and ages change, whatever is lost by rounding', () => {
    const differ = new RowDiffer()
    differ.full(bgpDetailsTable, at(1_795_446_000_400))
    const later = neighbors
      .replace(/"(\w+(?:Sent|Recv)|bgpTimer(?:Up|Last)\w+|\w+PrefixCounter)":\d+/g, '"$1":4711')
      .replace(
        /("lastResetTimerMsecs":)(\d+)/g,
        (_, name: string, ms: string) => name + (Number(ms) + 16_000),
      )
    expect(later).not.toBe(neighbors)
    expect(differ.changes(bgpDetailsTable, at(1_795_446_015_600, later))).toEqual([])
    expect(differ.changes(bgpDetailsTable, at(1_795_446_099_000, neighbors))).toHaveLength(1)
  })
})

import { describe, expect, it } from 'vitest'
import { RowDiffer } from '../../../../../src/agent/diff/differ.ts'
import {
  linuxBgpDetailsTable,
  linuxBgpPrefixesTable,
  linuxBgpTable,
} from '../../../../../src/collect/linux/routing/bgp.ts'
import type { Row } from '../../../../../src/tables/core/table.ts'
import { bgpDetailsTable, bgpTable } from '../../../../../src/tables/routing/bgp.ts'
import { captured, renderRows } from '../../../../support/tables/fixtures.ts'

/**
 * Captured from FRR 8.4.4: two sessions to one spine (IPv4, IPv6 and EVPN), an unreachable neighbor, a
 * neighbor that is shut down, and a session in a VRF.
 */
const output = captured('bgp')
const render = (args = {}) => renderRows(bgpTable.shows[0]!, joinedRows(), args)

/** Joins the prefix counts into the sessions, as netqd does. */
function joinedRows(): Row[] {
  const prefixes = new Map(
    linuxBgpPrefixesTable.parse([output]).map((row) => [`${row.vrf} ${row.peerName}`, row]),
  )
  return linuxBgpTable
    .parse([output])
    .map((row) => ({ ...prefixes.get(`${row.vrf} ${row.peerName}`), ...row }))
}

describe('show bgp', () => {
  it('shows each session once, regardless of its address families', () => {
    expect(render()).toEqual([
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
  ])('filters by %j', (args, count) => {
    expect(render(args)).toHaveLength(count)
  })

  it('rejects an invalid AS number', () => {
    expect(() => render({ asn: true, 'number-asn': 'spine01' })).toThrow(
      'invalid AS number "spine01": expected a number such as 65020',
    )
  })
})

describe('BGP sessions', () => {
  it('ignore counters, prefix counts and Active/Connect transitions', () => {
    const later = output
      .replace(/"(msgRcvd|msgSent|peerUptimeMsec|peerUptimeEstablishedEpoch|pfxRcd)":\d+/g, '"$1":4711')
      .replaceAll('"Active"', '"Connect"')
    expect(later).not.toBe(output)
    expect(linuxBgpTable.parse([later])).toEqual(linuxBgpTable.parse([output]))
    expect(linuxBgpPrefixesTable.parse([later])).not.toEqual(linuxBgpPrefixesTable.parse([output]))
  })

  it('are empty if bgpd is stopped, unconfigured or not installed', () => {
    for (const none of ['no bgpd\n', '{\n}\n', undefined]) expect(linuxBgpTable.parse([none])).toEqual([])
  })

  it('throw on unexpected output', () => {
    for (const wrong of ['', '[]', '"text"', '{"default": {"a": 1}}', `${output.slice(0, 500)}\nno bgpd\n`])
      expect(() => linuxBgpTable.parse([wrong])).toThrow(/^cannot parse the output of "vtysh .*": .+$/)
  })
})

describe('BGP session details', () => {
  const neighbors = captured('frr/bgp-neighbors')
  const at = (ms: number, text = neighbors) => linuxBgpDetailsTable.parse([text], ms)

  it('compute the last reset time from the poll time', () => {
    const [first] = at(1_795_446_000_000)
    expect(first).toMatchObject({ peerName: '10.9.3.2', lastReset: 1_795_446_000 - 29, peerRouterId: null })
  })

  it('report no change for counters, ages and rounding errors', () => {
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

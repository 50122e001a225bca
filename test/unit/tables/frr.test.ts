import { describe, expect, it } from 'vitest'
import type { Row, StoredRow } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { captured } from '../../support/tables/fixtures.ts'

/*
 * What FRR of other versions and in other forms prints: by its source, and by what its own tests expect. The
 * files are of 8.4.4.
 */
const told = (name: string) => captured(`frr/${name}`)
const rowsOf = (table: string, ...outputs: (string | undefined)[]) => findTable(table)!.parse(outputs)
const said = (rows: readonly Row[], ...fields: string[]) =>
  rows.map((row) => fields.map((field) => String(row[field])).join(' | '))

describe('OSPF', () => {
  const [interfaces, neighbors] = [told('ospf-interfaces'), told('ospf-neighbors')]
  const instance = (text: string, number: number) => text.replace('{', `{\n  "ospfInstance":${number},`)

  it('is read of every instance of ospfd, where they share an interface, too', () => {
    const outputs = [interfaces, neighbors].map((text) => `${instance(text, 1)}\n${instance(text, 2)}\n`)
    expect(said(rowsOf('ospf', ...outputs), 'interface', 'daemon', 'state').slice(-2)).toEqual([
      'swp4 | ospfd-1 | Full',
      'swp4 | ospfd-2 | Full',
    ])
  })

  it('of a pathspace is not that of the host', () => {
    const outputs = [interfaces, neighbors].map((text) => `no ospfd\npathspace ns1\n${text}\n`)
    expect(said(rowsOf('ospf', ...outputs), 'daemon', 'vrf', 'state').at(-1)).toBe('ns1/ospfd | ns1 | Full')
  })

  it('of version 3 in several VRFs is one document each, without their names', () => {
    const other = told('ospf6-interfaces').replaceAll('swp', 'red')
    const rows = rowsOf('ospf', undefined, undefined, `${told('ospf6-interfaces')}${other}`, '')
    expect(said(rows, 'interface', 'state')).toEqual([
      'lo | Loopback',
      'red3 | No neighbor',
      'red4 | No neighbor',
      'swp3 | No neighbor',
      'swp4 | No neighbor',
    ])
  })

  it('of FRR 7 has each neighbour beside the name of the VRF, and its times in milliseconds', () => {
    const vrf = (JSON.parse(neighbors) as Record<string, { neighbors: Record<string, object[]> }>).default!
    const old = { default: { vrfName: 'default', vrfId: 0, '10.0.0.12': vrf.neighbors['10.0.0.12']![0] } }
    const times = interfaces.replace(/"timerDeadSecs":(\d+)/g, '"timerDeadMsecs":$1000')
    const unknown = '% [OSPF6] Unknown command: show ipv6 ospf6 vrf all interface json\n'
    const rows = rowsOf('ospf', times, JSON.stringify(old), unknown, unknown)
    expect(said(rows, 'interface', 'state', 'deadInterval')).toEqual([
      'br13 | Passive | 40',
      'lo | Loopback | 40',
      'swp3 | Full | 40',
      'swp4 | No neighbor | 20',
    ])
  })

  it('is none where no ospfd runs, or speaks it nowhere', () => {
    expect(rowsOf('ospf', 'no ospfd\n', 'no ospfd\n', 'no ospf6d\n', 'no ospf6d\n')).toEqual([])
    expect(rowsOf('ospf', '{\n}\n', '{\n}\n', '\n', '\n')).toEqual([])
  })

  const show = findTable('ospf')!.shows[0]!
  const stored = (hostname: string, row: Row): StoredRow => ({ hostname, row, agentTime: 0, serverTime: 0 })
  const leaf01 = rowsOf('ospf', interfaces, neighbors, told('ospf6-interfaces'), told('ospf6-neighbors'))
  /** The other leaf, which has the other address of each cable. */
  const leaf02 = leaf01.map((row, i) => {
    const [address] = row.neighborAddresses as string[]
    const there = { interface: `eth${i}`, address: address ?? `10.0.0.12`, neighborAddresses: [row.address!] }
    return { ...row, ...there, routerId: row.routerId && '10.0.0.12', neighbors: ['10.0.0.11'] } as Row
  })
  const peers = (everyone: readonly StoredRow[]) => {
    const fieldsOf = show.derived!.compute(everyone)
    return leaf01
      .filter((row) => row.state === 'Full')
      .map(
        (row) => said([{ ...row, ...fieldsOf(stored('leaf01', row)) }], 'peerHostname', 'peerInterface')[0],
      )
  }
  const own = leaf01.map((row) => stored('leaf01', row))

  it('names the host and the interface of a neighbour that has an agent', () => {
    const all = peers([...own, ...leaf02.map((row) => stored('leaf02', row))])
    expect(all).toEqual(['leaf02 | eth3', 'leaf02 | eth4', 'leaf02 | eth5', 'leaf02 | eth6'])
    expect(peers(own)).toEqual(Array(4).fill('10.0.0.12 | null'))
  })

  it('names no interface where several have the address', () => {
    const shared = leaf02.map((row) => stored('leaf02', { ...row, address: '10.9.3.2' }))
    expect(peers([...own, ...shared])).toContain('leaf02 | null')
  })

  it.each([
    ['1', 3],
    ['0.0.0.1', 3],
    ['0', 4],
  ])('is found by its area %s', (area, count) => {
    const fits = show.filter!({ 'area-id': area })
    expect(own.filter(fits)).toHaveLength(count)
  })

  it('refuses what is no area', () => {
    expect(() => show.filter!({ 'area-id': 'backbone' })).toThrow(
      '"backbone" is not an area such as 0.0.0.1 or 1, so nothing was looked up',
    )
  })
})

describe('BGP', () => {
  const reasons = (failed: string) =>
    said(rowsOf('bgp', told('bgp-summary'), failed), 'peerName', 'reason').filter(
      (one) => !one.endsWith('null'),
    )
  const failed = told('bgp-failed')

  it('says why a session failed, as far as this FRR tells it', () => {
    const due = [
      '10.9.3.2 | BGP Notification send: OPEN Message Error/Bad Peer AS',
      '10.9.9.9 | Waiting for NHT',
    ]
    expect(reasons(failed)).toEqual(due)
    const newer = failed.replace(
      '"lastResetDueTo":"Waiting',
      '"lastResetDueTo":"","downLastResetDueTo":"Waiting',
    )
    expect(reasons(newer)).toEqual(due)
    expect(reasons('% [BGP] Unknown command: show bgp vrf all summary failed json\n')).toEqual([])
  })

  it('has what the operator at the other end wrote when it was shut down there', () => {
    const shut = failed
      .replace('BGP Notification send', 'BGP Notification received')
      .replace('OPEN Message Error/Bad Peer AS', 'Cease/Administrative Shutdown')
      .replace('"lastResetCode":14', '"lastResetCode":13,"lastShutdownDescription":"new rack, back at 4"')
    expect(reasons(shut)[0]).toBe(
      '10.9.3.2 | BGP Notification received: Cease/Administrative Shutdown: "new rack, back at 4"',
    )
  })
})

describe('EVPN', () => {
  const outputs = [told('vni'), told('bgp-vni'), told('duplicate-macs'), told('duplicate-ips')]

  it('has the VTEPs as FRR 10 tells them, too', () => {
    const objects = told('vni').replace(
      /"numRemoteVteps":\[\s*("[^"]*")\s*\]/g,
      '"numRemoteVteps":1,"remoteVteps":[{"ip":$1,"flood":"HER"}]',
    )
    expect(objects).toContain('"flood"')
    expect(rowsOf('evpn', objects, ...outputs.slice(1))).toEqual(rowsOf('evpn', ...outputs))
  })

  it('has a VNI that bgpd is configured for and the kernel lacks', () => {
    const missing = told('bgp-vni')
      .replace('"vni":24,', '"vni":25,')
      .replace('"inKernel":"True"', '"inKernel":"False"')
    expect(said(rowsOf('evpn', told('vni'), missing, '{}', ''), 'vni', 'inKernel', 'rd')).toEqual([
      '13 | true | 10.0.0.11:2',
      '24 | true | null',
      '25 | false | 10.0.0.11:3',
      '4001 | true | 10.0.0.11:1',
    ])
  })

  it('is none where it is not used', () => {
    expect(rowsOf('evpn', '\n', '{"numVnis":0}', '{}', '\n')).toEqual([])
    expect(rowsOf('evpn', 'no zebra\n', 'no bgpd\n', 'no zebra\n', 'no zebra\n')).toEqual([])
  })
})

describe('whatever is no answer of FRR', () => {
  it.each([
    ['ospf', 4],
    ['bfd', 1],
    ['evpn', 2],
    ['bgp-details', 1],
  ])('is refused in one sentence: %s', (table, sources) => {
    const wrong = ['Segmentation fault', '"text"', '{"default":', '17']
    for (const text of wrong)
      expect(() => rowsOf(table, ...Array<string>(sources).fill(text))).toThrow(
        /^"vtysh -d \w+ -c show .*" printed .*, so what it reports was not read$/,
      )
  })
})

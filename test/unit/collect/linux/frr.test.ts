import { describe, expect, it } from 'vitest'
import type { Row, StoredRow } from '../../../../src/tables/core/table.ts'
import { captured, getLinuxTable } from '../../../support/tables/fixtures.ts'

/*
 * Output of other FRR versions and configurations, derived from FRR's source and tests. The fixtures are from
 * 8.4.4.
 */
const frrFixture = (name: string) => captured(`frr/${name}`)
const parseRows = (table: string, ...outputs: (string | undefined)[]) => getLinuxTable(table).parse(outputs)
const formatFields = (rows: readonly Row[], ...fields: string[]) =>
  rows.map((row) => fields.map((field) => String(row[field])).join(' | '))

describe('OSPF', () => {
  const interfaces = frrFixture('ospf-interfaces')
  const neighbors = frrFixture('ospf-neighbors')
  const instance = (text: string, number: number) => text.replace('{', `{\n  "ospfInstance":${number},`)

  it('parses every ospfd instance, even on a shared interface', () => {
    const outputs = [interfaces, neighbors].map((text) => `${instance(text, 1)}\n${instance(text, 2)}\n`)
    expect(formatFields(parseRows('ospf', ...outputs), 'interface', 'daemon', 'state').slice(-2)).toEqual([
      'swp4 | ospfd-1 | Full',
      'swp4 | ospfd-2 | Full',
    ])
  })

  it('qualifies the daemon and VRF with the pathspace', () => {
    const outputs = [interfaces, neighbors].map((text) => `no ospfd\npathspace ns1\n${text}\n`)
    expect(formatFields(parseRows('ospf', ...outputs), 'daemon', 'vrf', 'state').at(-1)).toBe(
      'ns1/ospfd | ns1 | Full',
    )
  })

  it('parses one OSPFv3 document per VRF', () => {
    const other = frrFixture('ospf6-interfaces').replaceAll('swp', 'red')
    const rows = parseRows('ospf', undefined, undefined, `${frrFixture('ospf6-interfaces')}${other}`, '')
    expect(formatFields(rows, 'interface', 'state')).toEqual([
      'lo | Loopback',
      'red3 | No neighbor',
      'red4 | No neighbor',
      'swp3 | No neighbor',
      'swp4 | No neighbor',
    ])
  })

  it('parses the neighbor layout and millisecond timers of FRR 7', () => {
    const vrf = (JSON.parse(neighbors) as Record<string, { neighbors: Record<string, object[]> }>).default!
    const old = { default: { vrfName: 'default', vrfId: 0, '10.0.0.12': vrf.neighbors['10.0.0.12']![0] } }
    const times = interfaces.replace(/"timerDeadSecs":(\d+)/g, '"timerDeadMsecs":$1000')
    const unknown = '% [OSPF6] Unknown command: show ipv6 ospf6 vrf all interface json\n'
    const rows = parseRows('ospf', times, JSON.stringify(old), unknown, unknown)
    expect(formatFields(rows, 'interface', 'state', 'deadInterval')).toEqual([
      'br13 | Passive | 40',
      'lo | Loopback | 40',
      'swp3 | Full | 40',
      'swp4 | No neighbor | 20',
    ])
  })

  it('returns no rows if ospfd is stopped or has no interfaces', () => {
    expect(parseRows('ospf', 'no ospfd\n', 'no ospfd\n', 'no ospf6d\n', 'no ospf6d\n')).toEqual([])
    expect(parseRows('ospf', '{\n}\n', '{\n}\n', '\n', '\n')).toEqual([])
  })

  const show = getLinuxTable('ospf').shows[0]!
  const stored = (hostname: string, row: Row): StoredRow => ({ hostname, row, agentTime: 0, serverTime: 0 })
  const leaf01 = parseRows(
    'ospf',
    interfaces,
    neighbors,
    frrFixture('ospf6-interfaces'),
    frrFixture('ospf6-neighbors'),
  )
  /** The other leaf, which has the opposite address of each link. */
  const leaf02 = leaf01.map((row, i) => {
    const [address] = row.neighborAddresses as string[]
    const peerFields = {
      interface: `eth${i}`,
      address: address ?? `10.0.0.12`,
      neighborAddresses: [row.address!],
    }
    return { ...row, ...peerFields, routerId: row.routerId && '10.0.0.12', neighbors: ['10.0.0.11'] } as Row
  })
  const peers = (allRows: readonly StoredRow[]) => {
    const derive = show.derived!.compute(allRows)
    return leaf01
      .filter((row) => row.state === 'Full')
      .map(
        (row) =>
          formatFields([{ ...row, ...derive(stored('leaf01', row)) }], 'peerHostname', 'peerInterface')[0],
      )
  }
  const localRows = leaf01.map((row) => stored('leaf01', row))

  it('resolves the hostname and interface of a neighbor with an agent', () => {
    const all = peers([...localRows, ...leaf02.map((row) => stored('leaf02', row))])
    expect(all).toEqual(['leaf02 | eth3', 'leaf02 | eth4', 'leaf02 | eth5', 'leaf02 | eth6'])
    expect(peers(localRows)).toEqual(Array(4).fill('10.0.0.12 | null'))
  })

  it('leaves the interface unresolved if several share the address', () => {
    const shared = leaf02.map((row) => stored('leaf02', { ...row, address: '10.9.3.2' }))
    expect(peers([...localRows, ...shared])).toContain('leaf02 | null')
  })

  it.each([
    ['1', 3],
    ['0.0.0.1', 3],
    ['0', 4],
  ])('filters by area %s', (area, count) => {
    const matches = show.filter!({ 'area-id': area })
    expect(localRows.filter(matches)).toHaveLength(count)
  })

  it('rejects an invalid area', () => {
    expect(() => show.filter!({ 'area-id': 'backbone' })).toThrow(
      'invalid OSPF area "backbone": expected a value such as 0.0.0.1 or 1',
    )
  })
})

describe('BGP', () => {
  const reasons = (failed: string) =>
    formatFields(parseRows('bgp', frrFixture('bgp-summary'), failed), 'peerName', 'reason').filter(
      (entry) => !entry.endsWith('null'),
    )
  const failed = frrFixture('bgp-failed')

  it('reports the failure reason in each FRR version that has one', () => {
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

  it('includes the shutdown message from the peer', () => {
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
  const outputs = [
    frrFixture('vni'),
    frrFixture('bgp-vni'),
    frrFixture('duplicate-macs'),
    frrFixture('duplicate-ips'),
  ]

  it('parses remote VTEPs in the FRR 10 format', () => {
    const objects = frrFixture('vni').replace(
      /"numRemoteVteps":\[\s*("[^"]*")\s*\]/g,
      '"numRemoteVteps":1,"remoteVteps":[{"ip":$1,"flood":"HER"}]',
    )
    expect(objects).toContain('"flood"')
    expect(parseRows('evpn', objects, ...outputs.slice(1))).toEqual(parseRows('evpn', ...outputs))
  })

  it('does not depend on the order in which remote VTEPs were learned', () => {
    const parse = (vteps: string) =>
      parseRows(
        'evpn',
        frrFixture('vni').replace(/"numRemoteVteps":\[[^\]]*\]/g, `"numRemoteVteps":[${vteps}]`),
        ...outputs.slice(1),
      )
    expect(JSON.stringify(parse('"10.0.0.10","10.0.0.9"'))).toContain('["10.0.0.9","10.0.0.10"]')
    expect(parse('"10.0.0.10","10.0.0.9"')).toEqual(parse('"10.0.0.9","10.0.0.10"'))
  })

  it('lists a VNI that is configured in bgpd but missing from the kernel', () => {
    const missing = frrFixture('bgp-vni')
      .replace('"vni":24,', '"vni":25,')
      .replace('"inKernel":"True"', '"inKernel":"False"')
    expect(
      formatFields(parseRows('evpn', frrFixture('vni'), missing, '{}', ''), 'vni', 'inKernel', 'rd'),
    ).toEqual([
      '13 | true | 10.0.0.11:2',
      '24 | true | null',
      '25 | false | 10.0.0.11:3',
      '4001 | true | 10.0.0.11:1',
    ])
  })

  it('returns no rows if EVPN is not in use', () => {
    expect(parseRows('evpn', '\n', '{"numVnis":0}', '{}', '\n')).toEqual([])
    expect(parseRows('evpn', 'no zebra\n', 'no bgpd\n', 'no zebra\n', 'no zebra\n')).toEqual([])
  })
})

describe('unexpected FRR output', () => {
  it.each([
    ['ospf', 4],
    ['bfd', 1],
    ['evpn', 2],
    ['bgp-details', 1],
  ])('throws a parse error for %s', (table, sources) => {
    const wrong = ['Segmentation fault', '"text"', '{"default":', '17']
    for (const text of wrong)
      expect(() => parseRows(table, ...Array<string>(sources).fill(text))).toThrow(
        /^cannot parse the output of "vtysh -d \w+ -c show .*": .+$/,
      )
  })
})

describe('FRR 7.0', () => {
  it('prints one document per VNI', () => {
    const vnis = '{\n  "vni":13,"type":"L2"\n}\n{\n  "vni":4001,"type":"L3","state":"Down"\n}\n\n{\n}\n'
    expect(formatFields(parseRows('evpn', vnis), 'vni', 'state')).toEqual(['13 | null', '4001 | down'])
  })

  it('has display names for address families', () => {
    const families = { 'L2VPN EVPN': { advertisedAndReceived: true } }
    const peer = { addressFamilyInfo: families, neighborCapabilities: { multiprotocolExtensions: families } }
    const rows = parseRows('bgp-details', JSON.stringify({ default: { swp1: peer } }))
    expect(formatFields(rows, 'activeFamilies', 'sentFamilies')).toEqual(['l2VpnEvpn | l2VpnEvpn'])
  })

  it('prints 1000 divided by the OSPF intervals', () => {
    const swp1 = { ospfEnabled: true, timerMsecs: 33, timerDeadMsecs: 8 }
    const rows = parseRows('ospf', JSON.stringify({ default: { vrfId: 0, swp1 } }))
    expect(formatFields(rows, 'helloInterval', 'deadInterval')).toEqual(['30 | 120'])
  })
})

it('dates a BGP session that came up or went down by its uptime, rounded toward the present', () => {
  const date = (state: string, peerUptimeMsec: number) => {
    const summary = { default: { ipv4Unicast: { peers: { swp1: { state, peerUptimeMsec } } } } }
    return [...getLinuxTable('bgp').dateChanges!([JSON.stringify(summary)])]
  }
  expect(date('Established', 60_000)).toEqual([])
  expect(date('Active', 9000)).toEqual([['default swp1', 8000]])
  expect(date('Idle (Admin)', 20_000)).toEqual([])
  expect(date('Established', 1000)).toEqual([])
})

import { beforeEach, describe, expect, it } from 'vitest'
import { parseAroundTime } from '../../../src/query/core/time-range.ts'
import { getRestRoutes, parseRestParams } from '../../../src/query/rest/routes.ts'
import { explainAbsence, findCurrent } from '../../../web/pages/search/find.ts'
import { type Phrase, toPhrase } from '../../../web/pages/search/finding.ts'
import { parseSearch, type SearchQuery } from '../../../web/pages/search/query.ts'
import { SearchReader } from '../../../web/pages/search/reader.ts'
import { HOUR, NOW } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'
import { SERVER_MAC, SearchableNetwork } from '../../support/query/searchable-network.ts'

const BEGIN = NOW - 48 * HOUR
const OTHER_MAC = '00:02:00:00:00:2b'

let fixture: HistoryFixture
let network: SearchableNetwork

beforeEach(() => {
  fixture = new HistoryFixture(BEGIN)
  network = new SearchableNetwork(fixture, BEGIN)
  network.addMovedServer()
  return () => fixture.close()
})

/** Runs the real query handler of a REST URL. */
async function fetchJson(url: string) {
  const [path, query] = url.slice('/api/v1/'.length).split('?')
  const request = {
    question: path!,
    ...parseRestParams(getRestRoutes().get(path!)!, new URLSearchParams(query)),
  }
  const at = parseAroundTime(request, NOW) ?? NOW
  return JSON.parse((await fixture.query(request, fixture.history.openAt(at, NOW), at)).body)
}

const toText = (text: Phrase) => text.map((part) => (typeof part === 'string' ? part : part.text)).join('')

async function search(text: string, { around = 'now', between = '1d', send = fetchJson } = {}) {
  const { agents, notes } = await fetchJson('/api/v1/agents')
  const reader = new SearchReader(send, around === 'now' ? {} : { around })
  reader.addNotes(notes)
  const finding = await findCurrent(parseSearch(text) as SearchQuery, agents, reader)
  const past = new SearchReader(send, { between, and: around })
  const entries = await finding.readHistory(past)
  if (send === fetchJson) expect([...reader.errors, ...past.errors]).toEqual([])
  const answer = finding.answers[0] ?? explainAbsence(text, reader, { entries, reader: past }, between)
  return {
    level: answer.level,
    headline: toText(answer.headline),
    details: answer.details.map(toText),
    rows: finding.evidence.flatMap(({ rows }) =>
      rows.map((row) => row.map((cell) => toText(toPhrase(cell))).join('|')),
    ),
    history: entries.map((entry) => toText(entry.text)),
  }
}

describe('an address', () => {
  it('has its owner, access port, VLAN, VNI and moves', async () => {
    const { level, headline, rows, history } = await search('10.1.10.11')
    expect([level, headline]).toEqual([
      undefined,
      '10.1.10.11 is server01 eth1, attached to leaf02 swp3, VLAN 10, VNI 10010',
    ])
    expect(rows.slice(1)).toEqual([
      'leaf02 swp3|Access port or uplink: no LLDP neighbor|10',
      'leaf01 vxlan0|Remote, behind VTEP 10.0.0.2|10',
    ])
    expect(history[0]).toBe(`MAC ${SERVER_MAC} moved from leaf01 swp1 to leaf02 swp3, VLAN 10`)
  })

  it('is located at the selected time', async () => {
    expect(await search(SERVER_MAC, { around: '3h' })).toMatchObject({
      headline: `${SERVER_MAC} is server01 eth1, attached to leaf01 swp1, VLAN 10, VNI 10010`,
      details: ['IP address 10.1.10.11'],
      history: ['Was on leaf01 swp1, VLAN 10'],
    })
  })

  it('is not attached to bonded uplinks, and needs no request per switch', async () => {
    for (let i = 0; i < 30; i++) {
      network.addHost(`access${i}`)
      network.put(`access${i}`, 'link', { interface: 'bond0', type: 'bond', members: ['swp49'] })
      network.addNeighbor(`access${i}`, 'swp49', 'leaf02', `swp${10 + i}`)
      network.put(`access${i}`, 'mac', { macAddress: SERVER_MAC, egressPort: 'bond0' })
    }
    const urls: string[] = []
    const send = (url: string) => {
      urls.push(url)
      return fetchJson(url)
    }
    const { headline, rows } = await search('10.1.10.11', { send })
    expect(headline).toBe('10.1.10.11 is server01 eth1, attached to leaf02 swp3, VLAN 10, VNI 10010')
    expect(rows).toContain('access7 bond0|Uplink, toward leaf02|10')
    expect(urls.filter((url) => url.includes('access'))).toEqual([])
  })

  it('is not attached to an uplink that has no LLDP neighbor', async () => {
    network.addHost('core')
    network.put('core', 'mac', { macAddress: SERVER_MAC, egressPort: 'swp49' })
    expect((await search(SERVER_MAC)).headline).toContain(
      'learned on core swp49 and leaf02 swp3 (the access port is unknown without LLDP)',
    )
    network.addNeighbor('leaf02', 'swp3', 'server01', 'eth1')
    const { headline, rows } = await search(SERVER_MAC)
    expect(headline).toBe(`${SERVER_MAC} is server01 eth1, attached to leaf02 swp3, VLAN 10, VNI 10010`)
    expect(rows.slice(0, 2)).toEqual([
      'leaf02 swp3|Access port|10',
      'core swp49|Learned on a port without an LLDP neighbor|10',
    ])
  })

  it('without an owner is located by ARP, and has the longest-prefix routes', async () => {
    network.put('leaf01', 'neighbor', { ipAddress: '10.1.10.50', interface: 'vlan10', macAddress: OTHER_MAC })
    network.put('leaf01', 'mac', { macAddress: OTHER_MAC, egressPort: 'swp7' })
    network.addNeighbor('leaf01', 'swp7', 'hypervisor', 'eth0')
    for (const prefix of ['0.0.0.0/0', '10.1.10.0/24'])
      network.put('leaf01', 'route', { prefix, nexthops: ['vlan10'] })
    const { headline, rows } = await search('10.1.10.50')
    expect(headline).toBe(
      `10.1.10.50 is at ${OTHER_MAC}, attached to leaf01 swp7 (through hypervisor), VLAN 10, VNI 10010`,
    )
    expect(rows.filter((row) => row.startsWith('leaf01|'))).toEqual(['leaf01|10.1.10.0/24|vlan10|default|'])
  })

  it('is an anycast gateway until an owner has another MAC address', async () => {
    const addOwner = (hostname: string, macAddress: string) => {
      network.addHost(hostname)
      network.put(hostname, 'link', { interface: 'vlan10', macAddress })
      network.put(hostname, 'address', { interface: 'vlan10', address: 'fd00::1/64' })
    }
    for (let i = 1; i <= 6; i++) addOwner(`gw${i}`, '00:00:5e:00:01:01')
    expect(await search('fd00::1')).toMatchObject({
      level: undefined,
      headline: 'fd00::1 is shared by gw1 vlan10, gw2 vlan10, gw3 vlan10 and 3 more',
    })
    addOwner('rogue', OTHER_MAC)
    const { level, headline, details } = await search('fd00::1')
    expect([level, headline]).toEqual(['warning', expect.stringContaining('has 7 owners')])
    expect(details).toContain('rogue vlan10')
  })

  it('warns of an ARP entry that points to another host', async () => {
    network.put('leaf01', 'neighbor', { ipAddress: '10.1.10.11', interface: 'vlan10', macAddress: OTHER_MAC })
    const { level, details } = await search('10.1.10.11')
    expect([level, details[1]]).toEqual([
      'warning',
      `An ARP/ND entry points to another MAC address: ${OTHER_MAC}, seen on leaf01 vlan10`,
    ])
  })

  it('has no history of routine ARP aging', async () => {
    const entry = { ipAddress: '10.1.10.11', interface: 'vlan10', macAddress: SERVER_MAC }
    for (const hours of [9, 7, 5]) {
      network.put('leaf02', 'neighbor', entry, NOW - (hours * HOUR) / 10)
      fixture.add(NOW - ((hours - 1) * HOUR) / 10, 'leaf02', { neighbor: '10.1.10.11 vlan10' })
    }
    expect((await search('10.1.10.11')).history.filter((text) => text.includes('ARP'))).toEqual([
      `Learned on leaf02 vlan10 (ARP/ND, ${SERVER_MAC})`,
    ])
  })
})

it('finds hosts, interfaces, prefixes, VNIs and VLANs', async () => {
  network.addNeighbor('leaf01', 'swp51', 'core-sw', 'Ethernet1')
  network.put('leaf01', 'vlan', { interface: 'bridge', vlans: ['10-20'], svis: [], ports: ['swp1 10'] })
  network.put('leaf01', 'route', { prefix: '10.1.10.0/24', origin: true, nexthops: ['vlan10'] })
  network.put('leaf02', 'link', { interface: 'swp51', mtu: 9216, state: 'down' }, NOW - HOUR)
  const headlines = {
    LEAF: '2 hosts match LEAF',
    f01: 'leaf01 is cabled to core-sw Ethernet1',
    core: 'core-sw is cabled to leaf01 swp51',
    'core-sw ethernet1': 'core-sw Ethernet1 is cabled to leaf01 swp51',
    SWP51: '2 interfaces match SWP51; 1 not up',
    'Leaf01:swp51': 'leaf01 swp51 is up, cabled to core-sw Ethernet1',
    '10.1.10.0/24': '10.1.10.0/24 is connected to leaf01, and routed on 1 node',
    '10010': 'VNI 10010 is on 2 VTEPs: leaf01 and leaf02',
    '15': 'VLAN 15 is on 1 node: leaf01',
  }
  for (const [text, headline] of Object.entries(headlines))
    expect((await search(text)).headline).toBe(headline)
  expect(await search('leaf02 swp51')).toMatchObject({
    level: 'bad',
    history: ['leaf02 swp51: state changed from up to down'],
  })
  expect((await search('leaf01 swp5')).details[0]).toBe('No agent reports an interface named exactly swp5.')
})

it('finds in the history what no longer exists', async () => {
  network.put('leaf01', 'link', { interface: 'swp9', macAddress: OTHER_MAC })
  network.put('leaf01', 'mac', {
    macAddress: '00:02:00:00:00:3c',
    egressPort: 'vxlan0',
    remote: true,
    vtep: '10.0.0.9',
  })
  network.put('leaf01', 'neighbor', {
    ipAddress: '10.1.10.60',
    interface: 'vlan10',
    macAddress: OTHER_MAC,
    remote: true,
  })
  fixture.add(NOW - HOUR, 'leaf01', {
    link: 'swp9',
    vxlan: '10001 vxlan0',
    mac: '00:02:00:00:00:3c 10 bridge',
    neighbor: '10.1.10.60 vlan10',
  })
  fixture.add(NOW - HOUR, 'leaf02', { vxlan: '10001 vxlan0' })
  fixture.write(NOW - HOUR, 'server01', 0, 'X')
  const latest = {
    '10.1.10.11': 'Removed from server01 eth1',
    server01: 'Address 10.1.10.11/24 on server01 eth1 was removed',
    swp9: 'leaf01 swp9 was removed',
    [OTHER_MAC]: 'leaf01 swp9 was removed',
    '00:02:00:00:00:3c': 'Remote entry on leaf01 (VTEP 10.0.0.9) was removed',
    '10.1.10.60': `ARP/ND entry with ${OTHER_MAC} on leaf01 vlan10 was removed`,
    'vni 10001': 'VNI 10001 on leaf01 vxlan0 was removed',
  }
  for (const [text, entry] of Object.entries(latest))
    expect(await search(text), text).toMatchObject({
      headline: `${text} is not reported by any agent`,
      history: expect.arrayContaining([entry]),
    })
})

describe('missing data', () => {
  const INCOMPLETE = {
    level: 'unknown',
    headline: '10.9.9.9 is not in the available data, which is incomplete',
  }
  const failOn = (query: string) => (url: string) =>
    url.includes(query) ? Promise.reject(new Error('busy')) : fetchJson(url)

  it('is "not found" only if nothing is missing', async () => {
    expect((await search('10.9.9.9')).headline).toBe('10.9.9.9 was not found')
    expect(await search('10.9.9.9', { send: failOn('ip-addresses') })).toMatchObject(INCOMPLETE)
    const truncate = async (url: string) => ({ ...(await fetchJson(url)), truncatedResult: true })
    expect(await search('10.9.9.9', { send: truncate })).toMatchObject(INCOMPLETE)
    for (const options of [{ send: failOn('address-history') }, { between: '7d' }])
      expect(await search('10.9.9.9', options)).toMatchObject({
        level: 'unknown',
        details: [expect.stringContaining('may have existed earlier')],
      })
    network.addHost('silent', NOW - HOUR)
    expect(await search('10.9.9.9')).toMatchObject(INCOMPLETE)
  })

  it('qualifies an answer that depends on it', async () => {
    network.addHost('silent', NOW - HOUR)
    network.put('silent', 'address', { interface: 'lo', address: '10.0.0.9/32' })
    expect(await search('10.0.0.9')).toMatchObject({
      level: 'unknown',
      details: ['This is the last known state: no heartbeat from silent.'],
    })
    expect((await search('10.1.10.11')).level).toBeUndefined()
    expect((await search('10.1.10.11', { send: failOn('lldp') })).level).toBe('unknown')
  })
})

describe('a Kubernetes service', () => {
  beforeEach(() => {
    const put = (name: string, address: string, endpoints: string[]) =>
      network.put('server01', 'kube-service', {
        ...{ name, type: 'cluster-ip', family: 'ip', address, protocol: 'tcp', port: 80, endpoints },
      })
    put('default/kubernetes:https', '10.96.0.1', ['10.9.0.1:6443'])
    put('default/web:http', '10.96.0.10', ['10.244.1.5:8080'])
    put('default/web-old:http', '10.96.0.11', [])
  })

  it.each([
    ['default/web:http', 'default/web:http is a Kubernetes service with 1 endpoint', undefined],
    ['default/web', 'default/web:http is a Kubernetes service with 1 endpoint', undefined],
    ['default/web-old', 'default/web-old:http is a Kubernetes service with no endpoints', 'warning'],
    ['10.96.0.10', '10.96.0.10 is an address of the Kubernetes service default/web:http', undefined],
    ['10.244.1.5', '10.244.1.5 is an endpoint of the Kubernetes service default/web:http', undefined],
  ])('is found by %s', async (text, headline, level) => {
    expect(await search(text)).toMatchObject({ headline, level })
  })
})

import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Row, TableChange } from '../../../src/tables/core/table.ts'
import { findTable, tables } from '../../../src/tables/index.ts'
import { countRuns } from '../../support/thorough.ts'

/**
 * Formats the event of a change as `severity message`, with `(recovery)` appended if it resolves a problem.
 */
function formatEvent(table: string, before: Row | undefined, after: Row | undefined): string | undefined {
  const change: TableChange = { hostname: 'leaf01', ...(before && { before }), ...(after && { after }) }
  const event = findTable(table)!.toEvent!(change)
  return event && `${event.severity} ${event.message}${event.recovers ? ' (recovery)' : ''}`
}

const swp5 = { interface: 'swp5', type: 'swp', state: 'up', adminState: 'up', mtu: 9000 }
const peer = { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', state: 'established' }
const ssh = { service: 'ssh', vrf: 'default', pid: 90, status: 'ok' }
const core = { type: 'temp', name: 'coretemp-temp2', description: 'Core 0', state: 'ok', message: 'max 85 C' }
const clock = { ntpApp: 'chrony', ntpSync: 'yes', currentServer: '192.0.2.1', stratum: 3 }
const cage = { interface: 'swp1', module: 'QSFP28', vendor: 'Mellanox', model: 'MCP1600', serial: null }

describe('links', () => {
  it.each<[string, Row | undefined, Row | undefined, string | undefined]>([
    [
      'down',
      swp5,
      { ...swp5, state: 'down' },
      'ERROR LINK: leaf01 swp5: state changed from up to down (admin up)',
    ],
    [
      'up',
      { ...swp5, state: 'down' },
      swp5,
      'INFO LINK: leaf01 swp5: state changed from down to up (recovery)',
    ],
    [
      'shut down',
      swp5,
      { ...swp5, state: 'down', adminState: 'down' },
      'INFO LINK: leaf01 swp5: state changed from up to down: administratively down',
    ],
    [
      'shut down when it was down',
      { ...swp5, state: 'down' },
      { ...swp5, state: 'down', adminState: 'down' },
      'INFO LINK: leaf01 swp5: was shut down by configuration; it was down already (recovery)',
    ],
    [
      'enabled, without a carrier yet',
      { ...swp5, state: 'down', adminState: 'down' },
      { ...swp5, state: 'down' },
      undefined,
    ],
    [
      'dormant',
      swp5,
      { ...swp5, state: 'dormant' },
      'ERROR LINK: leaf01 swp5: state changed from up to dormant (admin up)',
    ],
    ['dormant to down', { ...swp5, state: 'dormant' }, { ...swp5, state: 'down' }, undefined],
    ['removed', swp5, undefined, 'WARNING LINK: leaf01 swp5: is gone; it was up'],
    [
      'removed while down',
      { ...swp5, state: 'down' },
      undefined,
      'INFO LINK: leaf01 swp5: is gone; it was down (recovery)',
    ],
    [
      'container interface removed',
      { ...swp5, interface: 'veth1a2b', type: 'eth' },
      undefined,
      'INFO LINK: leaf01 veth1a2b: is gone; it was up',
    ],
    [
      'VLAN interface removed',
      { ...swp5, type: 'vlan', interface: 'br.10' },
      undefined,
      'INFO LINK: leaf01 br.10: is gone; it was up',
    ],
    [
      'LACP partner lost',
      { ...swp5, master: 'bond1', lacp: 'up' },
      { ...swp5, master: 'bond1', lacp: 'no partner' },
      'ERROR LINK: leaf01 swp5: LACP of bond1 went down, though the link is up: no partner',
    ],
    [
      'LACP partner restored',
      { ...swp5, master: 'bond1', lacp: 'no partner' },
      { ...swp5, master: 'bond1', lacp: 'up' },
      'INFO LINK: leaf01 swp5: LACP of bond1 is up again (recovery)',
    ],
    [
      'LACP down on a down link',
      { ...swp5, state: 'down', master: 'bond1', lacp: 'up' },
      { ...swp5, state: 'down', master: 'bond1', lacp: 'down' },
      undefined,
    ],
    ['new', undefined, swp5, undefined],
    ['MTU changed', swp5, { ...swp5, mtu: 1500 }, undefined],
  ])('%s', (_, before, after, message) => {
    expect(formatEvent('link', before, after)).toBe(message)
  })
})

describe('BGP sessions', () => {
  it.each<[string, Row | undefined, Row | undefined, string | undefined]>([
    [
      'failed',
      peer,
      { ...peer, state: 'failed' },
      'ERROR BGP: leaf01 swp51: session state changed from established to failed',
    ],
    [
      'failed with a reason',
      peer,
      { ...peer, state: 'failed', reason: 'BGP Notification send: Hold Timer Expired' },
      'ERROR BGP: leaf01 swp51: session state changed from established to failed: BGP Notification send: Hold Timer Expired',
    ],
    [
      'established',
      { ...peer, state: 'failed' },
      peer,
      'INFO BGP: leaf01 swp51: session state changed from failed to established (recovery)',
    ],
    [
      'in a VRF',
      { ...peer, vrf: 'red' },
      { ...peer, vrf: 'red', state: 'failed' },
      'ERROR BGP: leaf01 swp51 vrf red: session state changed from established to failed',
    ],
    [
      'shut down',
      peer,
      { ...peer, state: 'shut down' },
      'INFO BGP: leaf01 swp51: session state changed from established to shut down by configuration (recovery)',
    ],
    ['enabled', { ...peer, state: 'shut down' }, { ...peer, state: 'failed' }, undefined],
    [
      'removed',
      peer,
      undefined,
      'WARNING BGP: leaf01 swp51: session is gone; it was established: bgpd stopped, or the neighbor was ' +
        'removed from the configuration',
    ],
    [
      'removed while failed',
      { ...peer, state: 'failed' },
      undefined,
      'INFO BGP: leaf01 swp51: session is gone; it was failed (recovery)',
    ],
    ['new', undefined, { ...peer, state: 'failed' }, undefined],
    ['peer hostname changed', { ...peer, peerHostname: null }, peer, undefined],
  ])('%s', (_, before, after, message) => {
    expect(formatEvent('bgp', before, after)).toBe(message)
  })
})

const tree = {
  bridge: 'bridge',
  bridgeId: '8000.02:00:00:00:00:0b',
  rootId: '1000.02:00:00:00:00:01',
  rootPort: 'swp1',
  forwarding: ['swp1'],
  blocked: ['swp2'],
  topologyChanges: 4,
}

const pair = {
  sysMac: '44:38:39:ff:00:01',
  role: 'primary',
  state: 'up',
  peer: 'leaf02',
  backup: 'up',
  dual: ['bond1', 'bond2'],
  single: [],
  down: [],
}

describe('MLAG pairs', () => {
  it.each<[string, Row | undefined, Row | undefined, string | undefined]>([
    [
      'peer link lost',
      pair,
      { ...pair, state: 'down' },
      'ERROR CLAG: leaf01: leaf02 is lost: no response on the peer link, but its backup IP is reachable',
    ],
    [
      'peer lost',
      pair,
      { ...pair, state: 'down', backup: 'down', peer: null, dual: [], single: ['bond1', 'bond2'] },
      'ERROR CLAG: leaf01: leaf02 is lost: no response on the peer link',
    ],
    [
      'peer restored',
      { ...pair, state: 'down', peer: null },
      pair,
      'INFO CLAG: leaf01: leaf02 is there again (recovery)',
    ],
    [
      'bond singly connected',
      pair,
      { ...pair, dual: ['bond2'], single: ['bond1'] },
      'WARNING CLAG: leaf01: bond1 is connected to this switch alone, and not to leaf02',
    ],
    [
      'all bonds dual-connected again',
      { ...pair, dual: ['bond2'], single: ['bond1'] },
      pair,
      'INFO CLAG: leaf01: every bond is connected to leaf02, too (recovery)',
    ],
    [
      'removed',
      pair,
      undefined,
      'WARNING CLAG: leaf01: is no part of a pair any more: clagd is not running; its state was up',
    ],
    ['new', undefined, pair, undefined],
    ['bond added', pair, { ...pair, dual: ['bond1', 'bond2', 'bond3'] }, undefined],
  ])('%s', (_, before, after, message) => {
    expect(formatEvent('clag', before, after)).toBe(message)
  })
})

describe('spanning trees', () => {
  it.each<[string, Row | undefined, Row | undefined, string | undefined]>([
    [
      'root lost',
      tree,
      { ...tree, rootId: tree.bridgeId, rootPort: null },
      'WARNING STP: leaf01 bridge: the root of the spanning tree changed from 1000.02:00:00:00:00:01 to this bridge',
    ],
    [
      'root changed',
      { ...tree, rootId: tree.bridgeId, rootPort: null },
      tree,
      'WARNING STP: leaf01 bridge: the root of the spanning tree changed from 8000.02:00:00:00:00:0b to ' +
        '1000.02:00:00:00:00:01 by swp1',
    ],
    [
      'root port changed',
      tree,
      { ...tree, rootPort: 'swp2', topologyChanges: 5 },
      'WARNING STP: leaf01 bridge: the way to the root of the spanning tree changed from swp1 to swp2',
    ],
    [
      'topology changed',
      tree,
      { ...tree, topologyChanges: 5 },
      'INFO STP: leaf01 bridge: the topology of the spanning tree changed',
    ],
    ['port added', tree, { ...tree, forwarding: ['swp1', 'swp3'] }, undefined],
    ['new', undefined, tree, undefined],
  ])('%s', (_, before, after, message) => {
    expect(formatEvent('stp', before, after)).toBe(message)
  })
})

describe('OSPF, BFD and EVPN', () => {
  const adjacent = {
    interface: 'swp3',
    daemon: 'ospfd',
    state: 'Full',
    neighbors: ['10.0.0.12'],
    neighborStates: ['Full'],
  }
  const isolated = { ...adjacent, neighbors: [], neighborStates: [], state: 'No neighbor' }
  const init = { ...adjacent, neighborStates: ['Init'], state: 'Init' }
  const live = { vrf: 'default', interface: 'swp51', peer: '192.0.2.1', state: 'up', diagnostic: 'ok' }
  const vni = { vni: 13, duplicates: [] }
  const duplicated = { ...vni, duplicates: ['10.13.0.99'] }
  it.each<[string, Row | undefined, Row | undefined, string | undefined]>([
    ['ospf', adjacent, isolated, 'ERROR OSPF: leaf01 swp3: neighbor lost: 10.0.0.12 (not heard any more)'],
    ['ospf', adjacent, init, 'ERROR OSPF: leaf01 swp3: neighbor lost: 10.0.0.12 (from Full to Init)'],
    [
      'ospf',
      { ...adjacent, daemon: 'ospf6d' },
      { ...isolated, daemon: 'ospf6d', state: 'Down' },
      'ERROR OSPFv3: leaf01 swp3: neighbor lost: 10.0.0.12 (not heard any more): the interface is down',
    ],
    ['ospf', isolated, adjacent, 'INFO OSPF: leaf01 swp3: neighbor is Full: 10.0.0.12 (recovery)'],
    ['ospf', isolated, init, undefined],
    ['ospf', adjacent, { ...adjacent, cost: 20 }, undefined],
    [
      'ospf',
      adjacent,
      undefined,
      'WARNING OSPF: leaf01 swp3: is gone; it had the neighbor 10.0.0.12: ospfd stopped, or the interface ' +
        'was removed from the configuration',
    ],
    [
      'bfd',
      live,
      { ...live, state: 'down', diagnostic: 'control detection time expired' },
      'ERROR BFD: leaf01 swp51 192.0.2.1: session state changed from up to down: control detection time expired',
    ],
    [
      'bfd',
      { ...live, state: 'init' },
      live,
      'INFO BFD: leaf01 swp51 192.0.2.1: session state changed from init to up (recovery)',
    ],
    ['bfd', { ...live, state: 'down' }, { ...live, state: 'init' }, undefined],
    ['bfd', live, undefined, 'INFO BFD: leaf01 swp51 192.0.2.1: session is gone; it was up (recovery)'],
    [
      'evpn',
      vni,
      duplicated,
      'ERROR EVPN: leaf01 VNI 13: duplicate address: 10.13.0.99 is flapping between hosts',
    ],
    [
      'evpn',
      duplicated,
      vni,
      'INFO EVPN: leaf01 VNI 13: no duplicate address any more; there was 10.13.0.99 (recovery)',
    ],
    ['evpn', undefined, vni, undefined],
  ])('%s: %j to %j', (table, before, after, message) => {
    expect(formatEvent(table, before, after)).toBe(message)
  })
})

describe('services, sensors, NTP and ports', () => {
  it.each<[string, Row | undefined, Row | undefined, string | undefined]>([
    [
      'services',
      ssh,
      { ...ssh, pid: null, status: 'fail' },
      'ERROR SERVICES: leaf01 ssh: status changed from ok to fail: the service crashed and was not restarted',
    ],
    [
      'services',
      ssh,
      { ...ssh, pid: null, status: 'error' },
      'ERROR SERVICES: leaf01 ssh: status changed from ok to error: the service should be running but is not',
    ],
    [
      'services',
      ssh,
      { ...ssh, status: 'warning' },
      'WARNING SERVICES: leaf01 ssh: status changed from ok to warning: the service is starting or stopping',
    ],
    [
      'services',
      { ...ssh, vrf: 'mgmt', status: 'fail' },
      { ...ssh, vrf: 'mgmt' },
      'INFO SERVICES: leaf01 ssh vrf mgmt: status changed from fail to ok (recovery)',
    ],
    ['services', ssh, { ...ssh, pid: 91 }, 'INFO SERVICES: leaf01 ssh: was restarted (PID 90, now 91)'],
    [
      'services',
      { ...ssh, status: 'fail' },
      undefined,
      'INFO SERVICES: leaf01 ssh: is not there any more; its status was fail (recovery)',
    ],
    ['services', undefined, { ...ssh, status: 'fail' }, undefined],
    [
      'sensors',
      core,
      { ...core, state: 'high' },
      'WARNING SENSORS: leaf01 temp coretemp-temp2 (Core 0): state changed from ok to high (max 85 C)',
    ],
    [
      'sensors',
      { ...core, state: 'high' },
      { ...core, state: 'crit' },
      'CRITICAL SENSORS: leaf01 temp coretemp-temp2 (Core 0): state changed from high to crit (max 85 C)',
    ],
    [
      'sensors',
      { ...core, state: 'crit' },
      core,
      'INFO SENSORS: leaf01 temp coretemp-temp2 (Core 0): state changed from crit to ok (max 85 C) (recovery)',
    ],
    [
      'sensors',
      { ...core, type: 'fan', name: 'fan1', description: null, message: null },
      { ...core, type: 'fan', name: 'fan1', description: null, message: null, state: 'absent' },
      'WARNING SENSORS: leaf01 fan fan1: state changed from ok to absent',
    ],
    ['sensors', core, { ...core, message: 'max 90 C' }, undefined],
    [
      'ntp',
      clock,
      { ...clock, ntpSync: 'no', currentServer: null },
      'ERROR NTP: leaf01: sync state changed from in sync with 192.0.2.1 to out of sync (chrony): the clock will drift, ' +
        'which skews the timestamps this host reports',
    ],
    [
      'ntp',
      { ...clock, ntpSync: 'no' },
      clock,
      'INFO NTP: leaf01: sync state changed from out of sync to in sync with 192.0.2.1 (chrony) (recovery)',
    ],
    [
      'ntp',
      clock,
      { ...clock, ntpSync: 'unknown' },
      'WARNING NTP: leaf01: sync state is unknown: chrony does not respond',
    ],
    [
      'ntp',
      { ...clock, ntpSync: 'unknown' },
      clock,
      'INFO NTP: leaf01: sync state changed from unknown to in sync with 192.0.2.1 (chrony) (recovery)',
    ],
    ['ntp', clock, { ...clock, currentServer: '192.0.2.2', stratum: 2 }, undefined],
    [
      'port',
      cage,
      { ...cage, module: 'empty', vendor: null, model: null },
      'WARNING PORT: leaf01 swp1: unplugged: the QSFP28 module is gone',
    ],
    [
      'port',
      { ...cage, module: 'empty' },
      cage,
      'INFO PORT: leaf01 swp1: plugged: QSFP28 module (Mellanox MCP1600) (recovery)',
    ],
    [
      'port',
      { ...cage, module: 'SFP' },
      cage,
      'INFO PORT: leaf01 swp1: another module is plugged: QSFP28 module (Mellanox MCP1600) for SFP',
    ],
    ['port', { ...cage, module: null }, cage, undefined],
    ['port', cage, { ...cage, state: 'down' }, undefined],
  ])('%s: %j to %j', (table, before, after, message) => {
    expect(formatEvent(table, before, after)).toBe(message)
  })

  it('maps sensor types to event types', () => {
    const types = ['temp', 'fan', 'psu', 'toString'].map((type) => {
      const change = { hostname: 'leaf01', before: { ...core, type }, after: { ...core, type, state: 'bad' } }
      return findTable('sensors')!.toEvent!(change)?.type
    })
    expect(types).toEqual(['Temp', 'Fan', 'PSU', undefined])
  })
})

/** Generates arbitrary rows, with known or unknown fields and values of any type. */
const arbitraryRow = (fields: readonly string[]) =>
  fc.dictionary(
    fc.constantFrom(...fields, 'other', 'constructor'),
    fc.oneof(
      fc.constantFrom(
        'up',
        'down',
        'ok',
        'fail',
        'established',
        'failed',
        'yes',
        'no',
        'empty',
        'temp',
        'fan',
      ),
      fc.string({ unit: 'binary' }),
      fc.jsonValue(),
    ),
  ) as fc.Arbitrary<Row>

describe('arbitrary rows', () => {
  it.each(tables.filter(({ toEvent }) => toEvent).map((table) => [table.name, table] as const))(
    'produce at most a single-line event for %s',
    (_, table) => {
      const row = fc.option(arbitraryRow(table.fields), { nil: undefined })
      fc.assert(
        fc.property(fc.string({ unit: 'binary' }), row, row, (hostname, before, after) => {
          const event = table.toEvent!({ hostname, ...(before && { before }), ...(after && { after }) })
          if (!event) return
          expect(event.message).not.toMatch(/[\x00-\x1f\x7f-\x9f]/)
          expect(event.message.length).toBeLessThan(1000)
          expect(event.about.length).toBeGreaterThan(0)
        }),
        { numRuns: countRuns(300) },
      )
    },
  )
})

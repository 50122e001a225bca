import { describe, expect, it } from 'vitest'
import { pollOnce } from '../../../../lab/replay/poll-once.ts'
import { RecordedRunner } from '../../../../lab/replay/recorded-runner.ts'
import { JUNOS_COMMANDS, type JunosCommand } from '../../../../src/collect/junos/commands.ts'
import { junosVendor } from '../../../../src/collect/junos/junos.ts'
import { CommandSession } from '../../../../src/poller/commands/session.ts'
import { toElement } from '../../../support/routed-switches.ts'

async function poll(outputs: Partial<Record<JunosCommand, object | string>>) {
  const commands = Object.entries(outputs).map(([id, output]) => [
    JUNOS_COMMANDS[id as JunosCommand].forms.at(-1)!.text,
    typeof output === 'string' ? output : JSON.stringify(toElement(output)),
  ])
  const session = new CommandSession(junosVendor, new RecordedRunner(Object.fromEntries(commands)))
  const [state, rest] = await pollOnce(session)
  const get = (name: string) => [...state.tables, ...rest.tables].find(([table]) => table.name === name)![1]
  const rows = (name: string) => {
    const reading = get(name)
    if (reading.state !== 'read') throw new Error(`${name}: ${JSON.stringify(reading)}`)
    return reading.rows
  }
  return { state, rest, get, rows }
}

const port = (name: string, units: object[] = [], fields: object = {}) => ({
  ...{ name, 'admin-status': 'up', 'oper-status': 'up', mtu: 1514, 'logical-interface': units },
  ...fields,
})
const routed = (name: string, ip: string, subnet?: string, fields: object = {}) => ({
  name,
  'address-family': {
    ...{ 'address-family-name': 'inet', mtu: 1500 },
    'interface-address': { 'ifa-local': ip, ...(subnet && { 'ifa-destination': subnet }) },
  },
  ...fields,
})
const member = (name: string) =>
  port(name, [{ name: `${name}.0`, 'address-family': { 'ae-bundle-name': 'ae0.0' } }])
const toInterfaces = (...ports: object[]) => ({ 'interface-information': { 'physical-interface': ports } })

const interfaces = toInterfaces(
  port('xe-0/0/0', [routed('xe-0/0/0.0', '10.0.0.1')]),
  port('xe-0/0/1', [routed('xe-0/0/1.5', '10.5.0.1', '10.5/16', { 'link-address': '[ 0x8100.5 ] ' })], {
    mtu: 1518,
  }),
  member('xe-0/0/2'),
  member('xe-0/0/3'),
  port('ae0', [{ name: 'ae0.0', 'address-family': { 'address-family-name': 'eth-switch' } }]),
  port('irb', [routed('irb.7', '10.1.0.2', '10.1.0/24', { 'if-config-flags': { 'iff-hardware-down': '' } })]),
  port('pime'),
  port('vtep', [{ name: 'vtep.32768', 'vtep-info': { 'vtep-type': 'Source', 'vtep-address': '10.0.0.1' } }]),
)
const instances = {
  'instance-information': {
    'instance-core': { 'instance-name': 'red', 'instance-interface': { 'interface-name': 'irb.7' } },
  },
}
const vlans = {
  'l2ng-l2ald-vlan-instance-information': {
    'l2ng-l2ald-vlan-instance-group': {
      ...{
        'l2ng-l2rtb-vlan-name': 'ten',
        'l2ng-l2rtb-vlan-tag': 10,
        'l2ng-l2rtb-vlan-l3-interface': 'irb.7',
      },
      'l2ng-l2rtb-vlan-member': {
        'l2ng-l2rtb-vlan-member-interface': 'ae0.0*',
        'l2ng-l2rtb-vlan-member-tagness': 'untagged',
      },
    },
  },
}
const config = `## Last commit: today
interfaces {
    xe-0/0/0 {
        unit 0 {
            family inet {
                inactive: filter {
                    input old;
                }
            }
        }
    }
    ae0 {
        unit 0 {
            family ethernet-switching {
                filter {
                    input-list [ b a ];
                }
            }
        }
    }
    irb {
        unit 7 {
            family inet {
                address 10.1.0.2/24 {
                    virtual-gateway-address 10.1.0.1;
                }
            }
        }
    }
}
routing-instances {
    red {
        vrf-target target:65000:9;
    }
}
vlans {
    ten {
        forwarding-options {
            filter {
                output c;
            }
        }
    }
}
`

const path = (tag: string, protocol: string, fields: object) => ({
  'active-tag': tag,
  'protocol-name': protocol,
  ...fields,
})
const route = (prefix: string, ...paths: object[]) => ({ 'rt-destination': prefix, 'rt-entry': paths })
const toRoutes = (tables: Record<string, object[]>) => ({
  'route-information': {
    'route-table': Object.entries(tables).map(([name, rt]) => ({ 'table-name': name, rt })),
  },
})
const UNDERLAY = { nh: { to: '10.0.0.2', via: 'xe-0/0/0.0' } }

describe('the tables of Junos', () => {
  it('reads ports, units and bonds', async () => {
    const states = [
      { name: 'xe-0/0/2', 'lacp-mux-state': 'Collecting distributing' },
      { name: 'xe-0/0/3', 'lacp-mux-state': 'Detached' },
    ]
    const lacp = {
      'lacp-interface-information-list': { 'lacp-interface-information': { 'lag-lacp-protocol': states } },
    }
    const { rows } = await poll({ interfaces, instances, vlans, lacp })
    expect(rows('link')).toMatchObject([
      { interface: 'xe-0/0/0', type: 'swp', mtu: 1500 },
      { interface: 'xe-0/0/0.0', type: 'vlan', parent: 'xe-0/0/0', vlans: [], vrf: 'default' },
      { interface: 'xe-0/0/1', mtu: 1500 },
      { interface: 'xe-0/0/1.5', vlans: ['5'] },
      { interface: 'xe-0/0/2', master: 'ae0', lacp: 'up' },
      { interface: 'xe-0/0/3', master: 'ae0', lacp: 'not in sync' },
      { interface: 'ae0', members: ['xe-0/0/2', 'xe-0/0/3'], active: ['xe-0/0/2'], vlans: ['10'], pvid: 10 },
      { interface: 'irb.7', state: 'down', parent: null, vlans: ['10'], vrf: 'red' },
      { interface: 'vtep', type: 'vxlan', vtep: '10.0.0.1' },
    ])
  })

  it('takes gateways and filters from the configuration', async () => {
    const { rows } = await poll({ interfaces, instances, vlans, config })
    expect(rows('address').map(({ address }) => address)).toEqual([
      '10.0.0.1/32',
      '10.5.0.1/16',
      '10.1.0.2/24',
      '10.1.0.1/24',
    ])
    expect(rows('link-details')).toMatchObject([
      { interface: 'ae0', aclIn: 'a, b', aclOut: 'c' },
      { interface: 'irb.7', anycastAddresses: ['10.1.0.1'], anycastMac: '00:00:5e:00:01:01' },
    ])
  })

  it.each([
    `${config}groups {\n    all {\n        filter {\n            input a;\n`,
    'interfaces { /* ACCESS-DENIED */ };\n',
  ])('does not claim to know filters that may be hidden', async (text) => {
    expect((await poll({ interfaces, config: text })).get('link-details').state).toBe('not-provided')
  })

  it('reads the routes that forward, with their tunnels', async () => {
    const routes = toRoutes({
      'inet.0': [
        route('10.0.0.2/32', path('@', 'OSPF', { metric: 1 }), path('#', 'Direct', UNDERLAY)),
        route('10.8.0.0/16', path('', 'BGP', UNDERLAY), path('*', 'Static', { 'nh-type': 'Discard' })),
        route('10.9.0.0/16', path('-', 'BGP', UNDERLAY)),
        {
          ...route('10.7.0.0', path('*', 'BGP', { nh: { ...UNDERLAY.nh, 'mpls-label': 'Push 16' } })),
          'rt-prefix-length': 16,
        },
        route('::ffff:10.0.0.0/127', path('*', 'Direct', UNDERLAY)),
        route('224.0.0.5/32', path('*', 'OSPF', { 'nh-type': 'MultiRecv' })),
      ],
      ':vxlan.inet.0': [route('10.0.0.2/32', path('*', 'Static', UNDERLAY))],
      'red.inet.0': ['10.2.0.0/24', '10.3.0.0/24'].map((prefix) =>
        route(prefix, path('*', 'EVPN', UNDERLAY)),
      ),
    })
    const entry = {
      'entry-prefix': '10.2.0.0/24',
      'evpn-pfxdb-evpn-ip-adv': { 'adv-vni': 9, 'adv-bgp-nexthop': '10.0.0.9' },
    }
    const context = {
      'context-name': 'red',
      'evpn-pfxdb-evpn-ip-table': { 'evpn-pfxdb-evpn-ip-entry': entry },
    }
    const evpnPrefixes = { 'evpn-ip-prefix-database-information': { 'evpn-pfxdb-l3-context': context } }
    expect((await poll({ routes, evpnPrefixes })).get('route')).toEqual({
      state: 'read',
      rows: [
        { prefix: '10.0.0.2/32', protocol: 'ospf', origin: false, nexthops: ['10.0.0.2: xe-0/0/0.0'] },
        { prefix: '10.8.0.0/16', type: 'blackhole', nexthops: [] },
        { prefix: '10.7.0.0/16', nexthops: ['interface not reported'] },
        { vrf: 'red', prefix: '10.2.0.0/24', nexthops: ['vtep 10.0.0.9 vni 9'] },
        { vrf: 'red', prefix: '10.3.0.0/24', nexthops: ['interface not reported'] },
      ].map((row) => expect.objectContaining(row)),
    })
  })

  it('infers a VRF from routes only if they are not leaked', async () => {
    const direct = (via: string) => route('10.1.0.0/24', path('*', 'Direct', { nh: { via } }))
    const routes = toRoutes({
      'red.inet.0': [direct('irb.7'), direct('xe-0/0/1.5')],
      'blue.inet.0': [direct('irb.7')],
    })
    expect((await poll({ interfaces, routes })).rows('address').map(({ vrf }) => vrf)).toEqual([
      null,
      'red',
      null,
    ])
  })

  it('reads VNIs, and the addresses behind them', async () => {
    const domain = { 'vlan-id': 10, 'domain-id': 5010, 'irb-interface': 'irb.7' }
    const instance = {
      'evpn-instance-name': 'default-switch',
      'evpn-encap-type': 'VXLAN',
      'bridge-domain-status-table': { 'bridge-domain': domain },
    }
    const context = { 'context-name': 'red', 'context-encapsulation': 'VXLAN', 'context-vni': 9 }
    const mac = '02:00:00:00:00:09'
    const entry = {
      'l2ng-l2-mac-address': mac,
      'l2ng-l2-vlan-id': 10,
      'l2ng-l2-mac-logical-interface': 'vtep.32769',
      'l2ng-l2-active-source': '10.0.0.9',
    }
    const { rows } = await poll({
      ...{ interfaces, instances, config },
      evpn: { 'evpn-instance-information': { 'evpn-instance': instance } },
      evpnVrfs: { 'evpn-l3-context-information': { 'evpn-l3-context': context } },
      macs: { 'l2ng-l2ald-rtb-macdb': { 'l2ng-l2ald-mac-entry-vlan': entry } },
      arp: {
        'arp-table-information': {
          'arp-table-entry': {
            'ip-address': '10.1.0.9',
            'mac-address': mac,
            'interface-name': 'irb.7 [vtep.32769]',
          },
        },
      },
    })
    expect(rows('vxlan')[0]).toMatchObject({ vni: 5010, vlan: 10, vtepIp: '10.0.0.1', replicationList: null })
    expect(rows('evpn')).toMatchObject([
      { type: 'L2', vrf: 'red', exportRt: null },
      { type: 'L3', vrf: 'red', vni: 9, exportRt: ['65000:9'] },
    ])
    expect(rows('mac')).toMatchObject([{ egressPort: 'vtep', vtep: '10.0.0.9', remote: true }])
    expect(rows('neighbor')).toMatchObject([{ interface: 'irb.7', vrf: 'red', remote: true }])
  })

  it('reads BGP sessions, and loses only an odd one', async () => {
    const peer = (address: string, state: string, options: string, fields: object = {}) => ({
      ...{ 'peer-address': address, 'peer-state': state, 'peer-cfg-rti': 'master' },
      ...{ 'bgp-option-information': { 'bgp-options-extended': options }, ...fields },
    })
    const ribs = ['bgp.evpn.0', 'red.evpn.0', 'red.inet.0'].map((name) => ({
      name,
      'received-prefix-count': 3,
    }))
    const peers = [
      peer('fe80::1%xe-0/0/0.0+179', 'Established', '', { 'bgp-rib': ribs }),
      peer('10.0.0.3', 'Active', 'GracefulShutdownRcv', { 'last-error': 'Cease' }),
      peer('10.0.0.4', 'Idle', 'Shutdown'),
      peer('odd', 'Idle', ''),
    ]
    const { get, rows } = await poll({ bgp: { 'bgp-information': { 'bgp-peer': peers } } })
    expect(get('bgp')).toMatchObject({
      leftOut: 1,
      rows: [
        { vrf: 'default', peerName: 'xe-0/0/0.0', state: 'established' },
        { state: 'failed', reason: 'Cease' },
        { state: expect.stringMatching(/shut/) },
      ],
    })
    expect(rows('bgp-prefixes')[0]!.prefixes).toEqual(['l2VpnEvpn: 3'])
  })

  it('reads OSPF, BFD and LLDP neighbors', async () => {
    const neighbor = { 'interface-name': 'irb.7', 'neighbor-id': '10.0.0.2', 'ospf-neighbor-state': '2Way' }
    const session = {
      'session-neighbor': '10.1.0.3',
      'session-state': 'Up',
      'session-detection-time': '0.900',
    }
    const peer = {
      'lldp-local-interface': 'xe-0/0/0.0',
      'lldp-remote-port-id': 517,
      'lldp-remote-port-description': 'et-0/0/1',
      'lldp-remote-system-name': 'b',
    }
    const { rows } = await poll({
      ospfNeighbors: {
        'ospf-neighbor-information-all': {
          'ospf-instance-neighbor': { 'ospf-instance-name': 'red', 'ospf-neighbor': neighbor },
        },
      },
      bfd: { 'bfd-session-information': { 'bfd-session': session } },
      lldp: { 'lldp-neighbors-information': { 'lldp-neighbor-information': peer } },
    })
    expect(rows('ospf')).toMatchObject([{ interface: 'irb.7', vrf: 'red', state: '2-Way' }])
    expect(rows('bfd')).toMatchObject([{ peer: '10.1.0.3', state: 'up', detectionTime: 900 }])
    expect(rows('lldp')).toMatchObject([
      { interface: 'xe-0/0/0', peerInterface: 'et-0/0/1', peerPortId: '517' },
    ])
  })

  it('tells an empty table from one that is unknown', async () => {
    const { get } = await poll({
      ...{ interfaces, bgp: { output: 'BGP is not running' }, lldp: '', arp: { other: {} } },
      ...{ ospfNeighbors: { 'ospf-neighbor-information': {} }, evpn: { 'evpn-instance-information': {} } },
    })
    expect(get('bgp')).toEqual({ state: 'read', rows: [] })
    for (const table of ['lldp', 'neighbor']) expect(get(table).state).toBe('unreadable')
    for (const table of ['ospf', 'vxlan']) expect(get(table).state).toBe('not-provided')
  })

  it('reads the system, its counters and its sensors', async () => {
    const items = [
      { name: 'CPU', class: 'Temp', status: 'OK', temperature: '39 degrees C / 102 degrees F' },
      { name: 'PSU 0', class: 'Power', status: 'Failed' },
      { name: 'PSU 1', status: 'Absent' },
    ]
    const lanes = [{ 'laser-rx-optical-power': '0.5' }, { 'laser-rx-optical-power': '0.25' }]
    const { state, rest, rows } = await poll({
      version: {
        'software-information': { 'host-name': 'a', 'product-model': 'mx204', 'junos-version': '23.2R1' },
      },
      counters: toInterfaces(
        port('et-0/0/0', [], { speed: '100Gbps', 'traffic-statistics': { 'input-bytes': 2n ** 60n + 1n } }),
      ),
      environment: { 'environment-information': { 'environment-item': items } },
      optics: toInterfaces({
        name: 'et-0/0/0',
        'optics-diagnostics': { 'optics-diagnostics-lane-values': lanes },
      }),
    })
    expect(state).toMatchObject({ systemName: 'a', description: 'Juniper Junos 23.2R1 on mx204' })
    expect(rest.counters?.get('et-0/0/0')).toEqual({ rx_bytes: 2n ** 60n + 1n, speed_mbps: 100_000 })
    expect(rest.sensors).toEqual([{ name: 'CPU', quantity: 'temperature', value: 39 }])
    expect(rest.optics?.get('et-0/0/0')?.rxPower?.values).toEqual([0.5, 0.25])
    expect(rows('sensors')).toMatchObject([{ state: 'ok' }, { type: 'psu', state: 'bad' }])
  })
})

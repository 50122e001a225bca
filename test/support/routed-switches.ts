/**
 * The answers of three fake switches in a row. Switch N has 10.N.0.2/24 on its first port, towards the
 * host 10.1.0.1, and 10.(N+1).0.1/24 on its second.
 */

import { JUNOS_COMMANDS } from '../../src/collect/junos/commands.ts'
import { NXOS_COMMANDS } from '../../src/collect/nxos/commands.ts'

/** Gives plain data the form of Junos. */
export const toElement = (value: unknown): object =>
  typeof value !== 'object'
    ? { data: String(value) }
    : Object.fromEntries(Object.entries(value!).map(([key, one]) => [key, [one].flat().map(toElement)]))

export const toMac = (ip: string) => `02:00:00:00:0${ip.split('.')[1]}:0${ip.split('.')[3]}`

function describeSwitch(n: number, toName: (port: number) => string) {
  const ports = [2, 1].map((host, i) => ({
    ...{ name: toName(i + 1), subnet: `10.${n + i}.0.0/24` },
    ...{ ip: `10.${n + i}.0.${host}`, peer: `10.${n + i}.0.${3 - host}` },
  }))
  const routes = [1, 2, 3, 4].map((subnet) => {
    const prefix = `10.${subnet}.0.0/24`
    const port = ports[subnet > n ? 1 : 0]
    return { prefix, port: port.name, gateway: port.subnet === prefix ? undefined : port.peer }
  })
  return { ports, routes }
}

const toRecording = (os: string, declared, outputs: object, encode: (output: object) => object) => ({
  ...{ os, transport: 'ssh' },
  commands: Object.fromEntries(
    Object.entries(outputs).map(([id, output]) => [
      declared[id].forms[0].text,
      typeof output === 'string' ? output : JSON.stringify(encode(output)),
    ]),
  ),
})

export function buildEosSwitch() {
  const { ports, routes } = describeSwitch(1, (port) => `Ethernet${port}`)
  const commands = {
    'show version': { modelName: 'vEOS', version: '4.30.1F' },
    'show running-config': { output: 'hostname eos1\nip routing\nend\n' },
    'show interfaces': {
      interfaces: Object.fromEntries(
        ports.map(({ name, ip }) => [
          name,
          {
            lineProtocolStatus: 'up',
            interfaceStatus: 'connected',
            forwardingModel: 'routed',
            mtu: 1500,
            physicalAddress: toMac(ip),
            interfaceAddress: [{ primaryIp: { address: ip, maskLen: 24 } }],
          },
        ]),
      ),
    },
    'show ip route vrf all': {
      routes: Object.fromEntries(
        routes.map(({ prefix, port, gateway }) => [
          prefix,
          { routeType: gateway ? 'static' : 'connected', vias: [{ interface: port, nexthopAddr: gateway }] },
        ]),
      ),
    },
    'show arp vrf all': {
      ipV4Neighbors: ports.map(({ name, peer }) => ({
        address: peer,
        interface: name,
        hwAddress: toMac(peer),
      })),
    },
  }
  return { os: 'eos', transport: 'eapi', commands }
}

export function buildNxosSwitch(blackhole?: string) {
  const { ports, routes } = describeSwitch(2, (port) => `Ethernet1/${port}`)
  const table = (name: string, rows: object) => ({ [`TABLE_${name}`]: { [`ROW_${name}`]: rows } })
  const inVrf = (content: object) => table('vrf', { 'vrf-name-out': 'default', ...content })
  const prefixes = routes.map(({ prefix, port, gateway }) => ({
    ipprefix: prefix,
    ...table('path', {
      ifname: prefix === blackhole ? 'Null0' : port,
      ipnexthop: gateway,
      clientname: gateway ? 'static' : 'direct',
    }),
  }))
  const outputs = {
    version: { host_name: 'nxos1', nxos_ver_str: '9.3(9)' },
    config: 'version 9.3(9)\nhostname nxos1\n',
    interfaces: table(
      'interface',
      ports.map(({ name, ip }) => ({
        interface: name,
        state: 'up',
        admin_state: 'up',
        eth_mtu: '1500',
        eth_hw_addr: toMac(ip),
      })),
    ),
    ipInterfaces: table(
      'intf',
      ports.map(({ name, ip }) => ({
        'intf-name': name,
        'vrf-name-out': 'default',
        prefix: ip,
        masklen: 24,
      })),
    ),
    routes: inVrf(table('addrf', table('prefix', prefixes))),
    arp: inVrf(
      table(
        'adj',
        ports.map(({ name, peer }) => ({ 'intf-out': name, 'ip-addr-out': peer, mac: toMac(peer) })),
      ),
    ),
  }
  return toRecording('nxos', NXOS_COMMANDS, outputs, (output) => output)
}

export function buildJunosSwitch() {
  const { ports, routes } = describeSwitch(3, (port) => `xe-0/0/${port}`)
  const physical = ports.map(({ name, ip, subnet }) => ({
    ...{ name, 'admin-status': 'up', 'oper-status': 'up', mtu: 1514, 'current-physical-address': toMac(ip) },
    'logical-interface': {
      name: `${name}.0`,
      'address-family': {
        'address-family-name': 'inet',
        mtu: 1500,
        'interface-address': { 'ifa-local': ip, 'ifa-destination': subnet },
      },
    },
  }))
  const rt = routes.map(({ prefix, port, gateway }) => ({
    'rt-destination': prefix,
    'rt-entry': {
      'active-tag': '*',
      'protocol-name': gateway ? 'Static' : 'Direct',
      nh: { via: `${port}.0`, ...(gateway && { to: gateway }) },
    },
  }))
  const outputs = {
    version: { 'system-information': { 'host-name': 'junos1', 'os-version': '23.4R1' } },
    config: 'interfaces {\n    lo0;\n}\n',
    instances: { 'instance-information': { 'instance-core': { 'instance-name': 'master' } } },
    interfaces: { 'interface-information': { 'physical-interface': physical } },
    routes: { 'route-information': { 'route-table': { 'table-name': 'inet.0', rt } } },
    arp: {
      'arp-table-information': {
        'arp-table-entry': ports.map(({ name, peer }) => ({
          'ip-address': peer,
          'mac-address': toMac(peer),
          'interface-name': `${name}.0`,
        })),
      },
    },
  }
  return toRecording('junos', JUNOS_COMMANDS, outputs, toElement)
}

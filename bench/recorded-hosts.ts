/** Turns the text that `ip` and `lldpctl` printed on a Linux host into the rows that its agent would push. */

import type { Row } from '../src/tables/core/table.ts'
import { isLoopbackOrLinkLocal } from '../src/tables/l3/route.ts'

const findAfter = (text: string, word: string) =>
  new RegExp(`(?:^|\\s)${word} +(\\S+)`).exec(text)?.[1] ?? null
const splitEntries = (text: string) => text.split(/\n(?=\S)/).filter((entry) => entry.trim() !== '')

/** @returns the rows by table name */
export function parseRecordedHost(commands: Readonly<Record<string, unknown>>): Record<string, Row[]> {
  const read = (part: string) =>
    String(Object.entries(commands).find(([text]) => text.includes(part))?.[1] ?? '')
  const interfaces = splitEntries(read('address show'))
  return {
    link: parseLinks(interfaces),
    address: interfaces.flatMap((entry) =>
      [...entry.matchAll(/inet6? (\S+)/g)]
        .filter(([, address]) => !/^(127\.|::1\/)/.test(address!))
        .map(([, address]) => ({ address: address!, interface: toName(entry), vrf: 'default' })),
    ),
    route: splitEntries(read('route show')).flatMap(parseRoute),
    neighbor: splitEntries(read('neigh show'))
      .filter((entry) => entry.includes('lladdr'))
      .map((entry) => ({
        ...{ ipAddress: entry.split(' ')[0]!, interface: findAfter(entry, 'dev') },
        ...{ macAddress: findAfter(entry, 'lladdr'), vrf: 'default', remote: false },
      })),
    lldp: read('lldpctl')
      .split(/^(?=Interface:)/m)
      .slice(1)
      .map(parseNeighbor),
  }
}

const toName = (entry: string) => /^\d+: ([^:@]+)/.exec(entry)![1]!

function parseLinks(entries: readonly string[]): Row[] {
  return entries.map((entry) => {
    const name = toName(entry)
    const kind = /^\s+(bond|vlan|bridge) /m.exec(entry)?.[1] ?? null
    const ports = entries.filter((other) => findAfter(other, 'master') === name)
    return {
      ...{ interface: name, kind, type: name === 'lo' ? 'loopback' : (kind ?? 'eth'), vrf: 'default' },
      state: entry.includes('LOWER_UP') ? 'up' : 'down',
      adminState: /[<,]UP[,>]/.test(entry) ? 'up' : 'down',
      ...{ mtu: Number(findAfter(entry, 'mtu')), macAddress: findAfter(entry, 'link/ether') },
      ...{ master: findAfter(entry, 'master'), parent: kind === 'vlan' ? /@([^:]+)/.exec(entry)![1]! : null },
      vlans: kind === 'vlan' ? [findAfter(entry, 'id')!] : [],
      members: ports.map(toName),
      active: ports.filter((port) => port.includes('state ACTIVE')).map(toName),
    }
  })
}

function parseRoute(entry: string): Row[] {
  const isLocal = entry.startsWith('local ')
  const destination = entry.split(' ')[Number(isLocal)]!
  if (/^(broadcast|multicast|anycast|ff00:)/.test(destination) || isLoopbackOrLinkLocal(destination))
    return []
  const isIpv6 = entry.includes(' pref ')
  const any = isIpv6 ? '::/0' : '0.0.0.0/0'
  const hostLength = isIpv6 ? 128 : 32
  const prefix =
    destination === 'default' ? any : destination.includes('/') ? destination : `${destination}/${hostLength}`
  const hops = entry.includes('nexthop') ? entry.split('nexthop').slice(1) : [entry]
  const protocol = findAfter(entry, 'proto') ?? 'boot'
  return [
    {
      ...{
        vrf: 'default',
        prefix,
        type: isLocal ? 'local' : 'unicast',
        protocol,
        origin: protocol === 'kernel',
      },
      metric: Number(findAfter(entry, 'metric')),
      nexthops: hops.map((hop) => [findAfter(hop, 'via'), findAfter(hop, 'dev')].filter(Boolean).join(': ')),
    },
  ]
}

function parseNeighbor(entry: string): Row {
  const peerPortId = findAfter(entry, 'PortID: +\\S+')
  const peerPortDescription = findAfter(entry, 'PortDescr:')
  return {
    interface: findAfter(entry, 'Interface:')!.replace(',', ''),
    peerHostname: findAfter(entry, 'SysName:'),
    peerInterface: entry.includes(' ifname ') ? peerPortId : peerPortDescription,
    ...{ peerPortId, peerPortDescription, peerChassisId: findAfter(entry, 'ChassisID: +\\S+') },
  }
}

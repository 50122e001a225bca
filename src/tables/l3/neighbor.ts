import { containsPrefix, parsePrefix } from '../../text/net/ip.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { isAsked, macArgument, nameAsked, prefixArgument, THEN } from '../core/filters.ts'
import { parseWhole } from '../core/incremental.ts'
import { type Item, textOf, textsOf } from '../core/json.ts'
import { isMac } from '../core/mac-address.ts'
import type { Arguments, Followed, Row, Show, Source, StoredRow, Table } from '../core/table.ts'
import { interfaceSource, interfacesOf, vrfsOf } from '../link/ip-link.ts'

// `nud all`: a neighbour that EVPN learned from another switch is NOARP, which `ip neigh` leaves out
// otherwise.
const source: Source = {
  argv: ['ip', '-d', '-j', 'neigh', 'show', 'nud', 'all'],
  triggers: [],
  lists: { kind: 'neighbor', needed: ['dst', 'dev'] },
}
const sources: readonly Source[] = [source, interfaceSource]
const keys = ['ipAddress', 'interface']

const followed: Followed = {
  hangsOn: 'link',
  nameOf: (item) => `${textOf(item, 'dst')} ${textOf(item, 'dev')}`,
  after: (_, { op, item }) => (op === 'gone' ? [] : [item]),
  rowsWith: (outputs) => {
    const vrf = vrfsOf(interfacesOf(outputs[1] ?? '[]'))
    return (_, items) => items.flatMap((item) => neighborRows(item, vrf))
  },
}

/**
 * Neighbours whose MAC address is known. How sure the kernel is of it at the moment (REACHABLE, STALE, DELAY,
 * PROBE) changes every few seconds and is not kept.
 */
export const neighbor: Table = {
  name: 'neighbor',
  sources,
  fields: ['ipAddress', 'interface', 'macAddress', 'vrf', 'remote'],
  types: { boolean: ['remote'] },
  keys,
  parse: parseWhole(followed, { sources, keys, needs: 1 }),
  followed,
  shows: [showOf('ip', 4), showOf('ipv6', 6)],
}

function neighborRows(item: Item, vrf: (name: string) => string): Row[] {
  const ipAddress = textOf(item, 'dst')!
  const dev = textOf(item, 'dev')!
  const macAddress = textOf(item, 'lladdr')
  const states = textsOf(item, 'state')
  const remote = 'extern_learn' in item
  // FAILED and INCOMPLETE may still carry an old address. Multicast and loopback entries are NOARP,
  // nobody's doing. On a tunnel (NHRP) the address below is an IP address.
  const known =
    macAddress !== undefined &&
    isMac(macAddress) &&
    !states.some((state) => state === 'FAILED' || state === 'INCOMPLETE')
  if (!known || (states.includes('NOARP') && !remote)) return []
  return [{ ipAddress, interface: dev, macAddress, vrf: vrf(dev), remote }]
}

function showOf(family: 'ip' | 'ipv6', version: 4 | 6): Show {
  return {
    name: `${family}-neighbors`,
    usage: `show ${family} neighbors [<remote-interface>] [<ip>] [vrf <vrf>] [<mac>] ${THEN} [count] [json]`,
    summary: `IPv${version} neighbours with a known MAC address; remote: learned from another switch`,
    columns: [
      column('IP Address', 'ipAddress'),
      hostname,
      column('Interface', 'interface'),
      column('MAC Address', 'macAddress'),
      column('VRF', 'vrf'),
      column('Remote', 'remote'),
      lastChanged,
    ],
    filter: (args) => asked(args, version),
  }
}

function asked(args: Arguments, version: 4 | 6): (stored: StoredRow) => boolean {
  const ip = prefixArgument(args, version)
  const mac = macArgument(args)
  const name = nameAsked(args, 'remote-interface')
  const vrf = nameAsked(args, 'vrf')
  const separator = version === 4 ? '.' : ':'
  return ({ row }) => {
    if (!String(row.ipAddress).includes(separator)) return false
    if (!name(row.interface) || !vrf(row.vrf) || !isAsked(mac, row.macAddress)) return false
    const address = ip && parsePrefix(String(row.ipAddress))
    return !ip || (address !== undefined && containsPrefix(ip, address))
  }
}

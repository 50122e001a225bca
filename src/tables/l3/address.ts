import { type IpPrefix, parsePrefix } from '../../text/net/ip.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { addressIsAsked, nameAsked, prefixArgument, THEN } from '../core/filters.ts'
import { numberOf, textOf } from '../core/json.ts'
import type { Arguments, Row, Show, StoredRow, Table } from '../core/table.ts'
import { interfaceSource, interfacesOf, vrfsOf } from '../link/ip-link.ts'

const keys = ['address', 'interface']

/** IPv4 and IPv6 addresses of interfaces, without 127.0.0.0/8 and ::1, which every host has. */
export const address: Table = {
  name: 'address',
  sources: [interfaceSource],
  fields: ['address', 'interface', 'vrf'],
  keys,
  parse: ([output]) => (output === undefined ? [] : distinct(keys, addressRows(output))),
  shows: [showOf('ip', 4), showOf('ipv6', 6)],
}

function addressRows(output: string): Row[] {
  const interfaces = interfacesOf(output)
  const vrf = vrfsOf(interfaces)
  return interfaces.flatMap(({ name, addresses }) =>
    addresses.flatMap((item) => {
      const local = textOf(item, 'local')
      // Old versions of ip leave an empty object for each address of a family that was filtered out.
      if (local === undefined || local === '::1' || local.startsWith('127.')) return []
      const length = numberOf(item, 'prefixlen') ?? (local.includes(':') ? 128 : 32)
      return [{ address: `${local}/${length}`, interface: name, vrf: vrf(name) }]
    }),
  )
}

function showOf(family: 'ip' | 'ipv6', version: 4 | 6): Show {
  return {
    name: `${family}-addresses`,
    usage: `show ${family} addresses [<remote-interface>] [<ip>|<ip/prefixlen>] [vrf <vrf>] ${THEN} [count] [json]`,
    summary: `IPv${version} addresses of interfaces; with a prefix, those in it`,
    columns: [
      column('Address', 'address'),
      hostname,
      column('Interface', 'interface'),
      column('VRF', 'vrf'),
      lastChanged,
    ],
    filter: (args) => asked(args, version),
  }
}

function asked(args: Arguments, version: 4 | 6): (stored: StoredRow) => boolean {
  const prefix = prefixArgument(args, version)
  const name = nameAsked(args, 'remote-interface')
  const vrf = nameAsked(args, 'vrf')
  const separator = version === 4 ? '.' : ':'
  return ({ row }) =>
    String(row.address).includes(separator) &&
    name(row.interface) &&
    vrf(row.vrf) &&
    addressFits(prefix, String(row.address))
}

function addressFits(prefix: IpPrefix | undefined, text: string): boolean {
  const parsed = prefix && parsePrefix(text)
  return !prefix || (parsed !== undefined && addressIsAsked(prefix, parsed))
}

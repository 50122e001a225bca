import type { Table } from '../core/table.ts'

/**
 * What a vendor's interface has beyond its `link` row. An interface with none of it needs no row. `mlagId`
 * pairs a bond with the MLAG peer's. `anycastAddresses` are the gateway addresses that other switches share,
 * without a prefix length, and `anycastMac` is their MAC address. `aclIn` and `aclOut` name access lists.
 * `mlagPeering` marks the interface over which an MLAG pair talks.
 */
export const linkDetailsTable: Table = {
  name: 'link-details',
  fields: ['interface', 'mlagId', 'anycastAddresses', 'anycastMac', 'aclIn', 'aclOut', 'mlagPeering'],
  types: { integer: ['mlagId'], boolean: ['mlagPeering'], list: ['anycastAddresses'] },
  keys: ['interface'],
  isInternal: true,
  shows: [],
}

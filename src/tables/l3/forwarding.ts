import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
import type { Column, Row, Table } from '../core/table.ts'

/** The value of each flag that is worth a mention, and its label. */
const UNUSUAL_FLAGS: readonly (readonly [field: string, value: boolean, label: string])[] = [
  ['ipv6Disabled', true, 'IPv6 disabled'],
  ['arp', false, 'no ARP'],
  ['proxyArp', true, 'proxy ARP'],
  ['isolated', true, 'isolated'],
  ['locked', true, 'locked'],
  ['hairpin', true, 'hairpin'],
  ['portLearning', false, 'no learning'],
  ['flood', false, 'no unicast flooding'],
  ['broadcastFlood', false, 'no broadcast flooding'],
  ['neighborSuppression', true, 'neighbor suppression'],
]
const VALUE_LABELS = { arpIgnore: 'arp_ignore', udpPort: 'UDP port', ttl: 'TTL', underlay: 'underlay' }

export const listForwardingDetails = (row: Row): string[] => [
  ...UNUSUAL_FLAGS.filter(([field, value]) => row[field] === value).map(([, , label]) => label),
  ...Object.entries(VALUE_LABELS).flatMap(([field, label]) => (row[field] ? `${label} ${row[field]}` : [])),
]
const details: Column = { header: 'Details', cell: ({ row }) => listForwardingDetails(row).join(', ') }

/**
 * The settings of each interface that decide whether packets pass. A field is null where it does not apply,
 * or if the agent cannot read it. The sysctls are the effective values, with `all` taken into account.
 * `bridgeNetfilter` lists the frames that a bridge passes to the IP and ARP chains: `ip`, `ip6`, `arp`, and
 * `vlan` if that includes tagged ones.
 */
export const forwardingTable: Table = {
  name: 'forwarding',
  fields: [
    ...['interface', 'ipv4Forwarding', 'ipv6Forwarding', 'ipv6Disabled', 'rpFilter'],
    ...['arp', 'arpIgnore', 'proxyArp'],
    ...['portState', 'isolated', 'locked', 'hairpin', 'portLearning', 'flood', 'broadcastFlood'],
    ...['neighborSuppression', 'udpPort', 'ttl', 'underlay', 'bridgeNetfilter', 'srcValidMark'],
    ...['ipv4Ttl', 'ipv6HopLimit'],
  ],
  types: {
    integer: ['rpFilter', 'arpIgnore', 'udpPort', 'ttl', 'ipv4Ttl', 'ipv6HopLimit'],
    boolean: [
      ...['ipv4Forwarding', 'ipv6Forwarding', 'ipv6Disabled', 'arp', 'proxyArp', 'isolated', 'locked'],
      ...['hairpin', 'portLearning', 'flood', 'broadcastFlood', 'neighborSuppression', 'srcValidMark'],
    ],
    list: ['bridgeNetfilter'],
  },
  omittedFromSql: ['bridgeNetfilter', 'srcValidMark'],
  keys: ['interface'],
  shows: [
    {
      name: 'forwarding',
      usage: `show forwarding [<remote-interface>] ${COMMON_QUERY_USAGE}`,
      summary: 'IP forwarding, reverse path filter, ARP, bridge port and VXLAN settings of each interface',
      columns: toColumns(
        ...['Hostname', 'Interface'],
        fieldColumn('IPv4', 'ipv4Forwarding', '-'),
        fieldColumn('IPv6', 'ipv6Forwarding', '-'),
        ...['RP Filter?', 'Port State?', details, 'Last Changed'],
      ),
      filter: filterByName('remote-interface', 'interface'),
    },
  ],
}

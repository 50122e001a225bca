import { humanizeField } from './labels.ts'

/** The queries of the Tables page, in the order of its list. A test requires an entry for each one. */
const QUERIES_BY_SUBJECT: Readonly<Record<string, readonly string[]>> = {
  Nodes: [
    'agents',
    'node-summary',
    'devices',
    'device-candidates',
    'labels',
    'services',
    'resource-util',
    'resource-series',
    'sensors',
    'ntp',
    'running-config',
  ],
  Interfaces: [
    ...['interfaces', 'interfaces-type', 'interfaces-physical', 'lldp', 'topology', 'dom', 'dom-series'],
    ...['interface-utilization', 'interface-stats', 'interface-rates', 'ethtool-stats'],
  ],
  'Layer 2': ['macs', 'mac-history', 'vlan', 'vlan-ports', 'stp-topology', 'mlag', 'clag'],
  Addresses: [
    'ip-addresses',
    'ipv6-addresses',
    'ip-neighbors',
    'ipv6-neighbors',
    'address-history',
    'resolve',
  ],
  Routing: [
    'bgp',
    'ospf',
    'isis',
    'rip',
    'bfd',
    'vrrp',
    'ip-routes',
    'ipv6-routes',
    'ip-rules',
    'ipv6-rules',
  ],
  Overlay: ['evpn', 'evpn-duplicates', 'vxlan', 'tunnels', 'wireguard'],
  Forwarding: [
    'probes',
    'packet-loss',
    'retransmissions',
    'trace',
    'trace-history',
    'impact',
    'flows',
    'sockets',
    'endpoints',
    'baseline',
    'learned-intent',
    'forwarding',
    'filters',
    'kube-services',
  ],
  'Alerts and changes': [
    ...[
      'alerts',
      'acceptances',
      'outages',
      'events',
      'key-changes',
      'changes',
      'diff',
      'validation',
      'validation-history',
      'tca',
      'notifications',
      'silences',
      'change-list',
      'change-report',
    ],
  ],
  Inventory: ['brief', 'os', 'board', 'asic', 'cpu', 'memory', 'disk', 'license'].map(
    (part) => `inventory-${part}`,
  ),
  Containers: ['docker-summary', 'docker-container', 'docker-network', 'docker-service', 'containerd'],
  SQL: ['query', 'query-tables', 'query-fields'],
  'Telemetry servers': ['audit', 'past', 'retention'],
}

/** Holds the queries that the server has and this list lacks, so that none is ever hidden. */
export const OTHER_SUBJECT = 'Other'

/** For the queries whose name is an abbreviation or a CLI keyword. */
const QUERY_TITLES = new Map(
  Object.entries({
    'resource-util': 'Resource Utilization',
    'interfaces-type': 'Interfaces by Type',
    'interfaces-physical': 'Physical Ports',
    dom: 'Optics (DOM)',
    'dom-series': 'Optics over Time',
    'resource-series': 'Resources over Time',
    'ethtool-stats': 'Driver Counters',
    vlan: 'VLANs',
    resolve: 'Resolve Addresses',
    filters: 'Packet Filters',
    tca: 'Threshold Rules (TCA)',
    query: 'SQL Query',
    'query-tables': 'SQL Tables',
    'query-fields': 'SQL Fields',
    audit: 'Audit Log',
    past: 'Storage',
  }),
)

export const toQueryTitle = (name: string): string => QUERY_TITLES.get(name) ?? humanizeField(name)

export function groupBySubject(names: readonly string[]): (readonly [subject: string, names: string[]])[] {
  const listed = Object.values(QUERIES_BY_SUBJECT).flat()
  const others = names.filter((name) => !listed.includes(name))
  return Object.entries({ ...QUERIES_BY_SUBJECT, [OTHER_SUBJECT]: others })
    .map(([subject, members]) => [subject, members.filter((name) => names.includes(name))] as const)
    .filter(([, members]) => members.length > 0)
}

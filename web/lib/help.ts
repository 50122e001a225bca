import { MANUAL_PATH } from '../../src/protocol/console/console-api.ts'

/** The page of the manual for each page of the console. A test requires an entry for each one. */
export const GUIDES_BY_PAGE: Readonly<Record<string, string>> = {
  overview: 'guides/console#read-the-overview',
  sites: 'guides/sites',
  alerts: 'guides/alerts',
  outages: 'guides/outages',
  nodes: 'guides/console#pages',
  topology: 'guides/console#pages',
  network: 'guides/show',
  validation: 'guides/checks',
  events: 'guides/history#list-changes',
  trace: 'guides/trace',
  compare: 'guides/history#compare-two-points-in-time',
  cluster: 'concepts/high-availability',
  settings: 'operations/configuration-file',
  terminal: 'reference/cli',
  changes: 'guides/change-gate',
  search: 'guides/console#pages',
  node: 'guides/console#pages',
  impact: 'guides/impact',
  login: 'operations/login',
}

/** The queries and checks that have a guide of their own, separated by spaces. */
export const QUERIES_BY_GUIDE: Readonly<Record<string, string>> = {
  'guides/alerts': 'alerts',
  'guides/built-in-checks#addresses-that-may-repeat': 'check-addresses',
  'guides/built-in-checks#bgp-evpn-and-vxlan': 'check-bgp check-evpn check-vxlan',
  'guides/built-in-checks#links-and-vlans': 'check-interfaces check-vlan',
  'guides/built-in-checks#mtu': 'check-mtu',
  'guides/cabling': 'check-topology',
  'guides/change-gate': 'change-list change-report',
  'guides/checks': 'check-all validation validation-history',
  'guides/custom-checks': 'check-own',
  'guides/devices': 'devices device-candidates',
  'guides/history': 'changes key-changes events diff mac-history address-history',
  'guides/impact': 'impact check-redundancy',
  'guides/endpoints': 'endpoints',
  'guides/flows': 'flows sockets',
  'guides/intent': 'learned-intent',
  'guides/labels': 'labels',
  'guides/maintenance': 'silences',
  'guides/notifications': 'notifications',
  'guides/outages': 'outages',
  'guides/packet-loss': 'packet-loss retransmissions',
  'guides/probes': 'probes',
  'guides/reachability': 'baseline check-reachability',
  'guides/routing-protocols': 'isis rip vrrp check-isis check-rip check-vrrp',
  'guides/sql': 'query query-tables query-fields',
  'guides/statistics':
    'resource-util resource-series dom dom-series ' +
    'interface-utilization interface-stats interface-rates ethtool-stats',
  'guides/thresholds': 'tca',
  'guides/trace': 'trace trace-history',
  'guides/tunnels': 'tunnels wireguard check-tunnels',
  'operations/agents': 'agents node-summary',
  'operations/audit': 'audit',
  'operations/retention': 'past retention',
}

/** Returns the URL of the manual's page for a path of the console, such as `/validation/bgp`. */
export function toHelpUrl(path: string): string {
  const [, page = '', item] = path.split('/')
  const isCheck = page === 'validation' && Boolean(item)
  const query = isCheck ? `check-${item}` : page === 'network' ? item : undefined
  const guide =
    Object.entries(QUERIES_BY_GUIDE).find(([, names]) => query && names.split(' ').includes(query))?.[0] ??
    (isCheck ? 'guides/built-in-checks' : GUIDES_BY_PAGE[page])
  return MANUAL_PATH + (guide ?? '')
}

interface RequiredArgs {
  /** The REST query string. */
  readonly query: string
  /** The CLI arguments after the command's keywords. */
  readonly words: string
  readonly args: Readonly<Record<string, string | true>>
}

/** The required arguments of each query that has any. */
export const requiredArgs: Readonly<Record<string, RequiredArgs>> = {
  'interfaces-type': { query: '?type=swp', words: 'swp', args: { swp: true } },
  sensors: { query: '?kind=all', words: 'all', args: { all: true } },
  'vlan-ports': { query: '?vlan=10', words: '10', args: { '1-4096': '10' } },
  diff: {
    query: '?text-time=1h&text-endtime=now',
    words: '1h now',
    args: { 'text-time': '1h', 'text-endtime': 'now' },
  },
  'mac-history': {
    query: '?mac=00:02:00:00:00:11',
    words: '00:02:00:00:00:11',
    args: { mac: '00:02:00:00:00:11' },
  },
  'address-history': { query: '?ip=10.0.0.1', words: '10.0.0.1', args: { ip: '10.0.0.1' } },
  trace: {
    query: '?ip=10.0.0.1&from=leaf01',
    words: '10.0.0.1 from leaf01',
    args: { ip: '10.0.0.1', source: 'leaf01' },
  },
  'trace-history': {
    query: '?ip=10.0.0.1&from=leaf01&between=1h&and=now',
    words: '10.0.0.1 from leaf01 between 1h and now',
    args: { ip: '10.0.0.1', source: 'leaf01', 'text-time': '1h', 'text-endtime': 'now' },
  },
  resolve: {
    query: '?addresses=10.0.0.1,fd00::1',
    words: '10.0.0.1,fd00::1',
    args: { addresses: '10.0.0.1,fd00::1' },
  },
  query: {
    query: '?sql=select+hostname+from+agents',
    // Tabs keep the SQL one argument when the words are split on spaces.
    words: 'select\thostname\tfrom\tagents',
    args: { sql: 'select hostname from agents' },
  },
  'ethtool-stats': {
    query: '?physical-port=swp1&rx=true',
    words: 'swp1 rx',
    args: { 'physical-port': 'swp1', rx: true },
  },
  dom: { query: '?type=laser_rx_power', words: 'laser_rx_power', args: { laser_rx_power: true } },
  'change-report': { query: '?change-name=upgrade', words: 'upgrade', args: { 'change-name': 'upgrade' } },
  'query-fields': { query: '?table=bgp', words: 'bgp', args: { table: 'bgp' } },
}

import type { QuerySpec } from '../../tables/core/table.ts'

/**
 * The syntax and help text of each check. The checks themselves are in query/checks, which the CLI must not
 * import.
 */
export const checkSpecs = {
  agents: defineCheckSpec('agents', 'Check that every agent is sending heartbeats'),
  bgp: defineCheckSpec('bgp', 'Check that every BGP session is established', '[vrf <vrf>] '),
  ospf: defineCheckSpec(
    'ospf',
    'Check OSPF adjacencies, and that both ends agree on timers, area, type and MTU',
  ),
  bfd: defineCheckSpec('bfd', 'Check that every BFD session is up', '[vrf <vrf>] '),
  evpn: defineCheckSpec(
    'evpn',
    'Check that EVPN VNIs are consistent, present in the kernel and free of duplicates',
    '[mac-consistency] ',
  ),
  clag: defineCheckSpec('clag', 'Check that MLAG peers see each other and hold no bond down'),
  interfaces: defineCheckSpec(
    'interfaces',
    'Check that both ends of each link agree on state, speed and autonegotiation',
  ),
  mtu: defineCheckSpec('mtu', 'Check that the MTU matches on both ends of each link and within each bridge'),
  vlan: defineCheckSpec(
    'vlan',
    'Check that both ends of each link have the same VLANs and the same untagged network',
  ),
  vxlan: defineCheckSpec(
    'vxlan',
    'Check that each VNI maps to one VLAN and that VTEP flood lists are complete',
  ),
  addresses: defineCheckSpec(
    'addresses',
    'Check for IP addresses assigned to more than one node',
    '[vrf <vrf>] ',
  ),
  ntp: defineCheckSpec('ntp', 'Check that every clock is synchronized'),
  sensors: defineCheckSpec('sensors', 'Check temperatures, fans and power supplies'),
  topology: defineCheckSpec('topology', 'Check the cabling against the blueprint'),
  os: defineCheckSpec('os', 'Check that switches with the same OS run the same version'),
  license: defineCheckSpec('license', 'Check that every switch that needs a license has a valid one'),
  own: defineCheckSpec('own', 'Run the custom checks in /etc/netq/checks.d'),
  coverage: defineCheckSpec(
    'coverage',
    'Check for blind spots: silent agents, unreadable tables and nodes without an agent',
  ),
  cluster: {
    name: 'check-cluster',
    usage: 'check cluster [include <tests>|exclude <tests>] [json|numbered [json]]',
    summary: 'Check the telemetry servers: replication, disks, certificates, backups and clocks',
    queryClass: 'compared',
  },
  all: defineCheckSpec('all', 'Run all checks and print one line per check'),
} as const satisfies Readonly<Record<string, QuerySpec>>

/** Returns the name that operators use for a check, such as `bgp`. */
export const toCheckName = ({ name }: QuerySpec) => name.replace('check-', '')

/** The individual checks, which can be suppressed and scheduled. Excludes `all`. */
export const checkNames = Object.keys(checkSpecs).filter((name) => name !== 'all')

function defineCheckSpec(name: string, summary: string, options = ''): QuerySpec {
  const tests = 'include <tests>|exclude <tests>'
  // `numbered` selects the output format of NetQ 2.4 and later, as text or JSON.
  const form = name === 'all' ? '[json]' : '[json|numbered [json]]'
  const scope = `${name === 'all' ? '[against <text-endtime>]' : `[explain|against <text-endtime>] [${tests}]`} [hostnames <hostnames>]`
  return {
    name: `check-${name}`,
    usage: `check ${name} ${options}${scope} [around <text-time>] ${form}`,
    summary,
    queryClass: 'compared',
  }
}

import type { QuerySpec } from '../../tables/core/table.ts'

/**
 * How the checks of the network are asked for. What each judges is in answers/checks; the command line, which
 * may not know of a store, has their grammar from here.
 */
export const checkSpecs = {
  agents: defineCheckSpec('agents', 'Whether every agent is heard of'),
  bgp: defineCheckSpec('bgp', 'Whether every BGP session is established', '[vrf <vrf>] '),
  ospf: defineCheckSpec(
    'ospf',
    'Whether OSPF has its neighbors, and both ends agree on timers, area, type and MTU',
  ),
  bfd: defineCheckSpec('bfd', 'Whether every BFD session is up', '[vrf <vrf>] '),
  evpn: defineCheckSpec(
    'evpn',
    'Whether VNIs are the same everywhere, known to the kernel, and without duplicates',
    '[mac-consistency] ',
  ),
  clag: defineCheckSpec(
    'clag',
    'Whether the switches of each MLAG pair see each other, and keep no bond down',
  ),
  interfaces: defineCheckSpec(
    'interfaces',
    'Whether both ends of each cable agree on state, speed and autonegotiation',
  ),
  mtu: defineCheckSpec('mtu', 'Whether the MTU agrees at both ends of each cable, and within each bridge'),
  vlan: defineCheckSpec(
    'vlan',
    'Whether both ends of each cable have the same VLANs, and the same network untagged',
  ),
  vxlan: defineCheckSpec('vxlan', 'Whether each VNI has one VLAN, and every VTEP floods to all others of it'),
  addresses: defineCheckSpec('addresses', 'Whether an IP address is on two nodes', '[vrf <vrf>] '),
  ntp: defineCheckSpec('ntp', 'Whether every clock is in sync'),
  sensors: defineCheckSpec('sensors', 'Whether temperatures, fans and power supplies are as they should be'),
  topology: defineCheckSpec('topology', 'Whether the cables are where the blueprint has them'),
  os: defineCheckSpec('os', 'Whether all switches of one system have the same release of it'),
  license: defineCheckSpec('license', 'Whether every switch that needs a license has a valid one'),
  own: defineCheckSpec('own', 'What operators have written themselves: files in /etc/netq/checks.d'),
  coverage: defineCheckSpec(
    'coverage',
    'What the checks cannot judge: silent agents, unread tables, nodes without one',
  ),
  cluster: {
    name: 'check-cluster',
    usage: 'check cluster [include <tests>|exclude <tests>] [json|numbered [json]]',
    summary: 'Whether the telemetry servers are in order: copies, disks, certificates, backups, clocks',
    queryClass: 'compared',
  },
  all: defineCheckSpec('all', 'All checks, a line each'),
} as const satisfies Readonly<Record<string, QuerySpec>>

/** What operators call a check: `bgp`. */
export const toCheckName = ({ name }: QuerySpec) => name.replace('check-', '')

/** What can be suppressed: all but the one that has all. */
export const checkNames = Object.keys(checkSpecs).filter((name) => name !== 'all')

function defineCheckSpec(name: string, summary: string, options = ''): QuerySpec {
  const tests = 'include <tests>|exclude <tests>'
  // Numbered is the form of NetQ 2.4 and later, text and JSON.
  const form = name === 'all' ? '[json]' : '[json|numbered [json]]'
  const scope = `${name === 'all' ? '[against <text-endtime>]' : `[explain|against <text-endtime>] [${tests}]`} [hostnames <hostnames>]`
  return {
    name: `check-${name}`,
    usage: `check ${name} ${options}${scope} [around <text-time>] ${form}`,
    summary,
    queryClass: 'compared',
  }
}

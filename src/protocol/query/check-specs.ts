import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import type { QuerySpec } from '../../tables/core/table.ts'

/** The syntax and help text of each check. The CLI needs them without importing query/checks. */
export const checkSpecs = {
  agents: check('agents', 'Check that every agent is sending heartbeats'),
  bgp: check('bgp', 'Check that every BGP session is established', '[vrf <vrf>] '),
  ospf: check('ospf', 'Check OSPF adjacencies, and that both ends agree on timers, area, type and MTU'),
  isis: check('isis', 'Check that IS-IS adjacencies are up, and that none was lost'),
  rip: check('rip', 'Check that no RIP or RIPng neighbor was lost'),
  bfd: check('bfd', 'Check that every BFD session is up', '[vrf <vrf>] '),
  evpn: check(
    'evpn',
    'Check that EVPN VNIs are consistent, present in the kernel and free of duplicates',
    '[mac-consistency] ',
  ),
  clag: check('clag', 'Check that MLAG peers are alive and no bonds are held down'),
  vrrp: check('vrrp', 'Check that each VRRP address has exactly one master, and that its routers run'),
  interfaces: check(
    'interfaces',
    'Check that both ends of each link agree on state, speed and autonegotiation',
  ),
  mtu: check('mtu', 'Check that the MTU matches on both ends of each link and within each bridge'),
  vlan: check('vlan', 'Check that both ends of each link have the same VLANs and the same untagged network'),
  vxlan: check('vxlan', 'Check that each VNI maps to one VLAN and that VTEP flood lists are complete'),
  tunnels: check(
    'tunnels',
    'Check that WireGuard, GRE and IP-in-IP tunnels have a path and a matching far end',
  ),
  addresses: check('addresses', 'Check for IP addresses assigned to more than one node', '[vrf <vrf>] '),
  ntp: check('ntp', 'Check that every clock is synchronized'),
  sensors: check('sensors', 'Check temperatures, fans, power supplies and voltage regulators'),
  topology: check('topology', 'Check the cabling against the blueprint'),
  os: check('os', 'Check that switches with the same OS run the same version'),
  license: check('license', 'Check that all required switch licenses are valid'),
  own: check('own', 'Run the custom checks in /etc/netq/checks.d'),
  coverage: check(
    'coverage',
    'Check for monitoring gaps: silent agents, collection failures and nodes without an agent',
  ),
  cluster: {
    name: 'check-cluster',
    usage: 'check cluster [include <tests>|exclude <tests>] [json|junit|numbered [json]]',
    summary: 'Check the telemetry servers: replication, disks, certificates, backups and clocks',
    queryClass: 'compared',
  },
  reachability: check('reachability', 'Check that loopbacks, VTEPs, gateways and hosts reach each other'),
  redundancy: check('redundancy', 'List the single points of failure, and check that no redundancy was lost'),
  all: check('all', 'Run all checks and print one line per check'),
} as const satisfies Readonly<Record<string, QuerySpec>>

/** Returns the name that operators use for a check, such as `bgp`. */
export const toCheckName = ({ name }: QuerySpec) => name.replace('check-', '')

/** The individual checks, which can be suppressed and scheduled. Excludes `all`. */
export const checkNames = Object.keys(checkSpecs).filter((name) => name !== 'all')

/** The servers know `mlag` as `clag`, and `custom` as `own`. */
export const toWireCheckName = (word: unknown) =>
  word === 'mlag' ? 'clag' : word === 'custom' ? 'own' : word

function check(name: string, summary: string, options = ''): QuerySpec {
  const tests = 'include <tests>|exclude <tests>'
  // `numbered` selects the output format of NetQ 2.4 and later, as text or JSON.
  const form = name === 'all' ? '[json|junit]' : '[json|junit|numbered [json]]'
  const scope = `[explain|against <text-endtime>] [${name === 'all' ? 'exclude <checks>' : tests}] [hostnames <hostnames>]`
  return {
    name: `check-${name}`,
    usage: `check ${toCheckKeyword(name)} ${options}${scope} [around <text-time>] ${form}`,
    summary,
    queryClass: 'compared',
  }
}

import type { DaemonSubject, ListingSubject, ProgramSubject } from '../../tables/core/source-definitions.ts'

/** Why a table is unreadable on a node that lacks an optional tool. Agents of every release send these. */
export const FPING_NOT_INSTALLED = 'fping is not installed (apt-get install fping)'
export const FPING_TOO_OLD = 'fping 5.0 or later is required'

/** Each is the title of one alert for all nodes. */
const TITLE_BY_REASON: ReadonlyMap<unknown, string> = new Map([
  [FPING_NOT_INSTALLED, 'nodes without fping send no probes; on each, run: apt-get install fping'],
  [FPING_TOO_OLD, 'nodes with an old fping send no probes; they need fping 5.0 or later'],
])

/** Returns the problem and its remedy, or undefined if the reason is not a missing optional tool. */
export const describeMissingTool = (reason: unknown): string | undefined => TITLE_BY_REASON.get(reason)

export const isMissingTool = (reason: unknown): boolean => TITLE_BY_REASON.has(reason)

/**
 * By table title, the subjects that a node may have, and that its agent cannot list. The rest of the table is
 * current. A later agent may send subjects that this release does not know.
 */
export type UnseenSubjects = Readonly<Record<string, readonly string[]>>

/** What is unseen, and the Debian package that lists it. */
const DETAILS_BY_SUBJECT: Readonly<Record<ProgramSubject, readonly [what: string, packageName: string]>> = {
  nftables: ['the nftables rules', 'nftables'],
  'iptables-nft': ['the matches and targets of iptables-nft', 'iptables'],
  'iptables-legacy': ['the legacy iptables rules', 'iptables'],
  'ebtables-legacy': ['the legacy ebtables rules', 'ebtables'],
  ipset: ['the ipsets', 'ipset'],
  qdisc: ['the qdiscs and tc filters', 'iproute2'],
  wireguard: ['the WireGuard peers', 'wireguard-tools'],
  team: ['the state of teams', 'libteam-utils'],
  vxlan: ['the VNIs and flood lists', 'iproute2'],
  port: ['the transceivers and autonegotiation', 'ethtool'],
  mstpd: ['the spanning trees of mstpd', 'mstpd'],
  lldpd: ['the neighbors of lldpd', 'lldpd'],
  containerd: ['the containers of containerd', 'containerd'],
}

const REASON_BY_SUBJECT: Readonly<Record<DaemonSubject | ListingSubject, string>> = {
  bgp: 'a daemon uses the BGP port, but the agent reaches no control socket of FRR or BIRD',
  ospf: 'a daemon has an OSPF socket, but the agent reaches no control socket of FRR or BIRD',
  vrrp: "a daemon has a VRRP socket, but the agent finds neither keepalived nor FRR's vrrpd",
  host: "an agent in a container does not see the host's services, time daemon or containers",
  'host-sockets': "the agent's container needs /host/run to reach the host's lldpd",
  'tc-filter': 'tc filter show failed',
  'vni-map': 'bridge vlan tunnelshow or bridge vni show failed',
  nexthop: 'ip nexthop show failed',
  'team-state': 'teamd does not answer teamdctl',
  tcx: 'listing the tcx programs needs CAP_NET_ADMIN and the system call bpf',
}

export function describeUnseenSubject(subject: string): string {
  if (Object.hasOwn(REASON_BY_SUBJECT, subject))
    return REASON_BY_SUBJECT[subject as keyof typeof REASON_BY_SUBJECT]
  if (!Object.hasOwn(DETAILS_BY_SUBJECT, subject)) return `a program that lists ${subject} is missing`
  const [what, packageName] = DETAILS_BY_SUBJECT[subject as ProgramSubject]
  return `listing ${what} needs the package ${packageName}`
}

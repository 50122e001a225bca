import type { SourceSubject } from '../../tables/core/source-definitions.ts'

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
 * By table title, the subjects that a node may have, and that no installed program can list. The rest of the
 * table is current. A later agent may send subjects that this release does not know.
 */
export type UnseenSubjects = Readonly<Record<string, readonly string[]>>

/** What is unseen, and the Debian package that lists it. */
const DETAILS_BY_SUBJECT: Readonly<Record<SourceSubject, readonly [what: string, packageName: string]>> = {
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

export function describeUnseenSubject(subject: string): string {
  if (!Object.hasOwn(DETAILS_BY_SUBJECT, subject)) return `a program that lists ${subject} is missing`
  const [what, packageName] = DETAILS_BY_SUBJECT[subject as SourceSubject]
  return `listing ${what} needs the package ${packageName}`
}

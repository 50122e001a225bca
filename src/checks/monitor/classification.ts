import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import type { FaultKind } from '../../protocol/alerts/diagnosis.ts'
import { CHANNEL_KEY_PREFIX } from '../../protocol/alerts/duties.ts'
import { getTableTitle } from '../../tables/index.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { bfdTable } from '../../tables/routing/bfd.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import type { CheckFinding } from '../engine/evaluate.ts'

type ConditionClass = Pick<AlertCondition, 'scope' | 'severity'>

const LINK_ERROR: ConditionClass = { scope: 'link', severity: 'ERROR' }
const LINK_WARNING: ConditionClass = { scope: 'link', severity: 'WARNING' }
const SESSION_ERROR: ConditionClass = { scope: 'session', severity: 'ERROR' }
const SESSION_WARNING: ConditionClass = { scope: 'session', severity: 'WARNING' }
const LOCAL_ERROR: ConditionClass = { scope: 'local', severity: 'ERROR' }
const LOCAL_WARNING: ConditionClass = { scope: 'local', severity: 'WARNING' }

/** ERROR if traffic is or may be lost. A check that is not listed is a local warning. */
const CLASS_BY_CHECK: Readonly<Record<string, ConditionClass>> = {
  agents: { scope: 'node', severity: 'ERROR' },
  interfaces: LINK_ERROR,
  mtu: LINK_ERROR,
  topology: LINK_ERROR,
  bgp: SESSION_ERROR,
  ospf: SESSION_ERROR,
  isis: SESSION_ERROR,
  rip: SESSION_ERROR,
  bfd: SESSION_ERROR,
  evpn: SESSION_ERROR,
  clag: SESSION_ERROR,
  vrrp: SESSION_ERROR,
  vlan: SESSION_ERROR,
  vxlan: SESSION_ERROR,
  tunnels: SESSION_ERROR,
  addresses: SESSION_ERROR,
  reachability: { scope: 'path', severity: 'ERROR' },
  redundancy: { scope: 'path', severity: 'WARNING' },
  sensors: LOCAL_ERROR,
}

/** The exceptions, keyed by check and test. `null` raises no condition. */
export const CLASS_BY_TEST: Readonly<Record<string, Readonly<Record<string, ConditionClass | null>>>> = {
  bgp: { 'Stale-path Time': SESSION_WARNING },
  clag: { 'Backup IP': SESSION_WARNING, Release: LOCAL_WARNING },
  interfaces: { Autoneg: LINK_WARNING },
  reachability: { 'Lossy Links': LINK_ERROR },
  cluster: {
    // The cluster's events report these two at once.
    'Writes, Copy, Quorum': null,
    'Memory and Disk': null,
    Certificate: LOCAL_ERROR,
    Backups: LOCAL_ERROR,
    Clock: LOCAL_ERROR,
  },
  coverage: {
    // It repeats the failures of `agents`, whose alerts report them.
    'Agents Heard': null,
    'Far Ends': { scope: 'local', severity: 'INFO' },
  },
}

/** These tables become unreadable when a routing daemon stops, which also takes its sessions down. */
const PROTOCOL_TABLES = new Set(
  [...ROUTING_PROTOCOL_TABLES, bfdTable, evpnTable, clagTable].map(({ name }) => getTableTitle(name)),
)

/** Returns undefined for a failure that another check's condition, or an event of the cluster, stands for. */
export function classifyFailure(check: string, finding: CheckFinding): ConditionClass | undefined {
  const { test, about, subject } = finding
  if (check === 'cluster' && subject?.startsWith(CHANNEL_KEY_PREFIX)) return undefined
  const exception = CLASS_BY_TEST[check]?.[test]
  if (exception !== undefined) return exception ?? undefined
  if (check === 'coverage' && PROTOCOL_TABLES.has(about.table ?? '')) return SESSION_WARNING
  return CLASS_BY_CHECK[check] ?? LOCAL_WARNING
}

/** By check: the kind of most of its tests, and the exceptions. */
export const KINDS_BY_CHECK: Readonly<
  Record<string, readonly [FaultKind, Readonly<Record<string, FaultKind>>?]>
> = {
  agents: ['silent'],
  interfaces: [
    'link-setting',
    {
      'Admin State': 'link-down',
      'Oper State': 'link-down',
      Carrier: 'link-down',
      LACP: 'link-down',
      Flaps: 'link-flaps',
    },
  ],
  mtu: ['link-setting'],
  topology: ['link-setting'],
  vlan: ['link-setting'],
  bgp: [
    'session-setting',
    {
      'Session Establishment': 'session-down',
      'Lost Neighbors': 'session-down',
      'Router ID': 'duplicate',
      'Interface MTU': 'link-setting',
    },
  ],
  ospf: [
    'session-setting',
    {
      Adjacency: 'session-down',
      'Lost Neighbors': 'session-down',
      'Router ID': 'duplicate',
      MTU: 'link-setting',
    },
  ],
  isis: ['session-down'],
  rip: ['session-down'],
  bfd: ['session-down'],
  tunnels: ['session-setting', { Handshakes: 'session-down' }],
  evpn: [
    'overlay',
    { 'EVPN BGP Session': 'overlay-gap', 'Router MACs': 'overlay-gap', 'MAC Consistency': 'overlay-gap' },
  ],
  vxlan: ['overlay', { 'BUM Replication': 'overlay-gap', 'Interface State': 'link-down' }],
  clag: ['redundancy'],
  vrrp: ['redundancy'],
  addresses: ['duplicate'],
  reachability: ['other', { 'Announced Bridges': 'duplicate' }],
}

export function classifyKind(check: string, { test, about }: CheckFinding): FaultKind {
  if (check === 'coverage' && about.table !== undefined) return 'daemon'
  const [usual = 'other', exceptions] = KINDS_BY_CHECK[check] ?? []
  return exceptions?.[test] ?? usual
}

/** The columns that can change while a failure lasts. FRR drops the name of a peer, for example. */
const VOLATILE_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  agents: ['status'],
  bgp: ['peerHostname'],
}

/** Identifies a finding's item within its test and host, whether it failed or is unknown. */
export function toSubject(check: string, { about, subject, detailColumns }: CheckFinding): string {
  if (subject !== undefined) return subject
  const ignored = detailColumns ?? VOLATILE_COLUMNS[check] ?? []
  return Object.entries(about)
    .flatMap(([column, value]) => (ignored.includes(column) ? [] : value))
    .join(' ')
}

/** For checks whose reasons, such as `down`, do not name what failed. */
export const LABEL_BY_CHECK: Readonly<Record<string, string>> = {
  ospf: 'OSPF',
  isis: 'IS-IS',
  rip: 'RIP',
  bfd: 'BFD',
  clag: 'MLAG',
  vrrp: 'VRRP',
  evpn: 'EVPN',
  vxlan: 'VXLAN',
  topology: 'blueprint',
  license: 'license',
  sensors: 'sensor',
}

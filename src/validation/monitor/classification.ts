import type { AlertCondition } from '../../model/alerts/condition.ts'
import { getTableTitle } from '../../tables/index.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { bfdTable } from '../../tables/routing/bfd.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import type { CheckFinding } from '../engine/evaluate.ts'

type ConditionClass = Pick<AlertCondition, 'scope' | 'severity' | 'isSymptom'>

const LINK_ERROR: ConditionClass = { scope: 'link', severity: 'ERROR' }
const LINK_WARNING: ConditionClass = { scope: 'link', severity: 'WARNING' }
const SESSION_ERROR: ConditionClass = { scope: 'session', severity: 'ERROR' }
const SESSION_WARNING: ConditionClass = { scope: 'session', severity: 'WARNING' }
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
  sensors: { scope: 'local', severity: 'ERROR' },
}

/** The exceptions, keyed by check and test. `null` raises no condition. */
export const CLASS_BY_TEST: Readonly<Record<string, Readonly<Record<string, ConditionClass | null>>>> = {
  bgp: { 'Hold Time': SESSION_WARNING, 'Stale-path Time': SESSION_WARNING },
  clag: { 'Backup IP': SESSION_WARNING, Release: LOCAL_WARNING },
  interfaces: { Autoneg: LINK_WARNING, Flaps: LINK_WARNING },
  reachability: { Probes: { scope: 'path', severity: 'ERROR', isSymptom: true } },
  coverage: {
    // `agents` reports a Rotten agent, and a Waiting one is not at fault.
    'Agents Heard': null,
    'Far Ends': { scope: 'local', severity: 'INFO' },
  },
}

/** These tables become unreadable when a routing daemon stops, which also takes its sessions down. */
const PROTOCOL_TABLES = new Set(
  [...ROUTING_PROTOCOL_TABLES, bfdTable, evpnTable, clagTable].map(({ name }) => getTableTitle(name)),
)

/** Returns undefined for a failure that raises no alert. */
export function classifyFailure(check: string, { test, about }: CheckFinding): ConditionClass | undefined {
  const exception = CLASS_BY_TEST[check]?.[test]
  if (exception !== undefined) return exception ?? undefined
  if (check === 'coverage' && PROTOCOL_TABLES.has(about.table ?? '')) return SESSION_WARNING
  return CLASS_BY_CHECK[check] ?? LOCAL_WARNING
}

/** The columns that can change while a failure lasts. FRR forgets the name of a peer, for example. */
const VOLATILE_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  agents: ['status'],
  bgp: ['peerHostname'],
}

/** Identifies a finding's item within its test and host, whether it failed or is unknown. */
export function toSubject(check: string, { about, detailColumns }: CheckFinding): string {
  const ignored = detailColumns ?? VOLATILE_COLUMNS[check] ?? []
  return Object.entries(about)
    .flatMap(([column, value]) => (ignored.includes(column) ? [] : value))
    .join(' ')
}

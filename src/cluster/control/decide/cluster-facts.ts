import type {
  ClusterMembership,
  PeerPollResult,
  SentinelReport,
  ServerReport,
} from '../../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { type UnreachableReason, unreachableReasons } from '../../../protocol/messages/unreachable-reasons.ts'
import type { ControlAction, ControlDecision, ControlDecisionInput } from './types.ts'

/** Quorum loss counts only after this time, which is longer than one poll interval. */
const QUORUM_LOSS_GRACE_MS = 700

/** The reports of the servers that responded. */
export type ReportsByAddress = ReadonlyMap<string, ServerReport>

type Observations = Pick<ControlDecisionInput, 'mine' | 'peers'>

export function collectReports({ mine, peers }: Observations): Map<string, ServerReport> {
  const reports = new Map<string, ServerReport>([[mine.ip, mine]])
  for (const [ip, seen] of peers) if ('report' in seen) reports.set(ip, seen.report)
  return reports
}

/** Returns why there is no report from a peer. */
export const getUnreachableReason = (seen: PeerPollResult | undefined): UnreachableReason =>
  seen && 'unreachable' in seen ? seen.unreachable : unreachableReasons.create('not-asked')

/** Lists the peers that respond, but whose release is too old for their reports to be used. */
export const listUnsupportedPeers = (
  peers: Observations['peers'],
): { readonly server: string; readonly why: UnreachableReason }[] =>
  [...peers]
    .map(([server, seen]) => ({ server, why: getUnreachableReason(seen) }))
    .filter(({ why }) => why.code === 'release-too-old')

/**
 * Returns the master's clock at the time of the reports, in Unix milliseconds. Heartbeat ages must use this
 * clock, because the servers' clocks can differ arbitrarily. Falls back to the reporting server's clock.
 */
export function getMasterClockTime(report: ServerReport, master: ServerReport | undefined): number {
  const writer = report.redis?.role === 'master' ? report : master
  return writer?.clock ?? report.clock
}

/** Returns the smallest majority of this many servers. */
export const quorumSize = (servers: number) => Math.floor(servers / 2) + 1

/**
 * Returns the list that a server was given for a new cluster. A member of the dissolved cluster (`left`)
 * keeps that cluster's list until it leaves, which must not count as its operator's consent to a new one.
 */
export function getPendingServerList(
  { desired }: ServerReport,
  left: ClusterMembership | undefined,
): readonly string[] | undefined {
  return desired?.formed && desired.clusterId === left?.clusterId ? undefined : desired?.order
}

/** Returns the reports of the members of this server's cluster. */
export function collectMemberReports(seen: Observations): Map<string, ServerReport> {
  const clusterId = seen.mine.desired?.clusterId
  return new Map(
    [...collectReports(seen)].filter(([, r]) => r.desired?.formed && r.desired.clusterId === clusterId),
  )
}

/** Returns the addresses whose Redis reports the master role. */
export function listMasters(members: ReportsByAddress): string[] {
  return [...members.values()].filter((r) => r.redis?.role === 'master').map((r) => r.ip)
}

/** Returns the master's report. Among several masters it prefers the Sentinels' choice, then the first. */
export function findMasterReport(reports: readonly ServerReport[]): ServerReport | undefined {
  const members = new Map(reports.filter((r) => r.desired?.formed).map((r) => [r.ip, r]))
  const masters = listMasters(members)
  const sentinelMaster = findSentinelMaster(members)?.ip
  return members.get(masters.find((ip) => ip === sentinelMaster) ?? masters[0] ?? '')
}

export function isFailoverInProgress(members: ReportsByAddress): boolean {
  return [...members.values()].some((r) => r.sentinel?.failover)
}

/**
 * Returns true if a Sentinel has `ip` as master in a newer epoch than the majority. The others learn that
 * within 2 s; a forced failover in the meantime would elect yet another master.
 */
export function isMasterInNewerEpoch(ip: string, members: ReportsByAddress): boolean {
  const epoch = findSentinelMaster(members)?.epoch ?? 0
  return [...members.values()].some(({ sentinel }) => sentinel?.master === ip && sentinel.epoch > epoch)
}

/**
 * Returns the master that a majority of Sentinels agree on, with its epoch. A Sentinel in mid-failover still
 * reports the old master but already has the new epoch, so its epoch is ignored if possible. Otherwise the
 * promoted replica would look outdated, which added 0.9 s without writes to every second failover (measured).
 */
export function findSentinelMaster(reports: ReportsByAddress): { ip: string; epoch: number } | undefined {
  const votes = new Map<string, SentinelReport[]>()
  for (const { sentinel } of reports.values()) {
    if (sentinel) votes.set(sentinel.master, [...(votes.get(sentinel.master) ?? []), sentinel])
  }
  for (const [ip, sentinels] of votes) {
    if (sentinels.length < 2) continue
    const idle = sentinels.filter(({ failover }) => !failover)
    return { ip, epoch: Math.max(...(idle.length > 0 ? idle : sentinels).map(({ epoch }) => epoch)) }
  }
  return undefined
}

/**
 * Determines the current master, in order of preference:
 * 1. The Sentinel majority's choice, if it is a master or its cts-auth is unreachable.
 * 2. The reported master with the highest epoch.
 * 3. An unreachable server that a replica is linked to. Without this rule, a master whose cts-auth dies
 *   during a server replacement, with only one Sentinel left, would get a second master elected beside it.
 */
export function findCurrentMaster(
  reports: ReportsByAddress,
  order: readonly string[],
  sentinelMaster: string | undefined,
  masters: readonly string[],
): string | undefined {
  if (sentinelMaster !== undefined && (masters.includes(sentinelMaster) || !reports.has(sentinelMaster)))
    return sentinelMaster
  const getEpoch = (ip: string) => reports.get(ip)!.redis!.epoch
  const [newest] = [...masters].sort((a, b) => getEpoch(b) - getEpoch(a))
  return newest ?? order.find((ip) => !reports.has(ip) && hasReplica(reports, ip))
}

/** Redis reports a silent link as up for 20 s, whereas `lost` is known within a second. */
const hasReplica = (reports: ReportsByAddress, master: string) =>
  [...reports.values()].some(({ redis }) => redis?.linkUp && !redis.lost && redis.follows === master)

/**
 * Returns true for a lasting loss of quorum. A Sentinel that starts a second before its peers, or stalls for
 * a second, briefly considers them down (83 ms, measured).
 */
export function lacksQuorum({ quorum, noQuorumMs }: SentinelReport): boolean {
  return !quorum && noQuorumMs >= QUORUM_LOSS_GRACE_MS
}

export function findHighestEpoch(reports: ReportsByAddress): number {
  const epochs = [...reports.values()].flatMap((r) => [r.voted, r.redis?.epoch ?? 0, r.sentinel?.epoch ?? 0])
  return Math.max(0, ...epochs)
}

/** Enables network clients once Redis has loaded its data. */
export const ENABLE_CLIENTS_DECISION: ControlDecision = toDecision({ do: 'enable-clients' }, 'redis-loaded')

type ReasonArgs<C extends ControllerReason['code']> = Parameters<typeof controllerReasons.create<C>>

/** Pairs an action with the code and facts of its reason. */
export function toDecision<C extends ControllerReason['code']>(
  action: ControlAction,
  ...reason: ReasonArgs<C>
): ControlDecision {
  return { action, reason: controllerReasons.create<C>(...reason) }
}

export const noAction = <C extends ControllerReason['code']>(...reason: ReasonArgs<C>): ControlDecision =>
  toDecision<C>({ do: 'nothing' }, ...reason)

/** Lists the servers that a Sentinel still tracks although they are not in the server list. */
export const listRemovedServers = (sentinel: ServerReport['sentinel'], order: readonly string[]): string[] =>
  sentinel?.knows.filter((ip) => !order.includes(ip)) ?? []

import type {
  ClusterMembership,
  PeerObservation,
  SentinelReport,
  ServerReport,
} from '../../../model/cluster/report.ts'
import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import type { ControlDecision, ControlView } from './types.ts'

/**
 * For how long a Sentinel must have no majority to be believed, in milliseconds: longer than from one look to
 * the next.
 */
const QUORUM_LOSS_GRACE_MS = 700

/** The servers that answered, by address. */
export type ReportsByAddress = ReadonlyMap<string, ServerReport>

export function collectReports({
  mine,
  peers,
}: Pick<ControlView, 'mine' | 'peers'>): Map<string, ServerReport> {
  const reports = new Map<string, ServerReport>([[mine.ip, mine]])
  for (const [ip, seen] of peers as ReadonlyMap<string, PeerObservation>)
    if ('report' in seen) reports.set(ip, seen.report)
  return reports
}

/**
 * What the clock that marks are written by, the master's, said when these reports were made, ms since the
 * epoch: the age of a mark is to be judged by it, because clocks of servers differ by any amount. Where the
 * master's is not known, it is the clock of who has the copy.
 */
export function getHeartbeatClock(
  report: ServerReport,
  master: ServerReport | undefined,
  now: number,
): number {
  const writer = report.redis?.role === 'master' ? report : master
  return writer?.clock ?? report.clock ?? now
}

/** How many of so many servers are more than half of them. */
export const quorumSize = (servers: number) => Math.floor(servers / 2) + 1

/**
 * The list that this server was told for a cluster that is to be. A member of the cluster that ended (`left`)
 * has the list of that one until it leaves, too: a cluster was formed with it, while its operator had still
 * to type the command.
 */
export function getPendingServerList(
  { desired }: ServerReport,
  left: ClusterMembership | undefined,
): readonly string[] | undefined {
  return desired?.formed && desired.clusterId === left?.clusterId ? undefined : desired?.order
}

/** The members of this server's cluster among them. */
export function collectMemberReports(seen: Pick<ControlView, 'mine' | 'peers'>): Map<string, ServerReport> {
  const clusterId = seen.mine.desired?.clusterId
  return new Map(
    [...collectReports(seen)].filter(([, r]) => r.desired?.formed && r.desired.clusterId === clusterId),
  )
}

/** Those of them whose Redis says that it is a master. */
export function listMasters(members: ReportsByAddress): string[] {
  return [...members.values()].filter((r) => r.redis?.role === 'master').map((r) => r.ip)
}

/**
 * The member that says that it is the master; of several, the one that a majority of the Sentinels names, or
 * the first.
 */
export function findMasterReport(reports: readonly ServerReport[]): ServerReport | undefined {
  const members = new Map(reports.filter((r) => r.desired?.formed).map((r) => [r.ip, r]))
  const masters = listMasters(members)
  const named = findSentinelMaster(members)?.ip
  return members.get(masters.find((ip) => ip === named) ?? masters[0] ?? '')
}

/** Whether a Sentinel is replacing the master at this moment. */
export function isFailoverInProgress(members: ReportsByAddress): boolean {
  return [...members.values()].some((r) => r.sentinel?.failover)
}

/**
 * Whether a Sentinel names this server in a newer epoch than the majority has: the others learn that within
 * 2 s. Told to fail over meanwhile, they would choose yet another master.
 */
export function isNamedInNewerEpoch(ip: string, members: ReportsByAddress): boolean {
  const epoch = findSentinelMaster(members)?.epoch ?? 0
  return [...members.values()].some(({ sentinel }) => sentinel?.master === ip && sentinel.epoch > epoch)
}

/**
 * The master that a majority of the cluster's Sentinels names, with the epoch they name it in. One that is in
 * the middle of a failover still names the lost master, and has the epoch of the next one as soon as it has
 * seen the promotion. With that epoch the replica that was promoted looked like a master of before, and the
 * other one did not follow it: 0.9 s more without writes in every second failover (measured).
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
 * Who is the master now. A majority of Sentinels decides, if what it names is a master, or cannot be asked;
 * without a majority, the only master that is seen, or of several the one with the newest epoch; and where
 * none is seen, the one that cannot be asked and that a replica has a link to. Its cts-auth was killed while
 * a server was replaced, so that only one Sentinel was left that named it: the others elected a second
 * master beside it, which went on working (1 of some 30 whole test runs).
 */
export function findCurrentMaster(
  reports: ReportsByAddress,
  order: readonly string[],
  named: string | undefined,
  masters: readonly string[],
): string | undefined {
  if (named !== undefined) {
    if (masters.includes(named)) return named
    const report = reports.get(named)
    if (!report) return named
  }
  const getEpoch = (ip: string) => reports.get(ip)!.redis!.epoch
  const [newest] = [...masters].sort((a, b) => getEpoch(b) - getEpoch(a))
  return newest ?? order.find((ip) => !reports.has(ip) && hasReplica(reports, ip))
}

/** Redis calls a link up for 20 s in which nothing came over it: `lost` is known within a second. */
const hasReplica = (reports: ReportsByAddress, master: string) =>
  [...reports.values()].some(({ redis }) => redis?.linkUp && !redis.lost && redis.follows === master)

/**
 * Whether this Sentinel has no majority, and not just for a moment. One that starts a second before the
 * others holds them for lost until it has reached them (83 ms, measured), as does one that was held up for a
 * second itself.
 */
export function lacksQuorum({ quorum, noQuorumMs }: SentinelReport): boolean {
  return !quorum && noQuorumMs >= QUORUM_LOSS_GRACE_MS
}

export function findHighestEpoch(reports: ReportsByAddress): number {
  return Math.max(
    0,
    ...[...reports.values()].flatMap((r) => [r.voted, r.redis?.epoch ?? 0, r.sentinel?.epoch ?? 0]),
  )
}

/** A Redis that has just loaded its data lets the network in. */
export const ENABLE_CLIENTS_DECISION: ControlDecision = {
  action: { do: 'open' },
  reason: controllerReasons.create('redis-loaded'),
}

export function noAction(reason: ControllerReason): ControlDecision {
  return { action: { do: 'nothing' }, reason }
}

/** The Sentinel here is started, to watch this master. */
export function decideSentinelStart(
  reports: ReportsByAddress,
  master: string,
  reason: ControllerReason,
): ControlDecision {
  // Sentinels that name two masters in one epoch never agree: where another one names another, this is a new
  // epoch.
  const disputed = [...reports.values()].some((r) => r.sentinel && r.sentinel.master !== master)
  return {
    action: { do: 'start-sentinel', master, epoch: findHighestEpoch(reports) + (disputed ? 1 : 0) },
    reason,
  }
}

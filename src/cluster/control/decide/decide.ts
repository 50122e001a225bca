import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { decideRelay, isRedisBlocked, isRelayLasting, isSentinelBypassed } from './blocked-paths.ts'
import {
  collectMemberReports,
  collectReports,
  ENABLE_CLIENTS_DECISION,
  findCurrentMaster,
  findSentinelMaster,
  getPendingServerList,
  getUnreachableReason,
  isFailoverInProgress,
  isMasterInNewerEpoch,
  listMasters,
  noAction,
  type ReportsByAddress,
  toDecision,
} from './cluster-facts.ts'
import { findRepairSource, findUnpaidServer } from './damaged-data.ts'
import {
  canElectSuccessor,
  decideElection,
  decideFailoverRequest,
  decideFastFailover,
  decideFollowPromoted,
  hasAllDataOf,
  hasNewerData,
  hasSentinelFailoverStalled,
} from './election.ts'
import { listIncompatibleReplicas, toEngineConflict } from './engine-preference.ts'
import { decideMigration, listOutdatedServers } from './migration.ts'
import {
  decideHandBack,
  decideHandOver,
  decideProposalStep,
  findOutdatedJoinerReason,
  findSwitchoverCandidate,
  hasSwitchedOverToSelf,
} from './reconfigure.ts'
import { decidePreRestoreCopy, decideStandaloneRestore } from './restore.ts'
import { decideRollingRestart } from './rolling-restart.ts'
import {
  decideDisagreeingSentinelRestart,
  decideStaleSentinelRestart,
  isReadyForSentinel,
  toStartSentinelAction,
} from './sentinel-restarts.ts'
import { findFormationRefusal, findJoinObstacle, findUnreadStore } from './server-in-use.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

const toReason = controllerReasons.create

/**
 * Decides this server's next action. It is a pure function of the view, so it can be tested from any state. A
 * server acts only on its own Redis and Sentinel; the servers agree because they apply the same rules to the
 * same reports.
 *
 * A server goes from standalone (no list) through forming (it has a list, but its peers are unreachable or
 * have a different one) to member. A member's Redis always starts as a replica: of the master, if a Sentinel
 * majority names one or exactly one is seen, and otherwise fenced. Only a Sentinel failover or an election
 * creates a master. So an old master cannot return as a second one, and an empty server cannot return as the
 * only one.
 *
 * After a full stop (no master, no Sentinel), the server with the newest data by (epoch, heartbeat, applied
 * batches) promotes itself once a majority is present. Each member votes once per epoch
 * (cluster/control/act/executor.ts), so a partial partition cannot elect two masters.
 */
export function decideNextAction(view: ControlDecisionInput): ControlDecision {
  const { desired, damage, redis, sentinel, unsaved } = view.mine
  // An operator can start the unit, and Redis loads a truncated file without complaint.
  if (damage && redis) return toDecision({ do: 'stop-redis' }, 'damaged-running')
  // A process that has run through an upgrade may still speak clear text, in which no server can reach it.
  if (sentinel && !sentinel.onlyTls)
    return toDecision({ do: 'stop-sentinel' }, 'settings-outdated', { service: 'sentinel' })
  if (redis && !redis.loading && !redis.onlyTls && !unsaved)
    return toDecision({ do: 'stop-redis' }, 'settings-outdated', { service: 'redis' })
  if (!desired) return decideStandalone(view)
  if (!desired.formed) return decideFormation(view, desired.order)
  return decideMember(view, desired.order)
}

/** Time that a dead master's server leaves for a failover before it restarts Redis fenced. */
const MASTER_RESTART_DELAY_MS = 7000
/** Time that a dead master's server leaves for the replicas to elect a successor, before it asks Sentinel. */
const REPLICA_ELECTION_WAIT_MS = 1500
/** Time that two masters may coexist before the older one is demoted. */
const SPLIT_BRAIN_GRACE_MS = 1500
/**
 * Time that a replica may follow a master other than the Sentinels' choice. During a failover they repoint it
 * before they announce the new master.
 */
const WRONG_MASTER_GRACE_MS = 5000

function decideStandalone(view: ControlDecisionInput): ControlDecision {
  const { mine, isConfigApplied } = view
  const { redis, sentinel } = mine
  if (redis?.loading) return noAction('redis-loading')
  if (redis?.closed) return ENABLE_CLIENTS_DECISION
  // cluster.json is gone but the data is not. Running standalone with it would create a second cluster.
  if (redis && redis.clusterId !== '' && redis.clusterId !== mine.left?.clusterId)
    return noAction('lost-cluster', { cluster: redis.clusterId })
  if (sentinel) return toDecision({ do: 'stop-sentinel' }, 'sentinel-unneeded')
  if (!redis) {
    if (mine.redisProblem) return noAction('redis-silent', { problem: mine.redisProblem })
    return toDecision({ do: 'start-redis', as: 'fenced' }, 'alone-stopped')
  }
  if (mine.outdated?.includes('redis') && !mine.unsaved)
    return toDecision({ do: 'stop-redis' }, 'redis-outdated')
  if (redis.role !== 'master') return toDecision({ do: 'promote-standalone' }, 'alone-replica')
  if (!isConfigApplied) return toDecision({ do: 'apply-settings', minReplicas: 0 }, 'alone-settings')
  const migration = decideMigration(view, new Map([[view.self, mine]]), [view.self])
  if (migration && 'action' in migration) return migration
  return decideRetry(view) ?? decideStandaloneRestore(view, migration?.wait ?? toReason('alone'))
}

function decideFormation(view: ControlDecisionInput, order: readonly string[]): ControlDecision {
  const { mine, self } = view
  const reports = collectReports(view)
  const members = [...reports.values()].filter(
    (r) =>
      r.ip !== self &&
      r.desired?.formed &&
      r.desired.order.join(' ') === order.join(' ') &&
      r.desired.clusterId !== mine.left?.clusterId,
  )
  const base = decideStandalone(view)
  // This includes a first server that lost its disk: the cluster still exists, so it must not form another.
  if (members[0]) {
    const obstacle = findJoinObstacle(mine, members)
    if (!obstacle)
      return toDecision({ do: 'join', member: members[0].ip }, 'joining', { server: members[0].ip })
    return mine.redis?.monitored && ['heartbeat', 'nothing'].includes(base.action.do)
      ? { ...base, reason: obstacle }
      : base
  }
  if (base.action.do !== 'heartbeat' || !mine.redis) return base
  // Until all three servers are ready, keep running standalone and report what is missing.
  const wait = (reason: ControllerReason): ControlDecision => ({ ...base, reason })
  for (const ip of order.filter((other) => other !== self)) {
    const observation = view.peers.get(ip)
    if (!observation || 'unreachable' in observation)
      return wait(toReason('waiting-for-server', { server: ip, why: getUnreachableReason(observation) }))
    const peerList = getPendingServerList(observation.report, mine.left)
    if (!peerList) return wait(toReason('waiting-for-operator', { server: ip, order }))
    if (peerList.join(' ') !== order.join(' '))
      return wait(toReason('other-list', { server: ip, theirs: peerList, ours: order }))
  }
  const refusal = findFormationRefusal(order, [...reports.values()])
  if (refusal) return wait(refusal)
  if (order[0] === self) {
    const [outdated] = listOutdatedServers(reports.values())
    if (outdated) return wait(toReason('release-too-old', { server: outdated }))
    const [incompatible] = listIncompatibleReplicas(mine, reports.values())
    if (incompatible) return wait(toReason('engine-incompatible', toEngineConflict(incompatible, mine)))
    const [unread] = order.slice(1).flatMap((ip) => findUnreadStore(reports.get(ip)!, [mine]) ?? [])
    return unread ? wait(unread) : toDecision({ do: 'form' }, 'forming')
  }
  return wait(toReason('waiting-for-first', { server: order[0]! }))
}

function decideMember(view: ControlDecisionInput, order: readonly string[]): ControlDecision {
  const { mine, self } = view
  const members = collectMemberReports(view)
  const agreed = findSentinelMaster(members)
  const sentinelMaster = agreed?.ip
  // Ignore a master whose epoch is older than the Sentinels': it is an old master back from a freeze or a
  // partition. Sort by newest data, so that all servers pick the same one.
  const masters = listMasters(members)
    .filter((ip) => ip === sentinelMaster || members.get(ip)!.redis!.epoch >= (agreed?.epoch ?? 0))
    .sort((a, b) => (hasNewerData(members.get(a)!, members.get(b)!, order) ? -1 : 1))
  const master = findCurrentMaster(members, order, sentinelMaster, masters)
  const redis = mine.redis

  const newer = decideMembershipUpdate(view, members)
  if (newer) return newer
  if (!redis) {
    if (mine.redisProblem) return noAction('redis-silent', { problem: mine.redisProblem })
    return decideRedisStart(view, members, sentinelMaster, master)
  }
  if (redis.loading) return noAction('redis-loading')
  if (redis.closed) return ENABLE_CLIENTS_DECISION

  // Sentinel would promote a replica that a failed sync has emptied, and the others would copy it.
  if (redis.syncFailed && redis.priority !== 0)
    return toDecision({ do: 'prioritize', priority: 0 }, 'sync-failed')

  const maintenance =
    decideRetry(view) ??
    decideStaleSentinelRestart(view, members, order, master) ??
    decideDisagreeingSentinelRestart(view, members, sentinelMaster) ??
    decideRollingRestart(view, members, order)
  if (maintenance) return maintenance
  const startsSentinel = master !== undefined && !mine.sentinel && !mine.sentinelProblem
  const sentinelDue =
    startsSentinel && !isRelayLasting(members, order) && isReadyForSentinel(view, members, master)
  // Two Sentinels suffice to promote a replica, even if the only other copy of a confirmed write is gone.
  const unpaid = redis.role === 'replica' ? findUnpaidServer(mine, [...members.values()]) : undefined
  if (unpaid && redis.priority !== 0)
    return toDecision({ do: 'prioritize', priority: 0 }, 'behind-confirmed', { server: unpaid.ip })
  const priority = choosePriority(view, members, sentinelMaster ?? master)
  if (
    !redis.syncFailed &&
    !unpaid &&
    redis.priority !== priority &&
    !(sentinelMaster !== self && redis.role === 'master')
  )
    return toDecision({ do: 'prioritize', priority }, PRIORITY_REASONS[priority])

  if (redis.role === 'master') {
    // Yield only to a master that is seen running: in mid-failover the Sentinels still report the dead one,
    // and the promoted replica must not return to it. Wait first, because a switchover has two masters for a
    // few milliseconds, and only the old one is recognized.
    if (master !== undefined && master !== self && masters.includes(master)) {
      if (view.splitBrainMs < SPLIT_BRAIN_GRACE_MS || isFailoverInProgress(members))
        return noAction('rival-master', { server: master })
      return toDecision({ do: 'follow', master }, 'giving-way', { server: master })
    }
    if (
      sentinelMaster !== undefined &&
      sentinelMaster !== self &&
      hasSwitchedOverToSelf(sentinelMaster, view, members, masters)
    ) {
      if (isFailoverInProgress(members)) return noAction('sentinels-learning')
      if (!isMasterInNewerEpoch(self, members))
        return toDecision({ do: 'finish-switchover' }, 'took-over', { server: sentinelMaster })
    }
    if (mine.sentinel && isRelayLasting(members, order))
      return toDecision({ do: 'stop-sentinel' }, 'relay-syncing')
    if (sentinelDue) return toDecision(toStartSentinelAction(members, self), 'watching-replicas')
    // Before the settings, which a master without a replica cannot write.
    const handOver = decideHandOver(view, members, order)
    if (handOver && 'action' in handOver) return handOver
    const minReplicas = redis.replicas.length > 0 || redis.minReplicas > 0 ? 1 : 0
    if (!view.isConfigApplied || redis.minReplicas !== minReplicas)
      return toDecision({ do: 'apply-settings', minReplicas }, 'master-settings')
    const change =
      decideProposalStep(view, members, order) ??
      handOver ??
      decideHandBack(view, members, order) ??
      decideMigration(view, members, order)
    if (change && 'action' in change) return change
    const roles = Object.fromEntries(order.map((ip) => [ip, ip === self ? 'master' : 'replica']))
    return { action: { do: 'heartbeat', roles }, reason: change?.wait ?? toReason('idle') }
  }

  const change =
    decideFollowPromoted(view, members, masters) ?? decideFastFailover(view, members, order, sentinelMaster)
  if (change) return change
  if (master === undefined || hasSentinelFailoverStalled(view, members, master))
    return decideElection(view, members, order, sentinelMaster)
  const fenced = redis.follows === undefined
  const followed = redis.follows === undefined ? undefined : members.get(redis.follows)?.redis
  // Without a Sentinel majority nothing else repoints the replica, and Sentinels wait until it is online.
  const isUnmanaged = sentinelMaster === undefined && (!redis.linkUp || followed?.role === 'replica')
  const isBehindDemotedMaster = master === sentinelMaster && followed?.follows === master
  const followsWrongMaster =
    redis.follows !== master &&
    masters.includes(master) &&
    (isUnmanaged || isBehindDemotedMaster || view.wrongMasterMs > WRONG_MASTER_GRACE_MS)
  if (fenced || followsWrongMaster)
    return toDecision({ do: 'follow', master }, 'following', { server: master })
  const relay = decideRelay(view, members, order, master)
  if (relay) return relay
  if (sentinelDue)
    return toDecision(toStartSentinelAction(members, master), 'watching-master', { server: master })
  const blocker = findOutdatedJoinerReason(view, members)
  if (blocker) return { action: { do: 'nothing' }, reason: blocker }
  return redis.linkUp
    ? (decidePreRestoreCopy(view) ?? noAction('replica', { server: redis.follows! }))
    : noAction('waiting-for-link', { server: redis.follows! })
}

const PRIORITY_REASONS = { 0: 'sentinel-bypassed', 1: 'next-master', 100: 'equal-priority' } as const

function choosePriority(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  master: string | undefined,
): 0 | 1 | 100 {
  const { mine } = view
  if (mine.redis!.role === 'master') return 100
  if (findSwitchoverCandidate(view, members) === view.self) return 1
  // Sentinel would replace a master that it cannot reach, although that master alone may have some writes.
  const { linkUp, follows } = mine.redis!
  const isBehindBlockedMaster = listMasters(members).some(
    (ip) => !(linkUp && follows === ip) && isRedisBlocked(mine, ip) && !hasAllDataOf(mine, members.get(ip)!),
  )
  return isBehindBlockedMaster || isSentinelBypassed(members, master) ? 0 : 100
}

/** Paces the operations of the local Redis that keep failing (observe/redis-retries.ts). */
function decideRetry({
  mine,
  shouldPauseSync = false,
  isRewriteDue,
}: ControlDecisionInput): ControlDecision | undefined {
  if (shouldPauseSync !== (mine.redis!.isSyncPaused === true))
    return toDecision(
      { do: 'pause-sync', isPaused: shouldPauseSync },
      shouldPauseSync ? 'sync-paused' : 'sync-resumed',
    )
  // A failed sync has emptied the memory, and a rewrite would empty the files too.
  if (!isRewriteDue || mine.redis!.syncFailed) return undefined
  return toDecision(
    { do: 'rewrite-aof' },
    mine.unsaved?.needsRewrite ? 'rewriting-lost-files' : 'rewrite-retried',
  )
}

/** Adopts the newest membership known to the store or the peers. A server that is no longer in it leaves. */
function decideMembershipUpdate(
  view: ControlDecisionInput,
  members: ReportsByAddress,
): ControlDecision | undefined {
  const { redis, desired } = view.mine
  const current = redis && (redis.role === 'master' || redis.linkUp) && redis.clusterId === desired!.clusterId
  const stored =
    current && redis.servers.length > 0 ? { order: redis.servers, generation: redis.generation } : undefined
  // The store's list comes first, to win if two partitioned masters wrote different lists in one generation.
  const known = [
    ...(stored ? [stored] : []),
    ...[...view.peers.values()].flatMap(({ newer }) => newer ?? []),
    ...[...members.values()].map((r) => r.desired!),
  ]
  const newest = known.reduce((best, next) => (next.generation > best.generation ? next : best))
  const differs = newest === stored && newest.order.join(' ') !== desired!.order.join(' ')
  const isNewer =
    newest.generation > desired!.generation || (differs && newest.generation === desired!.generation)
  if (!isNewer) return undefined
  const { order, generation } = newest
  if (order.join() === view.self) return decideDisableHa(view, generation)
  if (order.length === 1) {
    const ended = { clusterId: desired!.clusterId, generation, order }
    return toDecision({ do: 'retire', ended }, 'ended-elsewhere', { server: order[0]! })
  }
  if (!order.includes(view.self)) return toDecision({ do: 'retire' }, 'replaced')
  return toDecision({ do: 'adopt', order, generation }, 'new-list', { order })
}

/**
 * Completes a committed change to standalone once a peer has seen it. Otherwise a partitioned server would
 * continue standalone while the others elect their own master.
 */
function decideDisableHa(view: ControlDecisionInput, generation: number): ControlDecision | undefined {
  const { mine, peers, self } = view
  const isAcknowledged = [...peers.values()].some(
    ({ newer }) => newer?.generation === generation && newer.order.join() === self,
  )
  if (isAcknowledged) return toDecision({ do: 'leave', generation }, 'ended-here')
  if (mine.redis?.role !== 'master') return undefined
  return toDecision({ do: 'commit', order: [self], generation }, 'ending')
}

/** Decides how to start a member's stopped Redis. */
function decideRedisStart(
  view: ControlDecisionInput,
  reports: ReportsByAddress,
  sentinelMaster: string | undefined,
  master: string | undefined,
): ControlDecision {
  const { self, mine } = view
  const source = view.isAofCorrupt || mine.damage ? findRepairSource(mine, reports) : undefined
  if (source !== undefined)
    return toDecision({ do: 'archive-corrupt-data' }, 'copy-damaged', { server: source })
  if (master !== undefined && master !== self)
    return toDecision({ do: 'start-redis', as: { replicaOf: master } }, 'stopped-replica', { server: master })
  const sinceDeathMs = view.sinceLocalMasterDiedMs
  if (sentinelMaster === self && sinceDeathMs !== undefined && sinceDeathMs < MASTER_RESTART_DELAY_MS) {
    const replicas = [...reports.values()].filter((r) => r.ip !== self)
    const isElecting = sinceDeathMs < REPLICA_ELECTION_WAIT_MS && canElectSuccessor(replicas)
    return (isElecting ? undefined : decideFailoverRequest(self, reports)) ?? noAction('master-died')
  }
  return toDecision({ do: 'start-redis', as: 'fenced' }, 'stopped-leaderless')
}

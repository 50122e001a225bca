import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { unreachableReasons } from '../../../model/messages/unreachable.ts'
import {
  collectMemberReports,
  collectReports,
  decideSentinelStart,
  ENABLE_CLIENTS_DECISION,
  findCurrentMaster,
  findSentinelMaster,
  getPendingServerList,
  isFailoverInProgress,
  isNamedInNewerEpoch,
  listMasters,
  noAction,
  type ReportsByAddress,
} from './cluster-facts.ts'
import {
  decideElection,
  decideFailoverRequest,
  decideFastFailover,
  decideFollowPromoted,
  hasNewerData,
  hasSentinelFailoverStalled,
} from './election.ts'
import { decideProposal, findSwitchoverCandidate, hasSwitchedOverToSelf } from './reconfigure.ts'
import { decideSafetyCopy, decideStandaloneRestore } from './restore.ts'
import { decideLegacyAdminAccess, decideRollingRestart } from './rolling-restart.ts'
import {
  decideDisagreeingSentinelRestart,
  decideStaleSentinelRestart,
  isReadyForSentinel,
} from './sentinels.ts'
import { decideTlsMode } from './tls-mode.ts'
import type { ControlDecision, ControlView } from './types.ts'

/**
 * What this server does next: a pure function of what is seen, so that it can be tested from any state. It
 * acts on its own Redis and Sentinel only; the servers agree because they decide by the same rules from the
 * same reports.
 *
 * A server lives through: alone (no list: a master of its own) -> waiting (it has a list, the others are not
 * there yet or were told another one) -> member. A member's Redis is always *started* as a replica: of the
 * master, if a majority of Sentinels names one or exactly one is seen, and else of nobody ("fenced"). So what
 * starts never writes; only a Sentinel's failover or, when all were down, the election below makes a master.
 * That prevents the old master that comes back as a second one, and the empty one that comes back as the only
 * one.
 *
 * Election after a full stop (nobody is a master, no Sentinel runs): the newest copy by (epoch, marker,
 * applied) is promoted by its own server once a majority is present; every member gives one vote an epoch
 * (server/control/act/executor.ts), so that two halves that see each other badly cannot elect two.
 */
export function decideNextAction(view: ControlView): ControlDecision {
  const desired = view.mine.desired
  if (!desired) return decideStandalone(view)
  if (!desired.formed) return decideFormation(view, desired.order)
  return decideMember(view, desired.order)
}

/**
 * How long a dead master's own server leaves it to the Sentinels to replace it before it starts it again,
 * fenced.
 */
const MASTER_RESTART_DELAY_MS = 7000
/** How long two may say that they are the master before the older one gives way, in milliseconds. */
const SPLIT_BRAIN_GRACE_MS = 1500
/**
 * How long a replica may follow another than the named master: in a failover the Sentinels move it before
 * they say so.
 */
const WRONG_MASTER_GRACE_MS = 5000
function decideStandalone(view: ControlView): ControlDecision {
  const { mine, isConfigApplied } = view
  const { redis, sentinel } = mine
  if (redis?.loading) return noAction(controllerReasons.create('redis-loading'))
  if (redis?.closed) return ENABLE_CLIENTS_DECISION
  // cluster.json is gone, the data is not: to go on alone with it would make a second cluster.
  if (redis && redis.clusterId !== '' && redis.clusterId !== mine.left?.clusterId) {
    return noAction(controllerReasons.create('lost-cluster', { cluster: redis.clusterId }))
  }
  if (sentinel)
    return { action: { do: 'stop-sentinel' }, reason: controllerReasons.create('sentinel-unneeded') }
  if (!redis) {
    if (mine.redisProblem)
      return noAction(controllerReasons.create('redis-silent', { problem: mine.redisProblem }))
    return { action: { do: 'start-redis', as: 'fenced' }, reason: controllerReasons.create('alone-stopped') }
  }
  if (mine.outdated?.includes('redis')) {
    return { action: { do: 'stop-redis' }, reason: controllerReasons.create('redis-outdated') }
  }
  if (redis.role !== 'master') {
    return { action: { do: 'promote-alone' }, reason: controllerReasons.create('alone-replica') }
  }
  if (!isConfigApplied)
    return {
      action: { do: 'settle', minReplicas: 0 },
      reason: controllerReasons.create('alone-settings'),
    }
  const tlsChange = decideTlsMode(view, redis, new Map())
  if (tlsChange) return tlsChange
  return decideStandaloneRestore(view, controllerReasons.create('alone'))
}

function decideFormation(view: ControlView, order: readonly string[]): ControlDecision {
  const { mine, self } = view
  const formedPeer = [...collectReports(view).values()].find(
    (r) =>
      r.ip !== self &&
      r.desired?.formed &&
      r.desired.order.join(' ') === order.join(' ') &&
      r.desired.clusterId !== mine.left?.clusterId,
  )
  const hasOwnData =
    (mine.redis?.applied ?? 0) > 0 && mine.redis?.clusterId !== formedPeer?.desired?.clusterId
  if (formedPeer && hasOwnData && order[0] === self) {
    return noAction(controllerReasons.create('own-data', { server: formedPeer.ip, self }))
  }
  // Also for a first server that lost its disk: the cluster goes on without it, and it must not begin another
  // one.
  if (formedPeer)
    return {
      action: { do: 'join', member: formedPeer.ip },
      reason: controllerReasons.create('joining', { server: formedPeer.ip }),
    }
  const base = decideStandalone(view)
  if (base.action.do !== 'mark' || !mine.redis) return base
  // Until all three are there, this server goes on as it is, and says what it waits for.
  const wait = (reason: ControllerReason): ControlDecision => ({ ...base, reason })
  for (const ip of order.filter((other) => other !== self)) {
    const seen = view.peers.get(ip)
    if (!seen || 'unreachable' in seen)
      return wait(
        controllerReasons.create('waiting-for-server', {
          server: ip,
          why: seen?.unreachable ?? unreachableReasons.create('not-asked'),
        }),
      )
    const peerList = getPendingServerList(seen.report, mine.left)
    if (!peerList) return wait(controllerReasons.create('waiting-for-operator', { server: ip, order }))
    if (peerList.join(' ') !== order.join(' ')) {
      return wait(controllerReasons.create('other-list', { server: ip, theirs: peerList, ours: order }))
    }
  }
  const reports = collectReports(view)
  if (order[0] === self) {
    const holder = [...reports.values()].find((r) => r.ip !== self && (r.redis?.applied ?? 0) > 0)
    if (holder && mine.redis.applied === 0) {
      return wait(controllerReasons.create('data-elsewhere', { server: holder.ip, self }))
    }
    return { action: { do: 'form' }, reason: controllerReasons.create('forming') }
  }
  return wait(controllerReasons.create('waiting-for-first', { server: order[0]! }))
}

function decideMember(view: ControlView, order: readonly string[]): ControlDecision {
  const { mine, self } = view
  const members = collectMemberReports(view)
  const agreed = findSentinelMaster(members)
  const named = agreed?.ip
  // One whose copy is older than the Sentinels' choice was the master before it: frozen or cut off, and back
  // now. The newest copy comes first, so that all choose the same of two.
  const masters = listMasters(members)
    .filter((ip) => ip === named || members.get(ip)!.redis!.epoch >= (agreed?.epoch ?? 0))
    .sort((a, b) => (hasNewerData(members.get(a)!, members.get(b)!, order) ? -1 : 1))
  const master = findCurrentMaster(members, order, named, masters)
  const redis = mine.redis

  const newer = decideMembershipUpdate(view, members)
  if (newer) return newer
  if (!redis) {
    if (mine.redisProblem)
      return noAction(controllerReasons.create('redis-silent', { problem: mine.redisProblem }))
    return decideRedisStart(view, members, named, master)
  }
  if (redis.loading) return noAction(controllerReasons.create('redis-loading'))
  if (redis.closed) return ENABLE_CLIENTS_DECISION

  const legacyAccess = decideLegacyAdminAccess(view, members, order)
  if (legacyAccess) return legacyAccess
  const tlsChange = decideTlsMode(
    view,
    master === undefined ? undefined : members.get(master)?.redis,
    members,
  )
  if (tlsChange) return tlsChange
  const startsSentinel = master !== undefined && !mine.sentinel && !mine.sentinelProblem
  const sentinelDue = startsSentinel && isReadyForSentinel(view, members, collectReports(view).size, master)
  const staleSentinel = decideStaleSentinelRestart(view, members, order, master)
  if (staleSentinel) return staleSentinel
  const disagreement = decideDisagreeingSentinelRestart(view, members, named)
  if (disagreement) return disagreement
  const restart = decideRollingRestart(view, members, order)
  if (restart) return restart
  const priority = findSwitchoverCandidate(view, members) === self && redis.role === 'replica' ? 1 : 100
  if (redis.priority !== priority && !(named !== self && redis.role === 'master')) {
    const reason = controllerReasons.create(priority === 1 ? 'next-master' : 'equal-priority')
    return { action: { do: 'prioritize', priority }, reason }
  }

  if (redis.role === 'master') {
    // Only a master that is seen at work takes this one's place: in the middle of a failover the Sentinels
    // still name the dead one, and the replica that they have just promoted must not go back to it. And not
    // at once: in a switchover two are masters for a few milliseconds, and only the first is seen as one.
    if (master !== undefined && master !== self && masters.includes(master)) {
      if (view.splitBrainMs < SPLIT_BRAIN_GRACE_MS || isFailoverInProgress(members)) {
        return noAction(controllerReasons.create('rival-master', { server: master }))
      }
      return {
        action: { do: 'follow', master },
        reason: controllerReasons.create('giving-way', { server: master }),
      }
    }
    if (named !== undefined && named !== self && hasSwitchedOverToSelf(named, view, members, masters)) {
      if (isFailoverInProgress(members)) return noAction(controllerReasons.create('sentinels-learning'))
      if (!isNamedInNewerEpoch(self, members))
        return {
          action: { do: 'finish-switchover' },
          reason: controllerReasons.create('took-over', { server: named }),
        }
    }
    if (sentinelDue) return decideSentinelStart(members, self, controllerReasons.create('watching-replicas'))
    const minReplicas = redis.replicas.length > 0 || redis.minReplicas > 0 ? 1 : 0
    if (!view.isConfigApplied || redis.minReplicas !== minReplicas) {
      return { action: { do: 'settle', minReplicas }, reason: controllerReasons.create('master-settings') }
    }
    const change = decideProposal(view, members, order)
    if (change && 'action' in change) return change
    const roles = Object.fromEntries(order.map((ip) => [ip, ip === self ? 'master' : 'replica']))
    return { action: { do: 'mark', roles }, reason: change?.wait ?? controllerReasons.create('idle') }
  }

  const change =
    decideFollowPromoted(view, members, masters) ?? decideFastFailover(view, members, order, named)
  if (change) return change
  if (master === undefined || hasSentinelFailoverStalled(view, members, master))
    return decideElection(view, members, order, named)
  const fenced = redis.follows === undefined
  const followed = redis.follows === undefined ? undefined : members.get(redis.follows)?.redis
  // Without Sentinels that agree nobody else moves it, and they do not start before every replica is online.
  const isUnmanaged = named === undefined && (!redis.linkUp || followed?.role === 'replica')
  const followsWrongMaster =
    redis.follows !== master &&
    masters.includes(master) &&
    (isUnmanaged || view.wrongMasterMs > WRONG_MASTER_GRACE_MS)
  if (fenced || followsWrongMaster)
    return {
      action: { do: 'follow', master },
      reason: controllerReasons.create('following', { server: master }),
    }
  if (sentinelDue)
    return decideSentinelStart(
      members,
      master,
      controllerReasons.create('watching-master', { server: master }),
    )
  return redis.linkUp
    ? (decideSafetyCopy(view) ?? noAction(controllerReasons.create('replica', { server: redis.follows! })))
    : noAction(controllerReasons.create('waiting-for-link', { server: redis.follows! }))
}

/**
 * The store and the other members say which configuration is the newest; a server that is not in it any more
 * leaves.
 */
function decideMembershipUpdate(view: ControlView, members: ReportsByAddress): ControlDecision | undefined {
  const { redis, desired } = view.mine
  const current = redis && (redis.role === 'master' || redis.linkUp) && redis.clusterId === desired!.clusterId
  const stored =
    current && redis.servers.length > 0 ? { order: redis.servers, generation: redis.generation } : undefined
  // The store's comes first: of two lists of one generation, made by two masters that did not see each other,
  // it counts.
  const known = [
    ...(stored ? [stored] : []),
    ...[...view.peers.values()].flatMap(({ newer }) => newer ?? []),
    ...[...members.values()].map((r) => r.desired!),
  ]
  const newest = known.reduce((best, candidate) =>
    candidate.generation > best.generation ? candidate : best,
  )
  const differs = newest === stored && newest.order.join(' ') !== desired!.order.join(' ')
  const isNewer =
    newest.generation > desired!.generation || (differs && newest.generation === desired!.generation)
  if (!isNewer) return undefined
  const { order, generation } = newest
  if (order.join() === view.self) return decideDisableHa(view, generation)
  if (order.length === 1) {
    const ended = { clusterId: desired!.clusterId, generation, order }
    return {
      action: { do: 'retire', ended },
      reason: controllerReasons.create('ended-elsewhere', { server: order[0]! }),
    }
  }
  if (!order.includes(view.self)) {
    return { action: { do: 'retire' }, reason: controllerReasons.create('replaced') }
  }
  return {
    action: { do: 'adopt', order, generation },
    reason: controllerReasons.create('new-list', { order }),
  }
}

/**
 * This server has written down that it goes on alone. It does so once another has that too, or has left
 * because of it: a server that was cut off would else begin a second life, beside that of the others with a
 * master of their own.
 */
function decideDisableHa(
  { mine, peers, self }: ControlView,
  generation: number,
): ControlDecision | undefined {
  const isAcknowledged = [...peers.values()].some(
    ({ newer }) => newer?.generation === generation && newer.order.join() === self,
  )
  if (isAcknowledged)
    return { action: { do: 'leave', generation }, reason: controllerReasons.create('ended-here') }
  if (mine.redis?.role !== 'master') return undefined
  return {
    action: { do: 'commit', order: [self], generation },
    reason: controllerReasons.create('ending'),
  }
}

/** The Redis of a member is not running: as what is it started? */
function decideRedisStart(
  view: ControlView,
  reports: ReportsByAddress,
  named: string | undefined,
  master: string | undefined,
): ControlDecision {
  const { self } = view
  if (master !== undefined && master !== self) {
    if (view.isAofCorrupt && isAuthoritativeMaster(reports, named, master))
      return {
        action: { do: 'put-damaged-aside' },
        reason: controllerReasons.create('copy-damaged', { server: master }),
      }
    return {
      action: { do: 'start-redis', as: { replicaOf: master } },
      reason: controllerReasons.create('stopped-replica', { server: master }),
    }
  }
  const sinceDeathMs = view.sinceLocalMasterDiedMs
  if (named === self && sinceDeathMs !== undefined && sinceDeathMs < MASTER_RESTART_DELAY_MS) {
    return decideFailoverRequest(self, reports) ?? noAction(controllerReasons.create('master-died'))
  }
  return {
    action: { do: 'start-redis', as: 'fenced' },
    reason: controllerReasons.create('stopped-leaderless'),
  }
}

/**
 * Whether this master certainly has what is acknowledged, so that a damaged copy may make room for one of it:
 * it says itself that it is the master, has its data, and a majority of the Sentinels names it. A lone master
 * that no majority names may be one of before, and what is damaged here the only newer copy.
 */
function isAuthoritativeMaster(
  reports: ReportsByAddress,
  named: string | undefined,
  master: string,
): boolean {
  const redis = reports.get(master)?.redis
  return named === master && redis?.role === 'master' && !redis.loading && redis.clusterId !== ''
}

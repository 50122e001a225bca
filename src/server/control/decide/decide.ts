import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { unreachableReasons } from '../../../model/messages/unreachable.ts'
import {
  currentMaster,
  decideSentinel,
  failingOver,
  isNamedSince,
  listToldTo,
  mastersAmong,
  membersOf,
  namedBySentinels,
  nothing,
  open,
  type Reports,
  reportsOf,
} from './cluster-facts.ts'
import { askFailover, followPromoted, givenUp, leaderless, newerCopy, replaceLost } from './election.ts'
import { decideChange, hasHandedOver, wantedMaster } from './reconfigure.ts'
import { decidePutAside, restoreAlone } from './restore.ts'
import { letFormerIn, renew } from './rolling-restart.ts'
import { astraySentinel, readyForSentinel, staleMembers } from './sentinels.ts'
import { otherWay } from './tls-mode.ts'
import type { Decision, View } from './types.ts'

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
export function decide(view: View): Decision {
  const desired = view.mine.desired
  if (!desired) return alone(view)
  if (!desired.formed) return waiting(view, desired.order)
  return member(view, desired.order)
}

/**
 * How long a dead master's own server leaves it to the Sentinels to replace it before it starts it again,
 * fenced.
 */
const LEAVE_TO_SENTINELS_MS = 7000
/** How long two may say that they are the master before the older one gives way, in milliseconds. */
const RIVAL_MS = 1500
/**
 * How long a replica may follow another than the named master: in a failover the Sentinels move it before
 * they say so.
 */
const STRAY_MS = 5000
function alone(view: View): Decision {
  const { mine, settled } = view
  const { redis, sentinel } = mine
  if (redis?.loading) return nothing(controllerReasons.create('redis-loading'))
  if (redis?.closed) return open
  // cluster.json is gone, the data is not: to go on alone with it would make a second cluster.
  if (redis && redis.clusterId !== '' && redis.clusterId !== mine.left?.clusterId) {
    return nothing(controllerReasons.create('lost-cluster', { cluster: redis.clusterId }))
  }
  if (sentinel) return { action: { do: 'stop-sentinel' }, why: controllerReasons.create('sentinel-unneeded') }
  if (!redis) {
    if (mine.redisProblem)
      return nothing(controllerReasons.create('redis-silent', { problem: mine.redisProblem }))
    return { action: { do: 'start-redis', as: 'fenced' }, why: controllerReasons.create('alone-stopped') }
  }
  if (mine.outdated?.includes('redis')) {
    return { action: { do: 'stop-redis' }, why: controllerReasons.create('redis-outdated') }
  }
  if (redis.role !== 'master') {
    return { action: { do: 'promote-alone' }, why: controllerReasons.create('alone-replica') }
  }
  if (!settled)
    return {
      action: { do: 'settle', minReplicas: 0 },
      why: controllerReasons.create('alone-settings'),
    }
  const way = otherWay(view, redis, new Map())
  if (way) return way
  return restoreAlone(view, controllerReasons.create('alone'))
}

function waiting(view: View, order: readonly string[]): Decision {
  const { mine, self } = view
  const begun = [...reportsOf(view).values()].find(
    (r) =>
      r.ip !== self &&
      r.desired?.formed &&
      r.desired.order.join(' ') === order.join(' ') &&
      r.desired.clusterId !== mine.left?.clusterId,
  )
  const own = (mine.redis?.applied ?? 0) > 0 && mine.redis?.clusterId !== begun?.desired?.clusterId
  if (begun && own && order[0] === self) {
    return nothing(controllerReasons.create('own-data', { server: begun.ip, self }))
  }
  // Also for a first server that lost its disk: the cluster goes on without it, and it must not begin another
  // one.
  if (begun)
    return {
      action: { do: 'join', member: begun.ip },
      why: controllerReasons.create('joining', { server: begun.ip }),
    }
  const base = alone(view)
  if (base.action.do !== 'mark' || !mine.redis) return base
  // Until all three are there, this server goes on as it is, and says what it waits for.
  const wait = (why: ControllerReason): Decision => ({ ...base, why })
  for (const ip of order.filter((other) => other !== self)) {
    const seen = view.peers.get(ip)
    if (!seen || 'unreachable' in seen)
      return wait(
        controllerReasons.create('waiting-for-server', {
          server: ip,
          why: seen?.unreachable ?? unreachableReasons.create('not-asked'),
        }),
      )
    const theirs = listToldTo(seen.report, mine.left)
    if (!theirs) return wait(controllerReasons.create('waiting-for-operator', { server: ip, order }))
    if (theirs.join(' ') !== order.join(' ')) {
      return wait(controllerReasons.create('other-list', { server: ip, theirs, ours: order }))
    }
  }
  const reports = reportsOf(view)
  if (order[0] === self) {
    const holder = [...reports.values()].find((r) => r.ip !== self && (r.redis?.applied ?? 0) > 0)
    if (holder && mine.redis.applied === 0) {
      return wait(controllerReasons.create('data-elsewhere', { server: holder.ip, self }))
    }
    return { action: { do: 'form' }, why: controllerReasons.create('forming') }
  }
  return wait(controllerReasons.create('waiting-for-first', { server: order[0]! }))
}

function member(view: View, order: readonly string[]): Decision {
  const { mine, self } = view
  const members = membersOf(view)
  const agreed = namedBySentinels(members)
  const named = agreed?.ip
  // One whose copy is older than the Sentinels' choice was the master before it: frozen or cut off, and back
  // now. The newest copy comes first, so that all choose the same of two.
  const masters = mastersAmong(members)
    .filter((ip) => ip === named || members.get(ip)!.redis!.epoch >= (agreed?.epoch ?? 0))
    .sort((a, b) => (newerCopy(members.get(a)!, members.get(b)!, order) ? -1 : 1))
  const master = currentMaster(members, order, named, masters)
  const redis = mine.redis

  const newer = newerConfiguration(view, members)
  if (newer) return newer
  if (!redis) {
    if (mine.redisProblem)
      return nothing(controllerReasons.create('redis-silent', { problem: mine.redisProblem }))
    return startMember(view, members, named, master)
  }
  if (redis.loading) return nothing(controllerReasons.create('redis-loading'))
  if (redis.closed) return open

  const former = letFormerIn(view, members, order)
  if (former) return former
  const way = otherWay(view, master === undefined ? undefined : members.get(master)?.redis, members)
  if (way) return way
  const startsSentinel = master !== undefined && !mine.sentinel && !mine.sentinelProblem
  const sentinelDue = startsSentinel && readyForSentinel(view, members, reportsOf(view).size, master)
  const staleSentinel = staleMembers(view, members, order, master)
  if (staleSentinel) return staleSentinel
  const astray = astraySentinel(view, members, named)
  if (astray) return astray
  const renewal = renew(view, members, order)
  if (renewal) return renewal
  const priority = wantedMaster(view, members) === self && redis.role === 'replica' ? 1 : 100
  if (redis.priority !== priority && !(named !== self && redis.role === 'master')) {
    const why = controllerReasons.create(priority === 1 ? 'next-master' : 'equal-priority')
    return { action: { do: 'prioritize', priority }, why }
  }

  if (redis.role === 'master') {
    // Only a master that is seen at work takes this one's place: in the middle of a failover the Sentinels
    // still name the dead one, and the replica that they have just promoted must not go back to it. And not
    // at once: in a switchover two are masters for a few milliseconds, and only the first is seen as one.
    if (master !== undefined && master !== self && masters.includes(master)) {
      if (view.rivalMs < RIVAL_MS || failingOver(members)) {
        return nothing(controllerReasons.create('rival-master', { server: master }))
      }
      return {
        action: { do: 'follow', master },
        why: controllerReasons.create('giving-way', { server: master }),
      }
    }
    if (named !== undefined && named !== self && hasHandedOver(named, view, members, masters)) {
      if (failingOver(members)) return nothing(controllerReasons.create('sentinels-learning'))
      if (!isNamedSince(self, members))
        return {
          action: { do: 'finish-switchover' },
          why: controllerReasons.create('took-over', { server: named }),
        }
    }
    if (sentinelDue) return decideSentinel(members, self, controllerReasons.create('watching-replicas'))
    const minReplicas = redis.replicas.length > 0 || redis.minReplicas > 0 ? 1 : 0
    if (!view.settled || redis.minReplicas !== minReplicas) {
      return { action: { do: 'settle', minReplicas }, why: controllerReasons.create('master-settings') }
    }
    const change = decideChange(view, members, order)
    if (change && 'action' in change) return change
    const roles = Object.fromEntries(order.map((ip) => [ip, ip === self ? 'master' : 'replica']))
    return { action: { do: 'mark', roles }, why: change?.wait ?? controllerReasons.create('idle') }
  }

  const change = followPromoted(view, members, masters) ?? replaceLost(view, members, order, named)
  if (change) return change
  if (master === undefined || givenUp(view, members, master)) return leaderless(view, members, order, named)
  const fenced = redis.follows === undefined
  const followed = redis.follows === undefined ? undefined : members.get(redis.follows)?.redis
  // Without Sentinels that agree nobody else moves it, and they do not start before every replica is online.
  const forgotten = named === undefined && (!redis.linkUp || followed?.role === 'replica')
  const stray = redis.follows !== master && masters.includes(master) && (forgotten || view.strayMs > STRAY_MS)
  if (fenced || stray)
    return {
      action: { do: 'follow', master },
      why: controllerReasons.create('following', { server: master }),
    }
  if (sentinelDue)
    return decideSentinel(members, master, controllerReasons.create('watching-master', { server: master }))
  return redis.linkUp
    ? (decidePutAside(view) ?? nothing(controllerReasons.create('replica', { server: redis.follows! })))
    : nothing(controllerReasons.create('waiting-for-link', { server: redis.follows! }))
}

/**
 * The store and the other members say which configuration is the newest; a server that is not in it any more
 * leaves.
 */
function newerConfiguration(view: View, members: Reports): Decision | undefined {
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
  const newest = known.reduce((best, one) => (one.generation > best.generation ? one : best))
  const differs = newest === stored && newest.order.join(' ') !== desired!.order.join(' ')
  const isNewer =
    newest.generation > desired!.generation || (differs && newest.generation === desired!.generation)
  if (!isNewer) return undefined
  const { order, generation } = newest
  if (order.join() === view.self) return goOnAlone(view, generation)
  if (order.length === 1) {
    const ended = { clusterId: desired!.clusterId, generation, order }
    return {
      action: { do: 'retire', ended },
      why: controllerReasons.create('ended-elsewhere', { server: order[0]! }),
    }
  }
  if (!order.includes(view.self)) {
    return { action: { do: 'retire' }, why: controllerReasons.create('replaced') }
  }
  return { action: { do: 'adopt', order, generation }, why: controllerReasons.create('new-list', { order }) }
}

/**
 * This server has written down that it goes on alone. It does so once another has that too, or has left
 * because of it: a server that was cut off would else begin a second life, beside that of the others with a
 * master of their own.
 */
function goOnAlone({ mine, peers, self }: View, generation: number): Decision | undefined {
  const told = [...peers.values()].some(
    ({ newer }) => newer?.generation === generation && newer.order.join() === self,
  )
  if (told) return { action: { do: 'leave', generation }, why: controllerReasons.create('ended-here') }
  if (mine.redis?.role !== 'master') return undefined
  return {
    action: { do: 'commit', order: [self], generation },
    why: controllerReasons.create('ending'),
  }
}

/** The Redis of a member is not running: as what is it started? */
function startMember(
  view: View,
  reports: Reports,
  named: string | undefined,
  master: string | undefined,
): Decision {
  const { self } = view
  if (master !== undefined && master !== self) {
    if (view.damaged && hasAll(reports, named, master))
      return {
        action: { do: 'put-damaged-aside' },
        why: controllerReasons.create('copy-damaged', { server: master }),
      }
    return {
      action: { do: 'start-redis', as: { replicaOf: master } },
      why: controllerReasons.create('stopped-replica', { server: master }),
    }
  }
  const died = view.sinceOwnMasterDiedMs
  if (named === self && died !== undefined && died < LEAVE_TO_SENTINELS_MS) {
    return askFailover(self, reports) ?? nothing(controllerReasons.create('master-died'))
  }
  return {
    action: { do: 'start-redis', as: 'fenced' },
    why: controllerReasons.create('stopped-leaderless'),
  }
}

/**
 * Whether this master certainly has what is acknowledged, so that a damaged copy may make room for one of it:
 * it says itself that it is the master, has its data, and a majority of the Sentinels names it. A lone master
 * that no majority names may be one of before, and what is damaged here the only newer copy.
 */
function hasAll(reports: Reports, named: string | undefined, master: string): boolean {
  const redis = reports.get(master)?.redis
  return named === master && redis?.role === 'master' && !redis.loading && redis.clusterId !== ''
}

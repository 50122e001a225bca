import { createKeyring, type Keyring } from '../../../../../src/config/keyring.ts'
import { collectReports, findHighestEpoch } from '../../../../../src/server/control/decide/cluster-facts.ts'
import type { ControlAction, ControlDecisionInput } from '../../../../../src/server/control/decide/types.ts'
import { fetchKeyring, toCredentials } from './keys.ts'
import { EMPTY, type ModelRedis, type StoreData } from './redis.ts'
import { ModelSentinel } from './sentinel.ts'
import type { ModelServer } from './server.ts'

/** One atomic step of an action; anything may happen between two steps. Throws if it fails. */
export type Step = (server: ModelServer, view: ControlDecisionInput) => 'again' | undefined

/** The write pause and the catch-up timeout of a switchover; see server/redis/switchover.ts. */
const PAUSE_MS = 1500
const CATCH_UP_MS = 700

/** Models server/control/act/executor.ts as steps between which a server may die. */
export function planActionSteps(action: ControlAction): Step[] {
  const once = (step: (server: ModelServer, view: ControlDecisionInput) => void): Step[] => [
    (server, view) => {
      step(server, view)
      return undefined
    },
  ]
  switch (action.do) {
    case 'nothing':
    // The model has no load phase, corrupt files or restores.
    case 'enable-clients':
    case 'archive-corrupt-data':
    case 'save-safety-copy':
    case 'fence':
    case 'restore':
    case 'drop-restore':
    // It also has no other releases, no TLS, and no Sentinel that cts-auth did not start.
    case 'refuse-clear-text':
    case 'stop-redis':
    case 'set-legacy-login':
    case 'tune-sentinel':
      return []
    case 'start-redis': {
      const { as } = action
      return once((s) => s.startRedis(as === 'fenced' ? undefined : as.replicaOf))
    }
    case 'follow':
      return once((s) => requireRedis(s).follow(action.master))
    case 'form':
      return once((s) => {
        const { order } = s.disk.desired!
        s.disk.desired = { order, clusterId: s.disk.keyring.active.key, generation: 1, formed: true }
        s.storeKeyring(s.disk.keyring)
      })
    case 'join':
      return join(action.member)
    case 'promote':
      return promote(action.epoch)
    case 'take-over':
      return [...promote(action.epoch), ...once((s) => announce(s, action.epoch))]
    case 'promote-standalone':
      return once((s) => requireRedis(s).promote(s.world))
    case 'apply-settings':
      return once((s) => applySettings(s, action.minReplicas))
    case 'start-sentinel':
      return once((s) => startSentinel(s, action.master, action.epoch))
    case 'stop-sentinel':
      return once((s) => s.stopSentinel())
    case 'request-failover':
      return once((s) => {
        const { sentinel } = s.peer(action.of)
        if (!sentinel) throw new Error('no Sentinel there')
        if (sentinel.named !== s.ip) throw new Error(`the Sentinel there names ${sentinel.named}`)
        sentinel.force(s.world)
      })
    case 'fail-over':
      return once((s) => {
        if (!s.sentinel) throw new Error('no Sentinel here')
        if (s.sentinel.named !== action.from) throw new Error(`the Sentinel here names ${s.sentinel.named}`)
        s.sentinel.force(s.world)
      })
    case 'prioritize':
      return once((s) => {
        requireRedis(s).priority = action.priority
      })
    case 'switch-over':
      return switchOver(action.to)
    case 'finish-switchover':
      return once((s, view) => announce(s, findHighestEpoch(collectReports(view)) + 1))
    case 'commit':
      return commit(action.order, action.generation)
    case 'adopt':
      return once((s) => {
        s.disk.desired = { ...s.disk.desired!, order: action.order, generation: action.generation }
      })
    case 'leave':
      throw new Error('the model never disables HA')
    case 'retire':
      return once((s) => retire(s))
    case 'refuse':
      return once((s) => {
        s.controller!.refusal = { id: action.id, reason: action.reason }
      })
    case 'heartbeat':
      return once((s) => {
        const epoch = Math.max(s.sentinel?.epoch ?? 0, s.disk.vote.epoch, requireRedis(s).data.epoch)
        write(s, { epoch, marker: requireRedis(s).data.marker + 1 })
      })
  }
}

function requireRedis(server: ModelServer): ModelRedis {
  if (!server.redis?.answers(server.world.now)) throw new Error('Redis does not answer')
  return server.redis
}

function write(server: ModelServer, change: Partial<StoreData>): void {
  const redis = requireRedis(server)
  if (!redis.writable(server.world.now)) throw new Error('Redis rejects writes')
  redis.write(change)
}

/** Archives the data and starts empty. After a power loss between the steps, the server joins again. */
function join(member: string): Step[] {
  let keyring: Keyring
  let clusterConfig: NonNullable<ModelServer['disk']['desired']>
  return [
    (s, view) => {
      const observation = view.peers.get(member)
      const desired = observation && 'report' in observation ? observation.report.desired : undefined
      if (!desired) throw new Error(`${member} does not answer any more`)
      clusterConfig = desired
      keyring = fetchKeyring(s, member)
      s.stopRedis()
      return undefined
    },
    (s) => {
      s.disk.data = EMPTY
      s.storeKeyring(keyring)
      s.disk.desired = { ...clusterConfig, formed: true }
      return undefined
    },
  ]
}

function promote(epoch: number): Step[] {
  return [
    (s, view) => {
      const peers = [...view.peers.keys()]
      if (!s.voteFor(epoch, s.ip)) throw new Error(`voted for another in epoch ${epoch}`)
      const granted = peers.filter((ip) => {
        try {
          return s.peer(ip).voteFor(epoch, s.ip)
        } catch {
          return false
        }
      })
      const needed = Math.floor((peers.length + 1) / 2) + 1
      if (1 + granted.length < needed) throw new Error(`${1 + granted.length} of ${needed} votes`)
      return undefined
    },
    (s) => {
      requireRedis(s).promote(s.world)
      return undefined
    },
  ]
}

/** The other Sentinels learn the new master through gossip. */
function announce(server: ModelServer, epoch: number): void {
  requireRedis(server)
  if (!server.sentinel) throw new Error('no Sentinel here')
  server.sentinel.receiveHello(server.ip, epoch)
}

function applySettings(server: ModelServer, minReplicas: 0 | 1): void {
  requireRedis(server).minReplicas = minReplicas
  const { desired } = server.disk
  const { clusterId, generation } = desired?.formed ? desired : { clusterId: '', generation: 0 }
  if (generation < requireRedis(server).data.generation) throw new Error('STALE')
  const alone = desired?.formed ? [] : [server.ip]
  write(server, { clusterId, generation, servers: minReplicas === 1 && desired ? desired.order : alone })
}

function startSentinel(server: ModelServer, master: string, epoch: number): void {
  const { order } = server.disk.desired!
  const { keyring, sentinelVoted: votedEpoch } = server.disk
  const credentials = toCredentials(keyring)
  server.sentinel ??= new ModelSentinel({ ip: server.ip, credentials, master, epoch, votedEpoch, order })
}

function switchOver(to: string): Step[] {
  let until = 0
  const candidate = (s: ModelServer): ModelRedis => {
    const { redis } = s.world.server(to)
    if (!redis?.answers(s.world.now) || !s.world.reachable(s.ip, to)) throw new Error(`${to} does not answer`)
    return redis
  }
  return [
    (s) => {
      until = s.world.now + CATCH_UP_MS
      requireRedis(s).pausedUntil = s.world.now + PAUSE_MS
      return undefined
    },
    (s) => {
      if (candidate(s).data === requireRedis(s).data) return undefined
      if (s.world.now <= until) return 'again'
      requireRedis(s).pausedUntil = 0
      throw new Error(`${to} did not catch up`)
    },
    (s) => {
      candidate(s).promote(s.world)
      return undefined
    },
    (s) => {
      requireRedis(s).follow(to)
      requireRedis(s).pausedUntil = 0
      return undefined
    },
    (s) => {
      s.peer(to).controller!.wakeUp()
      return undefined
    },
  ]
}

function commit(order: readonly string[], generation: number): Step[] {
  return [
    (s) => {
      const { clusterId } = s.disk.desired!
      if (generation < requireRedis(s).data.generation) throw new Error('STALE')
      write(s, { clusterId, generation, servers: order })
      return undefined
    },
    (s) => {
      const { data, attached } = requireRedis(s)
      const has = (ip: string) => s.world.reachable(s.ip, ip) && s.world.server(ip).redis?.data === data
      if (![...attached.keys()].some(has)) throw new Error('no replica confirmed the new list yet')
      s.disk.desired = { ...s.disk.desired!, order, generation }
      return undefined
    },
  ]
}

function retire(server: ModelServer): void {
  server.stopSentinel()
  server.stopRedis()
  const { disk } = server
  disk.keyring = createKeyring(`key of ${disk.identity} at ${server.world.now}`)
  disk.data = EMPTY
  disk.desired = undefined
  disk.proposal = undefined
}

import type { ClusterSecrets } from '../../../config/secrets.ts'
import type { ProposalRejection } from '../../../model/cluster/report.ts'
import { MASTER_CHANGE_CAUSES } from '../../../model/messages/failover-causes.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import { errorMessage, type Log } from '../../../platform/log.ts'
import type { Paths } from '../../../platform/paths.ts'
import { LEGACY_ADMIN_USER, REDIS_PORT } from '../../../store/client/constants.ts'
import { loadLuaLibrary } from '../../../store/client/functions.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import { formerRights, networkRights } from '../../redis/acl.ts'
import type { LocalConnections } from '../../redis/admin-connections.ts'
import { linkToArchive } from '../../redis/archive.ts'
import { failOver } from '../../redis/failover.ts'
import { call } from '../../redis/fcall.ts'
import { hastenSentinel } from '../../redis/sentinel-start.ts'
import { highestEpoch, majorityOf, reportsOf } from '../decide/cluster-facts.ts'
import { Authorities, refuseClearText, startsWithTlsOnly } from '../decide/tls-mode.ts'
import type { Action, View } from '../decide/types.ts'
import { sendAway } from './evict-removed.ts'
import { Keeping } from './housekeeping.ts'
import { Membership } from './membership.ts'
import { certificatesIn } from './publish-pins.ts'
import { RedisStarts } from './redis-launcher.ts'
import { required } from './require-peers.ts'
import { RestoreActor } from './restore.ts'
import { SentinelStarts } from './sentinel-launcher.ts'
import { Switchover } from './switchover.ts'

/**
 * Carries decisions out on this server. Every action may be repeated, and may fail: the loop then decides
 * again.
 */
export class Actor {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly services: ServiceSupervisor
  private readonly local: LocalConnections
  private readonly state: ClusterState
  private readonly peers: PeerClient | undefined
  private readonly log: Log
  private readonly authorities: Authorities
  readonly keeping = new Keeping()
  readonly restore: RestoreActor
  private readonly redisStarts: RedisStarts
  private readonly sentinelStarts: SentinelStarts
  private readonly switchover: Switchover
  private readonly membership: Membership
  /** The last change that this server refused, as the master. */
  refusal: ProposalRejection | undefined
  /** What of that has not been started since. */
  readonly outdated: Set<'redis' | 'sentinel'>
  /**
   * Why this server is the master, for the history; said with the next mark. A Sentinel that promotes it says
   * nothing here.
   */
  becameMasterBy: string

  constructor(parts: {
    paths: Paths
    address: string | undefined
    services: ServiceSupervisor
    local: LocalConnections
    state: ClusterState
    peers: PeerClient | undefined
    secrets: ClusterSecrets
    /** The password of the administrator of this server's Redis and Sentinel. */
    admin: string
    /** What was started by another version of this software, with other settings. */
    outdated: readonly ('redis' | 'sentinel')[]
    log: Log
  }) {
    this.paths = parts.paths
    this.address = parts.address
    this.services = parts.services
    this.local = parts.local
    this.state = parts.state
    this.peers = parts.peers
    this.log = parts.log
    // A single server that is the master under another address than before has just been given that.
    this.becameMasterBy = this.state.desired?.formed
      ? MASTER_CHANGE_CAUSES.failover
      : MASTER_CHANGE_CAUSES.address
    this.outdated = new Set(parts.outdated)
    this.authorities = new Authorities(parts.paths, parts.state, parts.log.warning)
    this.restore = new RestoreActor(parts, () => this.secrets.prefix)
    this.membership = new Membership(parts)
    const shared = { ...parts, secrets: () => this.secrets, outdated: this.outdated }
    this.redisStarts = new RedisStarts(shared)
    this.sentinelStarts = new SentinelStarts(shared)
    this.switchover = new Switchover(shared)
  }

  /** Those of now: they change when this server joins a cluster, and when it leaves one. */
  get secrets(): ClusterSecrets {
    return this.membership.secrets
  }

  /** Whether the data of its Redis cannot be loaded at all. */
  get damaged(): boolean {
    return this.redisStarts.damaged
  }

  /** Rejects with one sentence if it could not be done. */
  async act(action: Action, view: View): Promise<void> {
    if (this.authorities.keep(view) && view.mine.redis?.onlyTls) {
      // Redis reads them again when it is told where they are; a Sentinel when it is started.
      await (await this.local.redis()).config('SET', 'tls-ca-cert-file', this.paths.peerCaBundle)
      if (view.mine.sentinel?.onlyTls) this.outdated.add('sentinel')
    }
    switch (action.do) {
      case 'nothing':
        return
      case 'start-redis':
        return this.redisStarts.start(action.as, startsWithTlsOnly(view, this.paths))
      case 'refuse-clear-text':
        return refuseClearText(await this.local.redis(), this.paths, action.really)
      case 'follow':
        return this.follow(action.master)
      case 'form':
        return this.membership.form()
      case 'join':
        return this.membership.join(action.member, view)
      case 'put-damaged-aside':
        return this.redisStarts.putDamagedAside()
      case 'open':
        this.redisStarts.loadsAnew()
        await (await this.local.redis()).call('ACL', 'SETUSER', 'default', ...networkRights(this.secrets))
        return
      case 'let-former-in':
        await (await this.local.redis()).call(
          'ACL',
          ...(action.really ? ['SETUSER', ...formerRights(this.secrets)] : ['DELUSER', LEGACY_ADMIN_USER]),
        )
        return
      case 'promote':
        return this.promote(action.epoch, view)
      case 'promote-alone':
        await (await this.local.redis()).call('REPLICAOF', 'NO', 'ONE')
        this.becameMasterBy = MASTER_CHANGE_CAUSES.single
        return
      case 'settle':
        return this.settle(action.minReplicas)
      case 'start-sentinel':
        return this.sentinelStarts.running ?? this.sentinelStarts.start(action.master, action.epoch)
      case 'stop-sentinel':
        await sendAway(action.strangers ?? [], this.state, this.secrets, this.log, (ip) =>
          this.switchover.judgeOf(ip),
        )
        return this.services.stop('sentinel')
      case 'stop-redis':
        this.redisStarts.loadsAnew()
        return this.services.stop('redis')
      case 'hasten-sentinel':
        return hastenSentinel(this.local)
      case 'ask-failover':
        return this.askFailover(action.of, view)
      case 'fail-over':
        return this.failover(action.from, highestEpoch(reportsOf(view)))
      case 'prioritize':
        await (await this.local.redis()).config('SET', 'replica-priority', action.priority)
        return
      case 'switch-over':
        return this.switchover.handOver(action.to, view)
      case 'finish-switchover':
        // First: a Sentinel whose answer comes too late does it all the same.
        this.becameMasterBy = MASTER_CHANGE_CAUSES.switchover
        await failOver(await this.local.sentinel(), highestEpoch(reportsOf(view)), view.mine.sentinel?.master)
        return
      case 'commit':
        return this.membership.commit(action.order, action.generation)
      case 'adopt':
        this.state.setDesired({ ...this.state.desired!, order: action.order, generation: action.generation })
        return
      case 'retire':
        return this.membership.retire(action.ended)
      case 'leave':
        this.membership.leave(action.generation)
        return
      case 'put-aside':
      case 'fence':
      case 'drop-restore':
      case 'restore':
        return this.restore.act(action)
      case 'refuse':
        this.refusal = { id: action.id, reason: action.reason }
        return
      case 'mark':
        return this.mark(action.roles, view)
    }
  }

  /** Asks `helper`, and has the others look at once: they have to follow whom its Sentinel promotes. */
  private async askFailover(helper: string, view: View): Promise<void> {
    const peers = required(this.peers)
    await peers.failover(helper, highestEpoch(reportsOf(view)))
    for (const ip of view.peers.keys()) if (ip !== helper) void peers.hurry(ip).catch(() => {})
  }

  /**
   * Has the Sentinel of this server fail over from the master `ip`, which is dead: its own server, or a
   * majority, says so. `epoch`: the newest that who says so has seen.
   */
  async failover(ip: string, epoch: number): Promise<void> {
    await failOver(await this.local.sentinel(), epoch, ip)
  }

  /** Restarts the Sentinel of this server, with nothing but the list, the master and the epoch. */
  async renewSentinel(master: string, epoch: number): Promise<void> {
    this.state.member()
    await this.sentinelStarts.start(master, epoch)
  }

  /** Makes the Redis of this server the master, because `master` hands over to it and is at this offset. */
  async takeOver(master: string, offset: number, wanted: () => boolean): Promise<void> {
    await this.switchover.takeOver(master, offset, wanted)
  }

  private async follow(master: string): Promise<void> {
    const redis = await this.local.redis()
    // A master that gives way may hold what no replica has: it is kept before the other's copy takes its
    // place.
    if (((await redis.call('ROLE')) as string[])[0] === 'master') this.keepCopy(master)
    await redis.call('REPLICAOF', master, REDIS_PORT)
  }

  private keepCopy(master: string): void {
    try {
      this.log.warning(`this server gives way to ${master}; its copy is kept in ${linkToArchive(this.paths)}`)
    } catch (error) {
      // A second master is worse than a copy less.
      this.log.error(`this server gives way to ${master}; its copy could not be kept: ${errorMessage(error)}`)
    }
  }

  private async promote(epoch: number, view: View): Promise<void> {
    const peers = [...view.peers.keys()]
    if (!this.state.voteFor(epoch, view.self))
      throw new Error(`this server has voted for another in epoch ${epoch}`)
    const granted = await Promise.all(peers.map((ip) => required(this.peers).vote(ip, epoch)))
    const votes = 1 + granted.filter(Boolean).length
    const needed = majorityOf(peers.length + 1)
    if (votes < needed) throw new Error(`${votes} of ${needed} votes for epoch ${epoch}`)
    await (await this.local.redis()).call('REPLICAOF', 'NO', 'ONE')
    this.becameMasterBy = MASTER_CHANGE_CAUSES.election
  }

  private async settle(minReplicas: 0 | 1): Promise<void> {
    const redis = await this.local.redis()
    if (await loadLuaLibrary(redis, this.secrets.prefix)) this.log.info('loaded the function library')
    // The period too: a hand-over that was interrupted leaves it long.
    await redis.config('SET', 'min-replicas-to-write', minReplicas, 'repl-ping-replica-period', 1)
    // A single server that was given its address later has a Redis that was started without it.
    if (this.address !== undefined)
      await redis.config('SET', 'bind-source-addr', this.address, 'replica-announce-ip', this.address)
    const { desired } = this.state
    // Agents follow this list: alone, it is this server; while a cluster is being formed, they stay with what
    // they have.
    const alone = desired?.formed ? '' : (this.address ?? '')
    const servers = minReplicas === 1 && desired ? desired.order.join(' ') : alone
    // A server that ended its cluster keeps its name in the store: agents believe only their own cluster's
    // servers.
    const kept = this.state.left?.order[0] === this.address ? this.state.left : undefined
    const { clusterId, generation } = (desired?.formed ? desired : kept) ?? { clusterId: '', generation: 0 }
    await call(redis, 'netq_cluster', clusterId, String(generation), servers)
  }

  private async mark(roles: Readonly<Record<string, string>>, view: View): Promise<void> {
    const redis = await this.local.redis()
    const epoch = Math.max(view.mine.sentinel?.epoch ?? 0, this.state.vote.epoch)
    const staged = view.mine.redis?.staged !== undefined
    const from = await this.keeping.look(redis, this.secrets.prefix, staged)
    const args = [epoch, from.log, from.stats].map(String)
    await call(redis, 'netq_marker', ...args, this.becameMasterBy, ...Object.entries(roles).flat())
    this.becameMasterBy = MASTER_CHANGE_CAUSES.failover
    const certificates = certificatesIn(view)
    if (certificates !== (view.mine.redis?.certificates ?? '')) await call(redis, 'netq_vouch', certificates)
  }
}

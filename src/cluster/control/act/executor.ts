import type { ClusterSecrets } from '../../../base/config/secrets.ts'
import { errorMessage } from '../../../base/platform/log.ts'
import { getBoundAddress } from '../../../base/platform/net/server-addresses.ts'
import type { ProposalRejection } from '../../../protocol/cluster/server-report.ts'
import { MASTER_CHANGE_CAUSES } from '../../../protocol/messages/failover-causes.ts'
import { REDIS_PORT, REPLICA_USER } from '../../../store/client/constants.ts'
import { loadLuaLibrary } from '../../../store/client/lua-library.ts'
import { PingConnection } from '../../../store/client/ping-connection.ts'
import { requireSigner } from '../../../store/ingest/dial.ts'
import { DEFAULT_USER_ACL } from '../../redis/acl.ts'
import { callStoreFunction } from '../../redis/admin-connections.ts'
import { FENCED_MASTER_ADDRESS, PAUSED_REPLICA_USER } from '../../redis/config.ts'
import { followBoundAddress } from '../../redis/ports-and-sockets.ts'
import {
  announceMaster,
  forceSentinelFailover,
  readMonitoredMaster,
  setSentinelInfoPeriod,
} from '../../redis/sentinel-failover.ts'
import { collectReports, findHighestEpoch, quorumSize } from '../decide/cluster-facts.ts'
import type { ControlAction, ControlDecisionInput } from '../decide/types.ts'
import { formatCertificatePins } from '../limits-and-retention.ts'
import type { ClusterKeyStore } from './cluster-key-store.ts'
import { type ActionDeps, requireAddressDependency } from './deps.ts'
import { MembershipExecutor } from './membership.ts'
import { MigrationExecutor } from './migration.ts'
import { RedisLauncher } from './redis-launcher.ts'
import { RestoreExecutor } from './restore.ts'
import { SentinelLauncher } from './sentinel-launcher.ts'
import { SwitchoverExecutor } from './switchover.ts'

interface ExecutorOptions extends ActionDeps {
  readonly keys: ClusterKeyStore
  /** Services that were started with another release's settings. */
  readonly outdated: readonly ('redis' | 'sentinel')[]
}

/** Long, because the caller judges a late reply itself. */
const PEER_PING_TIMEOUT_MS = 3000
/**
 * A Sentinel that learns of a new master reconnects to every Redis. After a take-over the local one learns of
 * it this much later, so that its TLS handshakes do not hold up the replica and the agents.
 */
const WRITERS_HEAD_START_MS = 100

/** Executes control actions on this server. Any action may be repeated or fail; the loop decides again. */
export class ActionExecutor {
  private readonly deps: ExecutorOptions
  readonly restore: RestoreExecutor
  readonly migration: MigrationExecutor
  private readonly redisLauncher: RedisLauncher
  private readonly sentinelLauncher: SentinelLauncher
  readonly switchover: SwitchoverExecutor
  readonly membership: MembershipExecutor
  /** The last proposal that this server rejected as master. */
  refusal: ProposalRejection | undefined
  /** Services that still run with outdated settings. */
  readonly outdated: Set<'redis' | 'sentinel'>
  /**
   * Cause for the failover history, written with the next heartbeat. Defaults to a failover, because Sentinel
   * promotes a server without notifying cts-auth.
   */
  promotionCause: string

  constructor(deps: ExecutorOptions) {
    this.deps = deps
    // A standalone server can appear as a new master only because its address changed.
    this.promotionCause = MASTER_CHANGE_CAUSES[deps.state.desired?.formed ? 'failover' : 'address']
    this.outdated = new Set(deps.outdated)
    this.membership = new MembershipExecutor(deps, deps.keys)
    const context = { ...deps, secrets: () => this.secrets, outdated: this.outdated }
    this.restore = new RestoreExecutor(context)
    this.migration = new MigrationExecutor(context)
    this.redisLauncher = new RedisLauncher(context)
    this.sentinelLauncher = new SentinelLauncher(context)
    this.switchover = new SwitchoverExecutor(context)
  }

  /** The current secrets, which change with a rotation and when this server joins or leaves a cluster. */
  get secrets(): ClusterSecrets {
    return this.deps.keys.secrets
  }

  get isAofCorrupt(): boolean {
    return this.redisLauncher.isAofCorrupt
  }

  /** Rejects if the action fails. */
  async execute(action: ControlAction, view: ControlDecisionInput): Promise<void> {
    const { files, local, services, state } = this.deps
    // Sentinel reads the CA file only when it starts.
    if ((await files.updatePeerCaBundle(view)) && (view.mine.sentinel || view.mine.sentinelProblem))
      this.outdated.add('sentinel')
    // A standalone server has no Sentinel whose restart would clear this.
    if (!view.mine.desired && !view.mine.sentinel) this.outdated.delete('sentinel')
    if (view.mine.redis && !view.mine.redis.isRelayed) this.deps.relay.close()
    switch (action.do) {
      case 'nothing':
        return
      case 'start-redis':
        return this.redisLauncher.start(action.as)
      case 'follow':
        return action.isRelayed ? this.followThroughRelay(action.master) : this.follow(action.master)
      case 'pause-sync':
        return this.call('CONFIG', 'SET', 'masteruser', action.isPaused ? PAUSED_REPLICA_USER : REPLICA_USER)
      case 'rewrite-aof':
        // Redis logs why it cannot start, and the status keeps showing the failure.
        return this.call('BGREWRITEAOF').catch(() => {})
      case 'form':
        return this.membership.form()
      case 'join':
        return this.membership.join(action.member, view)
      case 'archive-corrupt-data':
        return this.redisLauncher.archiveCorruptData(view)
      case 'enable-clients':
        this.redisLauncher.resetLoadState()
        return this.call('ACL', 'SETUSER', 'default', ...DEFAULT_USER_ACL)
      case 'promote':
        await this.collectVotes(action.epoch, view)
        return this.promote(MASTER_CHANGE_CAUSES.election)
      case 'take-over':
        return this.takeOver(action.epoch, view)
      case 'promote-standalone':
        return this.promote(MASTER_CHANGE_CAUSES.single)
      case 'apply-settings':
        return this.applyMasterConfig(action.minReplicas)
      case 'start-sentinel':
        return this.sentinelLauncher.inFlight ?? this.sentinelLauncher.start(action.master, action.epoch)
      case 'stop-sentinel':
        await this.membership.evictRemovedServers(action.removedServers ?? [])
        await services.stop('sentinel')
        // It may not be started again.
        return files.handOver()
      case 'stop-redis':
        this.redisLauncher.resetLoadState()
        return services.stop('redis')
      case 'tune-sentinel':
        return setSentinelInfoPeriod(local)
      case 'request-failover':
        return this.requestFailover(action.of, view)
      case 'fail-over':
        return this.failover(action.from, findHighestEpoch(collectReports(view)))
      case 'prioritize':
        return this.call('CONFIG', 'SET', 'replica-priority', String(action.priority))
      case 'switch-over':
        return this.switchover.demote(action.to)
      case 'finish-switchover':
        // Set the cause first: the Sentinels switch even if a response times out.
        this.promotionCause = MASTER_CHANGE_CAUSES.switchover
        return this.announce(findHighestEpoch(collectReports(view)) + 1, view)
      case 'commit':
        return this.membership.commit(action.order, action.generation)
      case 'adopt':
        return state.setDesired({ ...state.desired!, order: action.order, generation: action.generation })
      case 'retire':
        return this.membership.retire(action.ended)
      case 'leave':
        return this.membership.leave(action.generation)
      case 'save-safety-copy':
        return this.restore.startSafetyCopy(action.id)
      case 'migrate':
        return void this.migration.run()
      case 'fence':
        return this.restore.runStep('fence', action.id)
      case 'drop-restore':
        return this.restore.runStep('drop', action.id)
      case 'restore':
        return this.restore.runStep('swap', action.id, action.name)
      case 'refuse':
        this.refusal = { id: action.id, reason: action.reason }
        return
      case 'heartbeat':
        return this.writeHeartbeat(action.roles, view)
    }
  }

  /** Informs the Sentinels that this server is the master, and wakes the peers so that they follow it. */
  private async announce(
    epoch: number,
    view: ControlDecisionInput,
    onPeersTold?: () => Promise<void>,
  ): Promise<void> {
    await announceMaster(this.deps.local, epoch, onPeersTold)
    const peers = requireAddressDependency(this.deps.peers)
    for (const ip of collectReports(view).keys()) if (ip !== view.self) void peers.wakeUp(ip).catch(() => {})
  }

  private async takeOver(epoch: number, view: ControlDecisionInput): Promise<void> {
    await this.collectVotes(epoch, view)
    await this.promote(MASTER_CHANGE_CAUSES.failover)
    const peers = requireAddressDependency(this.deps.peers)
    const others = [...collectReports(view).keys()].filter((ip) => ip !== view.self)
    // A peer that refuses follows in the next round of its control loop.
    const requestFollow = (ip: string) => peers.requestFollow(ip, epoch).catch(() => peers.wakeUp(ip))
    await this.announce(epoch, view, () => {
      void Promise.allSettled(others.map(requestFollow))
      return new Promise((resolve) => this.deps.clock.setTimer(WRITERS_HEAD_START_MS, resolve))
    })
  }

  /**
   * Follows `master` without waiting for a round of the control loop, because it rejects writes until then.
   * Rejects unless this server's last vote elected it in `epoch`, and the local Sentinel agrees: a
   * master that the Sentinels do not know may have to give way, and must acknowledge nothing.
   */
  async followElected(master: string, epoch: number): Promise<void> {
    const { local, state, log } = this.deps
    state.requireMember()
    const [redis, sentinel] = await Promise.all([local.redis(), local.sentinel()])
    const [[role], monitored] = await Promise.all([
      redis.call('ROLE') as Promise<string[]>,
      readMonitoredMaster(sentinel),
    ])
    if (state.vote.epoch !== epoch || state.vote.to !== master)
      throw new Error(`this server's last vote was not for ${master} in epoch ${epoch}`)
    if (role !== 'slave') throw new Error('this server is not a replica')
    if (monitored.get('ip') !== master) throw new Error(`the local Sentinel does not monitor ${master}`)
    await redis.call('REPLICAOF', master, REDIS_PORT)
    log.info(`following ${master}, which was elected in epoch ${epoch}`)
  }

  /** Asks `helper` to fail over, and wakes the other peers so that they follow the new master promptly. */
  private async requestFailover(helper: string, view: ControlDecisionInput): Promise<void> {
    const peers = requireAddressDependency(this.deps.peers)
    await peers.failover(helper, findHighestEpoch(collectReports(view)))
    for (const ip of view.peers.keys()) if (ip !== helper) void peers.wakeUp(ip).catch(() => {})
  }

  /**
   * Makes the local Sentinel fail over from `ip`, which its own server or a majority reports dead. `epoch` is
   * the highest that the requester has seen.
   */
  async failover(ip: string, epoch: number): Promise<void> {
    await forceSentinelFailover(await this.deps.local.sentinel(), epoch, ip)
  }

  /** Restarts the local Sentinel with a fresh configuration. */
  async restartSentinel(master: string, epoch: number): Promise<void> {
    this.deps.state.requireMember()
    await this.sentinelLauncher.start(master, epoch)
  }

  /** Opens an unauthenticated connection to a peer's Redis. */
  async connectToPeerRedis(ip: string): Promise<PingConnection | undefined> {
    const localAddress = getBoundAddress(this.deps)
    const source = localAddress === undefined ? {} : { localAddress }
    const target = { host: ip, port: REDIS_PORT, name: 'master-probe', ...source }
    return PingConnection.open(
      { ...target, verifyCertificate: requireSigner(this.deps.state.pin(ip)) },
      PEER_PING_TIMEOUT_MS,
    )
  }

  /** Sends a command to the local Redis. */
  private async call(command: string, ...args: string[]): Promise<void> {
    await (await this.deps.local.redis()).call(command, ...args)
  }

  private async promote(cause: string): Promise<void> {
    await this.call('REPLICAOF', 'NO', 'ONE')
    this.promotionCause = cause
  }

  private async follow(master: string): Promise<void> {
    const redis = await this.deps.local.redis()
    // A demoted master may hold writes that no replica has. Archive them before the sync overwrites them.
    if (((await redis.call('ROLE')) as string[])[0] === 'master') this.archiveBeforeDemotion(master)
    await redis.call('REPLICAOF', master, REDIS_PORT)
  }

  private async followThroughRelay(master: string): Promise<void> {
    await this.call('REPLICAOF', FENCED_MASTER_ADDRESS.ip, String(await this.deps.relay.open(master)))
  }

  private archiveBeforeDemotion(master: string): void {
    const { files, log } = this.deps
    const subject = `demoting this server to a replica of ${master}`
    try {
      log.warning(`${subject}; its data is archived in ${files.hardLinkDataToArchive()}`)
    } catch (error) {
      // Demote anyway: split brain is worse than a missing archive.
      log.error(`${subject}; cannot archive its data: ${errorMessage(error)}`)
    }
  }

  /** Resolves as soon as a majority has voted for this server, so that a silent peer causes no delay. */
  private async collectVotes(epoch: number, view: ControlDecisionInput): Promise<void> {
    const peers = [...view.peers.keys()]
    if (!this.deps.state.voteFor(epoch, view.self))
      throw new Error(`this server has already voted for another candidate in epoch ${epoch}`)
    const client = requireAddressDependency(this.deps.peers)
    const needed = quorumSize(peers.length + 1)
    let votes = 1
    const { promise: elected, resolve } = Promise.withResolvers<void>()
    const ballots = peers.map(async (ip) => {
      if ((await client.vote(ip, epoch)) && ++votes >= needed) resolve()
    })
    await Promise.race([elected, Promise.all(ballots)])
    if (votes < needed)
      throw new Error(`received ${votes} of the ${needed} votes required for epoch ${epoch}`)
  }

  private async applyMasterConfig(minReplicas: 0 | 1): Promise<void> {
    const { local, address, state, log } = this.deps
    const redis = await local.redis()
    if (await loadLuaLibrary(redis, this.secrets.prefix)) log.info('loaded the function library')
    // Also reset the ping period, which an interrupted switchover leaves high.
    await redis.config('SET', 'min-replicas-to-write', minReplicas, 'repl-ping-replica-period', 1)
    // A standalone server may have received its address after Redis started.
    if (address !== undefined)
      await redis.config(
        'SET',
        'bind-source-addr',
        getBoundAddress(this.deps) ?? '',
        'replica-announce-ip',
        address,
      )
    await followBoundAddress(redis, getBoundAddress(this.deps))
    const { desired, left } = state
    // Agents follow this list. While a cluster is forming it is empty, so they keep their current list.
    const standaloneList = desired?.formed ? '' : (address ?? '')
    const servers = minReplicas === 1 && desired ? desired.order.join(' ') : standaloneList
    // After dissolving a cluster, keep its ID in the store: agents trust only servers of their own cluster.
    const endedCluster = left?.order[0] === address ? left : undefined
    const { clusterId = '', generation = 0 } = (desired?.formed ? desired : endedCluster) ?? {}
    await callStoreFunction(redis, 'netq_cluster', clusterId, String(generation), servers)
  }

  private async writeHeartbeat(
    roles: Readonly<Record<string, string>>,
    view: ControlDecisionInput,
  ): Promise<void> {
    const redis = await this.deps.local.redis()
    const epoch = Math.max(view.mine.sentinel?.epoch ?? 0, this.deps.state.vote.epoch)
    const staged = view.mine.redis?.staged !== undefined
    const cutoffs = await this.deps.housekeeping.run(redis, this.secrets.prefix, staged)
    const args = [epoch, cutoffs.log, cutoffs.stats, this.promotionCause].map(String)
    await callStoreFunction(redis, 'netq_marker', ...args, ...Object.entries(roles).flat())
    this.promotionCause = MASTER_CHANGE_CAUSES.failover
    const certificates = formatCertificatePins(view)
    if (certificates !== (view.mine.redis?.certificates ?? ''))
      await callStoreFunction(redis, 'netq_vouch', certificates)
  }
}

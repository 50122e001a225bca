import { verifyPeerCertificate } from '../../../../../src/cluster/peers/certificate-pinning.ts'
import { PROMOTE_TIMEOUT_MS } from '../../../../../src/cluster/redis/switchover.ts'
import { PEER_PORT } from '../../../../../src/protocol/cluster/peer.ts'
import { decodeServerReport } from '../../../../../src/protocol/cluster/peer-report.ts'
import type { PeerPollResult, RedisReport } from '../../../../../src/protocol/cluster/server-report.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../../../src/store/client/constants.ts'
import { freeTextUnreachable } from '../../../../support/server/model/reports.ts'
import type { SimulatedDaemon } from './daemon.ts'
import type { FakeProcess } from './fake-process.ts'
import type { ModelServer } from './server.ts'

/** See cluster/peers/client.ts. */
const PEER_TIMEOUT_MS = 1200
const SILENT_PEER_WAIT_MS = 200
/** See cluster/control/observe/master-loss-detector.ts. */
const SILENT_MASTER_MS = 300
/** A report may be this old by the time that a decision based on it is executed. */
const MAX_REPORT_AGE_MS = 300

const NOT_RUNNING: PeerPollResult = { unreachable: freeTextUnreachable('cts-auth is not running') }
const NO_ANSWER: PeerPollResult = { unreachable: freeTextUnreachable('it does not answer') }

/** Throws unless `daemon` accepts the certificate of `other`. */
function verify({ state, controller }: SimulatedDaemon, other: ModelServer): void {
  verifyPeerCertificate(state, other.ip, other.disk.identity, () => controller.candidates())
}

/** A fake of the peer API's transport. Certificate pinning and the handlers are the product's. */
export class FakePeerClient {
  private readonly daemon: SimulatedDaemon
  private readonly server: ModelServer
  /** The peers that did not answer the last poll, and until when they are not waited for at all. */
  private readonly silent = new Map<string, number>()
  private readonly stopWaiting = new Map<string, () => void>()

  constructor(daemon: SimulatedDaemon) {
    this.daemon = daemon
    this.server = daemon.process.server
  }

  async report(ip: string): Promise<PeerPollResult> {
    const { world } = this.server
    const { process, state } = this.daemon
    process.requireAlive()
    if (!world.reachable(this.server.ip, ip, PEER_PORT)) return this.waitForSilentPeer(ip)
    this.silent.delete(ip)
    const peer = world.server(ip).daemon
    if (!peer) return NOT_RUNNING
    let result: PeerPollResult
    try {
      verify(this.daemon, peer.process.server)
    } catch (error) {
      return { unreachable: freeTextUnreachable((error as Error).message) }
    }
    try {
      verify(peer, this.server)
      result = { report: await peer.controller.report() }
      if (!peer.process.isAlive) return NOT_RUNNING
    } catch (error) {
      result = { unreachable: freeTextUnreachable((error as Error).message) }
    }
    if ('report' in result && peer.process.server.isTooOld && !this.server.isTooOld)
      result = decodeServerReport(ip, { ip, version: '0.4.0', protocol: 18 })
    const newer = peer.state
      .listsWithout(this.server.ip)
      .find(
        (list) => list.clusterId === state.desired?.clusterId && list.generation > state.desired.generation,
      )
    if (newer && peer.state.pin(this.server.ip) === this.server.disk.identity) result = { ...result, newer }
    if (world.random() < 0.25) await process.sleep(Math.ceil(world.random() * MAX_REPORT_AGE_MS))
    return result
  }

  markSilent(ip: string): void {
    this.silent.set(ip, this.server.world.now + PEER_TIMEOUT_MS)
    this.stopWaiting.get(ip)?.()
  }

  wakeUp(ip: string): Promise<void> {
    return this.request(ip, ({ controller }) => controller.wakeUp(), { isForMembers: false })
  }

  vote(ip: string, epoch: number): Promise<boolean> {
    return this.request(ip, ({ state }) => state.voteFor(epoch, this.server.ip)).catch(() => false)
  }

  requestFollow(ip: string, epoch: number): Promise<void> {
    return this.request(ip, ({ executor }) => executor.followElected(this.server.ip, epoch))
  }

  clusterKey(ip: string) {
    return this.request(ip, ({ state, keys }) => {
      state.requireMember()
      return keys.share()
    })
  }

  failover(ip: string, epoch: number): Promise<void> {
    return this.request(ip, ({ executor }) => executor.failover(this.server.ip, epoch))
  }

  promote(ip: string, offset: number): Promise<void> {
    const { process } = this.daemon
    const deadline = process.now() + PROMOTE_TIMEOUT_MS
    // Only a peer that can be reached sees the connection close.
    const isAwaited = () =>
      !this.server.world.reachable(this.server.ip, ip) || (process.isAlive && process.now() < deadline)
    return this.request(
      ip,
      ({ executor }) => executor.switchover.promote(this.server.ip, offset, isAwaited),
      {
        timeoutMs: PROMOTE_TIMEOUT_MS,
      },
    )
  }

  private async waitForSilentPeer(ip: string): Promise<PeerPollResult> {
    const { process } = this.daemon
    const ignoredUntil = this.silent.get(ip)
    if (ignoredUntil !== undefined && process.now() < ignoredUntil) return NO_ANSWER
    await new Promise<void>((resolve) => {
      process.setTimer(ignoredUntil === undefined ? PEER_TIMEOUT_MS : SILENT_PEER_WAIT_MS, resolve)
      this.stopWaiting.set(ip, resolve)
    })
    if (!this.silent.has(ip)) this.silent.set(ip, 0)
    return NO_ANSWER
  }

  /** The network may lose the request, or the response after the handler has run. */
  private request<T>(
    ip: string,
    handle: (peer: SimulatedDaemon) => T | Promise<T>,
    { timeoutMs = PEER_TIMEOUT_MS, isForMembers = true } = {},
  ): Promise<T> {
    const { server, daemon } = this
    const waitIfLost = () =>
      server.world.reachable(server.ip, ip, PEER_PORT) ? undefined : new Promise(() => {})
    const exchange = async () => {
      await daemon.process.waitForRoundTrip()
      await waitIfLost()
      const peer = server.world.server(ip).daemon
      if (!peer) throw new Error(`cts-auth on ${ip} is not running`)
      verify(daemon, peer.process.server)
      verify(peer, server)
      if (isForMembers && !peer.state.desired?.order.includes(server.ip)) throw new Error('not a member')
      try {
        return await handle(peer)
      } finally {
        await waitIfLost()
      }
    }
    return this.limit(exchange(), timeoutMs)
  }

  private limit<T>(response: Promise<T>, timeoutMs: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = this.daemon.process.setTimer(timeoutMs, () => reject(new Error('it does not answer')))
      response.then(resolve, reject).finally(cancel)
    })
  }
}

/** See cluster/control/observe/path-probe.ts. */
const PROBE_TIMEOUT_MS = 2000

/** A fake of probePath. */
export async function probePath(process: FakeProcess, ip: string, port: number) {
  const { world } = process.server
  const { daemon, redis, sentinel } = world.server(ip)
  const isSentinel = port === SENTINEL_PORT
  const isFrozen = port !== PEER_PORT && !isSentinel && redis?.answers(world.now) === false
  if (isFrozen || !world.reachable(process.server.ip, ip, port)) {
    await new Promise<void>((resolve) => process.setTimer(PROBE_TIMEOUT_MS, resolve))
    return 'no-connection' as const
  }
  return (port === PEER_PORT ? daemon : isSentinel ? sentinel : redis)
    ? undefined
    : ('no-connection' as const)
}

/** A fake of ReplicationRelay. ModelRedis carries the data. */
export class FakeRelay {
  private static lastPort = 30_000
  private listener: { master: string; port: number } | undefined

  async open(master: string): Promise<number> {
    this.listener = { master, port: ++FakeRelay.lastPort }
    return this.listener.port
  }

  findMaster(port: number): string | undefined {
    return this.listener?.port === port ? this.listener.master : undefined
  }

  close(): void {
    this.listener = undefined
  }
}

/** A fake of MasterLossDetector: a frozen Redis still accepts connections, and a dead one refuses them. */
export class FakeMasterLossDetector {
  private readonly server: ModelServer
  private readonly onLost: (master: string, silentMs: number | undefined) => void
  private master: string | undefined
  private heardAt = 0
  private lost: RedisReport['lost']

  constructor(server: ModelServer, onLost: (master: string, silentMs: number | undefined) => void) {
    this.server = server
    this.onLost = onLost
  }

  check(redis: RedisReport | undefined): RedisReport['lost'] {
    if (redis?.follows !== this.master) {
      this.master = redis?.follows
      this.heardAt = this.server.world.now
      this.lost = undefined
    }
    return this.lost === 'refuses' && redis?.linkUp ? undefined : this.lost
  }

  get isSuspect(): boolean {
    return this.lost !== undefined
  }

  stop(): void {
    this.check(undefined)
  }

  step(): void {
    const { master, lost: before } = this
    if (master === undefined) return
    const { world, ip } = this.server
    const hasRedisPath = world.reachable(ip, master, REDIS_PORT)
    if (hasRedisPath || world.reachable(ip, master, PEER_PORT)) {
      this.heardAt = world.now
      this.lost = world.server(master).redis || !hasRedisPath ? undefined : 'refuses'
    } else if (world.now - this.heardAt >= SILENT_MASTER_MS) this.lost = 'silent'
    if (this.lost && this.lost !== before)
      this.onLost(master, this.lost === 'silent' ? SILENT_MASTER_MS : undefined)
  }
}

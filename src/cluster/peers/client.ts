import { X509Certificate } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import { errorMessage } from '../../base/platform/log.ts'
import { getBoundAddress } from '../../base/platform/net/server-addresses.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { parseErrorResponse } from '../../base/text/parse/error-response.ts'
import { PinnedPool } from '../../http/client/pinned-pool.ts'
import { type Destination, readResponseBody, sendRequest } from '../../http/client/request.ts'
import {
  BASELINE_QUERY_TIMEOUT_MS,
  type BaselineCommand,
  type BaselineOutcome,
} from '../../protocol/checks/baseline-commands.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  type HistoryPeerRequest,
  type HistoryPeerResponse,
  MAX_PEER_RESPONSE_BYTES,
  MEMBERSHIPS_HEADER,
  type MemberHealth,
  type NotifierPeerRequest,
  type NotifierPeerResponse,
  PEER_PORT,
  type ReplicationPosition,
  type RestoreStagingPeerRequest,
  SENDER_HEADER,
  type SharedKeys,
} from '../../protocol/cluster/peer.ts'
import { decodeServerReport, membershipListSchema } from '../../protocol/cluster/peer-report.ts'
import type { ClusterMembership, PeerPollResult } from '../../protocol/cluster/server-report.ts'
import type { RouteBody } from '../../protocol/core/route.ts'
import { PROTOCOL_VERSION } from '../../protocol/core/version.ts'
import { unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'
import {
  SETTING_WRITE_RPCS,
  type SettingEdit,
  type SettingKind,
  type SettingWriteResult,
} from '../../settings/setting-writes.ts'
import type { ServerTlsIdentity } from '../pki/identity.ts'
import { PROMOTE_TIMEOUT_MS } from '../redis/switchover.ts'
import {
  PeerUnreachableError,
  type ProposedServerSource,
  verifyPeerCertificate,
} from './certificate-pinning.ts'
import type { ClusterState } from './cluster-state.ts'
import type { PeerRoute } from './routes.ts'
import { peerRoutes, redisRelayRoute } from './routes.ts'

/** A peer that has not responded within this time is shown as unreachable. */
const PEER_TIMEOUT_MS = 1200
/** Longer than the request timeout, so that the caller sees a missing response, not a connect error. */
const CONNECT_TIMEOUT_MS = 2 * PEER_TIMEOUT_MS
/** Per peer. A peer accepts 200 connections in total. */
const MAX_IDLE_CONNECTIONS = 4
/** Length at which a peer's error message is truncated. */
const MAX_REASON_CHARS = 1000
/** Time to wait for a peer that did not respond to the previous poll. */
const SILENT_PEER_WAIT_MS = 200
/** Timeout for operator commands. A busy peer can exceed PEER_TIMEOUT_MS. */
const OPERATOR_TIMEOUT_MS = 10_000
/** The peer may first poll the others. */
const HEALTH_TIMEOUT_MS = 3500
const SENTINEL_RESTART_TIMEOUT_MS = 10_000
/** Time for a peer to get the store onto a busy disk. */
const FLUSH_TIMEOUT_MS = 4000
/** Time for the master to write a setting, have a replica acknowledge it, and flush it. */
const SETTING_TIMEOUT_MS = 3000 + FLUSH_TIMEOUT_MS
/** Decommissioning scans all keys. */
const DECOMMISSION_TIMEOUT_MS = 15_000
/** A repair copies the append-only file. */
const REPAIR_TIMEOUT_MS = 25_000
const STATS_TIMEOUT_MS = 25_000
const HISTORY_TIMEOUT_MS = 12_000
/** Longer than the master's own store timeout. */
const NOTIFIER_TIMEOUT_MS = 4000 + FLUSH_TIMEOUT_MS

/** The peer does not accept this server as a member (HTTP 403). */
class NotAMemberError extends PeerUnreachableError {}

interface PeerRequest {
  /** A request without a body is a GET. */
  readonly body?: object
  readonly timeoutMs?: number
  /** Replaces the check against the pinned certificate. Throws to reject. */
  readonly verify?: (fingerprint: string | undefined) => void
  /** Receives the peer's membership header before the request settles, even if the peer rejects it. */
  readonly onLists?: (lists: ClusterMembership[]) => void
}

/**
 * Client for the peer API, over mutual TLS. Every request has a timeout, a size limit and a response schema.
 * `report`, `probe` and `vote` return failures as results; the other methods reject.
 */
export class PeerClient {
  private readonly address: string
  private readonly state: ClusterState
  private readonly pool: PinnedPool
  /**
   * What each peer has last presented, if it matched the pin. A peer that rejects requests presents it too.
   */
  readonly certificates = new Map<string, X509Certificate>()
  private readonly candidates: ProposedServerSource
  private readonly onLost: () => void
  /** The last result for each peer that did not respond. */
  private readonly silent = new Map<string, PeerPollResult>()
  private readonly inFlight = new Map<string, Promise<PeerPollResult>>()
  /** When each peer was last marked as silent, from performance.now(). */
  private readonly lostAt = new Map<string, number>()
  /** The callers that wait for a report. */
  private readonly waiters = new Set<{ readonly ip: string; resolve(result: PeerPollResult): void }>()

  /** @param onLost called when a connection to a peer closes, which may mean that the peer is down */
  constructor(
    identity: ServerTlsIdentity,
    state: ClusterState,
    address: string,
    candidates: ProposedServerSource,
    onLost: () => void = () => {},
    bindAddress?: string,
  ) {
    const localAddress = getBoundAddress({ address, bindAddress })
    this.address = address
    this.state = state
    this.candidates = candidates
    this.onLost = onLost
    this.pool = new PinnedPool({
      identity,
      ...(localAddress === undefined ? {} : { localAddress }),
      connectMs: CONNECT_TIMEOUT_MS,
      maxKeepAliveSockets: MAX_IDLE_CONNECTIONS,
    })
  }

  /**
   * Fetches a peer's report. A peer that failed the previous poll does not delay the caller: its request
   * continues in the background, and the previous result is returned meanwhile, marked as stale.
   */
  async report(ip: string): Promise<PeerPollResult> {
    const previous = this.silent.get(ip)
    if (previous === undefined) return this.fetchUnlessSilent(ip)
    const pending = this.inFlight.get(ip) ?? this.fetchReport(ip)
    this.inFlight.set(ip, pending)
    void pending.finally(() => this.inFlight.delete(ip))
    const isLost = performance.now() - (this.lostAt.get(ip) ?? Number.NEGATIVE_INFINITY) < PEER_TIMEOUT_MS
    const stale: PeerPollResult = { ...previous, isStale: true }
    return isLost ? previous : Promise.race([pending, delay(SILENT_PEER_WAIT_MS, stale)])
  }

  /** Stops waiting for a peer whose machine is known to be unreachable, so that it delays no failover. */
  markSilent(ip: string, silentMs: number): void {
    const result = { unreachable: unreachableReasons.create('no-answer', { server: ip, ms: silentMs }) }
    this.silent.set(ip, result)
    this.lostAt.set(ip, performance.now())
    for (const waiter of this.waiters) if (waiter.ip === ip) waiter.resolve(result)
  }

  private fetchUnlessSilent(ip: string): Promise<PeerPollResult> {
    const { promise, resolve, reject } = Promise.withResolvers<PeerPollResult>()
    const waiter = { ip, resolve }
    this.waiters.add(waiter)
    void this.fetchReport(ip)
      .then(resolve, reject)
      .finally(() => this.waiters.delete(waiter))
    return promise
  }

  private async fetchReport(ip: string): Promise<PeerPollResult> {
    let lists: ClusterMembership[] = []
    const onLists = (received: ClusterMembership[]) => {
      lists = received
    }
    const observation = await this.requestReport(ip, { onLists })
    const { desired } = this.state
    const newer = lists.find(
      ({ clusterId, generation }) => clusterId === desired?.clusterId && generation > desired.generation,
    )
    const result = newer ? { ...observation, newer } : observation
    // A rejection counts as a response. Cached as silence, it would outlive the command that resolves it.
    if ('report' in result || 'stranger' in result) this.silent.delete(ip)
    else this.silent.set(ip, result)
    return result
  }

  /**
   * Fetches the report of a server outside the list, for a dry run, without trusting or pinning its
   * certificate. The server responds only if its own list includes this one.
   */
  async probe(ip: string): Promise<PeerPollResult> {
    return this.requestReport(ip, { verify: () => {} })
  }

  private async requestReport(ip: string, hooks: PeerRequest): Promise<PeerPollResult> {
    try {
      return decodeServerReport(ip, await this.request(ip, peerRoutes.report, hooks))
    } catch (error) {
      return toUnreachable(error)
    }
  }

  /** Fetches the cluster's keys from a member. */
  async clusterKey(ip: string): Promise<SharedKeys> {
    const body = { protocol: PROTOCOL_VERSION }
    return this.request(ip, peerRoutes.join, { body })
  }

  /** Returns the fingerprint that `ip` presents, without sending a request or pinning it. */
  async fingerprint(ip: string): Promise<string> {
    let presented: string | undefined
    const verify = (fingerprint: string | undefined) => {
      presented = fingerprint
      throw new PeerUnreachableError(unreachableReasons.create('no-certificate', { server: ip }))
    }
    try {
      await this.request(ip, peerRoutes.report, { timeoutMs: OPERATOR_TIMEOUT_MS, verify })
    } catch (error) {
      if (presented === undefined) throw error
    }
    return presented!
  }

  /** Fetches the health of `ip`, which must present the certificate `pinned`. It also answers a clone. */
  async fetchHealth(ip: string, pinned: string): Promise<MemberHealth> {
    const verify = (shown = '') => {
      if (shown !== pinned)
        throw new PeerUnreachableError(
          unreachableReasons.create('other-certificate', { server: ip, pinned, shown }),
        )
    }
    return this.request(ip, peerRoutes.health, { timeoutMs: HEALTH_TIMEOUT_MS, verify })
  }

  /** Makes `ip` pin another member's certificate. */
  async trust(ip: string, server: string, fingerprint: string): Promise<void> {
    await this.post(ip, peerRoutes.trust, { server, fingerprint }, OPERATOR_TIMEOUT_MS)
  }

  /** Requests the vote of `ip` for this server. */
  async vote(ip: string, epoch: number): Promise<boolean> {
    const response = await this.request(ip, peerRoutes.vote, { body: { epoch } }).catch(() => undefined)
    return response?.granted ?? false
  }

  /** Asks `ip` to follow this server, which it has elected in `epoch`. */
  async requestFollow(ip: string, epoch: number): Promise<void> {
    await this.post(ip, peerRoutes.follow, { epoch })
  }

  /** Cancels a proposal that was made on `ip`. */
  async cancel(ip: string, id: string): Promise<void> {
    await this.post(ip, peerRoutes.cancel, { id }, OPERATOR_TIMEOUT_MS)
  }

  /** Asks `ip` to fail over from this server, whose Redis has died, in an epoch above `epoch`. */
  async failover(ip: string, epoch: number): Promise<void> {
    await this.post(ip, peerRoutes.failover, { epoch })
  }

  /** Asks `ip`, a replica of this server, to promote itself at this offset. */
  async promote(ip: string, offset: number): Promise<void> {
    await this.post(ip, peerRoutes.takeOver, { offset }, PROMOTE_TIMEOUT_MS)
  }

  /** Triggers a control loop round on `ip`. */
  async wakeUp(ip: string): Promise<void> {
    await this.post(ip, peerRoutes.wakeUp, {})
  }

  async restartSentinel(ip: string, master: string, epoch: number): Promise<void> {
    await this.post(ip, peerRoutes.renewSentinel, { master, epoch }, SENTINEL_RESTART_TIMEOUT_MS)
  }

  /** Resolves once `ip` has the store on disk up to the position. */
  async flush(ip: string, position: ReplicationPosition): Promise<void> {
    await this.post(ip, peerRoutes.flush, position, FLUSH_TIMEOUT_MS)
  }

  /** Makes `ip` keep only what precedes the damage in its data. @returns the original's path, if any */
  async acceptDataLoss(ip: string): Promise<string | undefined> {
    const request = { body: {}, timeoutMs: REPAIR_TIMEOUT_MS }
    return (await this.request(ip, peerRoutes.acceptLoss, request)).archive
  }

  /** Stages part of a backup on the master `ip`. */
  async stage(ip: string, request: RestoreStagingPeerRequest, ms: number): Promise<void> {
    await this.post(ip, peerRoutes.stage, request, ms)
  }

  /** Reads or writes the notifiers' shared state on the master `ip`. */
  async notifier(ip: string, request: NotifierPeerRequest): Promise<NotifierPeerResponse> {
    return this.request(ip, peerRoutes.notifier, { body: request, timeoutMs: NOTIFIER_TIMEOUT_MS })
  }

  /** Changes a replicated setting on the master `ip`. */
  async writeSetting<K extends SettingKind>(
    ip: string,
    kind: K,
    edit: SettingEdit<K>,
  ): Promise<SettingWriteResult<K>> {
    return this.request(ip, SETTING_WRITE_RPCS[kind], { body: edit, timeoutMs: SETTING_TIMEOUT_MS })
  }

  /** Removes decommissioned hosts on the master `ip`. */
  async decommission(ip: string, body: DecommissionPeerRequest): Promise<DecommissionPeerResponse> {
    return this.request(ip, peerRoutes.decommission, { body, timeoutMs: DECOMMISSION_TIMEOUT_MS })
  }

  /** Accepts losses, or learns the baseline, on the master `ip`. */
  async editBaseline(ip: string, body: BaselineCommand): Promise<BaselineOutcome> {
    return this.request(ip, peerRoutes.baseline, {
      body,
      timeoutMs: BASELINE_QUERY_TIMEOUT_MS + SETTING_TIMEOUT_MS,
    })
  }

  /** Reads interface statistics from `ip`. */
  async stats(ip: string, request: object): Promise<object> {
    return this.request(ip, peerRoutes.stats, { body: request, timeoutMs: STATS_TIMEOUT_MS })
  }

  /** Reads history from `ip`. */
  async fetchHistory(ip: string, request: HistoryPeerRequest): Promise<HistoryPeerResponse> {
    return this.request(ip, peerRoutes.history, { body: request, timeoutMs: HISTORY_TIMEOUT_MS })
  }

  /** Opens a connection to the Redis of `ip` through its cts-auth. */
  async connectToRedis(ip: string): Promise<Socket> {
    const refusal = new Error(`${ip} did not relay the connection to its Redis`)
    const response = await sendRequest(this.getDestination(ip), {
      path: redisRelayRoute.path,
      headers: { [SENDER_HEADER]: this.address, connection: 'upgrade', upgrade: 'redis' },
      timeouts: { totalMs: CONNECT_TIMEOUT_MS },
      createTimeoutError: () => refusal,
    })
    if (response.statusCode === 101) return response.socket.setNoDelay().unref()
    response.destroy()
    throw refusal
  }

  close(): void {
    this.pool.close()
  }

  private getDestination(ip: string, verify?: PeerRequest['verify']): Destination {
    const verifyPin = (fingerprint: string | undefined, socket: Socket) => {
      verifyPeerCertificate(this.state, ip, fingerprint, this.candidates)
      if (this.certificates.get(ip)?.fingerprint256 !== fingerprint)
        this.certificates.set(ip, new X509Certificate((socket as TLSSocket).getPeerCertificate().raw))
    }
    return this.pool.getDestination(ip, PEER_PORT, verify ?? verifyPin)
  }

  private async post<R extends PeerRoute>(
    ip: string,
    route: R,
    body: RouteBody<R> & object,
    timeoutMs = PEER_TIMEOUT_MS,
  ): Promise<void> {
    await this.request(ip, route, { body, timeoutMs })
  }

  /** Rejects with PeerUnreachableError if the peer does not respond. */
  private async request<T>(ip: string, route: PeerRoute<T>, request: PeerRequest): Promise<T> {
    const { path, response, responseName = 'response', maxResponseBytes = MAX_PEER_RESPONSE_BYTES } = route
    const { body, timeoutMs = PEER_TIMEOUT_MS, verify, onLists } = request
    try {
      const incoming = await sendRequest(this.getDestination(ip, verify), {
        path,
        headers: { [SENDER_HEADER]: this.address },
        json: body,
        timeouts: { totalMs: timeoutMs },
        createTimeoutError: () =>
          new PeerUnreachableError(unreachableReasons.create('no-answer', { server: ip, ms: timeoutMs })),
      })
      // Save the socket now: once the response ends, it is detached and returned to the pool.
      const { socket, headers } = incoming
      const text = await readResponseBody(incoming, maxResponseBytes, ip)
      const lists = headers[MEMBERSHIPS_HEADER]
      if (typeof lists === 'string')
        onLists?.(parseJsonWithSchema(membershipListSchema, lists, `${ip} sent an invalid membership header`))
      if (incoming.statusCode !== 200) throw toPeerError(ip, incoming, text)
      const value = parseJsonWithSchema(response, text, `${ip} sent an invalid ${responseName}`)
      // Only after a success: for a rejected connection, `onLost` would cause endless immediate retries.
      if (!socket.listeners('close').includes(this.onLost)) socket.once('close', this.onLost)
      return value
    } catch (error) {
      const code = ERRNO_REASONS[(error as NodeJS.ErrnoException).code ?? '']
      if (!code) throw error
      throw new PeerUnreachableError(unreachableReasons.create(code, { server: ip }), { cause: error })
    }
  }
}

const toUnreachable = (error: unknown): PeerPollResult => ({
  unreachable:
    error instanceof PeerUnreachableError
      ? error.reason
      : unreachableReasons.create('failed', { problem: errorMessage(error) }),
  ...(error instanceof NotAMemberError ? { stranger: true as const } : {}),
})

const ERRNO_REASONS: Readonly<Record<string, 'not-running' | 'hung-up' | 'no-route' | undefined>> = {
  ECONNREFUSED: 'not-running',
  ECONNRESET: 'hung-up',
  EPIPE: 'hung-up',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
}

/** Converts a peer's error response. The text is sanitized because it is shown on terminals. */
function toPeerError(ip: string, { statusCode }: IncomingMessage, text: string): Error {
  const { code, facts, sentence: detail } = parseErrorResponse(text)
  // A 404 without an error code means that the peer does not know the route.
  if (statusCode === 404 && code === 'said')
    return new Error(`${ip} runs an older version of netq: upgrade it first`)
  const message =
    toPrintable(detail).slice(0, MAX_REASON_CHARS) || `${ip} responded with HTTP status ${statusCode}`
  if (statusCode !== 403) return new Error(message)
  const reason = unreachableReasons.schema.safeParse({ code, facts }).data
  return new NotAMemberError(reason ?? unreachableReasons.create('said', { sentence: message }))
}

import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterMembership, PeerObservation, ServerReport } from '../../model/cluster/report.ts'
import { unreachableReasons } from '../../model/messages/unreachable.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  type HistoryPeerRequest,
  type HistoryPeerResponse,
  MAX_HISTORY_BODY_BYTES,
  MAX_NOTIFIER_BODY_BYTES,
  MAX_SAMPLES_BODY_BYTES,
  type NotifierPeerRequest,
  type NotifierPeerResponse,
  peerResponseSchemas,
  type StagePeerRequest,
} from '../../model/protocol/peer.ts'
import {
  SETTING_WRITES,
  type SettingEdit,
  type SettingKind,
  type SettingWriteResult,
} from '../../model/protocol/setting-writes.ts'
import { errorMessage } from '../../platform/log.ts'
import type { ServerIdentity } from '../pki/identity.ts'
import { PROMOTE_TIMEOUT_MS } from '../redis/switchover.ts'
import type { ClusterState } from './cluster-state.ts'
import { type CandidateSource, PeerUnreachableError } from './pinning.ts'
import { NotAMemberError, PEER_TIMEOUT_MS, type PeerRequest, PeerTransport } from './transport.ts'

/** Time to wait for a peer that did not respond to the previous poll. */
const SILENT_PEER_WAIT_MS = 200
/** Timeout for operator commands. A busy peer can exceed PEER_TIMEOUT_MS. */
const OPERATOR_TIMEOUT_MS = 10_000
const SENTINEL_RESTART_TIMEOUT_MS = 10_000
/** Time for the master to write a setting and have a replica acknowledge it. */
const SETTING_TIMEOUT_MS = 3000
/** Decommissioning scans all keys. */
const DECOMMISSION_TIMEOUT_MS = 15_000
const STATS_TIMEOUT_MS = 25_000
const HISTORY_TIMEOUT_MS = 12_000
/** Longer than the master's own store timeout. */
const NOTIFIER_TIMEOUT_MS = 4000

const REPORT_REQUEST = { path: '/v1/report', schema: peerResponseSchemas.report, description: 'report' }

/**
 * Client for the peer API. Every request has a timeout. `report`, `probe` and `vote` return failures as
 * results; the other methods reject.
 */
export class PeerClient {
  private readonly state: ClusterState
  private readonly transport: PeerTransport
  /** The last result for each peer that did not respond. */
  private readonly silent = new Map<string, PeerObservation>()
  private readonly inFlight = new Map<string, Promise<PeerObservation>>()

  /** @param onLost called when a connection to a peer closes, which may mean that the peer is down */
  constructor(
    identity: ServerIdentity,
    state: ClusterState,
    address: string,
    candidates: CandidateSource,
    onLost: () => void = () => {},
  ) {
    this.state = state
    this.transport = new PeerTransport(identity, state, address, candidates, onLost)
  }

  /**
   * Fetches a peer's report. A peer that failed the previous poll does not delay the caller: its request
   * continues in the background, and the previous result is returned meanwhile.
   */
  async report(ip: string): Promise<PeerObservation> {
    const previous = this.silent.get(ip)
    if (previous === undefined) return this.fetchReport(ip)
    const pending = this.inFlight.get(ip) ?? this.fetchReport(ip)
    this.inFlight.set(ip, pending)
    void pending.finally(() => this.inFlight.delete(ip))
    return Promise.race([pending, delay(SILENT_PEER_WAIT_MS, previous)])
  }

  private async fetchReport(ip: string): Promise<PeerObservation> {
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
  async probe(ip: string): Promise<PeerObservation> {
    return this.requestReport(ip, { verify: () => {} })
  }

  private async requestReport(
    ip: string,
    hooks: Pick<PeerRequest<unknown>, 'verify' | 'onLists'>,
  ): Promise<PeerObservation> {
    return this.transport
      .request(ip, { ...REPORT_REQUEST, ...hooks })
      .then((report) => ({ report: requireReportFrom(ip, report) }))
      .catch(toUnreachable)
  }

  /** Fetches the cluster key from a member. */
  async clusterKey(ip: string): Promise<string> {
    const request = { path: '/v1/join', body: {}, schema: peerResponseSchemas.join, description: 'key' }
    return (await this.transport.request(ip, request)).key
  }

  /** Returns the fingerprint that `ip` presents, without sending a request or pinning it. */
  async fingerprint(ip: string): Promise<string> {
    let presented: string | undefined
    const verify = (fingerprint: string | undefined) => {
      presented = fingerprint
      throw new PeerUnreachableError(unreachableReasons.create('no-certificate', { server: ip }))
    }
    try {
      await this.transport.request(ip, { ...REPORT_REQUEST, timeoutMs: OPERATOR_TIMEOUT_MS, verify })
    } catch (error) {
      if (presented === undefined) throw error
    }
    return presented!
  }

  /** Makes `ip` pin another member's certificate. */
  async trust(ip: string, server: string, fingerprint: string): Promise<void> {
    await this.post(ip, '/v1/trust', { server, fingerprint }, OPERATOR_TIMEOUT_MS)
  }

  /** Requests the vote of `ip` for this server. */
  async vote(ip: string, epoch: number): Promise<boolean> {
    try {
      const schema = peerResponseSchemas.vote
      const request = { path: '/v1/vote', body: { epoch }, schema, description: 'vote' }
      return (await this.transport.request(ip, request)).granted
    } catch {
      return false
    }
  }

  /** Cancels a proposal that was made on `ip`. */
  async cancel(ip: string, id: string): Promise<void> {
    await this.post(ip, '/v1/cancel', { id }, OPERATOR_TIMEOUT_MS)
  }

  /** Asks `ip` to fail over from this server, whose Redis has died, in an epoch above `epoch`. */
  async failover(ip: string, epoch: number): Promise<void> {
    await this.post(ip, '/v1/failover', { epoch })
  }

  /** Asks `ip`, a replica of this server, to promote itself at this offset. */
  async promote(ip: string, offset: number): Promise<void> {
    await this.post(ip, '/v1/take-over', { offset }, PROMOTE_TIMEOUT_MS)
  }

  /** Triggers a control loop round on `ip`. */
  async wakeUp(ip: string): Promise<void> {
    await this.post(ip, '/v1/hurry')
  }

  async restartSentinel(ip: string, master: string, epoch: number): Promise<void> {
    await this.post(ip, '/v1/renew-sentinel', { master, epoch }, SENTINEL_RESTART_TIMEOUT_MS)
  }

  /** Stages part of a backup on the master `ip`. */
  async stage(ip: string, request: StagePeerRequest, ms: number): Promise<void> {
    await this.post(ip, '/v1/stage', request, ms)
  }

  /** Reads or writes the notifiers' shared state on the master `ip`. */
  async notifier(ip: string, request: NotifierPeerRequest): Promise<NotifierPeerResponse> {
    return this.transport.request(ip, {
      path: '/v1/notifier',
      body: request,
      timeoutMs: NOTIFIER_TIMEOUT_MS,
      maxBytes: MAX_NOTIFIER_BODY_BYTES,
      schema: peerResponseSchemas.notifier,
      description: 'notifier response',
    })
  }

  /** Changes a replicated setting on the master `ip`. */
  async writeSetting<K extends SettingKind>(
    ip: string,
    kind: K,
    edit: SettingEdit<K>,
  ): Promise<SettingWriteResult<K>> {
    const { path, response: schema } = SETTING_WRITES[kind]
    return this.transport.request(ip, {
      path,
      body: edit,
      timeoutMs: SETTING_TIMEOUT_MS,
      schema,
      description: 'response',
    })
  }

  /** Removes decommissioned hosts on the master `ip`. */
  async decommission(ip: string, body: DecommissionPeerRequest): Promise<DecommissionPeerResponse> {
    return this.transport.request(ip, {
      path: '/v1/decommission',
      body,
      timeoutMs: DECOMMISSION_TIMEOUT_MS,
      schema: peerResponseSchemas.decommission,
      description: 'decommission response',
    })
  }

  /** Reads interface statistics from `ip`. */
  async stats(ip: string, request: object): Promise<object> {
    return this.transport.request(ip, {
      path: '/v1/stats',
      body: request,
      timeoutMs: STATS_TIMEOUT_MS,
      maxBytes: MAX_SAMPLES_BODY_BYTES,
      schema: peerResponseSchemas.stats,
      description: 'statistics response',
    })
  }

  /** Reads history from `ip`. */
  async past(ip: string, request: HistoryPeerRequest): Promise<HistoryPeerResponse> {
    return this.transport.request(ip, {
      path: '/v1/past',
      body: request,
      timeoutMs: HISTORY_TIMEOUT_MS,
      maxBytes: MAX_HISTORY_BODY_BYTES,
      schema: peerResponseSchemas.past,
      description: 'history response',
    })
  }

  close(): void {
    this.transport.close()
  }

  private async post(
    ip: string,
    path: string,
    body: object = {},
    timeoutMs = PEER_TIMEOUT_MS,
  ): Promise<void> {
    const schema = peerResponseSchemas.done
    await this.transport.request(ip, { path, body, timeoutMs, schema, description: 'response' })
  }
}

const toUnreachable = (error: unknown): PeerObservation => ({
  unreachable:
    error instanceof PeerUnreachableError
      ? error.reason
      : unreachableReasons.create('failed', { problem: errorMessage(error) }),
  ...(error instanceof NotAMemberError ? { stranger: true as const } : {}),
})

function requireReportFrom(ip: string, report: ServerReport): ServerReport {
  if (report.ip !== ip) throw new Error(`${ip} returned the report of another server, ${report.ip}`)
  return report
}

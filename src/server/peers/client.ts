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
import type { TokenEdit, TokenOutcome } from '../../model/settings/api-token.ts'
import type { EnrollmentEdit, EnrollmentOutcome } from '../../model/settings/enrollment.ts'
import type { LimitEdit } from '../../model/settings/limits.ts'
import { errorMessage } from '../../platform/log.ts'
import type { ServerIdentity } from '../pki/identity.ts'
import { PROMOTE_TIMEOUT_MS } from '../redis/switchover.ts'
import type { ClusterState } from './cluster-state.ts'
import { type CandidateSource, PeerUnreachableError } from './pinning.ts'
import { NotAMemberError, PEER_TIMEOUT_MS, PeerTransport } from './transport.ts'

/** How long one is waited for that did not answer the last time, in milliseconds. */
const SILENT_PEER_WAIT_MS = 200

/**
 * How long an operator waits for another server, in milliseconds: a busy one that took more than ANSWER_MS
 * made `trust server` fail.
 */
const OPERATOR_TIMEOUT_MS = 10_000

/** How long restarting a Sentinel may take, in milliseconds. */
const SENTINEL_RESTART_TIMEOUT_MS = 10_000

/** How long the master may take to keep a token, and to hear of a replica that has it, in milliseconds. */
const SETTING_TIMEOUT_MS = 3000
/** The same for hosts: all keys are looked through, in portions. */
const DECOMMISSION_TIMEOUT_MS = 15_000

/** How long counting or sending samples may take, in milliseconds. */
const STATS_TIMEOUT_MS = 25_000

/** The same for a portion of the past. */
const HISTORY_TIMEOUT_MS = 12_000

/**
 * How long the master may take for what the notifier reads and writes there, in milliseconds: longer than its
 * store may.
 */
const NOTIFIER_TIMEOUT_MS = 4000

/**
 * Asking the other servers. Every question has its deadline; a server that does not answer is a result, not
 * an error.
 */
export class PeerClient {
  private readonly state: ClusterState
  private readonly transport: PeerTransport
  /** What was seen of those that did not answer the last time. */
  private readonly silent = new Map<string, PeerObservation>()
  private readonly inFlight = new Map<string, Promise<PeerObservation>>()

  /** @param onLost told when a connection to another server ends: it may be gone */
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
   * What `ip` says. One that did not answer the last time holds up nobody: it is asked on, and heard when it
   * answers.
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
    const seen = await this.transport
      .request(ip, {
        path: '/v1/report',
        schema: peerResponseSchemas.report,
        description: 'report',
        onLists: (received) => {
          lists = received
        },
      })
      .then((report) => ({ report: requireReportFrom(ip, report) }))
      .catch(toUnreachable)
    const { desired } = this.state
    const newer = lists.find(
      ({ clusterId, generation }) => clusterId === desired?.clusterId && generation > desired.generation,
    )
    const result = newer ? { ...seen, newer } : seen
    // One that refuses has answered: were it silent, its refusal would outlive the command that ends it.
    if ('report' in result || 'stranger' in result) this.silent.delete(ip)
    else this.silent.set(ip, result)
    return result
  }

  /**
   * What a server says that this one was not told of, for a plan: it is not believed, and its certificate not
   * remembered. It answers only if it was told of this server.
   */
  async probe(ip: string): Promise<PeerObservation> {
    const request = {
      path: '/v1/report',
      schema: peerResponseSchemas.report,
      description: 'report',
      verify: () => {},
    }
    return this.transport
      .request(ip, request)
      .then((report) => ({ report: requireReportFrom(ip, report) }))
      .catch(toUnreachable)
  }

  /** The cluster's key, from its first server. Rejects with a sentence. */
  async clusterKey(ip: string): Promise<string> {
    return (
      await this.transport.request(ip, {
        path: '/v1/join',
        body: {},
        schema: peerResponseSchemas.join,
        description: 'key',
      })
    ).key
  }

  /**
   * The fingerprint of the certificate that `ip` shows now. It is told nothing, and is not believed for that.
   * Rejects with a sentence.
   */
  async fingerprint(ip: string): Promise<string> {
    let presented: string | undefined
    const verify = (fingerprint: string | undefined) => {
      presented = fingerprint
      throw new PeerUnreachableError(unreachableReasons.create('no-certificate', { server: ip }))
    }
    const request = {
      path: '/v1/report',
      timeoutMs: OPERATOR_TIMEOUT_MS,
      schema: peerResponseSchemas.report,
      description: 'report',
      verify,
    }
    try {
      await this.transport.request(ip, request)
    } catch (error) {
      if (presented === undefined) throw error
    }
    return presented!
  }

  /** Has `ip` believe this certificate of another member. Rejects with a sentence. */
  async trust(ip: string, server: string, fingerprint: string): Promise<void> {
    await this.post(ip, '/v1/trust', { server, fingerprint }, OPERATOR_TIMEOUT_MS)
  }

  /** Asks for the vote of `ip` for this server in an election. */
  async vote(ip: string, epoch: number): Promise<boolean> {
    try {
      const request = {
        path: '/v1/vote',
        body: { epoch },
        schema: peerResponseSchemas.vote,
        description: 'vote',
      }
      return (await this.transport.request(ip, request)).granted
    } catch {
      return false
    }
  }

  /** Takes back the change of this id, which was asked for on `ip`. Rejects with a sentence. */
  async cancel(ip: string, id: string): Promise<void> {
    await this.post(ip, '/v1/cancel', { id }, OPERATOR_TIMEOUT_MS)
  }

  /**
   * Asks `ip` to have its Sentinel fail over from this server, whose Redis has died, in an epoch above this
   * one.
   */
  async failover(ip: string, epoch: number): Promise<void> {
    await this.post(ip, '/v1/failover', { epoch })
  }

  /** Has `ip`, which follows this server, become the master at this offset. Rejects with a sentence. */
  async promote(ip: string, offset: number): Promise<void> {
    await this.post(ip, '/v1/take-over', { offset }, PROMOTE_TIMEOUT_MS)
  }

  /** Has `ip` look again at once, because it has something to do. */
  async wakeUp(ip: string): Promise<void> {
    await this.post(ip, '/v1/hurry')
  }

  /** Has `ip` restart its Sentinel. Rejects with a sentence. */
  async restartSentinel(ip: string, master: string, epoch: number): Promise<void> {
    await this.post(ip, '/v1/renew-sentinel', { master, epoch }, SENTINEL_RESTART_TIMEOUT_MS)
  }

  /** Has `ip`, the master, take what is staged of a backup (remote-staging.ts). Rejects with a sentence. */
  async stage(ip: string, request: StagePeerRequest, ms: number): Promise<void> {
    await this.post(ip, '/v1/stage', request, ms)
  }

  /** Has `ip`, the master, read or write what the notifiers of all servers share. Rejects with a sentence. */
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

  /** Has `ip`, the master, keep or delete a token of the REST API. Rejects with a sentence. */
  async token(ip: string, edit: TokenEdit): Promise<TokenOutcome> {
    const request = {
      path: '/v1/token',
      body: edit,
      timeoutMs: SETTING_TIMEOUT_MS,
      schema: peerResponseSchemas.token,
      description: 'response',
    }
    return (await this.transport.request(ip, request)).outcome
  }

  /** Has `ip`, the master, keep whether clear text is refused. Rejects with a sentence. */
  async clearText(ip: string, refused: boolean): Promise<void> {
    await this.post(ip, '/v1/clear-text', { refused }, SETTING_TIMEOUT_MS)
  }

  /** Has `ip`, the master, change who is let in. Rejects with a sentence. */
  async enrolment(ip: string, edit: EnrollmentEdit): Promise<EnrollmentOutcome> {
    return this.transport.request(ip, {
      path: '/v1/enrolment',
      body: edit,
      timeoutMs: SETTING_TIMEOUT_MS,
      schema: peerResponseSchemas.enrolment,
      description: 'response',
    })
  }

  /** Has `ip`, the master, set a limit. Rejects with a sentence. */
  async limit(ip: string, edit: LimitEdit): Promise<void> {
    await this.post(ip, '/v1/limit', edit, SETTING_TIMEOUT_MS)
  }

  /** Has `ip`, the master, remove hosts that are gone. Rejects with a sentence. */
  async decommission(ip: string, body: DecommissionPeerRequest): Promise<DecommissionPeerResponse> {
    return this.transport.request(ip, {
      path: '/v1/decommission',
      body,
      timeoutMs: DECOMMISSION_TIMEOUT_MS,
      schema: peerResponseSchemas.decommission,
      description: 'decommission response',
    })
  }

  /** Asks `ip` what it has of the interface statistics. Rejects with a sentence. */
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

  /** Asks `ip` of its past. Rejects with a sentence. */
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

  private async post(ip: string, path: string, body: object = {}, ms = PEER_TIMEOUT_MS): Promise<void> {
    await this.transport.request(ip, {
      path,
      body,
      timeoutMs: ms,
      schema: peerResponseSchemas.done,
      description: 'response',
    })
  }
}

const toUnreachable = (error: unknown): PeerObservation => ({
  unreachable:
    error instanceof PeerUnreachableError
      ? error.reason
      : unreachableReasons.create('failed', { problem: errorMessage(error) }),
  ...(error instanceof NotAMemberError ? { stranger: true as const } : {}),
})

/** The report of a server is about itself. */
function requireReportFrom(ip: string, report: ServerReport): ServerReport {
  if (report.ip !== ip) throw new Error(`${ip} returned the report of another server, ${report.ip}`)
  return report
}

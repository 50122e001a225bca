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
import type { Identity } from '../pki/identity.ts'
import { TAKE_OVER_MS } from '../redis/switchover.ts'
import type { ClusterState } from './cluster-state.ts'
import { type Candidates, NoReport } from './pinning.ts'
import { ANSWER_MS, PeerWire, TakenForStranger } from './transport.ts'

/** How long one is waited for that did not answer the last time, in milliseconds. */
const PATIENCE_MS = 200

/**
 * How long an operator waits for another server, in milliseconds: a busy one that took more than ANSWER_MS
 * made `trust server` fail.
 */
const OPERATOR_MS = 10_000

/** How long restarting a Sentinel may take, in milliseconds. */
const RENEW_MS = 10_000

/** How long the master may take to keep a token, and to hear of a replica that has it, in milliseconds. */
const TOKEN_MS = 3000
/** The same for hosts: all keys are looked through, in portions. */
const HOSTS_MS = 15_000

/** How long counting or sending samples may take, in milliseconds. */
const STATS_MS = 25_000

/** The same for a portion of the past. */
const PAST_MS = 12_000

/**
 * How long the master may take for what the notifier reads and writes there, in milliseconds: longer than its
 * store may.
 */
const NOTIFIER_MS = 4000

/**
 * Asking the other servers. Every question has its deadline; a server that does not answer is a result, not
 * an error.
 */
export class PeerClient {
  private readonly state: ClusterState
  private readonly wire: PeerWire
  /** What was seen of those that did not answer the last time. */
  private readonly silent = new Map<string, PeerObservation>()
  private readonly asking = new Map<string, Promise<PeerObservation>>()

  /** @param onLost told when a connection to another server ends: it may be gone */
  constructor(
    identity: Identity,
    state: ClusterState,
    address: string,
    candidates: Candidates,
    onLost: () => void = () => {},
  ) {
    this.state = state
    this.wire = new PeerWire(identity, state, address, candidates, onLost)
  }

  /**
   * What `ip` says. One that did not answer the last time holds up nobody: it is asked on, and heard when it
   * answers.
   */
  async report(ip: string): Promise<PeerObservation> {
    const before = this.silent.get(ip)
    if (before === undefined) return this.askReport(ip)
    const asked = this.asking.get(ip) ?? this.askReport(ip)
    this.asking.set(ip, asked)
    void asked.finally(() => this.asking.delete(ip))
    return Promise.race([asked, delay(PATIENCE_MS, before)])
  }

  private async askReport(ip: string): Promise<PeerObservation> {
    let told: ClusterMembership[] = []
    const seen = await this.wire
      .ask(ip, {
        path: '/v1/report',
        answer: peerResponseSchemas.report,
        what: 'report',
        onLists: (newest) => {
          told = newest
        },
      })
      .then((report) => ({ report: ownReport(ip, report) }))
      .catch(unseen)
    const { desired } = this.state
    const newer = told.find(
      ({ clusterId, generation }) => clusterId === desired?.clusterId && generation > desired.generation,
    )
    const answer = newer ? { ...seen, newer } : seen
    // One that refuses has answered: were it silent, its refusal would outlive the command that ends it.
    if ('report' in answer || 'stranger' in answer) this.silent.delete(ip)
    else this.silent.set(ip, answer)
    return answer
  }

  /**
   * What a server says that this one was not told of, for a plan: it is not believed, and its certificate not
   * remembered. It answers only if it was told of this server.
   */
  async probe(ip: string): Promise<PeerObservation> {
    const question = {
      path: '/v1/report',
      answer: peerResponseSchemas.report,
      what: 'report',
      judge: () => {},
    }
    return this.wire
      .ask(ip, question)
      .then((report) => ({ report: ownReport(ip, report) }))
      .catch(unseen)
  }

  /** The cluster's key, from its first server. Rejects with a sentence. */
  async clusterKey(ip: string): Promise<string> {
    return (
      await this.wire.ask(ip, { path: '/v1/join', body: {}, answer: peerResponseSchemas.join, what: 'key' })
    ).key
  }

  /**
   * The fingerprint of the certificate that `ip` shows now. It is told nothing, and is not believed for that.
   * Rejects with a sentence.
   */
  async fingerprint(ip: string): Promise<string> {
    let shown: string | undefined
    const judge = (fingerprint: string | undefined) => {
      shown = fingerprint
      throw new NoReport(unreachableReasons.create('no-certificate', { server: ip }))
    }
    const question = {
      path: '/v1/report',
      ms: OPERATOR_MS,
      answer: peerResponseSchemas.report,
      what: 'report',
      judge,
    }
    try {
      await this.wire.ask(ip, question)
    } catch (error) {
      if (shown === undefined) throw error
    }
    return shown!
  }

  /** Has `ip` believe this certificate of another member. Rejects with a sentence. */
  async trust(ip: string, server: string, fingerprint: string): Promise<void> {
    await this.tell(ip, '/v1/trust', { server, fingerprint }, OPERATOR_MS)
  }

  /** Asks for the vote of `ip` for this server in an election. */
  async vote(ip: string, epoch: number): Promise<boolean> {
    try {
      const question = { path: '/v1/vote', body: { epoch }, answer: peerResponseSchemas.vote, what: 'vote' }
      return (await this.wire.ask(ip, question)).granted
    } catch {
      return false
    }
  }

  /** Takes back the change of this id, which was asked for on `ip`. Rejects with a sentence. */
  async cancel(ip: string, id: string): Promise<void> {
    await this.tell(ip, '/v1/cancel', { id }, OPERATOR_MS)
  }

  /**
   * Asks `ip` to have its Sentinel fail over from this server, whose Redis has died, in an epoch above this
   * one.
   */
  async failover(ip: string, epoch: number): Promise<void> {
    await this.tell(ip, '/v1/failover', { epoch })
  }

  /** Has `ip`, which follows this server, become the master at this offset. Rejects with a sentence. */
  async takeOver(ip: string, offset: number): Promise<void> {
    await this.tell(ip, '/v1/take-over', { offset }, TAKE_OVER_MS)
  }

  /** Has `ip` look again at once, because it has something to do. */
  async hurry(ip: string): Promise<void> {
    await this.tell(ip, '/v1/hurry')
  }

  /** Has `ip` restart its Sentinel. Rejects with a sentence. */
  async renewSentinel(ip: string, master: string, epoch: number): Promise<void> {
    await this.tell(ip, '/v1/renew-sentinel', { master, epoch }, RENEW_MS)
  }

  /** Has `ip`, the master, take what is staged of a backup (remote-staging.ts). Rejects with a sentence. */
  async stage(ip: string, question: StagePeerRequest, ms: number): Promise<void> {
    await this.tell(ip, '/v1/stage', question, ms)
  }

  /** Has `ip`, the master, read or write what the notifiers of all servers share. Rejects with a sentence. */
  async notifier(ip: string, question: NotifierPeerRequest): Promise<NotifierPeerResponse> {
    const [path, bytes, what] = ['/v1/notifier', MAX_NOTIFIER_BODY_BYTES, 'answer about the notifier']
    return this.wire.ask(ip, {
      path,
      body: question,
      ms: NOTIFIER_MS,
      bytes,
      answer: peerResponseSchemas.notifier,
      what,
    })
  }

  /** Has `ip`, the master, keep or delete a token of the REST API. Rejects with a sentence. */
  async token(ip: string, edit: TokenEdit): Promise<TokenOutcome> {
    const question = {
      path: '/v1/token',
      body: edit,
      ms: TOKEN_MS,
      answer: peerResponseSchemas.token,
      what: 'answer',
    }
    return (await this.wire.ask(ip, question)).outcome
  }

  /** Has `ip`, the master, keep whether clear text is refused. Rejects with a sentence. */
  async clearText(ip: string, refused: boolean): Promise<void> {
    await this.tell(ip, '/v1/clear-text', { refused }, TOKEN_MS)
  }

  /** Has `ip`, the master, change who is let in. Rejects with a sentence. */
  async enrolment(ip: string, edit: EnrollmentEdit): Promise<EnrollmentOutcome> {
    const [path, what] = ['/v1/enrolment', 'answer']
    return this.wire.ask(ip, { path, body: edit, ms: TOKEN_MS, answer: peerResponseSchemas.enrolment, what })
  }

  /** Has `ip`, the master, set a limit. Rejects with a sentence. */
  async limit(ip: string, edit: LimitEdit): Promise<void> {
    await this.tell(ip, '/v1/limit', edit, TOKEN_MS)
  }

  /** Has `ip`, the master, remove hosts that are gone. Rejects with a sentence. */
  async decommission(ip: string, body: DecommissionPeerRequest): Promise<DecommissionPeerResponse> {
    const [path, what] = ['/v1/decommission', 'answer about hosts']
    return this.wire.ask(ip, { path, body, ms: HOSTS_MS, answer: peerResponseSchemas.decommission, what })
  }

  /** Asks `ip` what it has of the interface statistics. Rejects with a sentence. */
  async stats(ip: string, question: object): Promise<object> {
    const [path, bytes, what] = ['/v1/stats', MAX_SAMPLES_BODY_BYTES, 'answer about samples']
    return this.wire.ask(ip, {
      path,
      body: question,
      ms: STATS_MS,
      bytes,
      answer: peerResponseSchemas.stats,
      what,
    })
  }

  /** Asks `ip` of its past. Rejects with a sentence. */
  async past(ip: string, question: HistoryPeerRequest): Promise<HistoryPeerResponse> {
    const [path, bytes, what] = ['/v1/past', MAX_HISTORY_BODY_BYTES, 'answer about the past']
    return this.wire.ask(ip, {
      path,
      body: question,
      ms: PAST_MS,
      bytes,
      answer: peerResponseSchemas.past,
      what,
    })
  }

  close(): void {
    this.wire.close()
  }

  private async tell(ip: string, path: string, body: object = {}, ms = ANSWER_MS): Promise<void> {
    await this.wire.ask(ip, { path, body, ms, answer: peerResponseSchemas.done, what: 'answer' })
  }
}

const unseen = (error: unknown): PeerObservation => ({
  unreachable:
    error instanceof NoReport
      ? error.reason
      : unreachableReasons.create('failed', { problem: errorMessage(error) }),
  ...(error instanceof TakenForStranger ? { stranger: true as const } : {}),
})

/** The report of a server is about itself. */
function ownReport(ip: string, report: ServerReport): ServerReport {
  if (report.ip !== ip) throw new Error(`${ip} answered the report of ${report.ip}`)
  return report
}

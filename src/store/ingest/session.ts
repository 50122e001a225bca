import { randomUUID } from 'node:crypto'
import type { Redis } from 'ioredis'
import { parseQuotaReason, quotaReasons } from '../../model/messages/quota-reasons.ts'
import { explainWriteRejection } from '../../model/messages/write-errors.ts'
import type { Batch } from '../../model/protocol/batch.ts'
import { type FunctionReply, functionReplySchema, parseStoreProtocol } from '../../model/protocol/store.ts'
import { PROTOCOL } from '../../model/protocol/version.ts'
import type { AgentInfo } from '../../model/queries/store-reader.ts'
import { validateWithSchema } from '../../model/schemas.ts'
import { type ClusterInfo, parseClusterInfo, parseClusterInfoWithPins } from './cluster-info.ts'

/** The store will never take this batch; `reason` says why. Nothing of it was applied. */
export class BatchRejectedError extends Error {
  readonly seq: number
  readonly reason: string
  constructor(seq: number, reason: string) {
    super(`the store rejected batch ${seq}: ${reason}`)
    this.seq = seq
    this.reason = reason
  }
}

/** A backup is being restored there: it takes a while, and asking at once again is of no use. */
export class RestoreInProgressError extends Error {}

/**
 * The store takes nothing of this agent now, and says when to try again, on the same connection. Nothing that
 * was sent with this call was applied.
 */
export class RetryLaterError extends Error {
  readonly waitMs: number
  constructor(message: string, waitMs: number) {
    super(message)
    this.waitMs = waitMs
  }
}

/** Another agent has this host name. */
export class HostnameConflictError extends Error {}

/** An operator has to let this agent have its host name. */
export class ApprovalRequiredError extends HostnameConflictError {}

/** What an agent presents to be let in (agent/identity/secret.ts). */
export interface AgentCredentials {
  readonly secret?: string | undefined
  /** Where new hosts are let in with a token. */
  readonly token?: string | undefined
}

/**
 * How long a WAIT for the first replica may take; past it the master may be cut off, so the agent looks
 * again.
 */
const REPLICA_ACK_TIMEOUT_MS = 600

/** How long to leave a master whose memory is full, in milliseconds: it makes room once a second. */
const OUT_OF_MEMORY_RETRY_MS = 500
/** An agent is sent away for no longer, in milliseconds, whatever who says so would have. */
const MAX_RETRY_DELAY_MS = 60_000

/**
 * One agent's conversation with one master. Anything that rejects, other than BatchRefused, NotNow and
 * NameTaken, means that it is over: close it, find the master again, say hello, and go on from the mark that
 * it answers.
 */
export class IngestSession {
  readonly ip: string
  private readonly redis: Redis
  private readonly secure: boolean
  private readonly host: string
  private readonly agent: string
  private readonly id = randomUUID()
  private highAvailability = false
  /** The protocol version of the master, known after the hello. */
  private protocol: number = PROTOCOL.initial

  /** @param secure whether the connection is over TLS, to a server that is known by its certificate */
  constructor(ip: string, redis: Redis, host: string, agent: string, secure = false) {
    this.ip = ip
    this.redis = redis
    this.secure = secure
    this.host = host
    this.agent = agent
  }

  /**
   * Takes the host name, and proves that everything up to the answered mark is on a replica too: the hello is
   * itself a write, so that the WAIT behind it on the same connection covers what came before (a WAIT as a
   * connection's first command returned 2 at once for an unreplicated write, measured).
   */
  async hello(now: number, { secret, token }: AgentCredentials = {}): Promise<ClusterInfo> {
    // Redis tells its functions nothing of a connection: where the agent is, it says itself.
    const credentialArgs =
      secret === undefined ? [] : [secret, this.redis.stream?.localAddress ?? '', token ?? '']
    const hello = ['netq_hello', this.host, this.agent, this.id, String(now), ...credentialArgs]
    const [reply] = await this.runPipeline([hello])
    const parsed = parseFunctionReply(reply)
    const cluster = parseClusterInfoWithPins(parsed, this.secure)
    this.protocol = parseStoreProtocol(parsed)
    this.highAvailability = cluster.servers.length > 1
    if (this.highAvailability)
      this.requireReplicaAck(Number(await this.redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS)))
    return cluster
  }

  /**
   * Applies batches in order, and resolves once they are acknowledged: applied, and on at least one replica
   * (on the one server there is, where HA is off). A batch that was applied before is skipped by the store.
   * The store may leave the last of them for another time: the answered mark says how far it came.
   * @param batches at least one
   * @param resentUpTo batches up to this number were sent before, on another connection
   */
  async push(batches: readonly Batch[], resentUpTo: number): Promise<ClusterInfo> {
    const calls =
      this.protocol >= PROTOCOL.localAdministration
        ? [this.buildPushCall(batches, resentUpTo)]
        : batches.map((batch) => this.buildLegacyApplyCall(batch, resentUpTo))
    const replies = await this.runPipeline(calls, this.highAvailability ? 1 : 0)
    const replicas = this.highAvailability ? Number(replies.pop()) : 0
    let cluster: ClusterInfo | undefined
    for (const [i, reply] of replies.entries()) {
      const parsed = parseFunctionReply(reply, batches[i])
      if (parsed[0] === 'REFUSED') throw toRejectionError(parsed, batches)
      cluster = parseClusterInfo(parsed)
      if (parsed[0] === 'GAP') {
        const { lastAppliedSeq } = cluster
        throw new Error(
          `batch ${batches.find(({ seq }) => seq > lastAppliedSeq)?.seq} does not follow the store's last applied batch ${lastAppliedSeq}`,
        )
      }
    }
    if (!this.highAvailability && cluster!.servers.length > 1) {
      // The cluster was formed since the hello: from now on one replica has to confirm, beginning with this.
      this.highAvailability = true
      this.requireReplicaAck(Number(await this.redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS)))
    } else this.requireReplicaAck(replicas)
    return cluster!
  }

  /** "I live", with what the agent says of itself. */
  async sendHeartbeat(now: number, info: AgentInfo): Promise<ClusterInfo> {
    const [reply] = await this.runPipeline([
      ['netq_beat', this.host, this.id, String(now), JSON.stringify(info)],
    ])
    const cluster = parseClusterInfoWithPins(parseFunctionReply(reply), this.secure)
    // The cluster may have been formed since the hello: what comes from now on has to be confirmed.
    this.highAvailability ||= cluster.servers.length > 1
    return cluster
  }

  /**
   * Whether everything that was sent so far is known to be on two replicas. It waits for nothing, and has
   * nobody asked: the replicas say each second how far they are, and whenever anybody waits.
   */
  async isOnTwoReplicas(): Promise<boolean> {
    return this.highAvailability && Number(await this.redis.call('WAIT', 0, 1)) >= 2
  }

  close(): void {
    this.redis.disconnect()
  }

  /** Resolves when the connection has ended, by whatever cause. */
  waitForClose(): Promise<void> {
    if (this.redis.status === 'end') return Promise.resolve()
    return new Promise((resolve) => this.redis.once('end', () => resolve()))
  }

  private buildPushCall(batches: readonly Batch[], resentUpTo: number): string[] {
    const args = batches.flatMap(({ prev, seq, time, payload }) => [
      ...[String(prev), String(seq), String(time)],
      ...[seq <= resentUpTo ? 'resent' : '', payload],
    ])
    return ['netq_push', this.host, this.id, ...args]
  }

  private buildLegacyApplyCall({ prev, seq, time, payload }: Batch, resentUpTo: number): string[] {
    const numbers = [prev, seq, time].map(String)
    const resent = seq <= resentUpTo ? ['resent'] : []
    return ['netq_apply', this.host, this.id, ...numbers, payload, ...resent]
  }

  /**
   * The calls and, with `replicas`, a WAIT for them, in one write; replies in order (errors in their place).
   */
  private async runPipeline(calls: readonly string[][], replicas = 0): Promise<unknown[]> {
    const pipeline = this.redis.pipeline()
    for (const [name, ...args] of calls) pipeline.call('FCALL', name!, '0', ...args)
    if (replicas > 0) pipeline.call('WAIT', replicas, REPLICA_ACK_TIMEOUT_MS)
    const results = (await pipeline.exec()) ?? []
    return results.map(([error, value]) => error ?? value)
  }

  private requireReplicaAck(replicas: number): void {
    if (this.highAvailability && !(replicas >= 1))
      throw new Error(`no replica of ${this.ip} acknowledged the write within ${REPLICA_ACK_TIMEOUT_MS} ms`)
  }
}

/**
 * What a function answers. Throws what its refusal means to the agent.
 * @param batch the batch that it was given, where it was one
 */
function parseFunctionReply(reply: unknown, batch?: Batch): FunctionReply {
  if (!(reply instanceof Error))
    return validateWithSchema(functionReplySchema, reply, 'unexpected reply: not a netq telemetry server')
  const { message } = reply
  if (batch && /REFUSED/.test(message))
    throw new BatchRejectedError(batch.seq, message.replace(/^.*REFUSED /, ''))
  if (/NAMEINUSE|FOREIGN/.test(message))
    throw new HostnameConflictError(message.replace(/^.*(NAMEINUSE|FOREIGN) /, ''))
  if (/^NOTADMITTED /.test(message)) throw new ApprovalRequiredError(message.replace('NOTADMITTED ', ''))
  if (/^RESTORING /.test(message)) throw new RestoreInProgressError(message.replace('RESTORING ', ''))
  const [, code, limit, waitMs] = /^LIMITED (\w+) (\d+) (\d+)/.exec(message) ?? []
  if (code !== undefined)
    throw new RetryLaterError(
      describeQuota(code, Number(limit)),
      Math.min(Number(waitMs), MAX_RETRY_DELAY_MS),
    )
  if (message.startsWith('OOM'))
    throw new RetryLaterError('the master is rejecting updates: its memory is full', OUT_OF_MEMORY_RETRY_MS)
  throw new Error(describeRedisError(message))
}

/** What netq_push says of a malformed batch; it is one of those that it was given. */
function toRejectionError(
  [, , , , , rejectedSeq, reason = '']: FunctionReply,
  batches: readonly Batch[],
): Error {
  const rejected = batches.find(({ seq }) => seq === Number(rejectedSeq))
  return rejected
    ? new BatchRejectedError(rejected.seq, reason)
    : new Error('the store rejected a batch that was not in the request')
}

function describeQuota(code: string, limit: number): string {
  const quota = parseQuotaReason(code, limit)
  const reason = quota ? quotaReasons.format(quota) : `a limit was reached (${code}: ${limit})`
  return `the servers are rejecting updates from this host: ${reason}`
}

/** Redis' own refusals in an operator's words. */
function describeRedisError(message: string): string {
  if (message.startsWith('READONLY')) return 'the server is now a replica'
  const reason = explainWriteRejection(message)
  if (reason !== undefined) return `the master is rejecting writes: ${reason}`
  if (/Function not found/.test(message))
    return 'the master is not ready yet (its Redis functions are not loaded)'
  return message
}

import { randomUUID } from 'node:crypto'
import type { Redis } from 'ioredis'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import { AGENT_USER_PREFIX, deriveAgentLogin } from '../../protocol/access/agent-login.ts'
import { type Batch, MAX_BATCH_PAYLOAD_BYTES } from '../../protocol/core/batch.ts'
import type { LuaFunctionReply } from '../../protocol/core/redis-replies.ts'
import { isSupportedProtocol, MIN_RELEASE } from '../../protocol/core/version.ts'
import { parseQuotaReason, quotaReasons } from '../../protocol/messages/quota-reasons.ts'
import { explainWriteRejection, isMissingFunction } from '../../protocol/messages/write-errors.ts'
import type { DeviceAssignment } from '../../protocol/poller/poll-status.ts'
import type { AgentReportedInfo } from '../../protocol/read-model.ts'
import type { SampleDocument } from '../../protocol/stats/samples.ts'
import { MAX_REPLICA_LAG_S } from '../client/replication.ts'
import {
  type ClusterInfo,
  parseClusterInfo,
  parseClusterInfoWithPins,
  validateLuaFunctionReply,
} from './cluster-info.ts'

/** The store permanently rejected a batch. No part of it was applied. */
export class BatchRejectedError extends Error {
  readonly seq: number
  readonly reason: string
  constructor(seq: number, reason: string) {
    super(`the store rejected batch ${seq}: ${reason}`)
    this.seq = seq
    this.reason = reason
  }
}

/** The master refused a request for a reason that a failover does not remove, such as its ACL. */
export class RequestRefusedError extends Error {}

/** The store is restoring a backup. That takes a while, so an immediate retry is pointless. */
export class RestoreInProgressError extends Error {}

/** The store is throttling this agent and applied nothing. Retry on the same connection after `waitMs`. */
export class RetryLaterError extends Error {
  readonly waitMs: number
  constructor(message: string, waitMs: number) {
    super(message)
    this.waitMs = waitMs
  }
}

/** The servers are moving the host to the agent's new name. Say hello again shortly. */
export class RenamePendingError extends Error {}

/** The agent has no login yet, and its hello has asked for one. Say hello again shortly. */
export class LoginPendingError extends RequestRefusedError {}

/** Another agent owns this hostname, or the servers need a later release of this one. */
export class HostnameConflictError extends Error {}

/** An operator must approve this agent before it can use its hostname. */
export class ApprovalRequiredError extends HostnameConflictError {}

/** The credentials that an agent presents in its hello (agent/identity/agent-secret.ts). */
export interface AgentCredentials {
  readonly secret: string
  /** The enrollment token, if the servers require one for new hosts. */
  readonly token?: string | undefined
  /** The secret that is to replace `secret`. */
  readonly nextSecret?: string | undefined
}

interface HeartbeatReply extends ClusterInfo {
  /** Unvalidated, and empty if the agent's assignment is current. */
  readonly probeAssignment?: string
  readonly learnsFlows?: true
  /** Unvalidated, and empty if the agent's are current. */
  readonly monitoredAddresses?: string
}

/** After this long without an acknowledgment the master rejects writes too, so the agent searches again. */
const REPLICA_ACK_TIMEOUT_MS = MAX_REPLICA_LAG_S * 1000

/** A master whose memory is full prunes once a second. */
const OUT_OF_MEMORY_RETRY_MS = 500
const MAX_REASON_LENGTH = 300
/** Caps the retry delay that a server can request. */
const MAX_RETRY_DELAY_MS = 60_000

/**
 * One agent's session with one master. Any error other than BatchRejectedError, RetryLaterError and
 * HostnameConflictError ends the session: find the master again, say hello, and resume from the
 * last applied batch in the reply.
 */
export class IngestSession {
  readonly ip: string
  private readonly redis: Redis
  private readonly host: string
  private readonly agent: string
  private readonly id = randomUUID()
  private highAvailability = false

  constructor(ip: string, redis: Redis, host: string, agent: string) {
    this.ip = ip
    this.redis = redis
    this.host = host
    this.agent = agent
  }

  /**
   * Claims the hostname, and proves that all batches up to the returned sequence number are on a replica. The
   * hello is itself a write, so the WAIT that follows it covers all earlier writes. As the first command on a
   * connection, WAIT returned 2 immediately despite an unreplicated write (measured).
   */
  hello(
    now: number,
    credentials: AgentCredentials,
    formerNames: readonly string[] = [],
  ): Promise<ClusterInfo> {
    const { secret, token = '', nextSecret } = credentials
    logIn(this.redis, this.host, credentials)
    // Redis functions cannot see the client's address, so the agent reports its own.
    const address = this.redis.stream?.localAddress ?? ''
    const { verifiers } = deriveAgentLogin(nextSecret ?? secret)
    const rotation = nextSecret === undefined ? [] : [nextSecret]
    const proof = [secret, address, token, formerNames.join(' '), verifiers, ...rotation]
    return this.open(['netq_hello', this.host, this.agent, this.id, String(now), ...proof])
  }

  /** Like `hello`, for the poller to which the master has assigned this device. */
  helloAsPoller(now: number, key: string, { epoch, server }: DeviceAssignment): Promise<ClusterInfo> {
    const device = [this.host, String(epoch), this.agent]
    return this.open(['netq_poller_hello', key, server, ...device, this.id, String(now)])
  }

  private async open(hello: string[]): Promise<ClusterInfo> {
    const [reply] = await this.runPipeline([hello])
    const parsed = parseFunctionReply(reply)
    requireSupportedMaster(parsed)
    const cluster = parseClusterInfoWithPins(parsed)
    this.highAvailability = cluster.servers.length > 1
    if (this.highAvailability) await this.waitForReplica()
    return cluster
  }

  /**
   * Applies batches in order, and resolves once they are acknowledged: applied and, with HA on, on at least
   * one replica. The store skips batches that it has already applied. It may also defer the last ones, so
   * check `lastAppliedSeq` in the result.
   * @param batches at least one
   * @param resentUpTo batches up to this sequence number were already sent on another connection
   */
  async push(batches: readonly Batch[], resentUpTo: number): Promise<ClusterInfo> {
    // Redis drops the connection on a much larger argument, so the store could not reject it by number.
    const oversized = batches.find(({ payload }) => Buffer.byteLength(payload) > MAX_BATCH_PAYLOAD_BYTES)
    if (oversized) throw new BatchRejectedError(oversized.seq, 'the batch is larger than 1 MiB')
    const call = this.buildPushCall(batches, resentUpTo)
    const [reply, replicas] = await this.runPipeline([call], this.highAvailability ? 1 : 0)
    const parsed = parseFunctionReply(reply)
    if (parsed[0] === 'REFUSED') throw toRejectionError(parsed, batches)
    const cluster = parseClusterInfo(parsed)
    if (parsed[0] === 'GAP') {
      const { lastAppliedSeq } = cluster
      const next = batches.find(({ seq }) => seq > lastAppliedSeq)?.seq
      throw new Error(`batch ${next} does not follow the store's last applied batch ${lastAppliedSeq}`)
    }
    if (!this.highAvailability && cluster.servers.length > 1) {
      // The cluster has formed since the hello, so this and all later writes need a replica's acknowledgment.
      this.highAvailability = true
      await this.waitForReplica()
    } else this.requireReplicaAck(replicas)
    return cluster
  }

  /**
   * @param probeVersion the version of the agent's probe assignment; undefined if it cannot probe
   * @param addressesVersion the version of its monitored addresses, which only an agent that can probe has
   */
  async sendHeartbeat(
    now: number,
    info: AgentReportedInfo,
    probeVersion?: string,
    addressesVersion?: string,
  ): Promise<HeartbeatReply> {
    const heartbeat = ['netq_beat', this.host, this.id, String(now), encodeAgentInfo(info)]
    if (probeVersion !== undefined) heartbeat.push(probeVersion, this.redis.stream?.localAddress ?? '-')
    if (probeVersion !== undefined && addressesVersion !== undefined) heartbeat.push(addressesVersion)
    const [reply] = await this.runPipeline([heartbeat])
    const parsed = parseFunctionReply(reply)
    const cluster = parseClusterInfoWithPins(parsed)
    // If the cluster has formed since the hello, later writes need a replica's acknowledgment.
    this.highAvailability ||= cluster.servers.length > 1
    return probeVersion === undefined
      ? cluster
      : {
          ...cluster,
          probeAssignment: parsed[9] ?? '',
          monitoredAddresses: parsed[11] ?? '',
          ...(parsed[10] === 'sockets' && { learnsFlows: true }),
        }
  }

  /** In ms since the epoch, or undefined on an error. The next call reports a lost connection. */
  async readTime(): Promise<number | undefined> {
    const reply: unknown = await this.redis.time().catch(() => undefined)
    const time = Array.isArray(reply) ? 1000 * Number(reply[0]) + Math.floor(reply[1] / 1000) : Number.NaN
    return Number.isSafeInteger(time) ? time : undefined
  }

  /** Stores samples without waiting for a replica. Returns the reasons for those that were refused. */
  async sendSamples(samples: readonly SampleDocument[]): Promise<string[]> {
    const calls = samples.map(({ kind, time, text }) => [
      'netq_sample',
      this.host,
      this.id,
      kind,
      String(time),
      text,
    ])
    return (await this.runPipeline(calls)).flatMap((reply, i) => {
      if (!(reply instanceof Error)) return []
      const error = toFunctionError(reply)
      if (!(error instanceof RequestRefusedError || error instanceof RetryLaterError)) throw error
      return `the ${samples[i]!.kind} sample was dropped: ${error.message}`
    })
  }

  private buildPushCall(batches: readonly Batch[], resentUpTo: number): string[] {
    const args = batches.flatMap(({ prev, seq, time, payload }) => [
      ...[String(prev), String(seq), String(time)],
      ...[seq <= resentUpTo ? 'resent' : '', payload],
    ])
    return ['netq_push', this.host, this.id, ...args]
  }

  /**
   * Sends the calls in one pipeline, followed by a WAIT if `replicas` is positive. Returns the replies in
   * order, with an Error in place of each failed one.
   */
  private async runPipeline(calls: readonly string[][], replicas = 0): Promise<unknown[]> {
    const pipeline = this.redis.pipeline()
    for (const [name, ...args] of calls) pipeline.call('FCALL', name!, '0', ...args)
    if (replicas > 0) pipeline.call('WAIT', replicas, REPLICA_ACK_TIMEOUT_MS)
    const results = (await pipeline.exec()) ?? []
    return results.map(([error, value]) => error ?? value)
  }

  private async waitForReplica(): Promise<void> {
    this.requireReplicaAck(
      await this.redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS).catch((error: unknown) => error),
    )
  }

  private requireReplicaAck(reply: unknown): void {
    if (reply instanceof Error) throw toSessionError(reply)
    if (this.highAvailability && !(Number(reply) >= 1))
      throw new Error(`no replica of ${this.ip} acknowledged the write within ${REPLICA_ACK_TIMEOUT_MS} ms`)
  }
}

/**
 * Sends an agent's login ahead of its next command, so that it costs no round trip. If the server has no such
 * user yet, the connection stays anonymous, and a hello on it asks for one.
 */
export function logIn(redis: Redis, host: string, { secret, nextSecret }: AgentCredentials): void {
  const user = AGENT_USER_PREFIX + normalizeHostname(host)
  redis.call('AUTH', user, deriveAgentLogin(nextSecret ?? secret).password).catch(() => {})
}

/** The store's JSON check rejects DEL and unpaired surrogates, which a program's error text may contain. */
function encodeAgentInfo(info: AgentReportedInfo): string {
  return JSON.stringify(info, (_, value: unknown) =>
    typeof value === 'string' ? value.toWellFormed().replaceAll('\x7f', '?') : value,
  )
}

/** Parses a Lua function's reply. An error reply is thrown as the matching error class. */
function parseFunctionReply(reply: unknown): LuaFunctionReply {
  if (reply instanceof Error) throw toFunctionError(reply)
  return validateLuaFunctionReply(reply)
}

/** An older master would ignore parts of the hello, such as the secret that is to replace the current one. */
function requireSupportedMaster([, , , , , , , protocol]: LuaFunctionReply): void {
  if (isSupportedProtocol(Number(protocol))) return
  throw new RequestRefusedError(
    `the servers are too old for this agent. Upgrade them to netq ${MIN_RELEASE} or later. Changes stay in the spool until then`,
  )
}

/** Converts an error reply of a Lua function to the matching error class. */
function toFunctionError(reply: Error): Error {
  const { message } = reply
  if (/NAMEINUSE|FOREIGN/.test(message))
    return new HostnameConflictError(message.replace(/^.*(NAMEINUSE|FOREIGN) /, ''))
  if (/^NOTADMITTED /.test(message)) return new ApprovalRequiredError(message.replace('NOTADMITTED ', ''))
  if (/^NOLOGIN /.test(message)) return new LoginPendingError(message.replace('NOLOGIN ', ''))
  if (/^RENAMING /.test(message)) return new RenamePendingError(message.replace('RENAMING ', ''))
  if (/^RESTORING /.test(message)) return new RestoreInProgressError(message.replace('RESTORING ', ''))
  const [, code, limit, waitMs] = /^LIMITED (\w+) (\d+) (\d+)/.exec(message) ?? []
  const delayMs = Math.min(Number(waitMs), MAX_RETRY_DELAY_MS)
  if (code !== undefined) return new RetryLaterError(describeQuota(code, Number(limit)), delayMs)
  if (message.startsWith('OOM'))
    return new RetryLaterError('the master is rejecting updates: its memory is full', OUT_OF_MEMORY_RETRY_MS)
  return toSessionError(reply)
}

/** Converts the REFUSED reply of netq_push, which names one of the submitted batches, to an error. */
function toRejectionError(reply: LuaFunctionReply, batches: readonly Batch[]): Error {
  const [, , , , , rejectedSeq, reason = ''] = reply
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

/** Translates an error for operators. An error reply is a refusal, unless it is part of a failover. */
function toSessionError(cause: Error): Error {
  const { name, message } = cause
  if (message.startsWith('READONLY')) return new Error('the server is now a replica', { cause })
  const reason = explainWriteRejection(message)
  if (reason !== undefined) return new Error(`the master is rejecting writes: ${reason}`, { cause })
  const isFailover = /^(LOADING|MASTERDOWN|UNBLOCKED|BUSY) |^ERR WAIT /.test(message)
  if (name !== 'ReplyError' || isFailover) return new Error(message, { cause })
  if (isMissingFunction(message))
    return new RequestRefusedError('the master is not ready yet (its Redis functions are not loaded)', {
      cause,
    })
  const detail = truncatePrintable(message.replace(/^REFUSED /, ''), MAX_REASON_LENGTH)
  return new RequestRefusedError(`the master refuses this agent's requests: ${detail}`, { cause })
}

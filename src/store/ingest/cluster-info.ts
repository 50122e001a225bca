import { isIP } from 'node:net'
import type { Redis } from 'ioredis'
import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import { type LuaFunctionReply, luaFunctionReplySchema } from '../../protocol/core/redis-replies.ts'
import { type GivenUpNotice, parseGivenUpNotice } from '../../protocol/given-up-tables.ts'
import { validateWithSchema } from '../../protocol/values/schemas.ts'

/**
 * How far the servers' disks have got. A write made at marker n is on disk once a value above n is reported.
 */
export interface FlushProgress {
  /** The master's heartbeat count at the time of the reply. */
  readonly marker: number
  readonly onMajority: number
  /** Does not advance while HA is off. */
  readonly onAll: number
}

/** The store's reply to an agent: its last applied batch, and the cluster's membership. */
export interface ClusterInfo {
  readonly lastAppliedSeq: number
  /** The cluster's servers, in order. Empty while HA is off. */
  readonly servers: readonly string[]
  readonly clusterId: string
  readonly flush: FlushProgress
  /** Certificate fingerprints by server address. Absent in batch replies. */
  readonly certificates?: ReadonlyMap<string, string>
  /** The cluster IDs that this store had before HA was disabled and re-enabled. Absent in batch replies. */
  readonly previousClusterIds?: readonly string[]
  /** Set while the host has given up tables. Absent in the reply to a hello. */
  readonly givenUp?: GivenUpNotice
}

const UNEXPECTED_REPLY = 'unexpected reply: not a netq telemetry server'

export const validateLuaFunctionReply = (reply: unknown): LuaFunctionReply =>
  validateWithSchema(luaFunctionReplySchema, reply, UNEXPECTED_REPLY)

export function parseClusterInfo(reply: LuaFunctionReply): ClusterInfo {
  const [, lastAppliedSeq, servers, clusterId] = reply
  const markers = /^(\d{1,15}) (\d{1,15}) (\d{1,15})$/.exec(reply[8] ?? '')
  if (!markers) throw new Error(`${UNEXPECTED_REPLY} (it does not say what is on disk)`)
  const flush = { marker: Number(markers[1]), onMajority: Number(markers[2]), onAll: Number(markers[3]) }
  const givenUp = parseGivenUpNotice(reply[12])
  return { lastAppliedSeq, servers, clusterId, flush, ...(givenUp && { givenUp }) }
}

/** Parses a hello or heartbeat reply. */
export function parseClusterInfoWithPins(reply: LuaFunctionReply): ClusterInfo {
  const [, , , , , pins, previousIds = ''] = reply
  const info = { ...parseClusterInfo(reply), previousClusterIds: previousIds.split(' ') }
  return pins ? { ...info, certificates: parseCertificatePins(pins) } : info
}

/** Fetches cluster info from a master or a replica, without a hello. */
export async function fetchClusterInfo(redis: Redis): Promise<ClusterInfo> {
  const raw = await redis.call('FCALL', 'netq_vouched', '0')
  return parseClusterInfoWithPins(validateLuaFunctionReply(raw))
}

/** Parses `<address> <fingerprint> <address> <fingerprint> ...`, skipping invalid pairs. */
export function parseCertificatePins(pins: string): ReadonlyMap<string, string> {
  const tokens = pins.split(' ')
  const pairs = tokens.flatMap((token, i) =>
    FINGERPRINT_PATTERN.test(token) ? [[tokens[i - 1] ?? '', token] as const] : [],
  )
  return new Map(pairs.filter(([address]) => isIP(address) !== 0))
}

import { formatAge } from '../../text/format/duration.ts'
import {
  type CatalogValue,
  defineCatalog,
  fixedText,
  numberFact,
  optional,
  safeName,
  safeText,
  template,
} from './catalog.ts'
import { unreachableReasons } from './unreachable.ts'

/**
 * How a server is, as the column Status of `show server` has it. Facts that change by themselves may be
 * absent (steady).
 */
export const serverStatuses = defineCatalog({
  ok: fixedText('ok'),
  unknown: fixedText('unknown'),
  unreachable: template(
    { why: optional(unreachableReasons.schema) },
    (f) => `unreachable${f.why ? `: ${unreachableReasons.format(f.why)}` : ''}`,
  ),
  'not-configured': fixedText('not configured'),
  waiting: fixedText('waiting'),
  starting: fixedText('starting'),
  loading: fixedText('loading'),
  'redis-silent': fixedText('Redis does not answer'),
  'redis-down': fixedText('Redis is down'),
  'disk-failing': fixedText('disk full or failing'),
  syncing: template(
    { percent: optional(numberFact) },
    (f) => `syncing${f.percent === undefined ? '' : ` ${f.percent}%`}`,
  ),
  fenced: fixedText('fenced'),
  'link-down': fixedText('link down'),
  'follows-another': template({ server: safeName }, (f) => `follows ${f.server}, not the master`),
  stale: fixedText('stale'),
  'not-heard': template(
    { by: safeName, seconds: optional(numberFact) },
    (f) => `not heard by ${f.by}${f.seconds === undefined ? '' : ` for ${formatAge(f.seconds * 1000)}`}`,
  ),
  'no-writes': fixedText('no writes'),
  'no-writes-disk': fixedText('no writes: disk full or failing'),
  'no-writes-memory': fixedText('no writes: memory full'),
  'no-writes-replica': fixedText('no writes: no replica'),
  'sentinel-silent': fixedText('Sentinel does not answer'),
  'sentinel-down': fixedText('Sentinel is down'),
  tilt: fixedText('tilt'),
  'stale-sentinel': fixedText('stale sentinel'),
  'no-quorum': fixedText('no quorum'),
  /** All connections of its Redis or its Sentinel are taken. */
  'refuses-connections': fixedText('refuses connections'),
  /** The words of another version, that are not known here. */
  said: template({ sentence: safeText }, (f) => f.sentence),
})

export type ServerStatus = CatalogValue<typeof serverStatuses>
type StatusCode = ServerStatus['code']

/**
 * A status without what changes by itself: why a server is unreachable, how much is copied, for how long it
 * is so.
 */
export function stripVolatileFacts(status: ServerStatus): ServerStatus {
  switch (status.code) {
    case 'unreachable':
    case 'syncing':
      return { code: status.code, facts: {} }
    case 'not-heard':
      return serverStatuses.create('not-heard', { by: status.facts.by })
    default:
      return status
  }
}

const WRITE_OUTAGE_CODES: ReadonlySet<StatusCode> = new Set([
  'no-writes',
  'no-writes-disk',
  'no-writes-memory',
  'no-writes-replica',
])
const UNRESPONSIVE_CODES: ReadonlySet<StatusCode> = new Set(['unreachable', 'redis-silent', 'redis-down'])
/** Of a server that is on its way: it needs time, not a person. */
const TRANSIENT_CODES: ReadonlySet<StatusCode> = new Set([
  ...(['loading', 'starting', 'waiting', 'syncing', 'tilt', 'stale', 'stale-sentinel'] as const),
  'not-configured',
])

/** Whether it says of a master that it takes no writes. */
export const isWriteOutage = ({ code }: ServerStatus) => WRITE_OUTAGE_CODES.has(code)

/** Whether its Redis does not answer, as far as is seen. */
export const isRedisUnresponsive = ({ code }: ServerStatus) => UNRESPONSIVE_CODES.has(code)

/** 0: as it should be; 1: on its way; 2: a person is needed; undefined: nothing is known. */
export function toStatusLevel(code: StatusCode): 0 | 1 | 2 | undefined {
  if (code === 'unknown') return undefined
  if (code === 'ok') return 0
  return TRANSIENT_CODES.has(code) ? 1 : 2
}

/** A status as it goes from one daemon to another: the words for former versions, the value beside them. */
export interface EncodedStatus {
  readonly status: string
  readonly state?: unknown
}

export const encodeStatus = (status: ServerStatus) => ({
  status: serverStatuses.format(status),
  state: status,
})

/** The status that another daemon sent. One of a former version, or a newer one, is known by its words. */
export function decodeStatus({ status, state }: EncodedStatus): ServerStatus {
  return serverStatuses.schema.safeParse(state).data ?? parseLegacyStatus(status)
}

/**
 * The code of a status that a row of the store has, beside its words; a row of a former version has those
 * alone.
 */
export function decodeStatusCode({
  status,
  code,
}: {
  readonly status: string
  readonly code?: unknown
}): StatusCode {
  return serverStatuses.codes.find((one) => one === code) ?? parseLegacyStatus(status).code
}

/**
 * For one upgrade: rows in the store, and a cts-auth that still runs, of a version that had the words only.
 */
function parseLegacyStatus(words: string): ServerStatus {
  const [, why] = /^unreachable: (.*)$/s.exec(words) ?? []
  if (why !== undefined)
    return serverStatuses.create('unreachable', { why: unreachableReasons.create('said', { sentence: why }) })
  const [, percent] = /^syncing (\d+)%$/.exec(words) ?? []
  if (percent !== undefined) return serverStatuses.create('syncing', { percent: Number(percent) })
  const [, server] = /^follows (\S+), not the master$/.exec(words) ?? []
  if (server !== undefined) return serverStatuses.create('follows-another', { server })
  const [, by] = /^not heard by (\S+)/.exec(words) ?? []
  if (by !== undefined) return serverStatuses.create('not-heard', { by })
  const match = serverStatuses.codes
    .map((code) => ({ code, facts: {} }) as ServerStatus)
    .find((status) => serverStatuses.format(status) === words)
  return match ?? serverStatuses.create('said', { sentence: words })
}

import { formatAge } from '../../base/text/format/duration.ts'
import { formatBytes } from '../../base/text/format/units.ts'
import { blockedPathsSchema, formatBlockedPaths } from '../values/blocked-paths.ts'
import { numberFactSchema, optionalField, safeNameSchema, safeTextSchema } from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage } from './catalog.ts'
import { unreachableReasons } from './unreachable-reasons.ts'

/** `bytes` replaces the percentage while the size of the transfer is unknown. */
export const formatSyncProgress = (percent: number, bytes: number | undefined): string =>
  percent === 0 && bytes ? formatBytes(bytes) : `${percent}%`

/**
 * The values of the Status column of `show server`. Volatile facts are optional (see stripVolatileFacts).
 * This text must not change. It is the JSON value `status`, it appears as the state in event messages, and it
 * is the only form of a status in the rows that release 0.1.0 stored.
 */
export const serverStatuses = defineCatalog({
  ok: fixedMessage('ok'),
  unknown: fixedMessage('unknown'),
  unreachable: defineMessage(
    { why: optionalField(unreachableReasons.schema) },
    (f) => `unreachable${f.why ? `: ${unreachableReasons.format(f.why)}` : ''}`,
  ),
  'not-configured': fixedMessage('not configured'),
  /** It has a member's state at another address. */
  misplaced: fixedMessage('clone or changed address'),
  waiting: fixedMessage('waiting'),
  starting: fixedMessage('starting'),
  loading: fixedMessage('loading'),
  'redis-silent': fixedMessage('Redis does not answer'),
  'redis-down': fixedMessage('Redis is down'),
  'data-damaged': fixedMessage('Redis data is damaged'),
  'data-denied': defineMessage(
    { owner: optionalField(safeNameSchema) },
    (f) => `no permission for the Redis data${f.owner ? `, owned by ${f.owner}` : ''}`,
  ),
  'disk-failing': fixedMessage('disk full or failing'),
  saving: fixedMessage('data is not on disk yet'),
  'not-on-disk': fixedMessage('data is not on disk'),
  syncing: defineMessage(
    { percent: optionalField(numberFactSchema), bytes: optionalField(numberFactSchema) },
    (f) => `syncing${f.percent === undefined ? '' : ` ${formatSyncProgress(f.percent, f.bytes)}`}`,
  ),
  'sync-failing': fixedMessage('full sync keeps failing'),
  'rewrite-failing': fixedMessage('cannot rewrite its append-only file'),
  'too-little-memory': fixedMessage('too little memory to take over'),
  blocked: defineMessage({ paths: optionalField(blockedPathsSchema) }, (f) =>
    formatBlockedPaths(f.paths ?? []),
  ),
  'cannot-load-sync': fixedMessage('cannot load sync'),
  fenced: fixedMessage('fenced'),
  'link-down': fixedMessage('link down'),
  'follows-another': defineMessage({ server: safeNameSchema }, (f) => `follows ${f.server}, not the master`),
  stale: fixedMessage('stale'),
  'not-heard': defineMessage(
    { by: safeNameSchema, seconds: optionalField(numberFactSchema) },
    (f) => `not heard by ${f.by}${f.seconds === undefined ? '' : ` for ${formatAge(f.seconds * 1000)}`}`,
  ),
  'no-writes': fixedMessage('no writes'),
  'no-writes-disk': fixedMessage('no writes: disk full or failing'),
  'no-writes-memory': fixedMessage('no writes: memory full'),
  'no-writes-replica': fixedMessage('no writes: no replica'),
  'sentinel-silent': fixedMessage('Sentinel does not answer'),
  'sentinel-down': fixedMessage('Sentinel is down'),
  tilt: fixedMessage('tilt'),
  'stale-sentinel': fixedMessage('stale sentinel'),
  'no-quorum': fixedMessage('no quorum'),
  /** Redis or Sentinel has reached its connection limit. */
  'refuses-connections': fixedMessage('refuses connections'),
  /** Verbatim text from another version. */
  said: defineMessage({ sentence: safeTextSchema }, (f) => f.sentence),
})

export type ServerStatus = CatalogValue<typeof serverStatuses>
type StatusCode = ServerStatus['code']

/** Removes the facts that vary within one status: the cause, the percentage and the duration. */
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

/** What each status says about the writes of a master. A master that is `possible` raises no alarm. */
const WRITES_BY_CODE: Readonly<Record<StatusCode, 'unresponsive' | 'refused' | 'possible'>> = {
  unreachable: 'unresponsive',
  'redis-silent': 'unresponsive',
  'redis-down': 'unresponsive',
  'data-damaged': 'unresponsive',
  'data-denied': 'unresponsive',
  'no-writes': 'refused',
  'no-writes-disk': 'refused',
  'no-writes-memory': 'refused',
  'no-writes-replica': 'refused',
  loading: 'refused',
  ok: 'possible',
  unknown: 'possible',
  'not-configured': 'possible',
  misplaced: 'possible',
  waiting: 'possible',
  starting: 'possible',
  'disk-failing': 'possible',
  saving: 'possible',
  'not-on-disk': 'possible',
  syncing: 'possible',
  'sync-failing': 'possible',
  'rewrite-failing': 'possible',
  'too-little-memory': 'possible',
  blocked: 'possible',
  'cannot-load-sync': 'possible',
  fenced: 'possible',
  'link-down': 'possible',
  'follows-another': 'possible',
  stale: 'possible',
  'not-heard': 'possible',
  'sentinel-silent': 'possible',
  'sentinel-down': 'possible',
  tilt: 'possible',
  'stale-sentinel': 'possible',
  'no-quorum': 'possible',
  'refuses-connections': 'possible',
  said: 'possible',
}
/** Statuses that resolve without operator action. */
const TRANSIENT_CODES: ReadonlySet<StatusCode> = new Set([
  ...(['loading', 'starting', 'waiting', 'syncing', 'tilt', 'stale', 'stale-sentinel'] as const),
  'not-configured',
  'saving',
])

export const isWriteOutage = ({ code }: ServerStatus) => WRITES_BY_CODE[code] === 'refused'

export const isRedisUnresponsive = ({ code }: ServerStatus) => WRITES_BY_CODE[code] === 'unresponsive'

/** Returns 0 for healthy, 1 for transient, 2 if an operator must act, and undefined for unknown. */
export function toStatusSeverity(code: StatusCode): 0 | 1 | 2 | undefined {
  if (code === 'unknown') return undefined
  if (code === 'ok') return 0
  return TRANSIENT_CODES.has(code) ? 1 : 2
}

/** A status as sent between daemons: `state` is the value, and `status` its text. */
interface EncodedStatus {
  readonly status: string
  readonly state?: unknown
}

export const encodeServerStatus = (status: ServerStatus) => ({
  status: serverStatuses.format(status),
  state: status,
})

/** Decodes a status, falling back to its text if the sender uses an unknown code. */
export function decodeServerStatus({ status, state }: EncodedStatus): ServerStatus {
  return serverStatuses.schema.safeParse(state).data ?? parseStatusText(status)
}

/** Returns the status code of a stored row. Rows of release 0.1.0 have only the text. */
export function decodeStatusCode(row: { readonly status: string; readonly code?: unknown }): StatusCode {
  return serverStatuses.codes.find((code) => code === row.code) ?? parseStatusText(row.status).code
}

/** Parses the text of a status. */
function parseStatusText(text: string): ServerStatus {
  const [, cause] = /^unreachable: (.*)$/s.exec(text) ?? []
  if (cause !== undefined)
    return serverStatuses.create('unreachable', {
      why: unreachableReasons.create('said', { sentence: cause }),
    })
  const [, percent] = /^syncing (\d+)%$/.exec(text) ?? []
  if (percent !== undefined) return serverStatuses.create('syncing', { percent: Number(percent) })
  const [, server] = /^follows (\S+), not the master$/.exec(text) ?? []
  if (server !== undefined) return serverStatuses.create('follows-another', { server })
  const [, by] = /^not heard by (\S+)/.exec(text) ?? []
  if (by !== undefined) return serverStatuses.create('not-heard', { by })
  const match = serverStatuses.codes
    .map((code) => ({ code, facts: {} }) as ServerStatus)
    .find((status) => serverStatuses.format(status) === text)
  return match ?? serverStatuses.create('said', { sentence: text })
}

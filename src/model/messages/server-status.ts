import { formatAge } from '../../text/format/duration.ts'
import { amount, kind, name, optional, plain, text, type Value, vocabulary } from './catalog.ts'
import { unreachable } from './unreachable.ts'

/**
 * How a server is, as the column Status of `show server` has it. Facts that change by themselves may be
 * absent (steady).
 */
export const statuses = vocabulary({
  ok: plain('ok'),
  unknown: plain('unknown'),
  unreachable: kind(
    { why: optional(unreachable.schema) },
    (f) => `unreachable${f.why ? `: ${unreachable.words(f.why)}` : ''}`,
  ),
  'not-configured': plain('not configured'),
  waiting: plain('waiting'),
  starting: plain('starting'),
  loading: plain('loading'),
  'redis-silent': plain('Redis does not answer'),
  'redis-down': plain('Redis is down'),
  'disk-failing': plain('disk full or failing'),
  syncing: kind(
    { percent: optional(amount) },
    (f) => `syncing${f.percent === undefined ? '' : ` ${f.percent}%`}`,
  ),
  fenced: plain('fenced'),
  'link-down': plain('link down'),
  'follows-another': kind({ server: name }, (f) => `follows ${f.server}, not the master`),
  stale: plain('stale'),
  'not-heard': kind(
    { by: name, seconds: optional(amount) },
    (f) => `not heard by ${f.by}${f.seconds === undefined ? '' : ` for ${formatAge(f.seconds * 1000)}`}`,
  ),
  'no-writes': plain('no writes'),
  'no-writes-disk': plain('no writes: disk full or failing'),
  'no-writes-memory': plain('no writes: memory full'),
  'no-writes-replica': plain('no writes: no replica'),
  'sentinel-silent': plain('Sentinel does not answer'),
  'sentinel-down': plain('Sentinel is down'),
  tilt: plain('tilt'),
  'stale-sentinel': plain('stale sentinel'),
  'no-quorum': plain('no quorum'),
  /** All connections of its Redis or its Sentinel are taken. */
  'refuses-connections': plain('refuses connections'),
  /** The words of another version, that are not known here. */
  said: kind({ sentence: text }, (f) => f.sentence),
})

export type Status = Value<typeof statuses>
type Code = Status['code']

/**
 * A status without what changes by itself: why a server is unreachable, how much is copied, for how long it
 * is so.
 */
export function steady(status: Status): Status {
  switch (status.code) {
    case 'unreachable':
    case 'syncing':
      return { code: status.code, facts: {} }
    case 'not-heard':
      return statuses.of('not-heard', { by: status.facts.by })
    default:
      return status
  }
}

const TAKES_NO_WRITES: ReadonlySet<Code> = new Set([
  'no-writes',
  'no-writes-disk',
  'no-writes-memory',
  'no-writes-replica',
])
const IS_SILENT: ReadonlySet<Code> = new Set(['unreachable', 'redis-silent', 'redis-down'])
/** Of a server that is on its way: it needs time, not a person. */
const ON_ITS_WAY: ReadonlySet<Code> = new Set([
  ...(['loading', 'starting', 'waiting', 'syncing', 'tilt', 'stale', 'stale-sentinel'] as const),
  'not-configured',
])

/** Whether it says of a master that it takes no writes. */
export const takesNoWrites = ({ code }: Status) => TAKES_NO_WRITES.has(code)

/** Whether its Redis does not answer, as far as is seen. */
export const isSilent = ({ code }: Status) => IS_SILENT.has(code)

/** 0: as it should be; 1: on its way; 2: a person is needed; undefined: nothing is known. */
export function gradeOf(code: Code): 0 | 1 | 2 | undefined {
  if (code === 'unknown') return undefined
  if (code === 'ok') return 0
  return ON_ITS_WAY.has(code) ? 1 : 2
}

/** A status as it goes from one daemon to another: the words for former versions, the value beside them. */
export interface StatusSent {
  readonly status: string
  readonly state?: unknown
}

export const statusSent = (status: Status) => ({ status: statuses.words(status), state: status })

/** The status that another daemon sent. One of a former version, or a newer one, is known by its words. */
export function statusIn({ status, state }: StatusSent): Status {
  return statuses.schema.safeParse(state).data ?? statusOfWords(status)
}

/**
 * The code of a status that a row of the store has, beside its words; a row of a former version has those
 * alone.
 */
export function codeIn({ status, code }: { readonly status: string; readonly code?: unknown }): Code {
  return statuses.codes.find((one) => one === code) ?? statusOfWords(status).code
}

/**
 * For one upgrade: rows in the store, and a cts-auth that still runs, of a version that had the words only.
 */
function statusOfWords(words: string): Status {
  const constant = statuses.ofWords(words)
  if (constant) return constant
  if (words === 'unreachable' || words === 'syncing') return { code: words, facts: {} }
  const [, why] = /^unreachable: (.*)$/s.exec(words) ?? []
  if (why !== undefined) return statuses.of('unreachable', { why: unreachable.of('said', { sentence: why }) })
  const [, percent] = /^syncing (\d+)%$/.exec(words) ?? []
  if (percent !== undefined) return statuses.of('syncing', { percent: Number(percent) })
  const [, server] = /^follows (\S+), not the master$/.exec(words) ?? []
  if (server !== undefined) return statuses.of('follows-another', { server })
  const [, by] = /^not heard by (\S+)/.exec(words) ?? []
  return by === undefined ? statuses.of('said', { sentence: words }) : statuses.of('not-heard', { by })
}
